import { asRow, asRows, asText, maybeNumber, maybeText, numberOrZero, type Row } from '../../../core/lenient-parse.ts'
import { parseWatchdogSetting, type VmSample, type WatchdogSettings } from '../../../core/state/features/guests.ts'

/** Parses `GET .../status/current`, or a row of `GET /nodes/{node}/qemu?full=1` (`vmstatus` in PVE/QemuServer.pm). */
export function readVmSample(node: string, data: unknown): VmSample | undefined {
  const vm = asRow(data)
  const vmid = maybeNumber(vm?.vmid)
  if (vm === undefined || vmid === undefined) return undefined
  const pid = maybeNumber(vm.pid)
  const state = asText(vm.qmpstatus ?? vm.status)
  const faults = maybeNumber(asRow(vm.ballooninfo)?.minor_page_faults)
  return {
    vmid,
    // If QEMU's monitor times out, Proxmox still reports `running` but omits the fields that come from the monitor.
    state: state === 'running' && vm['running-qemu'] === undefined ? 'unresponsive' : state,
    process: pid === undefined ? undefined : `${node}/${pid}`,
    uptimeS: numberOrZero(vm.uptime),
    lock: maybeText(vm.lock),
    activityBytes: numberOrZero(vm.diskread) + numberOrZero(vm.diskwrite) + numberOrZero(vm.netout),
    faults: faults !== undefined && faults >= 0 ? faults : undefined,
  }
}

/** Reports whether a row of `GET .../pending` is a change that the guest's next stop applies. */
export function isPendingChange(row: Row): boolean {
  return row.pending !== undefined || numberOrZero(row.delete) > 0
}

/**
 * Parses `GET .../pending`, which has one row per key with the current `value` and an optional `pending` or `delete`
 * field.
 */
export function readWatchdogSettings(data: unknown): WatchdogSettings | undefined {
  const configRows = asRows(data)
  if (configRows === undefined) return undefined
  const { value, pending, delete: deleted } = configRows.find(({ key }) => key === 'watchdog') ?? {}
  const parseDevice = (setting: unknown) => (asText(setting) === '' ? undefined : parseWatchdogSetting(asText(setting)))
  return {
    current: parseDevice(value),
    next: numberOrZero(deleted) > 0 ? undefined : parseDevice(pending ?? value),
    isWindows: asText(configRows.find(({ key }) => key === 'ostype')?.value).startsWith('w'),
  }
}

import { maybeNumber, maybeText, number, row, rows, text } from '../../../core/loose.ts'
import { parseWatchdogSetting, type VmSample, type WatchdogSettings } from '../../../core/state/features/guests.ts'

/** Parses `GET .../status/current`, or a row of `GET /nodes/{node}/qemu?full=1` (`vmstatus` in PVE/QemuServer.pm). */
export function readVmSample(node: string, data: unknown): VmSample | undefined {
  const given = row(data)
  const vmid = maybeNumber(given?.vmid)
  if (given === undefined || vmid === undefined) return undefined
  const pid = maybeNumber(given.pid)
  const state = text(given.qmpstatus ?? given.status)
  const faults = maybeNumber(row(given.ballooninfo)?.minor_page_faults)
  return {
    vmid,
    // If QEMU's monitor times out, Proxmox still reports `running` but omits the fields that come from the monitor.
    state: state === 'running' && given['running-qemu'] === undefined ? 'unresponsive' : state,
    process: pid === undefined ? undefined : `${node}/${pid}`,
    uptimeS: number(given.uptime),
    lock: maybeText(given.lock),
    activityBytes: number(given.diskread) + number(given.diskwrite) + number(given.netout),
    faults: faults !== undefined && faults >= 0 ? faults : undefined,
  }
}

/**
 * Parses `GET .../pending`, which has one row per key with the current `value` and an optional `pending` or `delete`
 * field.
 */
export function readWatchdogSettings(data: unknown): WatchdogSettings | undefined {
  const all = rows(data)
  if (all === undefined) return undefined
  const { value, pending, delete: deleted } = all.find(({ key }) => key === 'watchdog') ?? {}
  const device = (setting: unknown) => (text(setting) === '' ? undefined : parseWatchdogSetting(text(setting)))
  return {
    current: device(value),
    next: number(deleted) > 0 ? undefined : device(pending ?? value),
    isWindows: text(all.find(({ key }) => key === 'ostype')?.value).startsWith('w'),
  }
}

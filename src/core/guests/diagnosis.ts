import type { GuestModel } from '../cluster/model-types.ts'
import { formatGuestName, formatList } from '../format.ts'
import type {
  GuestBoot,
  GuestInspection,
  VmSample,
  WatchdogDevice,
  WatchdogSettings,
  WatchdogVerdict,
} from '../state/features/guests.ts'

/** The data collected to diagnose a VM's watchdog. */
export type WatchdogFacts = {
  readonly settings: WatchdogSettings
  readonly sample: VmSample
  readonly boot?: GuestBoot
  readonly inspection?: GuestInspection
  /** The reason why `boot` or `inspection` is missing. */
  readonly error?: string
}

export type Diagnosis = { readonly verdict: WatchdogVerdict; readonly sentence: string }

/** Determines whether the VM's watchdog device would expire if the guest hung now. */
export function diagnoseVmWatchdog(facts: WatchdogFacts): Diagnosis {
  const { settings, sample, boot, error = '' } = facts
  if (sample.state === 'watchdog') return { verdict: 'paused', sentence: pausedVmAdvice(sample.vmid) }
  if (settings.current === undefined) {
    if (settings.next === undefined) return { verdict: 'none', sentence: 'It has no watchdog device.' }
    return { verdict: 'pending', sentence: 'The watchdog device will be added the next time Proxmox starts the VM.' }
  }
  if (sample.state !== 'running') return { verdict: 'not-running', sentence: `Its status is ${sample.state}.` }
  if (settings.isWindows) return { verdict: 'unfed', sentence: 'Windows has no driver for this watchdog device.' }
  if (settings.current.model !== 'i6300esb') {
    return {
      verdict: 'unknown',
      sentence: `Only the i6300esb watchdog model can be checked, but this VM uses ${settings.current.model}.`,
    }
  }
  if (boot === undefined) return { verdict: 'unknown', sentence: `The guest cannot be inspected. ${error}`.trim() }
  if (boot.timer === undefined) return { verdict: 'unfed', sentence: explainMissingDriver(facts.inspection) }
  return diagnoseWatchdogTimer(boot.timer, facts.inspection?.feeders ?? [])
}

export function pausedVmAdvice(vmid: number): string {
  return `The VM was paused when its watchdog expired. To restart the VM, run this on its node: \`qm reset ${vmid} && qm resume ${vmid}\``
}

function explainMissingDriver(inspection: GuestInspection | undefined): string {
  if (inspection?.module === 'missing') {
    const cloudKernelNote = inspection.kernel.includes('-cloud-') ? ' Debian’s cloud kernels are built without it.' : ''
    return `Kernel ${inspection.kernel} has no i6300esb module.${cloudKernelNote}`
  }
  if (inspection?.module === 'loaded') return 'The i6300esb module is loaded, but has found no device.'
  const files = inspection?.blacklists ?? []
  return `The i6300esb module is not loaded${files.length === 0 ? '' : `: it is blacklisted in ${formatList(files)}`}.`
}

function diagnoseWatchdogTimer(timer: NonNullable<GuestBoot['timer']>, feeders: GuestInspection['feeders']): Diagnosis {
  if (timer.isActive) {
    const program = feeders.find((feeder) => feeder.timer === timer.name)?.program ?? 'A program'
    const programLabel = program === 'systemd' ? 'systemd (RuntimeWatchdogSec)' : program
    return {
      verdict: 'fed',
      sentence: `${programLabel} feeds /dev/${timer.name}, with a timeout of ${timer.timeoutS} s.`,
    }
  }
  const [otherFeeder] = feeders
  const otherDeviceNote =
    otherFeeder === undefined
      ? ''
      : ` ${otherFeeder.program} feeds a different watchdog device, /dev/${otherFeeder.timer}.`
  return { verdict: 'unfed', sentence: `No program has opened /dev/${timer.name}.${otherDeviceNote}` }
}

export function isSameDevice(a: WatchdogDevice | undefined, b: WatchdogDevice | undefined): boolean {
  return a?.model === b?.model && a?.action === b?.action
}

/**
 * Explains when a pending change to a VM's watchdog device takes effect and what downtime it causes. Returns undefined
 * if no change is pending.
 */
export function restartAdvice(guest: GuestModel, { current, next }: WatchdogSettings): string | undefined {
  if (isSameDevice(current, next)) return undefined
  return (
    `The change takes effect when Proxmox next starts the VM: run \`qm reboot ${guest.vmid}\` on ${guest.node}. ` +
    `${formatGuestName(guest)} will be unavailable while it shuts down and boots. ` +
    'A reboot from inside the VM, a reset or a live migration is not enough.'
  )
}

/** Checks whether it is safe to test a VM's watchdog by hanging the VM. If not, returns the reason. */
export function explainUnsafeHangTest(facts: WatchdogFacts): string | undefined {
  const { verdict, sentence } = diagnoseVmWatchdog(facts)
  if (verdict !== 'fed') return sentence
  const action = facts.settings.current?.action
  if (action !== 'reset') return `The watchdog action is set to ${action}, so the VM would not restart after a hang.`
  return facts.inspection === undefined ? `The guest agent cannot run commands. ${facts.error}` : undefined
}

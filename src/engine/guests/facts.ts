import type { AuditedGuest } from '../../core/audit/types.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { diagnoseVmWatchdog, type WatchdogFacts } from '../../core/guests/diagnosis.ts'
import type { GuestMonitorState } from '../../core/state/features/guests.ts'
import type { Vm, VmApi, VmOutcome } from '../../ports/vms.ts'

/**
 * Reads as much of a VM's watchdog state as the API token's privileges allow. A command is run inside the guest only if
 * `depth` is `inspect`.
 */
export async function readWatchdogFacts(
  vms: VmApi,
  vm: Vm,
  depth: 'read' | 'inspect',
): Promise<VmOutcome<WatchdogFacts>> {
  const [settings, sample] = await Promise.all([vms.settings(vm), vms.sample(vm)])
  if (!settings.ok) return settings
  if (!sample.ok) return sample
  const hostSideFacts = { settings: settings.value, sample: sample.value }
  if (sample.value.state !== 'running' || settings.value.isWindows) return { ok: true, value: hostSideFacts }
  const boot = await vms.readBootInfo(vm)
  if (!boot.ok) return { ok: true, value: { ...hostSideFacts, error: boot.sentence } }
  const inspected = depth === 'inspect' ? await vms.inspect(vm) : undefined
  const guestSideFacts = inspected?.ok ? { inspection: inspected.value } : { error: inspected?.sentence }
  return { ok: true, value: { ...hostSideFacts, boot: boot.value, ...guestSideFacts } }
}

/** The maximum number of VMs per node that an audit examines. */
const MAX_AUDITED_VMS_PER_NODE = 20

/**
 * Audits the running VMs that have a watchdog device, skipping those whose watchdog timer is known to be active. VMs
 * whose boot information has already been read are audited first.
 */
export async function auditGuests(
  vms: VmApi,
  guests: readonly GuestModel[],
  guestStates?: ReadonlyMap<string, GuestMonitorState>,
): Promise<readonly AuditedGuest[]> {
  const getBoot = ({ id }: GuestModel) => guestStates?.get(id)?.observations.boot
  const candidates = guests
    .filter((guest) => guest.running === true && (guest.watchdog !== undefined || getBoot(guest) !== undefined))
    .filter((guest) => getBoot(guest)?.timer?.isActive !== true)
    .sort((a, b) => Number(getBoot(a) === undefined) - Number(getBoot(b) === undefined))
  const auditNode = async (nodeGuests: readonly GuestModel[]) => {
    const audited: AuditedGuest[] = []
    for (const guest of nodeGuests) {
      const facts = audited.length < MAX_AUDITED_VMS_PER_NODE ? await readWatchdogFacts(vms, guest, 'read') : undefined
      audited.push({ guest, ...(facts?.ok ? diagnoseVmWatchdog(facts.value) : { verdict: 'unknown', sentence: '' }) })
    }
    return audited
  }
  return (await Promise.all([...Map.groupBy(candidates, ({ node }) => node).values()].map(auditNode))).flat()
}

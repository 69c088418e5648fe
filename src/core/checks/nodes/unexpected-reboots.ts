import { type GuestRuns, recallGuest, wasRunningOn } from '../../cluster/guest-runs.ts'
import { isManagedByHa, isSilenced } from '../../cluster/guest-state.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { formatDurationText, formatGuestName, formatList } from '../../format.ts'
import { isExpectedReboot } from '../../reboots/severity.ts'
import type { RebootVerdict } from '../../reboots/types.ts'
import { DAY_MS, elapsedMs, HOUR_MS, MINUTE_MS } from '../../time.ts'
import type { Check, CheckAlert, ClusterContext } from '../frame/check.ts'

/** How long the alert keeps firing after the reboot was noticed. A watchdog on that node may notice it hours later. */
const REBOOT_ALERT_DURATION_MS = HOUR_MS
/** How long after its boot a node has reported its guests at the latest. */
const FIRST_STATUS_MS = 15 * MINUTE_MS

const nodeRebooted: CheckAlert = {
  severity: 'critical',
  subjectKind: 'node',
  description: 'A node has rebooted unexpectedly. The alert gives the cause, and resolves after an hour.',
  firstStep: 'Check that the node’s guests are running again.',
  forMs: 0,
  keepFiringMs: 0,
  everyTime: true,
  summary: (subjectName) => `${subjectName} has rebooted unexpectedly`,
  findProblems: ({ model, evidence }) =>
    Object.entries(evidence.reboots ?? {})
      .filter(
        ([, { at, noticedAt = at, verdict }]) =>
          elapsedMs(noticedAt, model.at) <= REBOOT_ALERT_DURATION_MS && !isExpectedReboot(verdict),
      )
      .map(([node, { at, verdict, awayMs }]) => ({
        subject: node,
        sentence: describeUnexpectedReboot(node, verdict, describeLostGuests(node, model, evidence.guestRuns), awayMs),
        occurrenceId: String(at.wallMs),
      })),
  // Keep the alert open until the node's last reboot has been classified or the node has been removed. Right after the
  // watchdog starts, it has no data on earlier reboots.
  isKnown: ({ evidence, model }, node) =>
    evidence.reboots?.[node] !== undefined || (model.trusted && model.nodes.every(({ name }) => name !== node)),
  describeResolution: (node) => `No further unexpected reboots have been detected on ${node}.`,
}

/** Describes an unexpected reboot. The node name is removed from the start of the explanation to avoid repeating it. */
function describeUnexpectedReboot(node: string, { sentence }: RebootVerdict, lostGuests: string, awayMs = 0): string {
  const cause = sentence.replace(`${node}: `, '')
  // The node may have run for a while after its last sign of life, above all if the watchdog went down with it.
  const away = awayMs < 1_000 ? '' : `, and was away for up to ${formatDurationText(awayMs)}`
  return `${node} rebooted unexpectedly${away}. ${cause}${lostGuests} For details, run proxmox-watchdog why ${node}.`
}

/** Names the guests that ran until the reboot and that nothing will start. No other alert covers them. */
function describeLostGuests(node: string, model: ClusterModel, runs: GuestRuns = {}): string {
  const lost = listLostGuests(model, runs, node, findBootTimeMs(model, node))
  if (lost.length === 0) return ''
  return ` ${formatList(lost.map(formatGuestName))} will stay down, because "Start at boot" is not set.`
}

/** Describes the guests that went down with their node in the last week, and that nobody has started since. */
export function describeForgottenGuests({ model, evidence: { guestRuns = {} } }: ClusterContext): string[] {
  return model.nodes.flatMap(({ name }) => {
    const bootedMs = findBootTimeMs(model, name)
    if (bootedMs === undefined || model.at.wallMs - bootedMs > 7 * DAY_MS) return []
    // A guest that was first seen stopped much later has been started and stopped by somebody.
    const lost = listLostGuests(model, guestRuns, name, bootedMs).filter(
      (guest) => !isSilenced(guest) && (guestRuns[guest.id]?.stoppedMs ?? Infinity) - bootedMs < FIRST_STATUS_MS,
    )
    if (lost.length === 0) return []
    return `${formatList(lost.map(formatGuestName))} ${lost.length === 1 ? 'has' : 'have'} been down since ${name} restarted, because "Start at boot" is not set.`
  })
}

function findBootTimeMs({ nodes }: ClusterModel, node: string): number | undefined {
  const own = nodes.find(({ name }) => name === node)?.own
  return own && own.at.wallMs - own.value.uptimeS * 1000
}

function listLostGuests({ guests }: ClusterModel, runs: GuestRuns, node: string, bootedMs: number | undefined) {
  if (bootedMs === undefined) return []
  return guests
    .filter(({ id }) => wasRunningOn(runs[id], node, bootedMs))
    .map((guest) => recallGuest(guest, runs[guest.id]))
    .filter((guest) => guest.running !== true && !guest.template && !isManagedByHa(guest) && guest.onboot === false)
}

export const unexpectedReboots: Check = {
  name: 'unexpected-reboots',
  title: 'Unexpected reboots',
  area: 'nodes',
  sections: ['node'],
  alerts: { PveNodeRebooted: nodeRebooted },
}

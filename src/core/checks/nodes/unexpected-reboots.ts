import { recallGuest } from '../../cluster/guest-runs.ts'
import { isManagedByHa } from '../../cluster/guest-state.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import { formatDurationText, formatGuestName, formatShortList } from '../../format.ts'
import { isExpectedReboot } from '../../reboots/severity.ts'
import type { RebootVerdict } from '../../reboots/types.ts'
import { elapsedMs, HOUR_MS } from '../../time.ts'
import type { Check, CheckAlert, ClusterContext } from '../frame/check.ts'
import { listGuestsLeftDown } from '../guests/losses.ts'

/** How long the alert keeps firing after the reboot was noticed. A watchdog on that node may notice it hours later. */
const REBOOT_ALERT_DURATION_MS = HOUR_MS
/** A watchdog that has booted with the node waits this long for the list of guests, so that it can name the lost ones. */
const GUEST_LIST_WAIT_MS = 20_000

const nodeRebooted: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'node',
  description: 'A node has rebooted unexpectedly. The alert gives the cause, and resolves after an hour.',
  firstStep: 'Look into the cause; any guest that stays down gets an alert of its own.',
  forMs: 0,
  keepFiringMs: 0,
  everyTime: true,
  summary: (subjectName) => `${subjectName} has rebooted unexpectedly`,
  findProblems: (context) =>
    Object.entries(context.evidence.reboots ?? {})
      .filter(
        ([, { at, noticedAt = at, verdict }]) =>
          elapsedMs(noticedAt, context.now) <= REBOOT_ALERT_DURATION_MS && !isExpectedReboot(verdict),
      )
      .map(([node, { at, verdict, awayMs }]) => ({
        subject: node,
        sentence: describeUnexpectedReboot(node, verdict, describeLostGuests(node, context), awayMs),
        occurrenceId: String(at.wallMs),
        suppressedBy: isAwaitingGuestList(node, context) ? 'Its guests have not been read yet.' : undefined,
      })),
  // Keep the alert open until the node's last reboot has been classified or the node has been removed. Right after the
  // watchdog starts, it has no data on earlier reboots.
  isKnown: ({ evidence, model }, node) =>
    evidence.reboots?.[node] !== undefined || (model.trusted && model.nodes.every(({ name }) => name !== node)),
  describeResolution: (node, context) =>
    [
      `No further unexpected reboots have been detected on ${node}.`,
      ...listGuestsLeftDown(context).flatMap(({ guest, sentence }) => (guest.node === node ? sentence : [])),
    ].join(' '),
}

/**
 * Describes an unexpected reboot. The first sentence is the alert's title, which a face that shows both leaves out. The
 * node name is removed from the start of the explanation to avoid repeating it.
 */
function describeUnexpectedReboot(node: string, { sentence }: RebootVerdict, lostGuests: string, awayMs = 0): string {
  const cause = sentence.replace(`${node}: `, '')
  // The node may have run for a while after its last sign of life, above all if the watchdog went down with it.
  const away = awayMs < 1_000 ? '' : ` It was away for up to ${formatDurationText(awayMs)}.`
  return `${node} has rebooted unexpectedly.${away} ${cause}${lostGuests} For details, run \`proxmox-watchdog why ${node}\`.`
}

function isAwaitingGuestList(node: string, { model, evidence: { watchedSince } }: ClusterContext): boolean {
  if (watchedSince === undefined || elapsedMs(watchedSince, model.at) >= GUEST_LIST_WAIT_MS) return false
  return model.sections.resources?.fresh !== true || getNodeTimes(model, node).bootedS === undefined
}

/** Names the guests that ran until the reboot and that nothing will start. */
function describeLostGuests(node: string, { model, evidence }: ClusterContext): string {
  const { bootedS = 0 } = getNodeTimes(model, node)
  const lost = model.guests.flatMap((listed) => {
    const run = evidence.guestRuns?.[listed.id]
    const guest = recallGuest(listed, run)
    if (run?.node !== node || guest.template || isManagedByHa(guest) || (guest.onboot ?? run.onboot) !== false)
      return []
    // The node may not have reported its guests yet.
    const isUnreported = (run.stop ?? run.task ?? run.upMs) === undefined && (run.seenS ?? bootedS) < bootedS
    if (run.stop?.cause !== 'node-failure' && !isUnreported) return []
    const { kind = 'off' } = evidence.predictRepair?.(guest, 'node-failure') ?? {}
    return kind === 'off' || kind === 'refused' ? { kind, name: formatGuestName(guest) } : []
  })
  // A refusal has its reason in the guest's own alert.
  const reason = lost.every(({ kind }) => kind === 'off') ? ', because "Start at boot" is not set' : ''
  return lost.length === 0 ? '' : ` ${formatShortList(lost.map(({ name }) => name))} will stay down${reason}.`
}

export const unexpectedReboots: Check = {
  name: 'unexpected-reboots',
  title: 'Unexpected reboots',
  area: 'nodes',
  sections: ['node'],
  alerts: { PveNodeRebooted: nodeRebooted },
}

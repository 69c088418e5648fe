import { adviseOnLocks } from '../../cluster/guest-locks.ts'
import { guestsNotStartedAtBoot } from '../../cluster/missed-starts.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { formatGuestName, formatShortList } from '../../format.ts'
import { action, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, MINUTE } from '../frame/check.ts'
import { isGuestListFresh, nodeResolutionMessage } from '../frame/subjects.ts'
import { describeObstacles, describePendingRepair, quoteStartError } from './losses.ts'

const MAX_NAMES = 5

/** Names the guests and says why they are still down. Guests with the same explanation share it. */
function describeMissedStarts(node: string, missed: readonly GuestModel[], context: ClusterContext): string {
  const formatNames = (guests: readonly GuestModel[]) => formatShortList(guests.map(formatGuestName), MAX_NAMES)
  const explanations = [
    ...Map.groupBy(missed, (guest) => quoteStartError(guest, context) + describeObstacles(guest, context)),
  ]
    .slice(0, MAX_NAMES)
    .map(([text, guests]) => {
      if (text === '' || missed.length === 1) return text
      return ` For ${guests.length === missed.length ? 'each' : formatNames(guests)}:${text}`
    })
  const advice = adviseOnLocks(missed.slice(0, MAX_NAMES), context.model)
  return `${node} booted but did not start ${formatNames(missed)}.${explanations.join('')}${advice}`
}

const START_GUESTS = action({
  order: 'start',
  text: 'start the guests in the watchdog’s web UI or in Proxmox',
  lead: 'press',
  onPage: 'start the guests here or in Proxmox',
})

const guestNotStarted: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'node',
  description: 'Guests that are set to start at boot have not started since their node booted.',
  firstStep: words`Fix the cause and ${START_GUESTS}, or tag them no-recover and no-alert to leave them off.`,
  forMs: MINUTE,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `Guests did not start when ${subjectName} booted`,
  findProblems: (context) =>
    context.model.nodes.flatMap(({ name, inMaintenance }): Finding[] => {
      const { model, boots, evidence } = context
      const boot = boots[name]
      if (boot === undefined || !boot.isWatchedSinceBoot || !boot.areGuestsDue) return []
      const missed = guestsNotStartedAtBoot(name, boot, model)
      if (missed.length === 0) return []
      const isInMaintenance = inMaintenance || evidence.nodesExpectedDown?.includes(name) === true
      const repairs = missed.map((guest) => describePendingRepair(guest, context))
      const pendingRepair = repairs.includes(undefined) ? undefined : repairs[0]
      return [
        {
          subject: name,
          sentence: describeMissedStarts(name, missed, context),
          suppressedBy: isInMaintenance ? `${name} is in maintenance.` : pendingRepair,
        },
      ]
    }),
  isKnown: (context, node) => {
    const { model, boots } = context
    if (!isGuestListFresh(context)) return false
    if (!model.nodes.some(({ name }) => name === node)) return true
    const nodeGuests = model.guests.filter((guest) => guest.node === node && !guest.template)
    return (
      boots[node]?.areGuestsDue === true &&
      boots[node].gate !== 'closed' &&
      nodeGuests.every(({ running, onboot }) => running !== undefined && onboot !== undefined)
    )
  },
  describeResolution: nodeResolutionMessage(({ name }) => `${name} no longer has any guests waiting to start.`),
}

export const guestAutostartCheck: Check = {
  name: 'starts-at-boot',
  title: 'Guests started at boot',
  area: 'guests',
  sections: ['resources', 'guests', 'tasks'],
  alerts: { PveGuestNotStarted: guestNotStarted },
}

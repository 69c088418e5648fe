import { guestTitle } from '../../cluster/guest-duty.ts'
import { guestsNotStartedAtBoot } from '../../cluster/missed-starts.ts'
import { list } from '../../phrase.ts'
import { type Check, type CheckAlert, type Finding, MINUTE } from '../frame/check.ts'
import { isGuestListFresh, nodeResolutionMessage } from '../frame/subjects.ts'

const guestNotStarted: CheckAlert = {
  severity: 'critical',
  about: 'node',
  means: 'Guests that are set to start at boot have not started since their node booted.',
  firstStep: 'Check the log of the node’s bulk start task, then start the guests.',
  forMs: MINUTE,
  keepFiringMs: 0,
  expectedInPowerFailure: true,
  summary: (what) => `Guests did not start when ${what} booted`,
  failing: ({ model, boots, clues }) =>
    model.nodes.flatMap(({ name, inMaintenance }): Finding[] => {
      const boot = boots[name]
      if (boot === undefined || !boot.caught || !boot.settled) return []
      const missed = guestsNotStartedAtBoot(name, boot, model)
      if (missed.length === 0) return []
      const names = missed.slice(0, 8).map(guestTitle)
      const more = missed.length > 8 ? ` and ${missed.length - 8} more` : ''
      const busy = inMaintenance || clues.nodesExpectedDown?.includes(name) === true
      return [
        {
          subject: name,
          sentence: `${name} booted but did not start ${more === '' ? list(names) : names.join(', ')}${more}.`,
          suppressedBy: busy ? `${name} is in maintenance.` : undefined,
        },
      ]
    }),
  isKnown: (context, node) => {
    const { model, boots } = context
    if (!isGuestListFresh(context)) return false
    if (!model.nodes.some(({ name }) => name === node)) return true
    const onIt = model.guests.filter((guest) => guest.node === node && !guest.template)
    return (
      boots[node]?.settled === true &&
      onIt.every(({ running, onboot }) => running !== undefined && onboot !== undefined)
    )
  },
  resolution: nodeResolutionMessage(({ name }) => `No more guests on ${name} are waiting to start.`),
}

export const bootStarts: Check = {
  name: 'starts-at-boot',
  title: 'Guests started at boot',
  area: 'guests',
  sections: ['resources', 'guests', 'tasks'],
  alerts: { PveGuestNotStarted: guestNotStarted },
}

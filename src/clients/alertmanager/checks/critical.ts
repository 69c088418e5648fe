import { finding } from '../finding.ts'
import { allMatch } from '../matcher.ts'
import { type Check, matchingRoutes, receiverEntry, SAMPLE_CRITICAL_LABELS } from '../model.ts'

/** Checks that a critical alert is delivered at any time of day. */
export const checkCriticalDelivery: Check = (model) => {
  const { all, notifying } = matchingRoutes(model, SAMPLE_CRITICAL_LABELS)
  const [first] = all
  // A missing receiver is already reported by the root route check.
  if (first === undefined || first.receiver === '') return []
  if (notifying.length === 0) {
    return [
      finding('error', 'critical-nowhere', receiverEntry(first, model.root), {
        sentence: `Critical alerts are routed to ${first.receiver}, which does not send any notifications.`,
        why: 'The most important alerts are never delivered.',
        remedy: 'Add an integration to the default receiver, or route severity="critical" to a receiver that has one.',
      }),
    ]
  }
  const muted = notifying.filter(({ mutedIn, activeIn }) => mutedIn.length + activeIn.length > 0)
  const always = muted.length < notifying.length
  return muted.map((way) => {
    const key = way.mutedIn.length > 0 ? 'mute_time_intervals' : 'active_time_intervals'
    const names = [...way.mutedIn, ...way.activeIn].join(', ')
    return finding(
      always ? 'warning' : 'error',
      'critical-muted',
      way.entry.get(key),
      {
        sentence: `Critical alerts to ${way.receiver} are muted at certain times (${names}).`,
        why: always
          ? 'While the route is muted, fewer people are notified.'
          : 'While the route is muted, you will not be notified of critical alerts.',
        remedy: 'Use quiet hours only on routes for alerts that can wait.',
      },
      'key',
    )
  })
}

/** Finds inhibit rules without `equal`, which mute their targets everywhere as soon as the source fires anywhere. */
export const checkInhibitScope: Check = ({ inhibitions }) =>
  inhibitions
    .filter(({ equal }) => equal.length === 0)
    .map(({ entry, target, source }) => {
      const critical = target.length === 0 || allMatch(target, SAMPLE_CRITICAL_LABELS)
      const any = source.length === 0 ? 'Any alert' : 'A single alert'
      return finding(critical ? 'error' : 'warning', 'inhibits-everywhere', entry, {
        sentence: 'This rule has no `equal` labels.',
        why: `${any} that matches the rule’s source matchers mutes every alert that matches its target matchers${critical ? ', including critical alerts' : ''}, on every host.`,
        remedy:
          'List the labels that the source and target alerts must share, such as equal: [host] or equal: [cluster, namespace].',
      })
    })

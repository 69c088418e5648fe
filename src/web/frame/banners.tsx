import type { StatusMessage } from '../../api/page.ts'
import { formatDurationText } from '../../api/text/format.ts'
import { dataAgeMs, formatServerAge, isStale, liveOverview } from '../data/live.ts'
import { Icon } from '../parts/icon.tsx'
import { InlineText } from '../parts/text.tsx'

/**
 * Warns that notifications are not being delivered. The banner is at the very top of the page, because the user may be
 * missing alerts.
 */
export function DeliveryFailureBanner({ messages }: { messages: readonly StatusMessage[] }) {
  if (messages.length === 0) return null
  return (
    <section
      class={`ribbon ${messages.some(({ tone }) => tone === 'critical') ? 'critical' : 'warning'}`}
      aria-label="Notification problems"
    >
      <Icon name="bell" />
      <p>
        {/* Only this label has the alert role. If the messages had it, screen readers would repeat them every second as their elapsed times change. */}
        <span class="unseen" role="alert">
          Notification problems:{' '}
        </span>
        <InlineText text={messages.map(({ sentence }) => sentence).join(' ')} /> <a href="#/alerts">Channels</a>
      </p>
    </section>
  )
}

/** Warns that the displayed data is out of date, and shows its age. */
export function ConnectionBanner() {
  const { overview, problem } = liveOverview.value
  const isDisconnected = isStale()
  if (!isDisconnected && !overview?.watchdog.stale) return null
  const age =
    overview &&
    (isDisconnected
      ? formatDurationText(dataAgeMs())
      : formatServerAge(overview.watchdog.lastRound ?? overview.watchdog.started))
  return (
    <div class="ribbon warning">
      <Icon name="warning" />
      <p>
        <span role="alert">
          {isDisconnected ? `Connection lost. ${problem ?? ''} Reconnecting…` : 'The watchdog has stopped probing.'}
        </span>{' '}
        {age && `This data is ${age} old.`}
      </p>
    </div>
  )
}

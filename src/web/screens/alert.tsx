import type { AlertReport, Delivery } from '../../api/alerts.ts'
import { buildSilenceMatchers, type Overview } from '../../api/page.ts'
import {
  describeAlertDetails,
  describeAlertStatus,
  formatDeliveryNotes,
  listOtherAnnotations,
} from '../../api/text/alerts.ts'
import { formatLocalTime } from '../../api/text/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { linkTo } from '../data/route.ts'
import { DefinitionList } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { toEndAction } from '../parts/silences.tsx'
import { InlineText, joinWithDots } from '../parts/text.tsx'
import { DatedTimeline } from '../parts/timeline.tsx'
import { Badge, type Tone } from '../parts/tone.tsx'
import { AlertButtons } from './firing.tsx'

const TIMELINE_KIND_TONES: Partial<Record<AlertReport['timeline'][number]['kind'], Tone>> = {
  fired: 'critical',
  failed: 'critical',
  escalated: 'warning',
  acknowledged: 'info',
  resolved: 'ok',
}
const DELIVERY_TONE = {
  queued: 'warning',
  sending: 'info',
  delivered: 'ok',
  merged: 'ok',
  dropped: 'unknown',
  dead: 'critical',
} as const

/** One alert of a problem: its state, its deliveries and its labels. */
export function AlertDetails({ id, overview }: { id: number; overview: Overview }) {
  const report = useFetch<AlertReport>(`/api/v1/alerts/${id}`, {
    refreshIntervalMs: 2_000,
    refetchKey: overview.alerts.find((row) => row.id === id),
  })
  return (
    <FetchedContent state={report}>
      {(value) => (
        <div class="stack">
          <Summary report={value} overview={overview} />
          <h3>Who was notified</h3>
          <Deliveries deliveries={value.deliveries} />
          <h3>Timeline</h3>
          <DatedTimeline
            entries={value.timeline.map(({ at, kind, sentence }) => ({
              at,
              tone: TIMELINE_KIND_TONES[kind] ?? 'unknown',
              text: <InlineText text={sentence} />,
            }))}
          />
          <h3>Labels</h3>
          <DefinitionList rows={[...Object.entries(value.alert.labels), ...listOtherAnnotations(value.alert)]} />
        </div>
      )}
    </FetchedContent>
  )
}

function Summary({ report, overview }: { report: AlertReport; overview: Overview }) {
  const { alert } = report
  const { id, status, labels, muted, link } = alert
  const host = overview.hosts.find((row) => row.id === labels.host)
  const alertRow = overview.alerts.find((row) => row.id === id)
  const silence = overview.silences.find((row) => muted?.by === 'silence' && row.id === muted.id)
  return (
    <div class="tight">
      <p class="dim">
        Alert {id}: {describeAlertStatus(alert)}
      </p>
      {describeAlertDetails(report, alert.descriptionOnPage).map((text) => (
        <p key={text} class="prose">
          <InlineText text={text} />
        </p>
      ))}
      <div class="row">
        {status === 'firing' && (
          <AlertButtons
            id={id}
            acknowledgedBy={alert.acknowledged?.by}
            muted={muted?.ignored ? 'ignore' : muted?.by}
            ignorable={alert.ignorable}
            remedy={alertRow?.remedy}
            restart={alertRow?.restart}
            downAfterOffers={alertRow?.downAfterOffers}
            matchers={buildSilenceMatchers(labels)}
          />
        )}
        {status === 'firing' && silence && <ActionButton action={toEndAction(silence)} />}
        {host && (
          <a class="button" href={linkTo('hosts', host.id)}>
            Go to {host.id}
          </a>
        )}
      </div>
      {/* The URL comes from the alert's sender and is untrusted, so only HTTP and HTTPS URLs become links. */}
      {link && (
        <p class="dim">
          Source:{' '}
          {/^https?:\/\//i.test(link) ? (
            <a href={link} target="_blank" rel="noreferrer">
              {link}
            </a>
          ) : (
            link
          )}
        </p>
      )}
    </div>
  )
}

function Deliveries({ deliveries }: { deliveries: readonly Delivery[] }) {
  if (deliveries.length === 0) return <p class="dim">No notification has been sent.</p>
  return (
    <ul class="items">
      {deliveries.map((delivery) => (
        <li key={delivery.id}>
          <p class="row spread">
            <b>{delivery.channel}</b> <Badge tone={DELIVERY_TONE[delivery.state]}>{delivery.state}</Badge>
          </p>
          <p class="dim">
            {joinWithDots(
              formatLocalTime((delivery.delivered ?? delivery.created).at),
              delivery.receiver && `receiver ${delivery.receiver}`,
              formatDeliveryNotes(delivery),
            )}
          </p>
        </li>
      ))}
    </ul>
  )
}

import type { Alert, AlertingReport, NotificationChannel } from '../../api/alerts.ts'
import type { Overview } from '../../api/page.ts'
import { formatAlertNotes } from '../../api/text/alerts.ts'
import { formatDurationText } from '../../api/text/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { describeDrillResults } from '../actions/outcome.ts'
import { linkTo } from '../data/route.ts'
import { PastProblemList } from '../overview/past-problems.tsx'
import { Card } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { SilencesCard } from '../parts/silences.tsx'
import { joinWithDots, StatusList } from '../parts/text.tsx'
import { DatedTimeline } from '../parts/timeline.tsx'
import { Badge } from '../parts/tone.tsx'
import { FiringAlerts } from './firing.tsx'

export function AlertsScreen({ overview }: { overview: Overview }) {
  return (
    <>
      <h1>Alerts</h1>
      <div class="columns">
        <div class="stack">
          <FiringAlerts alerts={overview.alerts} total={overview.firing} />
          <SilencesCard
            {...overview}
            title={overview.silences.some(({ ignored }) => ignored) ? 'Silences and ignored alerts' : 'Silences'}
          />
          <Card title="Past problems">
            <PastProblemList overview={overview} />
            <PastAlerts firing={overview.firing} />
          </Card>
        </div>
        <div class="stack">
          <ChannelsCard />
        </div>
      </div>
    </>
  )
}

function ChannelsCard() {
  const report = useFetch<AlertingReport>('/api/v1/alerting', { refreshIntervalMs: 3_000 })
  return (
    <Card title="Channels" aside={<ActionButton action={{ order: 'drill' }} />}>
      <FetchedContent state={report}>
        {({ channels, drill }) => (
          <>
            {channels.length === 0 ? (
              <p>
                No notification channel is configured. Add one to the configuration file with{' '}
                <code>proxmox-watchdog setup notifications</code>.
              </p>
            ) : (
              <ul class="items">
                {channels.map((channel) => (
                  <ChannelItem key={channel.name} {...channel} />
                ))}
              </ul>
            )}
            {drill && (
              <>
                <h3>Last drill, {formatDurationText(drill.started.agoMs)} ago</h3>
                <StatusList messages={describeDrillResults(drill.legs)} />
              </>
            )}
          </>
        )}
      </FetchedContent>
    </Card>
  )
}

function ChannelItem({ name, type, failing, queued, dead, lastDelivered }: NotificationChannel) {
  return (
    <li>
      <p class="row">
        <b>{name}</b> {failing && <Badge tone="critical">failing for {formatDurationText(failing.since.agoMs)}</Badge>}
      </p>
      {failing?.error && <p class="sentences">{failing.error.sentence}</p>}
      <p class="dim">
        {joinWithDots(
          type !== name && type,
          lastDelivered ? `last delivered ${formatDurationText(lastDelivered.agoMs)} ago` : 'nothing delivered yet',
          queued > 0 && `${queued} waiting`,
          dead > 0 && `${dead} undelivered`,
        )}
      </p>
    </li>
  )
}

function PastAlerts({ firing }: Pick<Overview, 'firing'>) {
  const recent = useFetch<{ alerts: Alert[] }>('/api/v1/alerts?limit=50', {
    refreshIntervalMs: 15_000,
    refetchKey: firing,
  })
  const entries = (recent.value?.alerts ?? [])
    .filter(({ status }) => status !== 'firing')
    .map((alert) => ({
      at: alert.started.at,
      tone: 'unknown' as const,
      text: (
        <>
          <a class="name summary" href={linkTo('alerts', alert.id)}>
            {alert.summary || alert.name}
          </a>
          <p class="dim">{joinWithDots(alert.status, formatAlertNotes(alert))}</p>
        </>
      ),
    }))
  return (
    <details>
      <summary>Past alerts</summary>
      <FetchedContent state={recent}>
        {() => (entries.length === 0 ? <p class="dim">No recent alerts.</p> : <DatedTimeline entries={entries} />)}
      </FetchedContent>
    </details>
  )
}

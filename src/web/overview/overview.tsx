import type { Overview } from '../../api/page.ts'
import { Card } from '../parts/card.tsx'
import { Remarks } from '../parts/words.tsx'
import { EventList } from '../screens/events.tsx'
import { ClusterCard } from './cluster.tsx'
import { Firing } from './firing.tsx'
import { GuestsDown } from './guests-down.tsx'
import { Hosts } from './hosts.tsx'
import { PowerStrips } from './power-strip.tsx'
import { Recovery } from './recovery.tsx'
import { UpsCard } from './ups.tsx'

/** In a storm, more than these would push the hosts out of sight. */
const MAX_ALERTS = 5

/** Everything that needs no click, failures first. */
export function OverviewScreen({ overview }: { overview: Overview }) {
  const { troubles, alerts, firing, guestsDown, hosts, devices, clusters, ups, events } = overview
  return (
    <div class="columns">
      <div class="stack">
        {troubles.length > 0 && (
          <Card title="Also wrong">
            <Remarks remarks={troubles} />
          </Card>
        )}
        {alerts.length > 0 && (
          <Firing
            alerts={alerts.slice(0, MAX_ALERTS)}
            total={firing}
            aside={
              <a class="more" href="#/alerts">
                All alerts
              </a>
            }
          />
        )}
        {guestsDown.length > 0 && <GuestsDown guests={guestsDown} />}
        <Hosts hosts={hosts} />
        <PowerStrips devices={devices} />
      </div>
      <div class="stack">
        <Recovery mode={overview.mode} requests={overview.requests} />
        {clusters.map((cluster) => (
          <ClusterCard key={cluster.id} cluster={cluster} />
        ))}
        {ups && (
          <UpsCard
            {...ups}
            aside={
              <a class="more" href="#/ups">
                Power plan
              </a>
            }
          />
        )}
        <Card
          title="Last events"
          aside={
            <a class="more" href="#/events">
              All events
            </a>
          }
        >
          <EventList events={events} />
        </Card>
      </div>
    </div>
  )
}

import type { Overview } from '../../api/page.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { StatusList } from '../parts/words.tsx'
import { EventList } from '../screens/events.tsx'
import { ClusterCard } from './cluster.tsx'
import { FiringAlerts } from './firing.tsx'
import { GuestsDown } from './guests-down.tsx'
import { Hosts } from './hosts.tsx'
import { PowerStrips } from './power-strip.tsx'
import { RecoveryCard } from './recovery.tsx'
import { isUpdating, PatchingCard, UpdatesCard } from './updates.tsx'
import { UpsCard } from './ups.tsx'

/** The overview shows only a few alerts, because a long list would push the hosts off the screen. */
const MAX_ALERTS = 5
const MAX_EVENTS = 5
/**
 * If there are more hosts than this, the host list moves to the bottom of the page, so that phone users need not scroll
 * past it to reach the Pause button.
 */
const MAX_HOSTS_ON_TOP = 40

/** The main screen, which shows the whole site with failures first. */
export function OverviewScreen({ overview }: { overview: Overview }) {
  const { troubles, alerts, firing, guestsDown, hosts, devices, clusters, ups, events, mode, requests } = overview
  const { updates, patching } = overview
  const updatesCard = updates && <UpdatesCard {...updates} />
  const updating = isUpdating(updates?.run)
  const failures = (
    <>
      {troubles.length > 0 && (
        <Card title="Other problems">
          <StatusList remarks={troubles} />
        </Card>
      )}
      {alerts.length > 0 && (
        <FiringAlerts alerts={alerts.slice(0, MAX_ALERTS)} total={firing} aside={moreLink('alerts', 'All alerts')} />
      )}
      {guestsDown.length > 0 && <GuestsDown guests={guestsDown} />}
    </>
  )
  const hostList = <Hosts hosts={hosts} />
  const strips = <PowerStrips devices={devices} />
  const recovery = <RecoveryCard mode={mode} requests={requests} />
  const clusterCards = clusters.map((cluster) => (
    <ClusterCard key={cluster.id} cluster={cluster} said={[overview.headline, ...troubles]} />
  ))
  const upsCard = ups && <UpsCard {...ups} aside={moreLink('ups', 'Power plan')} />
  const { pair } = overview
  const instances = pair && (
    <Card
      title="Instances"
      aside={
        pair.leaderUrl &&
        !isKiosk && (
          <a class="more" href={pair.leaderUrl}>
            Open the leader
          </a>
        )
      }
    >
      <StatusList remarks={pair.instances} />
    </Card>
  )

  // A wall display cannot be scrolled, so each group gets its own column.
  if (isKiosk) {
    return (
      <div class="wall">
        <div class="stack">
          {failures}
          {updating && updatesCard}
          {(mode.state !== 'armed' || requests.length > 0) && recovery}
        </div>
        {hostList}
        <div class="stack">
          {upsCard}
          {strips}
        </div>
        <div class="stack">
          {clusterCards}
          {instances}
        </div>
      </div>
    )
  }
  const manyHosts = hosts.length > MAX_HOSTS_ON_TOP
  return (
    <div class="columns overview">
      <div class="stack">
        {failures}
        {!manyHosts && hostList}
        {strips}
      </div>
      <div class="stack">
        {recovery}
        {updatesCard}
        {instances}
        {clusterCards}
        {upsCard}
      </div>
      <div class="stack">
        {patching && <PatchingCard {...patching} />}
        <Card title="Recent events" aside={moreLink('events', 'All events')}>
          <EventList events={events.slice(0, MAX_EVENTS)} />
        </Card>
        {manyHosts && hostList}
      </div>
    </div>
  )
}

function moreLink(screen: string, label: string) {
  return (
    !isKiosk && (
      <a class="more" href={linkTo(screen)}>
        {label}
      </a>
    )
  )
}

import type { Overview } from '../../api/page.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { SilencesCard } from '../parts/silences.tsx'
import { StatusList } from '../parts/text.tsx'
import { ClusterCard } from './cluster.tsx'
import { DryRunCard } from './dry-run.tsx'
import { GuestsCard } from './guests.tsx'
import { HostsCard } from './hosts.tsx'
import { PastProblemList } from './past-problems.tsx'
import { PowerStrips } from './power-strip.tsx'
import { Notices, Problems } from './problems.tsx'
import { RecoveryCard } from './recovery.tsx'
import { RisksCard } from './risks.tsx'
import { UnansweredApplications } from './unanswered-applications.tsx'
import { isUpdating, PatchingCard, UpdatesCard } from './updates.tsx'
import { UpsCard } from './ups.tsx'
import { Wall } from './wall.tsx'

const MAX_RECENT_PROBLEMS = 5
/**
 * If there are more hosts than this, the host list moves to the bottom of the page. Otherwise, phone users would have
 * to scroll past a long list to reach the Pause button.
 */
const LONG_HOST_LIST_THRESHOLD = 40

/** The main screen, which shows the whole site with failures first. */
export function OverviewScreen({ overview }: { overview: Overview }) {
  const { hosts, devices, clusters, ups, events, mode, requests, updates, patching, pair } = overview
  const updatesCard = <UpdatesCard {...overview} />
  const updating = isUpdating(updates?.run)
  const hostList = <HostsCard hosts={hosts} />
  const mutes = <SilencesCard {...overview} title="Muted" silences={overview.silences.filter(({ guest }) => guest)} />
  const strips = <PowerStrips devices={devices} />
  const recovery = <RecoveryCard {...overview} />
  const clusterCards = clusters.map((cluster) => <ClusterCard key={cluster.id} cluster={cluster} />)
  // The UPS card is hidden while the headline shows a power failure, because the headline includes the battery status.
  const upsCard = ups && overview.headline.problem !== 'power' && (
    <UpsCard {...ups} plan={isKiosk ? [] : ups.plan} aside={renderMoreLink('ups', 'Power plan')} />
  )
  const instances = pair && (
    <Card
      title="Instances"
      aside={
        pair.leaderUrl &&
        !isKiosk && (
          <a class="more" href={pair.leaderUrl}>
            Go to the leader
          </a>
        )
      }
    >
      <StatusList messages={pair.instances} />
    </Card>
  )

  if (isKiosk) {
    return (
      <Wall>
        <div class="stack">
          <Problems {...overview} />
          {updating && updatesCard}
          {hostList}
          <GuestsCard {...overview} />
          {(mode.state !== 'armed' || requests.length > 0) && recovery}
        </div>
        <div class="stack">
          {clusterCards}
          {upsCard}
          {strips}
          {instances}
          {mutes}
          <Notices {...overview} />
        </div>
      </Wall>
    )
  }
  const manyHosts = hosts.length > LONG_HOST_LIST_THRESHOLD
  return (
    <>
      <Problems {...overview} />
      <UnansweredApplications count={overview.unansweredApplications} />
      {mutes}
      {updating && updatesCard}
      {!manyHosts && hostList}
      <GuestsCard {...overview} />
      <Notices {...overview} />
      <div class="columns">
        <div class="stack">
          <Card title="Recent problems" aside={renderMoreLink('alerts', 'All problems')}>
            <PastProblemList overview={overview} limit={MAX_RECENT_PROBLEMS} />
          </Card>
          {recovery}
          {mode.state === 'dry-run' && <DryRunCard events={events} />}
          {strips}
          {!updating && updatesCard}
          {patching && <PatchingCard {...patching} />}
        </div>
        <div class="stack">
          {clusterCards}
          {upsCard}
          {instances}
          <RisksCard {...overview} />
        </div>
      </div>
      {manyHosts && hostList}
    </>
  )
}

function renderMoreLink(screen: string, label: string) {
  return (
    !isKiosk && (
      <a class="more" href={linkTo(screen)}>
        {label}
      </a>
    )
  )
}

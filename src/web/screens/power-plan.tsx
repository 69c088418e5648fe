import { type Overview, PAGE_PATHS, type PowerPlan } from '../../api/page.ts'
import { describePowerOutage, describeStageProgress, NO_UPS_MESSAGE } from '../../api/text/ups.ts'
import { formatElapsed } from '../../api/text/ups-plan.ts'
import type { UpsOutage, UpsStatusResponse } from '../../api/ups.ts'
import { formatDurationText } from '../../core/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { formatServerAge } from '../data/live.ts'
import { UpsCard } from '../overview/ups.tsx'
import { Card, DefinitionList } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { joinWithDots, SentenceList, StatusList } from '../parts/text.tsx'
import { DatedTimeline, Timeline } from '../parts/timeline.tsx'
import { Meter } from '../parts/tone.tsx'
import { VirtualList } from '../parts/virtual-list.tsx'

export function PowerPlanScreen({ overview }: { overview: Overview }) {
  return (
    <>
      <h1>Power plan</h1>
      {overview.ups === null ? <p>{NO_UPS_MESSAGE}</p> : <PowerPlanView {...overview} ups={overview.ups} />}
    </>
  )
}

function PowerPlanView({ ups, powerFailure, events }: Overview & { ups: object }) {
  const plan = useFetch<PowerPlan>(PAGE_PATHS.plan, {
    refreshIntervalMs: powerFailure ? 10_000 : 60_000,
    refetchKey: powerFailure?.next?.sentence,
    useLongTimeout: true,
  })
  const upsStatus = useFetch<UpsStatusResponse>('/api/v1/ups', { refreshIntervalMs: 5_000, refetchKey: events })
  return (
    <div class="columns">
      <div class="stack">
        <FetchedContent state={upsStatus}>
          {({ outage }) => outage && <CurrentOutageCard outage={outage} />}
        </FetchedContent>
        <Card
          title={plan.value?.title ?? 'Forecast'}
          aside={plan.fetchedAt !== undefined && <span class="dim">as of {formatServerAge(plan.fetchedAt)} ago</span>}
        >
          <FetchedContent state={plan}>{(value) => <Forecast {...value} />}</FetchedContent>
        </Card>
      </div>
      <div class="stack">
        <UpsCard {...ups}>
          <div class="row">
            <ActionButton action={{ order: 'rehearse' }} />
            {ups.units.map(({ name }) => (
              <ActionButton key={name} action={{ order: 'force-shutdown', ups: name }} />
            ))}
          </div>
        </UpsCard>
        {plan.value && <HostRuntimesCard hosts={plan.value.hosts} />}
        {upsStatus.value && upsStatus.value.ended.length > 0 && (
          <Card title="Past power failures">
            <DatedTimeline
              entries={upsStatus.value.ended.map(({ started, report }) => ({
                at: started,
                tone: 'unknown',
                text: report,
              }))}
            />
          </Card>
        )}
      </div>
    </div>
  )
}

function Forecast({ risks, clusters, order, timeline, assumptions }: PowerPlan) {
  return (
    <>
      <StatusList messages={risks} />
      <SentenceList sentences={[...clusters, ...order]} />
      <Timeline
        entries={timeline.map(({ afterMs, sentence, supposed }) => ({
          timeLabel: `+${formatElapsed(afterMs)}`,
          tone: supposed ? 'unknown' : 'info',
          text: supposed ? <i>{sentence}</i> : sentence,
        }))}
      />
      <details>
        <summary>Assumptions</summary>
        <SentenceList sentences={assumptions} />
      </details>
    </>
  )
}

function HostRuntimesCard({ hosts }: Pick<PowerPlan, 'hosts'>) {
  const longestMs = Math.max(1, ...hosts.map((host) => host.lostPowerAfterMs ?? host.offAfterMs ?? 0))
  return (
    <Card title="How long each host stays up">
      <VirtualList
        items={hosts}
        renderRow={({ host, stage, offAfterMs, lostPowerAfterMs }) => {
          const endMs = lostPowerAfterMs ?? offAfterMs
          const losesPower = lostPowerAfterMs !== undefined
          return (
            <li key={host} class="item tight">
              <p class="row spread">
                <b>{host}</b>{' '}
                <span class="dim">
                  {joinWithDots(
                    stage === undefined ? 'stays up' : `stage ${stage}`,
                    endMs !== undefined && `${losesPower ? 'power lost' : 'off'} after ${formatDurationText(endMs)}`,
                  )}
                </span>
              </p>
              <Meter
                tone={losesPower ? 'critical' : 'info'}
                ratio={endMs === undefined ? Number(stage === undefined) : endMs / longestMs}
              />
            </li>
          )
        }}
      />
    </Card>
  )
}

function CurrentOutageCard({ outage }: { outage: UpsOutage }) {
  return (
    <Card title="What has happened so far">
      <SentenceList
        sentences={[
          describePowerOutage(outage),
          ...outage.stages.map((stage) => `Stage ${describeStageProgress({ ...stage, postponedTo: undefined })}`),
        ]}
      />
      {/* Hide the `running` step, which would suggest that the host is up. It only means that its shutdown has not started. */}
      <DefinitionList
        rows={outage.hosts
          .filter(({ step, error }) => step !== 'running' || error)
          .map(({ host, step, error }) => [host, joinWithDots(step, error)])}
      />
      <details>
        <summary>Step by step</summary>
        <DatedTimeline entries={outage.story.map(({ at, sentence }) => ({ at, tone: 'unknown', text: sentence }))} />
      </details>
    </Card>
  )
}

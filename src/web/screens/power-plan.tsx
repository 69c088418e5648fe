import { type Overview, PAGE_PATHS, type PowerPlan } from '../../api/page.ts'
import type { UpsOutage, UpsStatusResponse } from '../../api/ups.ts'
import { describeStageProgress, NO_UPS, outageSentence } from '../../api/words/ups.ts'
import { formatElapsed } from '../../api/words/ups-plan.ts'
import { durationText } from '../../core/phrase.ts'
import { ActionButton } from '../actions/button.tsx'
import { ageOf } from '../data/live.ts'
import { UpsCard } from '../overview/ups.tsx'
import { Card, DefinitionList } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetched.tsx'
import { LongList } from '../parts/long-list.tsx'
import { DatedTimeline, Timeline } from '../parts/timeline.tsx'
import { Meter } from '../parts/tone.tsx'
import { joinWithDots, SentenceList, StatusList } from '../parts/words.tsx'

export function PowerPlanScreen({ overview }: { overview: Overview }) {
  return (
    <>
      <h1>Power plan</h1>
      {overview.ups === null ? <p>{NO_UPS}</p> : <Plan {...overview} ups={overview.ups} />}
    </>
  )
}

function Plan({ ups, powerFailure, events }: Overview & { ups: object }) {
  const plan = useFetch<PowerPlan>(PAGE_PATHS.plan, {
    everyMs: powerFailure ? 10_000 : 60_000,
    on: powerFailure?.next?.sentence,
    slow: true,
  })
  const record = useFetch<UpsStatusResponse>('/api/v1/ups', { everyMs: 5_000, on: events })
  return (
    <div class="columns">
      <div class="stack">
        <FetchedContent from={record}>{({ outage }) => outage && <Outage outage={outage} />}</FetchedContent>
        <Card
          title={plan.value?.title ?? 'Forecast'}
          aside={plan.at !== undefined && <span class="dim">as of {ageOf(plan.at)} ago</span>}
        >
          <FetchedContent from={plan}>{(value) => <Forecast {...value} />}</FetchedContent>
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
        {record.value && record.value.ended.length > 0 && (
          <Card title="Past power failures">
            <DatedTimeline
              entries={record.value.ended.map(({ started, report }) => ({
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

function Forecast({ risks, clusters, timeline, assumptions }: PowerPlan) {
  return (
    <>
      <StatusList remarks={risks} />
      <SentenceList of={clusters} />
      <Timeline
        entries={timeline.map(({ afterMs, sentence, supposed }) => ({
          when: `+${formatElapsed(afterMs)}`,
          tone: supposed ? 'unknown' : 'info',
          text: supposed ? <i>{sentence}</i> : sentence,
        }))}
      />
      <details>
        <summary>Assumptions</summary>
        <SentenceList of={assumptions} />
      </details>
    </>
  )
}

function HostRuntimesCard({ hosts }: Pick<PowerPlan, 'hosts'>) {
  const longestMs = Math.max(1, ...hosts.map((host) => host.lostPowerAfterMs ?? host.offAfterMs ?? 0))
  return (
    <Card title="How long each host stays up">
      <LongList
        items={hosts}
        row={({ host, stage, offAfterMs, lostPowerAfterMs }) => {
          const endMs = lostPowerAfterMs ?? offAfterMs
          const crashes = lostPowerAfterMs !== undefined
          return (
            <li key={host} class="item tight">
              <p class="row spread">
                <b>{host}</b>{' '}
                <span class="dim">
                  {joinWithDots(
                    stage === undefined ? 'stays up' : `stage ${stage}`,
                    endMs !== undefined && `${crashes ? 'power lost' : 'off'} after ${durationText(endMs)}`,
                  )}
                </span>
              </p>
              <Meter
                tone={crashes ? 'critical' : 'info'}
                ratio={endMs === undefined ? Number(stage === undefined) : endMs / longestMs}
              />
            </li>
          )
        }}
      />
    </Card>
  )
}

function Outage({ outage }: { outage: UpsOutage }) {
  return (
    <Card title="What has happened so far">
      <SentenceList
        of={[
          outageSentence(outage),
          ...outage.stages.map((stage) => `Stage ${describeStageProgress({ ...stage, postponedTo: undefined })}`),
        ]}
      />
      {/* Hosts in the `running` step are hidden, because that step only means that the plan has not started to shut the host down. The host may in fact be down already. */}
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

import { useState } from 'preact/hooks'
import type { NodeWatchdogProgressResponse, NodeWatchdogStatusResponse } from '../../../api/audit.ts'
import type { NodeSummary } from '../../../api/page.ts'
import { describeDisarmRequest, nodeWatchdogFacts } from '../../../api/words/node-watchdog.ts'
import { ActionButton } from '../../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../../actions/catalog.ts'
import { encodedPath } from '../../data/call.ts'
import { ageOf } from '../../data/live.ts'
import { Card, DefinitionList } from '../../parts/card.tsx'
import { FetchedContent, useFetch } from '../../parts/fetched.tsx'
import { DatedTimeline } from '../../parts/timeline.tsx'
import { Badge, Note } from '../../parts/tone.tsx'

const MAX_STEPS = 6

type Node = { cluster: string; node: string }

const FENCING_STATES = {
  armed: ['ok', 'HA is using the node’s own watchdog, so the node will reset itself if it loses quorum.'],
  idle: ['unknown', 'No HA services are running on this node, so it will not reset itself if it loses quorum.'],
  disarmed: ['warning', 'HA is disarmed. The node will not reset itself, and HA will not recover any guests.'],
  unknown: ['unknown', 'The cluster has not recently reported this node’s HA state.'],
} as const

export function NodeWatchdog({ cluster, node, fencing }: Node & Pick<NodeSummary, 'fencing'>) {
  const [tone, explanation] = FENCING_STATES[fencing]
  const work = useFetch<NodeWatchdogProgressResponse>(
    encodedPath`/api/v1/nodes/${node}/watchdog/work?cluster=${cluster}`,
    {
      everyMs: 2_000,
    },
  )
  // An inspection logs in to the node, so it starts only on request and not when the screen opens.
  const [inspecting, setInspecting] = useState(false)
  return (
    <Card title="Node watchdog">
      <p class="dim">{explanation}</p>
      <FetchedContent from={work}>
        {({ request, steps }) => (
          <>
            {request && (
              <Note tone={request.goal === 'disarmed' ? 'warning' : 'info'}>{describeDisarmRequest(request)}</Note>
            )}
            <DatedTimeline
              entries={steps
                .slice(-MAX_STEPS)
                .map(({ at, sentence }) => ({ at: at.at, tone: 'unknown', text: sentence }))}
            />
          </>
        )}
      </FetchedContent>
      <div class="row">
        <Badge tone={tone}>{fencing}</Badge>
        {(fencing !== 'armed' || work.value?.request) && <ActionButton action={{ order: 'arm', cluster, node }} />}
        <ActionButton action={{ order: 'disarm', cluster, node, forMs: DEFAULT_DURATION_MS }} />
      </div>
      <details onToggle={({ currentTarget }) => setInspecting(currentTarget.open)}>
        <summary>Inspect the node’s watchdog</summary>
        {inspecting && <WatchdogInspection cluster={cluster} node={node} working={work.value?.working} />}
      </details>
    </Card>
  )
}

function WatchdogInspection({ cluster, node, working }: Node & { working?: boolean }) {
  const status = useFetch<NodeWatchdogStatusResponse>(encodedPath`/api/v1/nodes/${node}/watchdog?cluster=${cluster}`, {
    on: working,
    slow: true,
  })
  return (
    <FetchedContent from={status}>
      {(value) => (
        <DefinitionList rows={[...nodeWatchdogFacts(value), ['inspected', `${ageOf(status.at ?? 0)} ago`]]} />
      )}
    </FetchedContent>
  )
}

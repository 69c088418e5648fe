import { useState } from 'preact/hooks'
import type { NodeWatchdogProgressResponse, NodeWatchdogStatusResponse } from '../../../api/audit.ts'
import { describeDisarmRequest, nodeWatchdogFacts } from '../../../api/words/node-watchdog.ts'
import { ActionButton } from '../../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../../actions/catalog.ts'
import { encodedPath } from '../../data/call.ts'
import { ageOf } from '../../data/live.ts'
import { Card, DefinitionList } from '../../parts/card.tsx'
import { FetchedContent, useFetch } from '../../parts/fetched.tsx'
import { DatedTimeline } from '../../parts/timeline.tsx'
import { Note } from '../../parts/tone.tsx'

const MAX_STEPS = 6

type Node = { cluster: string; node: string }

export function NodeWatchdog({ cluster, node }: Node) {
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
      <p class="dim">While HA uses it, the node’s own watchdog resets the node if it loses quorum.</p>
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
        <ActionButton action={{ order: 'arm', cluster, node }} />
        <ActionButton action={{ order: 'disarm', cluster, node, forMs: DEFAULT_DURATION_MS }} />
      </div>
      <details onToggle={({ currentTarget }) => setInspecting(currentTarget.open)}>
        <summary>Inspect it now</summary>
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

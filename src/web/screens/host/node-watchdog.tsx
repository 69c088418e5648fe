import { useState } from 'preact/hooks'
import type { NodeWatchdogStatusResponse, NodeWatchdogWorkResponse } from '../../../api/audit.ts'
import { describeDisarmRequest, nodeWatchdogFacts } from '../../../api/words/node-watchdog.ts'
import { ActionButton } from '../../actions/button.tsx'
import { DEFAULT_FOR_MS } from '../../actions/catalog.ts'
import { path } from '../../data/call.ts'
import { ageOf } from '../../data/live.ts'
import { Card, Facts } from '../../parts/card.tsx'
import { Fetched, useFetch } from '../../parts/fetched.tsx'
import { DatedTimeline } from '../../parts/timeline.tsx'
import { Note } from '../../parts/tone.tsx'

const MAX_STEPS = 6

type Node = { cluster: string; node: string }

export function NodeWatchdog({ cluster, node }: Node) {
  const work = useFetch<NodeWatchdogWorkResponse>(path`/api/v1/nodes/${node}/watchdog/work?cluster=${cluster}`, {
    everyMs: 2_000,
  })
  // An inspection logs in to the node, so it starts only on request and not when the screen opens.
  const [inspecting, setInspecting] = useState(false)
  return (
    <Card title="Node watchdog">
      <p class="dim">While HA uses it, the node’s own watchdog resets the node if it loses quorum.</p>
      <Fetched from={work}>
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
      </Fetched>
      <div class="row">
        <ActionButton action={{ order: 'arm', cluster, node }} />
        <ActionButton action={{ order: 'disarm', cluster, node, forMs: DEFAULT_FOR_MS }} />
      </div>
      <details onToggle={({ currentTarget }) => setInspecting(currentTarget.open)}>
        <summary>Inspect it now</summary>
        {inspecting && <Inspection cluster={cluster} node={node} working={work.value?.working} />}
      </details>
    </Card>
  )
}

function Inspection({ cluster, node, working }: Node & { working?: boolean }) {
  const status = useFetch<NodeWatchdogStatusResponse>(path`/api/v1/nodes/${node}/watchdog?cluster=${cluster}`, {
    on: working,
    slow: true,
  })
  return (
    <Fetched from={status}>
      {(value) => <Facts rows={[...nodeWatchdogFacts(value), ['inspected', `${ageOf(status.at ?? 0)} ago`]]} />}
    </Fetched>
  )
}

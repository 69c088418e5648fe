import { useState } from 'preact/hooks'
import type { ArmingProgressResponse, NodeWatchdogStatusResponse } from '../../../api/audit.ts'
import type { NodeSummary } from '../../../api/page.ts'
import { describeDisarmRequest, describeNodeWatchdog } from '../../../api/text/node-watchdog.ts'
import { ActionButton } from '../../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../../actions/catalog.ts'
import { encodedPath } from '../../data/api-client.ts'
import { formatServerAge } from '../../data/live.ts'
import { Card, DefinitionList } from '../../parts/card.tsx'
import { FetchedContent, useFetch } from '../../parts/fetch.tsx'
import { DatedTimeline } from '../../parts/timeline.tsx'
import { Badge, Note } from '../../parts/tone.tsx'

const MAX_STEPS = 6

type NodeProps = { cluster: string; node: string }
type CardProps = NodeProps & Pick<NodeSummary, 'fencing'> & { isAloneWithoutHa: boolean }

const FENCING_STATES = {
  armed: ['ok', 'HA is active, so this node will reset itself if it loses quorum.'],
  idle: ['unknown', 'No HA services are running on this node, so it will not reset itself if it loses quorum.'],
  disarmed: ['warning', 'HA is disarmed. The node will not reset itself, and HA will not recover any guests.'],
  unknown: ['unknown', 'The cluster has not recently reported this node’s HA state.'],
} as const

export function NodeWatchdog({ cluster, node, fencing, isAloneWithoutHa }: CardProps) {
  const [tone, explanation] = FENCING_STATES[fencing]
  const progress = useFetch<ArmingProgressResponse>(
    encodedPath`/api/v1/nodes/${node}/watchdog/work?cluster=${cluster}`,
    {
      refreshIntervalMs: 2_000,
    },
  )
  // Inspecting the node's watchdog requires logging in to the node, so it starts only on request and not when the
  // screen opens.
  const [inspecting, setInspecting] = useState(false)
  const showsArming = !isAloneWithoutHa || progress.value?.request !== undefined
  return (
    <Card title="Node watchdog">
      {!isAloneWithoutHa && <p class="dim">{explanation}</p>}
      <FetchedContent state={progress}>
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
      {showsArming && (
        <div class="row">
          <Badge tone={tone}>{fencing}</Badge>
          {(fencing !== 'armed' || progress.value?.request) && (
            <ActionButton action={{ order: 'arm', cluster, node }} />
          )}
          <ActionButton action={{ order: 'disarm', cluster, node, forMs: DEFAULT_DURATION_MS }} />
        </div>
      )}
      <details onToggle={({ currentTarget }) => setInspecting(currentTarget.open)}>
        <summary>Inspect the node’s watchdog</summary>
        {inspecting && <WatchdogInspection cluster={cluster} node={node} isInProgress={progress.value?.working} />}
      </details>
    </Card>
  )
}

function WatchdogInspection({ cluster, node, isInProgress }: NodeProps & { isInProgress?: boolean }) {
  const status = useFetch<NodeWatchdogStatusResponse>(encodedPath`/api/v1/nodes/${node}/watchdog?cluster=${cluster}`, {
    refetchKey: isInProgress,
    useLongTimeout: true,
  })
  return (
    <FetchedContent state={status}>
      {(value) => (
        <DefinitionList
          rows={[...describeNodeWatchdog(value), ['inspected', `${formatServerAge(status.fetchedAt ?? 0)} ago`]]}
        />
      )}
    </FetchedContent>
  )
}

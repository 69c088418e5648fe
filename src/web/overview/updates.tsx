import type { Overview } from '../../api/page.ts'
import { describeRunState } from '../../api/text/updates.ts'
import { formatCount, formatList } from '../../core/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { formatServerAge } from '../data/live.ts'
import { Card, DefinitionList } from '../parts/card.tsx'
import { InlineText, joinWithDots, SentenceList } from '../parts/text.tsx'
import { Badge, Meter } from '../parts/tone.tsx'
import { VirtualList } from '../parts/virtual-list.tsx'

export function isUpdating(run: NonNullable<Overview['updates']>['run']): boolean {
  return run !== undefined && run.state !== 'finished' && run.state !== 'aborted'
}

export function UpdatesCard({ updates, pendingUpdates }: Pick<Overview, 'updates' | 'pendingUpdates'>) {
  if (updates === null && pendingUpdates.length === 0) return null
  // The result of a finished recovery test is shown in the recovery card instead.
  const run = updates?.run?.isTest && !isUpdating(updates.run) ? undefined : updates?.run
  const isActive = isUpdating(run)
  const isPaused = run?.state === 'paused' || run?.state === 'stopped'
  const badge = run && describeRunState(run.state, run.doneRatio === 1)
  return (
    <Card title={run?.isTest ? 'Recovery test' : 'Host updates'}>
      {run && badge && (
        <div class="tight">
          <p class="row">
            <Badge tone={badge.tone}>{badge.text}</Badge>{' '}
            <span class="dim">
              {joinWithDots(`${isActive ? 'started ' : ''}${formatServerAge(run.since)} ago`, run.progress)}
            </span>
          </p>
          {isActive && <Meter tone={badge.tone} ratio={run.doneRatio} />}
          <SentenceList sentences={run.sentences} />
        </div>
      )}
      {run && isActive ? (
        <VirtualList
          items={run.hosts}
          renderRow={({ name, text, tone, since, details }) => (
            <li key={name} class="item">
              <p class="row">
                <b>{name}</b> <Badge tone={tone}>{text}</Badge>{' '}
                <span class="dim">{joinWithDots(since !== undefined && `for ${formatServerAge(since)}`, details)}</span>
              </p>
            </li>
          )}
        />
      ) : (
        <>
          <PendingUpdates nodes={pendingUpdates} />
          {updates && (
            <p class="dim">
              <InlineText text={updates.schedule} />
            </p>
          )}
        </>
      )}
      {updates && (
        <div class="row">
          <ActionButton action={{ order: !isActive ? 'plan-update' : isPaused ? 'resume-update' : 'pause-update' }} />
          <ActionButton action={{ order: isActive ? 'abort-update' : 'run-update' }} />
        </div>
      )}
    </Card>
  )
}

function PendingUpdates({ nodes }: { nodes: Overview['pendingUpdates'] }) {
  if (nodes.length === 0) return <p class="sentences">Click Plan to check for pending updates.</p>
  const nodesBySummary = Map.groupBy(nodes, ({ packages, isPartial, needsReboot }) =>
    joinWithDots(
      !!packages && `${formatCount(packages, 'update')} pending`,
      needsReboot && 'reboot needed',
      isPartial && (packages ? 'only Proxmox’s own packages are counted' : 'Proxmox’s own packages are up to date'),
    ),
  )
  return (
    <DefinitionList
      rows={[...nodesBySummary].map(([summary, group]) => [
        formatList(group.map(({ node }) => node)),
        summary || 'up to date',
      ])}
    />
  )
}

export function PatchingCard({ state, started, sentences }: NonNullable<Overview['patching']>) {
  return (
    <Card title="Guest patching">
      <p class="row">
        <Badge tone={state === 'failed' ? 'critical' : 'ok'}>{state}</Badge>{' '}
        <span class="dim">started {formatServerAge(started)} ago</span>
      </p>
      <SentenceList sentences={sentences} />
    </Card>
  )
}

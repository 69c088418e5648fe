import type { Overview } from '../../api/page.ts'
import { RUN_TONES } from '../../api/words/updates.ts'
import { ActionButton } from '../actions/button.tsx'
import { ageOf } from '../data/live.ts'
import { Card } from '../parts/card.tsx'
import { LongList } from '../parts/long-list.tsx'
import { Badge, Meter } from '../parts/tone.tsx'
import { InlineText, joinWithDots, SentenceList } from '../parts/words.tsx'

export function isUpdating(run: NonNullable<Overview['updates']>['run']): boolean {
  return run !== undefined && run.state !== 'finished' && run.state !== 'aborted'
}

export function UpdatesCard({ schedule, run }: NonNullable<Overview['updates']>) {
  const live = isUpdating(run)
  const held = run?.state === 'paused' || run?.state === 'stopped'
  return (
    <Card title="Host updates">
      {run && (
        <div class="tight">
          <p class="row">
            <Badge tone={RUN_TONES[run.state]}>{run.state}</Badge>{' '}
            <span class="dim">{joinWithDots(`${live ? 'started ' : ''}${ageOf(run.since)} ago`, run.progress)}</span>
          </p>
          {live && <Meter tone={RUN_TONES[run.state]} ratio={run.doneRatio} />}
          <SentenceList of={run.sentences} />
        </div>
      )}
      {run && live ? (
        <LongList
          items={run.hosts}
          row={({ name, text, tone, since, details }) => (
            <li key={name} class="item">
              <p class="row">
                <b>{name}</b> <Badge tone={tone}>{text}</Badge>{' '}
                <span class="dim">{joinWithDots(since !== undefined && `for ${ageOf(since)}`, details)}</span>
              </p>
            </li>
          )}
        />
      ) : (
        <p class="dim">
          <InlineText text={schedule} />
        </p>
      )}
      <div class="row">
        <ActionButton action={{ order: !live ? 'plan-update' : held ? 'resume-update' : 'pause-update' }} />
        <ActionButton action={{ order: live ? 'abort-update' : 'run-update' }} />
      </div>
    </Card>
  )
}

export function PatchingCard({ state, started, sentences }: NonNullable<Overview['patching']>) {
  return (
    <Card title="Guest patching">
      <p class="row">
        <Badge tone={state === 'failed' ? 'critical' : 'ok'}>{state}</Badge>{' '}
        <span class="dim">started {ageOf(started)} ago</span>
      </p>
      <SentenceList of={sentences} />
    </Card>
  )
}

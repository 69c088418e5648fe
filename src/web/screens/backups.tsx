import type { BackupState, Backups } from '../../api/backups.ts'
import { localTime } from '../../api/words/format.ts'
import { count } from '../../core/phrase.ts'
import { roughDuration } from '../../core/problems/words.ts'
import { linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { CheckCards, useChecks } from '../parts/checks.tsx'
import { FetchedContent, useFetch } from '../parts/fetched.tsx'
import { LongList } from '../parts/long-list.tsx'
import { Badge, compareTones, type Tone } from '../parts/tone.tsx'
import { InlineText, joinWithDots } from '../parts/words.tsx'

type GuestBackups = Backups['guests'][number]

const DAY_MS = 86_400_000

const STATES: Readonly<Record<BackupState, readonly [Tone, string]>> = {
  ok: ['ok', 'ok'],
  running: ['info', 'running'],
  waiting: ['unknown', 'not due yet'],
  failed: ['critical', 'failed'],
  overdue: ['warning', 'overdue'],
  skipped: ['warning', 'skipped'],
  unknown: ['warning', 'unknown'],
  'no-job': ['warning', 'no backup job'],
  exempt: ['unknown', 'not expected'],
}

export function BackupsScreen() {
  const backups = useFetch<Backups>('/api/v1/backups', { everyMs: 10_000 })
  const servers = useChecks().value?.checks.filter(({ sourceKind }) => sourceKind === 'backup-server') ?? []
  return (
    <>
      <h1>Backups</h1>
      <FetchedContent from={backups}>
        {({ guests, jobs }) => (
          <div class="columns">
            <div class="stack">
              <LastNight guests={guests} />
              <Card title="By guest">
                <LongList
                  items={guests.toSorted(
                    (one, other) =>
                      rankOf(one) - rankOf(other) || compareTones(STATES[one.state][0], STATES[other.state][0]),
                  )}
                  row={(guest) => <GuestLine key={`${guest.cluster}/${guest.id}`} guest={guest} />}
                />
              </Card>
            </div>
            <Jobs jobs={jobs} />
          </div>
        )}
      </FetchedContent>
      <CheckCards checks={servers} />
    </>
  )
}

/** Guests that are not expected to have a backup come last. */
const rankOf = ({ state }: GuestBackups) => Number(state === 'exempt')

function LastNight({ guests }: Pick<Backups, 'guests'>) {
  const expected = guests.filter(({ state }) => state !== 'exempt')
  const saved = expected.filter(
    ({ state, lastGood }) => state !== 'failed' && lastGood !== undefined && lastGood.agoMs < DAY_MS,
  ).length
  const others = Map.groupBy(
    expected.filter(({ state }) => state !== 'ok'),
    ({ state }) => state,
  )
  return (
    <Card title="Last 24 hours">
      <p>
        <b class="large">
          {saved} of {count(expected.length, 'guest')}
        </b>{' '}
        backed up
      </p>
      <p class="row">
        {[...others].map(([state, those]) => (
          <Badge key={state} tone={STATES[state][0]}>
            {those.length} {STATES[state][1]}
          </Badge>
        ))}
      </p>
    </Card>
  )
}

function GuestLine({ guest }: { guest: GuestBackups }) {
  const { cluster, id, vmid, name, state, sentence, lastGood, runs } = guest
  const failures = runs.filter(({ ok }) => !ok).length
  return (
    <li class="item tight">
      <div class="row spread">
        <p class="row">
          <a class="name" href={linkTo('guest', `${cluster}/${id}`)}>
            {name} <span class="dim">({vmid})</span>
          </a>{' '}
          <Badge tone={STATES[state][0]}>{STATES[state][1]}</Badge>
        </p>
        <p class="row dim">
          {lastGood ? `last successful backup ${roughDuration(lastGood.agoMs)} ago` : 'no backup found'}
          {runs.length > 0 && (
            <span class="runs" role="img" aria-label={`${failures} of the last ${count(runs.length, 'run')} failed`}>
              {runs.toReversed().map(({ ended, ok, error }) => (
                <span key={ended.at} class={ok ? 'ok' : 'critical'} title={joinWithDots(localTime(ended.at), error)} />
              ))}
            </span>
          )}
        </p>
      </div>
      {sentence && (
        <p class="dim">
          <InlineText text={sentence} />
        </p>
      )}
    </li>
  )
}

function Jobs({ jobs }: Pick<Backups, 'jobs'>) {
  return (
    <Card title="Jobs">
      {jobs.length === 0 && <p class="dim">No backup jobs found. Add one in Proxmox under Datacenter → Backup.</p>}
      <ul class="items">
        {jobs.map(({ cluster, id, enabled, schedule, storage, guests, state, lastRun, next }) => (
          <li key={`${cluster}/${id}`}>
            <p class="row spread">
              <b>{id}</b>{' '}
              <Badge tone={enabled ? STATES[state][0] : 'unknown'}>{enabled ? STATES[state][1] : 'disabled'}</Badge>
            </p>
            <p class="dim">{joinWithDots(schedule, storage && `to ${storage}`, count(guests, 'guest'))}</p>
            <p class="dim">
              {joinWithDots(
                lastRun && `last ran ${roughDuration(lastRun.agoMs)} ago`,
                next && `next run in ${roughDuration(next.inMs)}`,
              )}
            </p>
          </li>
        ))}
      </ul>
    </Card>
  )
}

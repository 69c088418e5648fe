import type { BackupState, Backups } from '../../api/backups.ts'
import { listBackupAdvice } from '../../api/text/backups.ts'
import { formatLocalTime } from '../../api/text/format.ts'
import { formatCount } from '../../core/format.ts'
import { formatRoundedDuration } from '../../core/problems/format.ts'
import { DAY_MS } from '../../core/time.ts'
import { linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { CheckCards, useChecks } from '../parts/checks.tsx'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { InlineText, joinWithDots, SentenceList } from '../parts/text.tsx'
import { Badge, compareTones, type Tone } from '../parts/tone.tsx'
import { VirtualList } from '../parts/virtual-list.tsx'

type GuestBackups = Backups['guests'][number]

const STATE_BADGES: Readonly<Record<BackupState, readonly [Tone, string]>> = {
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
  const backups = useFetch<Backups>('/api/v1/backups', { refreshIntervalMs: 10_000 })
  const serverChecks = useChecks().value?.checks.filter(({ sourceKind }) => sourceKind === 'backup-server') ?? []
  return (
    <>
      <h1>Backups</h1>
      <FetchedContent state={backups}>
        {({ guests, jobs }) => (
          <div class="columns">
            <div class="stack">
              <BackupSummaryCard guests={guests} />
              <Card title="By guest">
                <VirtualList
                  items={guests.toSorted(
                    (a, b) =>
                      getSortRank(a) - getSortRank(b) ||
                      compareTones(STATE_BADGES[a.state][0], STATE_BADGES[b.state][0]),
                  )}
                  renderRow={(guest) => <GuestLine key={`${guest.cluster}/${guest.id}`} guest={guest} />}
                />
              </Card>
            </div>
            <BackupJobsCard jobs={jobs} />
          </div>
        )}
      </FetchedContent>
      <CheckCards checks={serverChecks} />
    </>
  )
}

/** Guests that are not expected to have a backup come last. */
const getSortRank = ({ state }: GuestBackups) => Number(state === 'exempt')

function BackupSummaryCard({ guests }: Pick<Backups, 'guests'>) {
  const expectedGuests = guests.filter(({ state }) => state !== 'exempt')
  const backedUpCount = expectedGuests.filter(
    ({ lastGood }) => lastGood !== undefined && lastGood.agoMs < DAY_MS,
  ).length
  const guestsByState = Map.groupBy(
    expectedGuests.filter(({ state }) => state !== 'ok'),
    ({ state }) => state,
  )
  const advice = listBackupAdvice(guests)
  return (
    <Card title="Last 24 hours">
      <p>
        <b class="large">
          {backedUpCount} of {formatCount(expectedGuests.length, 'guest')}
        </b>{' '}
        {backedUpCount === 1 ? 'has' : 'have'} a successful backup
      </p>
      <p class="row">
        {[...guestsByState].map(([state, group]) => (
          <Badge key={state} tone={STATE_BADGES[state][0]}>
            {group.length} {STATE_BADGES[state][1]}
          </Badge>
        ))}
      </p>
      {advice.length > 0 && <SentenceList sentences={advice} />}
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
          <Badge tone={STATE_BADGES[state][0]}>{STATE_BADGES[state][1]}</Badge>
        </p>
        <p class="row dim">
          {lastGood ? `last successful backup ${formatRoundedDuration(lastGood.agoMs)} ago` : 'no backup found'}
          {runs.length > 0 && (
            <span
              class="runs"
              role="img"
              aria-label={`${failures} of the last ${formatCount(runs.length, 'run')} failed`}
            >
              {runs.toReversed().map(({ ended, ok, error }) => (
                <span
                  key={ended.at}
                  class={ok ? 'ok' : 'critical'}
                  title={joinWithDots(formatLocalTime(ended.at), error)}
                />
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

function BackupJobsCard({ jobs }: Pick<Backups, 'jobs'>) {
  return (
    <Card title="Backup jobs">
      {jobs.length === 0 && <p class="dim">No backup jobs found. Add one in Proxmox under Datacenter → Backup.</p>}
      <ul class="items">
        {jobs.map(({ cluster, id, enabled, schedule, storage, guests, state, lastRun, next }) => (
          <li key={`${cluster}/${id}`}>
            <p class="row spread">
              <b>{id}</b>{' '}
              <Badge tone={enabled ? STATE_BADGES[state][0] : 'unknown'}>
                {enabled ? STATE_BADGES[state][1] : 'disabled'}
              </Badge>
            </p>
            <p class="dim">{joinWithDots(schedule, storage && `to ${storage}`, formatCount(guests, 'guest'))}</p>
            <p class="dim">
              {joinWithDots(
                lastRun && `last ran ${formatRoundedDuration(lastRun.agoMs)} ago`,
                next && `next run in ${formatRoundedDuration(next.inMs)}`,
              )}
            </p>
          </li>
        ))}
      </ul>
    </Card>
  )
}

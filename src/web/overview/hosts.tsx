import { useMemo, useState } from 'preact/hooks'
import { HISTORY_BAR_ROUNDS, type HostRow, ROUND_SYMBOLS } from '../../api/page.ts'
import { formatWatts } from '../../api/words/power.ts'
import { count } from '../../core/phrase.ts'
import { ageOf, withCountdown } from '../data/live.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { matchesSearch, TextField } from '../parts/fields.tsx'
import { LongList } from '../parts/long-list.tsx'
import { Badge } from '../parts/tone.tsx'
import { InlineText, joinWithDots } from '../parts/words.tsx'

const MIN_HOSTS_FOR_SEARCH_FIELD = 13

export function Hosts({ hosts }: { hosts: readonly HostRow[] }) {
  const [search, setSearch] = useState('')
  const found =
    search === ''
      ? hosts
      : hosts.filter(({ id, address, cluster, verdict }) => matchesSearch(search, id, address, cluster, verdict))
  const up = hosts.filter(({ verdict }) => verdict === 'up').length
  return (
    <Card
      title="Hosts"
      aside={
        <span class="dim">
          {up} of {hosts.length} up
        </span>
      }
    >
      {!isKiosk && (hosts.length >= MIN_HOSTS_FOR_SEARCH_FIELD || search !== '') && (
        <TextField label="Find a host" value={search} set={setSearch} />
      )}
      {found.length === 0 ? (
        <p class="dim">{search === '' ? 'No host is watched.' : 'No host matches.'}</p>
      ) : (
        <LongList items={found} row={(host) => <HostLine key={host.id} host={host} />} />
      )}
    </Card>
  )
}

function HostLine({ host }: { host: HostRow }) {
  return (
    <li class="host item">
      <div class="row">
        <a class="name" href={linkTo('hosts', host.id)}>
          {host.id}
        </a>{' '}
        <HostState host={host} />
      </div>
      <p class="numbers dim">
        {joinWithDots(
          formatWatts(host.watts),
          host.watchedOnly ? 'monitoring only' : `${host.cycles}/${host.maxCycles} cycles`,
        )}
      </p>
      <HistoryBar answers={host.answers} />
      <div class="remarks tight">
        {host.next && (
          <p>
            <b>Next:</b> <InlineText text={withCountdown(host.next)} />
          </p>
        )}
        {host.remarks.map((text) => (
          <p key={text} class="dim">
            <InlineText text={text} />
          </p>
        ))}
      </div>
    </li>
  )
}

export function HostState({ host }: { host: HostRow }) {
  return (
    <>
      <Badge tone={host.tone}>{host.verdict}</Badge>{' '}
      {host.since !== undefined && <span class="dim">for {ageOf(host.since)}</span>}{' '}
      {host.lockedOut && <Badge tone="critical">locked out</Badge>}
      {host.inMaintenance && <Badge tone="info">maintenance</Badge>}
      {host.paused && <Badge tone="warning">paused</Badge>}
    </>
  )
}

/**
 * Probe rounds with worse results are drawn as taller marks, so that the probe history can be read without relying on
 * colour.
 */
const ROUND_MARK_STYLES = [
  [ROUND_SYMBOLS.unknown, 'unknown', 6],
  [ROUND_SYMBOLS.all, 'ok', 6],
  [ROUND_SYMBOLS.some, 'warning', 8],
  [ROUND_SYMBOLS.none, 'critical', 10],
] as const

/** Draws one mark for each probe round, with the newest on the right. */
export function HistoryBar({ answers }: { answers: string }) {
  return useMemo(() => drawBar(answers), [answers])
}

function drawBar(answers: string) {
  const rounds = [...answers.padStart(HISTORY_BAR_ROUNDS, ROUND_SYMBOLS.unknown)]
  const replies = rounds.filter((round) => round === ROUND_SYMBOLS.all || round === ROUND_SYMBOLS.some).length
  return (
    <svg
      class="history"
      viewBox={`0 0 ${HISTORY_BAR_ROUNDS * 4 - 1} 10`}
      preserveAspectRatio="none"
      role="img"
      aria-label={`Replied in ${replies} of the last ${count(answers.length, 'round')}`}
    >
      {ROUND_MARK_STYLES.filter(([answer]) => rounds.includes(answer)).map(([answer, tone, height]) => (
        <path
          key={tone}
          class={tone}
          d={rounds
            .map((round, index) => (round === answer ? `M${index * 4} ${5 - height / 2}h3v${height}h-3z` : ''))
            .join('')}
        />
      ))}
    </svg>
  )
}

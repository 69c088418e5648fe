import { useMemo } from 'preact/hooks'
import { AVAILABILITY_SYMBOLS, type HostRow, PROBE_HISTORY_LENGTH, PROBE_RESULT_SYMBOLS } from '../../api/page.ts'
import { formatCount, formatDurationText } from '../../core/format.ts'
import type { Tone } from './tone.tsx'

/** Worse results are drawn as taller marks, so that a bar can be read without relying on colour. */
const MARK_HEIGHTS: Readonly<Record<Tone, number>> = { unknown: 6, ok: 6, info: 7, warning: 8, critical: 10 }

const TONE_BY_ROUND_SYMBOL: Readonly<Record<string, Tone>> = {
  [PROBE_RESULT_SYMBOLS.all]: 'ok',
  [PROBE_RESULT_SYMBOLS.some]: 'warning',
  [PROBE_RESULT_SYMBOLS.none]: 'critical',
}
const TONE_BY_DAY_SYMBOL: Readonly<Record<string, Tone>> = {
  [AVAILABILITY_SYMBOLS.up]: 'ok',
  [AVAILABILITY_SYMBOLS.planned]: 'info',
  [AVAILABILITY_SYMBOLS.brief]: 'warning',
  [AVAILABILITY_SYMBOLS.down]: 'critical',
}

/** Draws one mark for each probe round, with the newest on the right. */
export function ProbeHistoryBar({ answers }: Pick<HostRow, 'answers'>) {
  const replies = [...answers].filter(
    (round) => round === PROBE_RESULT_SYMBOLS.all || round === PROBE_RESULT_SYMBOLS.some,
  ).length
  const label = `Responded to ${replies} of the last ${formatCount(answers.length, 'check')}`
  return (
    <HistoryBar symbols={answers.padStart(PROBE_HISTORY_LENGTH)} toneBySymbol={TONE_BY_ROUND_SYMBOL} label={label} />
  )
}

/** Draws one mark for each of the last 30 days, with today on the right. */
export function DailyAvailabilityBar({ days, downMs }: HostRow['availability']) {
  return (
    <HistoryBar
      symbols={days}
      toneBySymbol={TONE_BY_DAY_SYMBOL}
      label={`${describeDowntime(downMs)} in the last ${days.length} days`}
    />
  )
}

export const describeDowntime = (downMs: number) =>
  downMs === 0 ? 'No unplanned downtime' : `Down for ${formatDurationText(downMs)}`

export const formatAvailability = (ratio: number | undefined) =>
  ratio === undefined ? 'no data yet' : `${Number((ratio * 100).toFixed(2))} %`

function HistoryBar({
  symbols,
  toneBySymbol,
  label,
}: {
  symbols: string
  toneBySymbol: Readonly<Record<string, Tone>>
  label: string
}) {
  const paths = useMemo(
    () =>
      [...Map.groupBy([...symbols].keys(), (index) => toneBySymbol[symbols.charAt(index)] ?? 'unknown')].map(
        ([tone, indexes]) => {
          const height = MARK_HEIGHTS[tone]
          const marks = indexes.map((index) => `M${index * 4} ${5 - height / 2}h3v${height}h-3z`)
          return <path key={tone} class={tone} d={marks.join('')} />
        },
      ),
    [symbols, toneBySymbol],
  )
  return (
    <svg class="history" viewBox={`0 0 ${symbols.length * 4 - 1} 10`} preserveAspectRatio="none" role="img">
      <title>{label}</title>
      {paths}
    </svg>
  )
}

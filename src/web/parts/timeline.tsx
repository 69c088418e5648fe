import type { ComponentChildren } from 'preact'
import type { TimelineRow } from '../../api/page.ts'
import { formatClockTime, formatLocalTime } from '../../api/text/format.ts'
import { InlineText } from './text.tsx'
import type { Tone } from './tone.tsx'

type Entry = { readonly tone: Tone; readonly text: ComponentChildren }

export function Timeline({ entries }: { entries: readonly (Entry & { readonly timeLabel: string })[] }) {
  return (
    <ol class="timeline">
      {entries.map(({ timeLabel, tone, text }, index) => (
        <li key={index} class={`moment ${tone}`}>
          <span class="dim">{timeLabel}</span>
          <div>{text}</div>
        </li>
      ))}
    </ol>
  )
}

/** Renders a timeline grouped by day in the browser's time zone, keeping the given order. */
export function DatedTimeline({ entries }: { entries: readonly (Entry & { readonly at: string })[] }) {
  const days = Map.groupBy(entries, ({ at }) => formatLocalTime(at).slice(0, 10))
  return (
    <>
      {[...days].map(([day, dayEntries]) => (
        <div key={day} class="tight">
          <p class="dim">
            <b>{day}</b>
          </p>
          <Timeline entries={dayEntries.map((entry) => ({ ...entry, timeLabel: formatClockTime(entry.at) }))} />
        </div>
      ))}
    </>
  )
}

export function SentenceTimeline({ rows }: { rows: readonly TimelineRow[] }) {
  return <DatedTimeline entries={rows.map((row) => ({ ...row, text: <RowText {...row} /> }))} />
}

function RowText({ sentence, folded }: TimelineRow) {
  return (
    <>
      <InlineText text={sentence} />
      {folded && (
        <details>
          <summary class="dim">Earlier reasons ({folded.length})</summary>
          {folded.map((row, index) => (
            <p key={index}>
              <span class="dim">{formatClockTime(row.at)}</span> <InlineText text={row.sentence} />
            </p>
          ))}
        </details>
      )}
    </>
  )
}

/** Removes the probe results in parentheses from an event's message. The Events screen shows the full message. */
export function stripProbeDetails<Row extends { readonly sentence: string }>(row: Row): Row {
  return { ...row, sentence: row.sentence.replace(/ \([^()]{40,}\)/g, '') }
}

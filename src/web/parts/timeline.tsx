import type { ComponentChildren } from 'preact'
import { formatClockTime, formatLocalTime } from '../../api/text/format.ts'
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

import type { CheckResult } from '../../api/checks.ts'
import { formatByteSize, formatTimeUntil } from '../../api/words/format.ts'
import { roughAgeOf, serverNow } from '../data/live.ts'
import { Card } from './card.tsx'
import { useFetch } from './fetched.tsx'
import { LongList } from './long-list.tsx'
import { Badge, compareTones, Gauge, Note, SEVERITY_TONE, type Tone, WithStatusIcon } from './tone.tsx'
import { InlineText } from './words.tsx'

type CheckRow = CheckResult['rows'][number]

const STATE_LABELS = { ok: 'ok', failing: 'failing', unknown: 'unknown', 'not-applicable': 'not in use' } as const
const MAX_NOTES = 5
/** This check is shown first among those with the same tone, because users usually look for the free space first. */
const LEADING_CHECK = 'storage-full'

export const useChecks = () => useFetch<{ checks: CheckResult[] }>('/api/v1/checks', { everyMs: 10_000 })

/** Shows a card for each check that has something to report, and a single line for each of the other checks. */
export function CheckCards({ checks }: { checks: readonly CheckResult[] }) {
  const applying = checks.filter(({ state }) => state !== 'not-applicable')
  const hasManySources = new Set(applying.map(({ source }) => source)).size > 1
  const titled = applying
    .map((check) => ({ ...check, title: hasManySources ? `${check.title}: ${check.source}` : check.title }))
    .sort(
      (one, other) =>
        compareTones(toneOfCheck(one), toneOfCheck(other)) ||
        Number(other.name === LEADING_CHECK) - Number(one.name === LEADING_CHECK),
    )
  const quiet = titled.filter(({ rows, findings, unwatched }) => rows.length + findings.length + unwatched.length === 0)
  return (
    <>
      {titled.map((check) => !quiet.includes(check) && <CheckCard key={check.source + check.name} check={check} />)}
      {quiet.length > 0 && (
        <Card title="Also checked">
          <ul class="tight sentences">
            {quiet.map((check) => (
              <li key={check.source + check.name} class="row spread">
                {check.title} <Badge tone={toneOfCheck(check)}>{STATE_LABELS[check.state]}</Badge>
              </li>
            ))}
          </ul>
        </Card>
      )}
    </>
  )
}

const toneOfFinding = ({ severity, suppressedBy }: CheckResult['findings'][number]): Tone =>
  suppressedBy === undefined ? SEVERITY_TONE[severity] : 'info'

function toneOfCheck({ state, findings }: CheckResult): Tone {
  return findings.map(toneOfFinding).sort(compareTones)[0] ?? (state === 'ok' ? 'ok' : 'unknown')
}

function toneOfRow({ state, severity = 'warning' }: CheckRow): Tone {
  return state === 'failing' ? SEVERITY_TONE[severity] : state === 'ok' ? 'ok' : 'unknown'
}

function CheckCard({ check }: { check: CheckResult }) {
  const { title, state, findings, unwatched, rows } = check
  const labels = [...new Set(rows.flatMap(({ values }) => values.map(({ label }) => label)))]
  const notes = [
    ...findings.map((finding) => ({
      tone: toneOfFinding(finding),
      text: `${finding.sentence} ${finding.suppressedBy ?? finding.firstStep}`,
    })),
    ...unwatched.map(({ node, what, why }) => ({
      tone: 'unknown' as const,
      text: `Cannot check ${what}${node === undefined ? '' : ` on ${node}`}. ${why}`,
    })),
  ]
  return (
    <Card title={title} aside={<Badge tone={toneOfCheck(check)}>{STATE_LABELS[state]}</Badge>}>
      {notes.slice(0, MAX_NOTES).map(({ tone, text }) => (
        <Note key={text} tone={tone}>
          <InlineText text={text} />
        </Note>
      ))}
      {notes.length > MAX_NOTES && <p class="dim">and {notes.length - MAX_NOTES} more</p>}
      {rows.length > 0 && (
        <LongList
          items={rows.toSorted((one, other) => compareTones(toneOfRow(one), toneOfRow(other)))}
          row={(row) => <CheckLine key={row.subject} row={row} labels={labels} />}
        />
      )}
    </Card>
  )
}

/**
 * Shows the row for one checked object. It reserves a column for each of `labels`, so that the values of all rows line
 * up.
 */
function CheckLine({ row, labels }: { row: CheckRow; labels: readonly string[] }) {
  const tone = toneOfRow(row)
  return (
    <li class="item checked">
      <WithStatusIcon tone={tone}>
        <b>{row.name}</b> <span class="unseen">{STATE_LABELS[row.state]}</span>
      </WithStatusIcon>
      <div class="values">
        {labels.map((label) => {
          const value = row.values.find((each) => each.label === label)
          if (value === undefined) return <span key={label} class="wide" />
          if (value.ratio !== undefined) return <Gauge key={label} label={label} ratio={value.ratio} />
          return (
            <p key={label}>
              <span class="dim">{label}</span> {formatValue(value)}
            </p>
          )
        })}
      </div>
    </li>
  )
}

function formatValue({ text, bytes, timeMs }: CheckRow['values'][number]): string | undefined {
  if (timeMs !== undefined)
    return timeMs > serverNow() ? formatTimeUntil(timeMs - serverNow()) : `${roughAgeOf(timeMs)} ago`
  return bytes === undefined ? text : formatByteSize(bytes)
}

import type { CheckResult } from '../../api/checks.ts'
import { formatByteSize, formatTimeUntil, roundFillLevel } from '../../api/text/format.ts'
import { formatApproximateAge, serverNow } from '../data/live.ts'
import { Card } from './card.tsx'
import { useFetch } from './fetch.tsx'
import { InlineText, OmittedCount } from './text.tsx'
import { Badge, compareTones, Gauge, Note, SEVERITY_TONE, type Tone, WithStatusIcon } from './tone.tsx'
import { VirtualList } from './virtual-list.tsx'

type CheckRow = CheckResult['rows'][number]

const STATE_LABELS = { ok: 'ok', failing: 'failing', unknown: 'unknown', 'not-applicable': 'not in use' } as const
const ROW_LABELS = { ...STATE_LABELS, 'not-applicable': 'nothing to check' } as const
const MAX_NOTES = 5
/** The check to list first among checks of equal severity. Free storage space is what users look up most often. */
const FIRST_LISTED_CHECK = 'storage-full'

export const useChecks = () => useFetch<{ checks: CheckResult[] }>('/api/v1/checks', { refreshIntervalMs: 10_000 })

/** Shows a card for each check that has something to report, and a single line for each of the other checks. */
export function CheckCards({ checks }: { checks: readonly CheckResult[] }) {
  const applicableChecks = checks.filter(({ state }) => state !== 'not-applicable')
  const hasManySources = new Set(applicableChecks.map(({ source }) => source)).size > 1
  const sortedChecks = applicableChecks
    .map((check) => ({ ...check, title: nameCheck(check, hasManySources) }))
    .sort(
      (a, b) =>
        compareTones(getCheckTone(a), getCheckTone(b)) ||
        Number(b.name === FIRST_LISTED_CHECK) - Number(a.name === FIRST_LISTED_CHECK),
    )
  const emptyChecks = sortedChecks.filter(
    ({ rows, findings, unwatched }) => rows.length + findings.length + unwatched.length === 0,
  )
  return (
    <>
      {sortedChecks.map(
        (check) => !emptyChecks.includes(check) && <CheckCard key={check.source + check.name} check={check} />,
      )}
      {emptyChecks.length > 0 && (
        <Card title="Other checks">
          <ul class="tight sentences">
            {emptyChecks.map((check) => (
              <li key={check.source + check.name} class="row spread">
                {check.title} <Badge tone={getCheckTone(check)}>{STATE_LABELS[check.state]}</Badge>
              </li>
            ))}
          </ul>
        </Card>
      )}
    </>
  )
}

/** The cards of a Backup Server stand beside those of the cluster's backups, so they always name their server. */
function nameCheck({ title, source, sourceKind }: CheckResult, hasManySources: boolean): string {
  if (sourceKind === 'backup-server') return `${title} on ${source}`
  return hasManySources ? `${title}: ${source}` : title
}

const getFindingTone = ({ severity, suppressedBy }: CheckResult['findings'][number]): Tone =>
  suppressedBy === undefined ? SEVERITY_TONE[severity] : 'info'

function getCheckTone({ state, findings }: CheckResult): Tone {
  return findings.map(getFindingTone).sort(compareTones)[0] ?? (state === 'ok' ? 'ok' : 'unknown')
}

function getRowTone({ state, severity = 'warning' }: CheckRow): Tone {
  return state === 'failing' ? SEVERITY_TONE[severity] : state === 'ok' ? 'ok' : 'unknown'
}

function CheckCard({ check }: { check: CheckResult }) {
  const { title, state, findings, unwatched, rows } = check
  const labels = [...new Set(rows.flatMap(({ values }) => values.map(({ label }) => label)))]
  const notes = [
    ...findings.map((finding) => ({
      tone: getFindingTone(finding),
      text: `${finding.sentence} ${finding.suppressedBy ?? finding.firstStep}`,
    })),
    ...unwatched.map(({ node, what, why }) => ({
      tone: 'unknown' as const,
      text: `Cannot check ${what}${node === undefined ? '' : ` on ${node}`}. ${why}`,
    })),
  ]
  return (
    <Card title={title} aside={<Badge tone={getCheckTone(check)}>{STATE_LABELS[state]}</Badge>}>
      {notes.slice(0, MAX_NOTES).map(({ tone, text }) => (
        <Note key={text} tone={tone}>
          <InlineText text={text} />
        </Note>
      ))}
      <OmittedCount count={notes.length - MAX_NOTES} />
      {rows.length > 0 && (
        <VirtualList
          items={rows.toSorted((a, b) => compareTones(getRowTone(a), getRowTone(b)))}
          renderRow={(row) => <CheckLine key={row.subject} row={row} labels={labels} />}
        />
      )}
    </Card>
  )
}

/**
 * Shows one row of a check's results. It reserves a column for each label in `labels`, so that the values of all rows
 * line up.
 */
function CheckLine({ row, labels }: { row: CheckRow; labels: readonly string[] }) {
  const tone = getRowTone(row)
  return (
    <li class="item checked">
      <WithStatusIcon tone={tone}>
        {/* A question mark does not explain itself, as the other icons do. */}
        <b>{row.name}</b> <span class={tone === 'unknown' ? 'dim' : 'unseen'}>{ROW_LABELS[row.state]}</span>
      </WithStatusIcon>
      <div class="values">
        {labels.map((label) => {
          const value = row.values.find((cell) => cell.label === label)
          if (value === undefined) return <span key={label} class="wide" />
          if (value.ratio !== undefined) return <Gauge key={label} label={label} ratio={roundFillLevel(value.ratio)} />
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
    return timeMs > serverNow() ? formatTimeUntil(timeMs - serverNow()) : `${formatApproximateAge(timeMs)} ago`
  return bytes === undefined ? text : formatByteSize(bytes)
}

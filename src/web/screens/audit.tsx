import { useEffect } from 'preact/hooks'
import type { AuditFinding } from '../../api/audit.ts'
import type { Overview } from '../../api/page.ts'
import { formatFindingCounts, formatFindingLocation, groupFindings } from '../../api/text/audit.ts'
import { ActionButton } from '../actions/button.tsx'
import { answeredActionCount } from '../actions/immediate.tsx'
import { formatServerAge } from '../data/live.ts'
import { DefinitionList } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { InlineText } from '../parts/text.tsx'
import { Badge } from '../parts/tone.tsx'

/** The audit screen. An audit inspects every node, so it runs on request and after an action, but not on a timer. */
export function AuditScreen({ overview }: { overview: Overview }) {
  const audit = useFetch<{ findings: AuditFinding[]; note?: string }>('/api/v1/audit', {
    useLongTimeout: true,
    // An accepted risk is stored as an ignore rule. A watchdog that has restarted knows no finding that it could accept.
    refetchKey: `${overview.silences.filter(({ ignored }) => ignored).length} ${overview.watchdog.started}`,
  })
  useEffect(() => answeredActionCount.subscribe(audit.rerun), [])
  return (
    <>
      <div class="row spread">
        <h1>Audit</h1>
        <button type="button" disabled={audit.isLoading} onClick={audit.rerun}>
          Run again
        </button>
      </div>
      <FetchedContent state={audit} loadingText="Checking every node. This can take a minute…">
        {({ findings, note }) => (
          <>
            <p class="dim">
              Checked {formatServerAge(audit.fetchedAt ?? 0)} ago: {formatFindingCounts(findings)}. {note}
            </p>
            {groupFindings(findings).map((group, index) => (
              <FindingGroupCard key={index} group={group} />
            ))}
          </>
        )}
      </FetchedContent>
    </>
  )
}

function FindingGroupCard({ group }: { group: readonly AuditFinding[] }) {
  const [first] = group
  if (first === undefined) return null
  const { code, cluster, node, accepted } = first
  const remedies = [...new Set(group.map(({ remedy }) => remedy))].map((text) => (
    <p key={text}>
      <InlineText text={text} />
    </p>
  ))
  return (
    <article class="card">
      <h2 class="row">
        <Badge tone={first.severity}>{first.severity}</Badge> {first.title}
      </h2>
      <ul class="tight">
        {group.map((finding, index) => (
          <li key={index}>
            <InlineText text={finding.sentence} />{' '}
            <span class="dim">{formatFindingLocation(finding) && `(${formatFindingLocation(finding)})`}</span>
          </li>
        ))}
      </ul>
      <DefinitionList
        rows={[
          ['Why it matters', <InlineText key="why" text={first.why} />],
          ['What to do', remedies],
        ]}
      />
      <div class="row">
        {['no-drill', 'drill-failed'].includes(code) && <ActionButton action={{ order: 'drill' }} />}
        {code === 'mux-missing' && node && <ActionButton isNamed action={{ order: 'arm', cluster, node }} />}
        {accepted ? (
          <span class="dim">Accepted</span>
        ) : (
          <ActionButton isLinkStyle action={{ order: 'ignore', id: code }} />
        )}
      </div>
    </article>
  )
}

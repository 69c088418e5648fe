import type { AuditFinding } from '../../api/audit.ts'
import { findingCounts, findingGroups, findingLocation } from '../../api/words/audit.ts'
import { auditTitleOf } from '../../api/words/audit-titles.ts'
import { ageOf } from '../data/live.ts'
import { DefinitionList } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetched.tsx'
import { Badge } from '../parts/tone.tsx'
import { InlineText } from '../parts/words.tsx'

/** The audit screen. An audit inspects every node, so it runs on request and not on a timer. */
export function AuditScreen() {
  const audit = useFetch<{ findings: AuditFinding[] }>('/api/v1/audit', { slow: true })
  return (
    <>
      <div class="row spread">
        <h1>Audit</h1>
        <button type="button" disabled={audit.busy} onClick={audit.again}>
          Run again
        </button>
      </div>
      <FetchedContent from={audit} waiting="Checking every node. This can take a minute…">
        {({ findings }) => (
          <>
            <p class="dim">
              Checked {ageOf(audit.at ?? 0)} ago: {findingCounts(findings)}.
            </p>
            {findingGroups(findings).map((group, index) => (
              <Finding key={index} group={group} />
            ))}
          </>
        )}
      </FetchedContent>
    </>
  )
}

function Finding({ group }: { group: readonly AuditFinding[] }) {
  const [first] = group
  if (first === undefined) return null
  const remedies = [...new Set(group.map(({ remedy }) => remedy))].map((text) => (
    <p key={text}>
      <InlineText text={text} />
    </p>
  ))
  return (
    <article class="card">
      <h2 class="row">
        <Badge tone={first.severity}>{first.severity}</Badge> {auditTitleOf(first.code)}
      </h2>
      <ul class="tight">
        {group.map((finding, index) => (
          <li key={index}>
            <InlineText text={finding.sentence} />{' '}
            <span class="dim">{findingLocation(finding) && `(${findingLocation(finding)})`}</span>
          </li>
        ))}
      </ul>
      <DefinitionList
        rows={[
          ['Why it matters', <InlineText key="why" text={first.why} />],
          ['What to do', remedies],
        ]}
      />
    </article>
  )
}

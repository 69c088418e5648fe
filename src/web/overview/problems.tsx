import { useState } from 'preact/hooks'
import type { Overview, ProblemRow } from '../../api/page.ts'
import { formatProgressText } from '../../core/problems/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../actions/catalog.ts'
import { toRelativeUrl } from '../data/api-client.ts'
import { formatApproximateAge, getRemainingMs } from '../data/live.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { InlineText, joinWithDots } from '../parts/text.tsx'
import { WithStatusIcon } from '../parts/tone.tsx'

/** The number of problems shown initially. A longer list would push the hosts off the screen. */
const INITIAL_PROBLEM_COUNT = 5
const MAX_VISIBLE_CONSEQUENCES = 3

/** Lists the problems and the planned work in progress. The problem that the headline shows is omitted. */
export function Problems({ problems, headline }: Pick<Overview, 'problems' | 'headline'>) {
  const others = problems.filter(({ id }) => id !== headline.problem)
  const isInformational = ({ tone, planned }: ProblemRow) => !planned && tone === 'info'
  return (
    <>
      <ProblemList
        title={headline.problem === undefined ? 'Problems' : 'Other problems'}
        problems={others.filter((problem) => !problem.planned && !isInformational(problem))}
      />
      <ProblemList title="In progress" problems={others.filter(({ planned }) => planned)} />
      <ProblemList title="For your information" problems={others.filter(isInformational)} />
    </>
  )
}

function ProblemList({ title, problems }: { title: string; problems: readonly ProblemRow[] }) {
  const [visibleCount, setVisibleCount] = useState(INITIAL_PROBLEM_COUNT)
  if (problems.length === 0) return null
  const hiddenCount = problems.length - visibleCount
  return (
    <Card title={title}>
      <ul class="items">
        {problems.slice(0, visibleCount).map((problem) => (
          <li key={problem.id}>
            <WithStatusIcon tone={problem.tone}>
              <div class="row heading">
                <h3 class="summary">
                  {problem.link && !isKiosk ? (
                    <a class="name" href={linkTo(problem.link.screen, problem.link.id)}>
                      {problem.title}
                    </a>
                  ) : (
                    problem.title
                  )}
                </h3>{' '}
                <span class="dim">{describeProblemAge(problem)}</span>
              </div>
              <ProblemBody problem={{ ...problem, link: undefined }} />
            </WithStatusIcon>
          </li>
        ))}
      </ul>
      {hiddenCount > 0 &&
        (isKiosk ? (
          <p class="dim">and {hiddenCount} more</p>
        ) : (
          <button type="button" onClick={() => setVisibleCount(visibleCount * 4)}>
            Show more ({problems.length} total)
          </button>
        ))}
    </Card>
  )
}

export function describeProblemAge({ kind, since, silenced, acknowledgedBy }: ProblemRow): string {
  return joinWithDots(
    // The title of a power failure or update names the current stage, but `since` is when the failure or update began.
    // Write "started ... ago" rather than "for ...", which would read as the duration of the stage.
    kind === 'power' || kind === 'update'
      ? `${kind === 'power' ? 'power failed' : 'started'} ${formatApproximateAge(since)} ago`
      : `for ${formatApproximateAge(since)}`,
    silenced && 'silenced',
    acknowledgedBy && `acknowledged by ${acknowledgedBy}`,
  )
}

/** Shows the details of a problem: the watchdog's current response, the consequences, and what the user can do. */
export function ProblemBody({ problem }: { problem: ProblemRow }) {
  const { doing, due, action, detail, consequences } = problem
  const collapsed =
    consequences.length > MAX_VISIBLE_CONSEQUENCES ? consequences.slice(MAX_VISIBLE_CONSEQUENCES - 1) : []
  return (
    <div class="problem">
      {doing && <p class="doing">{formatProgressText(doing, due?.what, getRemainingMs(due?.at))}</p>}
      {action && (
        <p>
          <b>Action required:</b> <InlineText text={action} />
        </p>
      )}
      {detail && (
        <p class={`summary ${doing || action ? 'dim' : ''}`}>
          <InlineText text={detail} />
        </p>
      )}
      <Consequences consequences={consequences.slice(0, consequences.length - collapsed.length)} />
      {collapsed.length > 0 && (
        <details>
          <summary>{collapsed.length} more consequences</summary>
          <Consequences consequences={collapsed} />
        </details>
      )}
      {!isKiosk && <ProblemActions {...problem} />}
    </div>
  )
}

function Consequences({ consequences }: { consequences: ProblemRow['consequences'] }) {
  if (consequences.length === 0) return null
  return (
    <ul class="consequences" aria-label="Consequences">
      {consequences.map(({ sentence, tone, alert }) => (
        <li key={sentence} class={tone}>
          {alert === undefined ? sentence : <a href={linkTo('alerts', alert)}>{sentence}</a>}
        </li>
      ))}
    </ul>
  )
}

/**
 * Shows the actions for a problem. The action that fixes the problem is a button. The others are styled as links, to
 * save space on phones.
 */
function ProblemActions({ remedy, link, runbook, alert, planned, acknowledgedBy, silenced }: ProblemRow) {
  const isOpen = alert !== undefined && !planned && !silenced
  return (
    <div class="row actions">
      {remedy && <ActionButton action={remedy} />}
      {link && <a href={linkTo(link.screen, link.id)}>{link.screen === 'ups' ? 'See the plan' : 'Details'}</a>}
      {runbook && !planned && <a href={toRelativeUrl(`/runbook#${runbook}`)}>Runbook</a>}
      {isOpen && acknowledgedBy === undefined && (
        <ActionButton isLinkStyle action={{ order: 'acknowledge', id: alert.id }} />
      )}
      {isOpen && (
        <ActionButton isLinkStyle action={{ order: 'silence', matchers: alert.matchers, forMs: DEFAULT_DURATION_MS }} />
      )}
    </div>
  )
}

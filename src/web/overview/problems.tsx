import { useState } from 'preact/hooks'
import type { Overview, ProblemRow } from '../../api/page.ts'
import { progressText } from '../../core/problems/words.ts'
import { ActionButton } from '../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../actions/catalog.ts'
import { toRelativeUrl } from '../data/call.ts'
import { msLeftUntil, roughAgeOf } from '../data/live.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { WithStatusIcon } from '../parts/tone.tsx'
import { InlineText, joinWithDots } from '../parts/words.tsx'

/** The number of problems shown initially. A longer list would push the hosts off the screen. */
const INITIAL_PROBLEMS = 5
const UNFOLDED_CONSEQUENCES = 3

/** Lists the problems and the planned work, except for the one that the headline shows. */
export function Problems({ problems, headline }: Pick<Overview, 'problems' | 'headline'>) {
  const others = problems.filter(({ id }) => id !== headline.problem)
  const isNews = ({ tone, planned }: ProblemRow) => !planned && tone === 'info'
  return (
    <>
      <ProblemList
        title={headline.problem === undefined ? 'Problems' : 'Other problems'}
        problems={others.filter((each) => !each.planned && !isNews(each))}
      />
      <ProblemList title="In progress" problems={others.filter(({ planned }) => planned)} />
      <ProblemList title="Good to know" problems={others.filter(isNews)} />
    </>
  )
}

function ProblemList({ title, problems }: { title: string; problems: readonly ProblemRow[] }) {
  const [shown, setShown] = useState(INITIAL_PROBLEMS)
  if (problems.length === 0) return null
  const hidden = problems.length - shown
  return (
    <Card title={title}>
      <ul class="items">
        {problems.slice(0, shown).map((problem) => (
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
                <span class="dim">{describeAge(problem)}</span>
              </div>
              <ProblemBody problem={{ ...problem, link: undefined }} />
            </WithStatusIcon>
          </li>
        ))}
      </ul>
      {hidden > 0 &&
        (isKiosk ? (
          <p class="dim">and {hidden} more</p>
        ) : (
          <button type="button" onClick={() => setShown(shown * 4)}>
            Show more ({problems.length} total)
          </button>
        ))}
    </Card>
  )
}

export function describeAge({ kind, since, silenced, acknowledgedBy }: ProblemRow): string {
  return joinWithDots(
    // The title of a power failure or an update names the current stage, so the text must make clear that the age
    // refers to the whole problem.
    kind === 'power' || kind === 'update'
      ? `${kind === 'power' ? 'power failed' : 'started'} ${roughAgeOf(since)} ago`
      : `for ${roughAgeOf(since)}`,
    silenced && 'silenced',
    acknowledgedBy && `acknowledged by ${acknowledgedBy}`,
  )
}

/** Shows what is being done about a problem, what it causes, and what the user can do. */
export function ProblemBody({ problem }: { problem: ProblemRow }) {
  const { doing, due, action, detail, consequences } = problem
  const folded = consequences.length > UNFOLDED_CONSEQUENCES ? consequences.slice(UNFOLDED_CONSEQUENCES - 1) : []
  return (
    <div class="problem">
      {doing && <p class="doing">{progressText(doing, due?.what, msLeftUntil(due?.at))}</p>}
      {action && (
        <p>
          <b>Needs you:</b> <InlineText text={action} />
        </p>
      )}
      {detail && (
        <p class={`summary ${doing || action ? 'dim' : ''}`}>
          <InlineText text={detail} />
        </p>
      )}
      <Consequences of={consequences.slice(0, consequences.length - folded.length)} />
      {folded.length > 0 && (
        <details>
          <summary>{folded.length} more consequences</summary>
          <Consequences of={folded} />
        </details>
      )}
      {!isKiosk && <ProblemActions {...problem} />}
    </div>
  )
}

function Consequences({ of }: { of: ProblemRow['consequences'] }) {
  if (of.length === 0) return null
  return (
    <ul class="consequences" aria-label="Consequences">
      {of.map(({ sentence, tone, alert }) => (
        <li key={sentence} class={tone}>
          {alert === undefined ? sentence : <a href={linkTo('alerts', alert)}>{sentence}</a>}
        </li>
      ))}
    </ul>
  )
}

/**
 * Shows the actions for a problem. Only the action that resolves the problem is styled as a full button, so that the
 * buttons do not fill a phone's screen.
 */
function ProblemActions({ remedy, link, runbook, alert, planned, acknowledgedBy, silenced }: ProblemRow) {
  const isOpen = alert !== undefined && !planned && !silenced
  return (
    <div class="row actions">
      {remedy && <ActionButton action={remedy} />}
      {link && <a href={linkTo(link.screen, link.id)}>{link.screen === 'ups' ? 'See the plan' : 'Details'}</a>}
      {runbook && !planned && <a href={toRelativeUrl(`/runbook#${runbook}`)}>Runbook</a>}
      {isOpen && acknowledgedBy === undefined && <ActionButton quiet action={{ order: 'acknowledge', id: alert.id }} />}
      {isOpen && (
        <ActionButton quiet action={{ order: 'silence', matchers: alert.matchers, forMs: DEFAULT_DURATION_MS }} />
      )}
    </div>
  )
}

import { useState } from 'preact/hooks'
import type { Action, Overview, ProblemRow } from '../../api/page.ts'
import { formatProgressText } from '../../core/problems/format.ts'
import { ActionButton, shouldShowActionButtons } from '../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../actions/catalog.ts'
import { DownAfterOffers } from '../actions/down-after-offers.tsx'
import { toRelativeUrl } from '../data/api-client.ts'
import { formatApproximateAge, getRemainingMs } from '../data/live.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { InlineText, joinWithDots, OmittedCount } from '../parts/text.tsx'
import { WithStatusIcon } from '../parts/tone.tsx'

/** The number of problems shown initially. A longer list would push the hosts off the screen. */
const INITIAL_PROBLEM_COUNT = 5
const MAX_VISIBLE_CONSEQUENCES = 3

type Props = Pick<Overview, 'problems' | 'headline'>

/** Returns the problems of one part of the overview. The problem that the headline shows is omitted. */
const selectProblems = ({ problems, headline }: Props, part: ReturnType<typeof placeProblem>) =>
  problems.filter((problem) => problem.id !== headline.problem && placeProblem(problem) === part)

function placeProblem({ planned, doing, action, tone }: ProblemRow) {
  if (action && tone !== 'unknown') return 'person'
  if (planned || doing) return 'progress'
  return tone === 'warning' || tone === 'critical' ? 'person' : 'notice'
}

/** Lists what needs a person, and then what is in progress. */
export function Problems(props: Props) {
  return (
    <>
      <ProblemList title="Needs attention" problems={selectProblems(props, 'person')} />
      <ProblemList title="In progress" problems={selectProblems(props, 'progress')} />
    </>
  )
}

/** Lists informational and silenced problems, with one line for each kind. */
export function Notices(props: Props) {
  const kinds = Map.groupBy(selectProblems(props, 'notice'), ({ name, id, tone }) => `${name || id} ${tone}`)
  if (kinds.size === 0) return null
  return (
    <Card title="Notices">
      <ul class="items">
        {[...kinds].map(([kind, problems]) => (
          <li key={kind}>
            <details>
              <summary>
                {problems[0] && <NoticeTitle {...problems[0]} />}{' '}
                {problems.length > 1 && <span class="dim">and {problems.length - 1} more like it</span>}
              </summary>
              <ul class="items">
                {problems.map((problem) => (
                  <li key={problem.id}>
                    {problems.length > 1 && (
                      <h3 class="summary">
                        <NoticeTitle {...problem} />
                      </h3>
                    )}
                    <ProblemBody problem={problem} />
                  </li>
                ))}
              </ul>
            </details>
          </li>
        ))}
      </ul>
    </Card>
  )
}

function NoticeTitle({ title, silenced, acknowledgedBy }: ProblemRow) {
  const mark = silenced ? 'silenced' : acknowledgedBy && 'acknowledged'
  return (
    <>
      {title} {mark && <span class="dim">({mark})</span>}
    </>
  )
}

/** Returns the address of a problem's own screen. A problem without an alert has none, and links to its subject. */
export function linkToProblem({ alerts: [alert], link }: ProblemRow): string | undefined {
  return alert === undefined ? link && linkTo(link.screen, link.id) : linkTo('alerts', alert)
}

export function SubjectLink({ screen, id }: NonNullable<ProblemRow['link']>) {
  const subject = screen === 'hosts' ? id : screen === 'guest' ? 'the guest' : screen
  return <a href={linkTo(screen, id)}>{screen === 'ups' ? 'See the plan' : `Go to ${subject}`}</a>
}

export function RunbookLink({ anchor }: { anchor: string }) {
  return <a href={toRelativeUrl(`/runbook#${anchor}`)}>Runbook</a>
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
                  {linkToProblem(problem) && !isKiosk ? (
                    <a class="name" href={linkToProblem(problem)}>
                      {problem.title}
                    </a>
                  ) : (
                    problem.title
                  )}
                </h3>{' '}
                <span class="dim">{describeProblemAge(problem)}</span>
              </div>
              <ProblemBody problem={problem} />
            </WithStatusIcon>
          </li>
        ))}
      </ul>
      {hiddenCount > 0 &&
        (isKiosk ? (
          <OmittedCount count={hiddenCount} />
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
export function ProblemBody({ problem, isOpened }: { problem: ProblemRow; isOpened?: boolean }) {
  const { doing, due, action, detail, consequences } = problem
  const collapsed =
    !isOpened && consequences.length > MAX_VISIBLE_CONSEQUENCES ? consequences.slice(MAX_VISIBLE_CONSEQUENCES - 1) : []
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
      {!isKiosk && <ProblemActions {...problem} isOpened={isOpened} />}
    </div>
  )
}

function Consequences({ consequences }: { consequences: ProblemRow['consequences'] }) {
  if (consequences.length === 0) return null
  return (
    <ul class="consequences" aria-label="Consequences">
      {consequences.map(({ sentence, tone }) => (
        <li key={sentence} class={tone}>
          <InlineText text={sentence} />
        </li>
      ))}
    </ul>
  )
}

/**
 * Shows the actions for a problem. The action that fixes the problem is a button. The others are styled as links, to
 * save space on phones.
 */
function ProblemActions(problem: ProblemRow & { isOpened?: boolean }) {
  const { remedy, link, runbook, alerts, planned, isOpened, restarts, alertRemedies = [] } = problem
  const showsDetails = !isOpened && alerts.length > 0 && link?.screen !== 'ups'
  const mutingActions = listMutingActions(problem)
  // Dead applications have so many ways to be muted that all but one are folded.
  const isFolded = ({ order }: Action) =>
    restarts !== undefined && order !== 'unacknowledge' && (order !== 'acknowledge' || problem.hasRemedyForAll)
  const folded = mutingActions.filter(isFolded)
  const shown = mutingActions.filter((action) => !isFolded(action))
  return (
    <>
      <div class="row actions">
        {restarts?.map((action) => (
          <ActionButton key={action.guest} isNamed={problem.hasSeveralGuests} action={action} />
        ))}
        {remedy && <ActionButton action={remedy} />}
        {problem.guestActions?.map((action) => (
          <ActionButton key={action.guest} isNamed action={action} />
        ))}
        {restarts && shown.map((action) => <ActionButton key={action.order} action={action} />)}
        {alertRemedies.map((action) => (
          <ActionButton key={action.name} isNamed={alerts.length > 1} action={action} />
        ))}
        {showsDetails && <a href={linkToProblem(problem)}>Details</a>}
        {!showsDetails && link && <SubjectLink {...link} />}
        {runbook && !planned && <RunbookLink anchor={runbook} />}
        {!restarts && shown.map((action) => <ActionButton key={action.order} isLinkStyle action={action} />)}
      </div>
      {restarts && shouldShowActionButtons() && (
        <details>
          <summary>More actions</summary>
          <div class="row actions">
            <DownAfterOffers offers={problem.downAfterOffers} isNamed={alerts.length > 1} />
            {folded.map((action) => (
              <ActionButton key={action.order} isLinkStyle action={action} />
            ))}
          </div>
        </details>
      )}
    </>
  )
}

function listMutingActions(problem: ProblemRow): Action[] {
  const { alert, subjectAlert, alertRemedies, planned, acknowledgedBy, silenced } = problem
  if (alert === undefined || planned) return []
  const { id, silenceId } = alert
  const cancelsRestart = alertRemedies?.some((action) => action.order === 'cancel-restart' && action.id === id)
  const actions: Action[] = []
  if (!silenced && acknowledgedBy === undefined && !cancelsRestart) actions.push({ order: 'acknowledge', id })
  if (acknowledgedBy !== undefined) actions.push({ order: 'unacknowledge', id })
  if (!silenced) actions.push({ order: 'silence-problem', id, forMs: DEFAULT_DURATION_MS })
  else if (silenceId !== undefined) actions.push({ order: 'end-silence', id: silenceId })
  if (subjectAlert?.ignorable) actions.push({ order: 'ignore', id: subjectAlert.id, name: subjectAlert.ignorable })
  return actions
}

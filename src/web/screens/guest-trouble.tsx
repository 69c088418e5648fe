import {
  type Action,
  type AlertRow,
  buildSilenceMatchers,
  type GuestDetails,
  type Overview,
  type ProblemRow,
} from '../../api/page.ts'
import { formatProgressText } from '../../core/problems/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { getRemainingMs } from '../data/live.ts'
import { describeProblemAge, linkToProblem } from '../overview/problems.tsx'
import { Card } from '../parts/card.tsx'
import { WithStatusIcon } from '../parts/tone.tsx'

/** Lists the open problems of a guest, and the buttons that help it. Each problem's own screen has the rest. */
export function GuestTrouble({ guest, overview }: { guest: GuestDetails; overview: Overview }) {
  const alerts = selectAlerts(guest, overview.alerts)
  const problems = overview.problems.filter(
    ({ link, alerts: ids }) => link?.id === guest.id || alerts.some(({ id }) => ids.includes(id)),
  )
  const remedies = listRemedies(guest, alerts)
  const buttons = (
    <div class="row">
      {remedies.map((action) => (
        <ActionButton key={action.order} action={action} />
      ))}
    </div>
  )
  if (problems.length === 0) return buttons
  return (
    <Card title="What is wrong">
      {problems.map((problem) => (
        <ProblemLine key={problem.id} problem={problem} />
      ))}
      {buttons}
    </Card>
  )
}

function ProblemLine({ problem }: { problem: ProblemRow }) {
  const { tone, title, doing, due } = problem
  return (
    <WithStatusIcon tone={tone}>
      <a href={linkToProblem(problem)}>{title}</a> <span class="dim">{describeProblemAge(problem)}</span>
      {doing && <p>{formatProgressText(doing, due?.what, getRemainingMs(due?.at))}</p>}
    </WithStatusIcon>
  )
}

function selectAlerts({ id, cluster }: GuestDetails, alerts: readonly AlertRow[]): AlertRow[] {
  const own = buildSilenceMatchers({ cluster, guest: id.slice(cluster.length + 1) })
  return alerts.filter(({ matchers }) => own.every((matcher) => matchers.includes(matcher)))
}

function listRemedies({ action }: GuestDetails, alerts: readonly AlertRow[]): Action[] {
  const restart = alerts.find((alert) => alert.restart)?.restart
  const cancellation = alerts.find(({ remedy }) => remedy?.order === 'cancel-restart')?.remedy
  return [action, restart, cancellation].filter((remedy) => remedy !== undefined)
}

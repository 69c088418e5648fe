import type { AlertRow } from '../../api/page.ts'
import type { Problem } from '../../api/problems.ts'
import { createTimeFormatter } from '../../api/text/format.ts'
import { isAlert } from '../../core/alert-catalog/names.ts'
import { joinAlertText } from '../../core/alert-catalog/text.ts'
import type { AdvisedOrder } from '../../core/guards/advice.ts'
import { listProblems } from '../../core/problems/list.ts'
import type { Problem as ListedProblem } from '../../core/problems/types.ts'
import { formatOnlyForPage, formatWords, PAGE } from '../../core/words.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters, getCheckContext } from './cluster-models.ts'
import { futureTimeFromWallMs, mapDefined, pastTimeFromWallMs } from './timestamps.ts'

/**
 * The maximum number of firing alerts to read, newest first. The watchdog's own alerts are also read from the daemon
 * state, so this limit does not affect them.
 */
const MAX_ALERTS = 200
/** A power failure leaves a few notices for each host. */
const MAX_NOTICES = 50

export function listProblemViews(daemon: Daemon, watched = currentClusters(daemon)): Problem[] {
  const now = daemon.now()
  const clusters = watched.map(({ model }) => model)
  const { firing, notices, silences, memory } = readAlerts(daemon)
  const problems = listProblems(
    {
      state: daemon.state(),
      now,
      clusters,
      ...memory,
      getCheckContext,
      formatTime: createTimeFormatter(now.wallMs),
    },
    firing,
    silences,
    notices,
  )
  return problems.map(({ sinceMs, due, consequences, alerts, ...problem }) => ({
    ...problem,
    ...formatTexts(problem),
    due: mapDefined(due, ({ what, atMs }) => ({ what, at: futureTimeFromWallMs(Math.round(atMs), now) })),
    consequences: [...consequences],
    since: pastTimeFromWallMs(Math.round(sinceMs), now),
    alerts: [...alerts],
  }))
}

const BUTTON_LABELS: Readonly<Record<AdvisedOrder['kind'], string>> = {
  'turn-on': 'Turn on',
  'power-cycle': 'Power-cycle',
  'clear-lockout': 'Clear lockout',
  resume: 'Resume',
}

function formatTexts({ action, advice, ...problem }: Pick<ListedProblem, 'detail' | 'action' | 'advice'>) {
  const detail = problem.detail && joinAlertText(problem.detail)
  const { order } = advice ?? {}
  const button = order && { order: order.kind, target: order.target, name: `the “${BUTTON_LABELS[order.kind]}” button` }
  const onPage = { detail: formatOnlyForPage(detail), action: formatOnlyForPage(action, { ...PAGE, button }) }
  return {
    detail: detail && formatWords(detail),
    action: action && formatWords(action),
    onPage: (onPage.detail ?? onPage.action) === undefined ? undefined : onPage,
  }
}

/** Returns the firing alerts. On error it returns an empty list, so that the caller can still list other problems. */
function readAlerts({ alerting }: Daemon) {
  try {
    const firing = alerting?.list({ status: 'firing', limit: MAX_ALERTS }) ?? []
    const notices = alerting?.list({ status: 'notice', limit: MAX_NOTICES })
    return { firing, notices, silences: alerting?.silences(), memory: alerting?.recallProblems?.() }
  } catch {
    return { firing: [] }
  }
}

/** Returns the IDs of the alerts about reboots whose problem is over. They keep firing only for the record. */
export function listPastReboots(
  problems: readonly Problem[],
  alerts: readonly Pick<AlertRow, 'id' | 'name'>[],
): number[] {
  const over = new Set(problems.flatMap(({ status, alerts }) => (status === 'over' ? alerts : [])))
  return alerts.flatMap(({ id, name }) => (over.has(id) && isAlert(name, 'PveNodeRebooted') ? id : []))
}

export function countPastReboots(daemon: Daemon, problems: readonly Problem[]): number | undefined {
  if (!problems.some(({ status }) => status === 'over')) return undefined
  const alerts = readAlerts(daemon).firing.map(({ id, labels }) => ({ id, name: labels.alertname ?? '' }))
  return listPastReboots(problems, alerts).length || undefined
}

import type { PastProblemRow, PastProblems } from '../../api/past-problems.ts'
import { toProblemAlert } from '../../core/problems/grouping/alerts.ts'
import { listPastProblems, type PastProblem } from '../../core/problems/past/list.ts'
import { listRepairs, REPAIR_EVENT_CODES } from '../../core/problems/past/repairs.ts'
import { describeOwnPart, describePastProblem, summarizeRepairs } from '../../core/problems/past/wording.ts'
import { DAY_MS } from '../../core/time.ts'
import { mapInSteps } from '../../io/event-loop.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters } from '../views/cluster-models.ts'

const DAYS = 30
const MAX_ROWS = 300
const MAX_EVENTS_PER_CODE = 2_000

/** Returns undefined if the stored problems cannot be read. */
export async function loadPastProblems(daemon: Daemon): Promise<PastProblems | undefined> {
  const site = { state: daemon.state(), now: daemon.now(), clusters: currentClusters(daemon).map(({ model }) => model) }
  const sinceWallMs = site.now.wallMs - DAYS * DAY_MS
  const stored = daemon.alerting?.getProblemsSince?.(sinceWallMs)
  if (stored === undefined) return undefined
  const lists = await mapInSteps(REPAIR_EVENT_CODES, (code) =>
    daemon.events({ code, sinceWallMs, limit: MAX_EVENTS_PER_CODE }),
  )
  const events = (await Promise.all(lists)).flat().sort((a, b) => a.id - b.id)
  // Without the site, an alert that still fires is not assessed again.
  const alerts = stored.incidents.map((incident) =>
    toProblemAlert(incident, incident.status === 'firing' ? undefined : site),
  )
  const repairs = listRepairs(site, events, alerts)
  const problems = listPastProblems(stored.records, alerts, repairs).filter(({ endMs }) => endMs >= sinceWallMs)
  return { problems: problems.slice(0, MAX_ROWS).map(toRow), repaired: summarizeRepairs(repairs, problems, DAYS) }
}

function toRow(problem: PastProblem): PastProblemRow {
  return {
    id: problem.lead.id ?? 0,
    at: problem.startMs,
    sentence: describePastProblem(problem),
    repair: describeOwnPart(problem),
  }
}

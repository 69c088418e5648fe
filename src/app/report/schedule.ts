import type { Configuration } from '../../config/configuration.ts'
import { findReportChannel } from '../../config/report.ts'
import { REPORT_DAYS } from '../../config/schema/report.ts'
import type { ReportContent } from '../../core/alerts/delivery/compose.ts'
import { formatCommands } from '../../core/problems/wording/commands.ts'
import { activePowerOutage } from '../../core/queries/supply.ts'
import { getMeta } from '../../core/state/initial.ts'
import type { Meta, ServiceChange, State } from '../../core/state/types.ts'
import { DAY_MS, HOUR_MS } from '../../core/time.ts'
import { countToldRisks, toMessageLines, type WeeklyReport } from '../../core/what-if/weekly-report.ts'
import type { ChannelTestResult } from '../../ports/alerting.ts'
import type { Clock } from '../../ports/clock.ts'
import type { LeaderGate } from '../../ports/pair.ts'

export type ReportScheduleDeps = {
  readonly clock: Clock
  readonly gate?: LeaderGate
  readonly state: () => State
  readonly write: (changes: readonly ServiceChange[]) => boolean
  readonly log: (level: 'warn', sentence: string) => void
  readonly buildReport: () => Promise<WeeklyReport>
  readonly sendReport: (channel: string, content: ReportContent) => Promise<ChannelTestResult>
}

/** The schedule is polled, because the wall clock can jump. The first interval lets the checks read their data. */
const POLL_INTERVAL_MS = 10 * 60_000
const RETRY_INTERVAL_MS = HOUR_MS
const MAX_ATTEMPTS = 6
/** Due times that are closer than this belong to the same report, for example after a change of the time zone. */
const SAME_REPORT_MS = 3 * DAY_MS

/** Returns the most recent time at which the report was due, in Unix milliseconds. */
function findLastDueMs({ day, at }: NonNullable<Configuration['report']>, nowMs: number): number {
  const now = new Date(nowMs)
  const date = now.getDate() - ((now.getDay() - REPORT_DAYS.indexOf(day) + 7) % 7)
  const dueOn = (dayOfMonth: number) => new Date(now.getFullYear(), now.getMonth(), dayOfMonth, 0, at).getTime()
  return dueOn(date) <= nowMs ? dueOn(date) : dueOn(date - 7)
}

/**
 * Sends the report once a week until `signal` aborts. Its due time is stored and replicated before it is sent, so that
 * neither a restart nor a takeover repeats it.
 */
export async function sendWeeklyReports(
  deps: ReportScheduleDeps,
  configuration: () => Configuration,
  signal: AbortSignal,
): Promise<void> {
  const { clock, gate, state, log } = deps
  const mayRun = () =>
    !signal.aborted && configuration().report?.weekly === true && gate?.getRefusalReason() === undefined
  const store = (fields: Pick<Meta, 'reportDueMs' | 'toldRisks'>) =>
    deps.write([{ collection: 'meta', key: 'meta', value: { ...getMeta(state()), ...fields } }])

  const isDue = (dueMs: number) => Math.abs(dueMs - (getMeta(state()).reportDueMs ?? dueMs)) > SAME_REPORT_MS

  async function deliver(dueMs: number): Promise<void> {
    const { epoch, toldRisks = {} } = getMeta(state())
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
      const report = await deps.buildReport()
      const channel = findReportChannel(configuration().report, configuration().alerting.channels)
      if (!mayRun()) return
      if (attempt === 1 && (!isDue(dueMs) || !store({ reportDueMs: dueMs }))) return
      if (channel === undefined) return log('warn', 'The weekly report was not sent, because no channel can take it.')
      const lines = toMessageLines(report, toldRisks).map((line) =>
        formatCommands(line, configuration().http.url !== undefined),
      )
      const content = { id: dueMs.toString(16), title: report.title, lines }
      const permit = await gate?.permit()
      const result = permit?.ok === false ? permit : await deps.sendReport(channel, content)
      if (result.ok) {
        if (mayRun()) store({ toldRisks: countToldRisks(report, toldRisks) })
        return
      }
      log('warn', `The weekly report could not be sent to ${channel}: ${result.sentence}`)
      await clock.sleep(RETRY_INTERVAL_MS, signal)
      // Another instance may have taken over without learning of the stored time, and has then sent the report.
      if (!mayRun() || getMeta(state()).epoch !== epoch) return
    }
  }

  while (!signal.aborted) {
    await clock.sleep(POLL_INTERVAL_MS, signal)
    const { report } = configuration()
    if (report === undefined || !mayRun() || activePowerOutage(state()) !== undefined) continue
    const dueMs = findLastDueMs(report, clock.now().wallMs)
    if (getMeta(state()).reportDueMs === undefined) store({ reportDueMs: dueMs })
    else if (isDue(dueMs)) await deliver(dueMs).catch((error) => log('warn', `The weekly report has failed: ${error}`))
  }
}

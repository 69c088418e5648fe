import { existsSync } from 'node:fs'
import { NO_UPS } from '../../api/words/ups.ts'
import type { Situation } from '../../core/plan/situation.ts'
import type { Forecast, ForecastAssumptions } from '../../core/plan/ups/types.ts'
import type { Result } from '../../core/result.ts'
import type { PlanRisk } from '../../core/ups/risks.ts'
import { durationOf } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { Client, CliFailure } from '../client.ts'
import type { Exit } from '../exit-codes.ts'
import { canvasOf } from '../text/canvas.ts'

export type PlanOptions = AssumptionOptions & { readonly json?: boolean; readonly summary?: boolean }

/**
 * Implements `ups plan`, which simulates a power failure from the current or an exported state and prints the timeline.
 */
export async function planPowerFailure(cli: Cli, given: string | undefined, supposed: PlanOptions): Promise<Exit> {
  const { file, options } = given === undefined ? splitFileFromOptions(supposed) : { file: given, options: supposed }
  const found = file === undefined ? await fetchSituation(cli) : await readSituationFile(file)
  if (!found.ok) return fail(cli, found)
  const plan = await simulatePowerFailure(found.situation, options)
  if (!plan.ok) return fail(cli, plan)
  const { forecast, risks } = plan
  if (options.json === true) cli.terminal.out(JSON.stringify({ ...forecast, risks }, null, 2))
  else {
    const { renderUpsPlan } = await import('../render/ups-plan.ts')
    cli.terminal.out(renderUpsPlan(forecast, risks, canvasOf(cli.terminal), options.summary))
  }
  return plan.exit
}

/**
 * Extracts the file name from a command line such as `--ups rack now.json`. The `--ups` option accepts several values,
 * so it consumes the file name too.
 */
function splitFileFromOptions(options: PlanOptions): { readonly file?: string; readonly options: PlanOptions } {
  const names = options.ups ?? []
  const last = names.at(-1)
  if (names.length < 2 || last === undefined || (last !== '-' && !existsSync(last))) return { options }
  return { file: last, options: { ...options, ups: names.slice(0, -1) } }
}

async function fetchSituation(cli: Cli) {
  const { clientOf } = await import('../client.ts')
  const found = await clientOf(cli)
  return found.ok ? exportSituation(found.client) : found
}

/** The timeout is long because the rehearsal may log in to every node and query every API. */
const REHEARSAL_TIMEOUT_MS = 120_000

/**
 * Implements `ups rehearse`, which checks every part of the plan against the real systems and then prints the timeline.
 */
export async function rehearsePowerFailure(cli: Cli, options: PlanOptions): Promise<Exit> {
  const { clientOf } = await import('../client.ts')
  const found = await clientOf(cli)
  if (!found.ok) return fail(cli, found)
  const rehearsed = await found.client.call('rehearseUps', { timeoutMs: REHEARSAL_TIMEOUT_MS })
  if (!rehearsed.ok) return fail(cli, rehearsed)
  const now = await exportSituation(found.client)
  if (!now.ok) return fail(cli, now)
  const plan = await simulatePowerFailure(now.situation, options)
  if (!plan.ok) return fail(cli, plan)
  const { parts } = rehearsed.value
  const { forecast, risks } = plan
  if (options.json === true) cli.terminal.out(JSON.stringify({ parts, plan: { ...forecast, risks } }, null, 2))
  else {
    const canvas = canvasOf(cli.terminal)
    const { renderRehearsal } = await import('../render/ups-rehearsal.ts')
    const { renderUpsPlan } = await import('../render/ups-plan.ts')
    // The plan is rendered without its risks, because the results of the rehearsal already list them.
    cli.terminal.out(`${renderRehearsal(parts, canvas)}\n\n${renderUpsPlan(forecast, [], canvas)}`)
  }
  return parts.some(({ result }) => result === 'failed') ? 'no' : plan.exit
}

export type PlanForecast = {
  readonly ok: true
  readonly forecast: Forecast
  readonly risks: readonly PlanRisk[]
  /**
   * The exit status, which is `no` (exit code 1) if the plan has a serious risk or a host would lose power while
   * running.
   */
  readonly exit: 'ok' | 'no'
}

/** Simulates the plan in this process, so that it puts no load on the watchdog. */
async function simulatePowerFailure(
  { state, at }: Situation,
  options: AssumptionOptions,
): Promise<PlanForecast | CliFailure> {
  const { ups } = state.policy
  if (ups === undefined) return { ok: false, exit: 'no', sentence: NO_UPS }
  const given = await parseAssumptions(
    options,
    ups.units.map(({ name }) => name),
  )
  if (!given.ok) return given
  const { forecastOutage } = await import('../../core/plan/ups/forecast.ts')
  const { planRisks } = await import('../../core/ups/risks.ts')
  const forecast = forecastOutage(state, at, given.supposed)
  if (forecast === undefined) return { ok: false, exit: 'no', sentence: NO_UPS }
  const risks = planRisks(state, ups)
  const losesPower = forecast.hosts.some(({ lostPowerAfterMs }) => lostPowerAfterMs !== undefined)
  return { ok: true, forecast, risks, exit: losesPower || risks.some(({ grave }) => grave) ? 'no' : 'ok' }
}

type AssumptionOptions = {
  readonly ups?: readonly string[]
  readonly mainsBackAfter?: string
  readonly runtime?: string
}

/** Fetches a snapshot of the current state from the running watchdog. */
async function exportSituation(client: Client): Promise<Result<{ situation: Situation }, CliFailure>> {
  const reply = await client.call('export')
  return reply.ok ? validateSituation(reply.value, 'The watchdog’s export') : reply
}

/** Reads a state snapshot from a file written by `state export`. */
async function readSituationFile(file: string): Promise<Result<{ situation: Situation }, CliFailure>> {
  const { readFileSync } = await import('node:fs')
  const { decodeText } = await import('../../config/saved-text.ts')
  try {
    return await validateSituation(JSON.parse(decodeText(readFileSync(file === '-' ? 0 : file))), file)
  } catch (error) {
    const why = (error as NodeJS.ErrnoException).code ?? (error instanceof Error ? error.message : String(error))
    return { ok: false, exit: 'no', sentence: `Could not read ${file}: ${why}.` }
  }
}

async function validateSituation(value: unknown, what: string): Promise<Result<{ situation: Situation }, CliFailure>> {
  const { parseSituation } = await import('../../api/situation.ts')
  const parsed = parseSituation(value)
  if (parsed.ok) return parsed
  const sentence = `${what} is not a state export from this version of the watchdog:\n  ${parsed.sentences.join('\n  ')}`
  return { ok: false, exit: 'no', sentence }
}

/** Validates the command-line options and converts them to the parameters of the simulated power failure. */
async function parseAssumptions(
  { ups, mainsBackAfter, runtime }: AssumptionOptions,
  known: readonly string[],
): Promise<Result<{ supposed: ForecastAssumptions }, CliFailure>> {
  const strange = ups?.find((name) => !known.includes(name))
  if (strange !== undefined) {
    return { ok: false, exit: 'usage', sentence: `There is no UPS named ${strange}. Configured: ${known.join(', ')}.` }
  }
  const back = mainsBackAfter === undefined ? undefined : await durationOf('--mains-back-after', mainsBackAfter)
  if (back?.ok === false) return back
  const lasts = runtime === undefined ? undefined : await durationOf('--runtime', runtime)
  if (lasts?.ok === false) return lasts
  const supposed = { units: ups, mainsBackAfterMs: back?.ms, runtimeMs: lasts?.ms }
  return { ok: true, supposed }
}

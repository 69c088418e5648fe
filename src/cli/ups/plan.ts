import { existsSync } from 'node:fs'
import { NO_UPS_MESSAGE } from '../../api/text/ups.ts'
import type { StateSnapshot } from '../../core/plan/snapshot.ts'
import type { Forecast, ForecastAssumptions } from '../../core/plan/ups/types.ts'
import type { Result } from '../../core/result.ts'
import { isPlanObstacle, toPlanJson } from '../../core/risk-catalog/outputs.ts'
import type { Risk } from '../../core/risk-catalog/risk.ts'
import { parseDurationOption } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { Client, CliFailure } from '../client.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { createCanvas } from '../text/canvas.ts'

export type PlanOptions = SimulationOptions & { readonly json?: boolean; readonly summary?: boolean }

/**
 * Implements `ups plan`, which simulates a power failure from the current or an exported state and prints the timeline.
 */
export async function showPowerFailurePlan(
  cli: Cli,
  fileArgument: string | undefined,
  rawOptions: PlanOptions,
): Promise<ExitStatus> {
  const { file, options } =
    fileArgument === undefined ? extractFileArgument(rawOptions) : { file: fileArgument, options: rawOptions }
  const found = file === undefined ? await connectAndFetchSnapshot(cli) : await readSnapshotFile(file)
  if (!found.ok) return fail(cli, found)
  const plan = await simulatePowerFailure(found.snapshot, options)
  if (!plan.ok) return fail(cli, plan)
  const { forecast, risks } = plan
  if (options.json === true) cli.terminal.out(JSON.stringify({ ...forecast, risks: risks.map(toPlanJson) }, null, 2))
  else {
    const { renderUpsPlan } = await import('../render/ups-plan.ts')
    cli.terminal.out(renderUpsPlan(forecast, risks, createCanvas(cli.terminal), options.summary))
  }
  return plan.exit
}

/**
 * Extracts the file name from a command line such as `--ups rack now.json`. The `--ups` option accepts several values,
 * so the parser treats a file name that follows it as another UPS name.
 */
function extractFileArgument(options: PlanOptions): { readonly file?: string; readonly options: PlanOptions } {
  const names = options.ups ?? []
  const last = names.at(-1)
  if (names.length < 2 || last === undefined || (last !== '-' && !existsSync(last))) return { options }
  return { file: last, options: { ...options, ups: names.slice(0, -1) } }
}

async function connectAndFetchSnapshot(cli: Cli) {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  return found.ok ? fetchSnapshot(found.client) : found
}

/** The timeout is long because the rehearsal may log in to every node and query every API. */
const REHEARSAL_TIMEOUT_MS = 120_000

/**
 * Implements `ups rehearse`, which checks every part of the power failure plan against the real systems and then prints
 * the plan's timeline.
 */
export async function rehearsePowerFailure(cli: Cli, options: PlanOptions): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('rehearseUps', { timeoutMs: REHEARSAL_TIMEOUT_MS })
  if (!reply.ok) return fail(cli, reply)
  const snapshotResult = await fetchSnapshot(found.client)
  if (!snapshotResult.ok) return fail(cli, snapshotResult)
  const plan = await simulatePowerFailure(snapshotResult.snapshot, options)
  if (!plan.ok) return fail(cli, plan)
  const { parts } = reply.value
  const { forecast, risks } = plan
  if (options.json === true)
    cli.terminal.out(JSON.stringify({ parts, plan: { ...forecast, risks: risks.map(toPlanJson) } }, null, 2))
  else {
    const canvas = createCanvas(cli.terminal)
    const { renderUpsRehearsal } = await import('../render/ups-rehearsal.ts')
    const { renderUpsPlan } = await import('../render/ups-plan.ts')
    // The plan is rendered without its risks, because the results of the rehearsal already list them.
    cli.terminal.out(`${renderUpsRehearsal(parts, canvas)}\n\n${renderUpsPlan(forecast, [], canvas)}`)
  }
  return parts.some(({ result }) => result === 'failed') ? 'no' : plan.exit
}

export type PlanForecast = {
  readonly ok: true
  readonly forecast: Forecast
  readonly risks: readonly Risk[]
  /**
   * The exit status. It is `no` (exit code 1) if the plan has a serious risk, or if a running host would lose power.
   */
  readonly exit: 'ok' | 'no'
}

/** Simulates the plan in this process, so that it puts no load on the watchdog. */
async function simulatePowerFailure(
  { state, at }: StateSnapshot,
  options: SimulationOptions,
): Promise<PlanForecast | CliFailure> {
  const { ups } = state.policy
  if (ups === undefined) return { ok: false, exit: 'no', sentence: NO_UPS_MESSAGE }
  const parsed = await parseSimulationOptions(
    options,
    ups.units.map(({ name }) => name),
  )
  if (!parsed.ok) return parsed
  const { forecastOutage } = await import('../../core/plan/ups/forecast.ts')
  const { listPowerRisks } = await import('../../core/ups/return-risks.ts')
  const forecast = forecastOutage(state, at, parsed.assumptions)
  if (forecast === undefined) return { ok: false, exit: 'no', sentence: NO_UPS_MESSAGE }
  const risks = listPowerRisks(state)
  const losesPower = forecast.hosts.some(({ lostPowerAfterMs }) => lostPowerAfterMs !== undefined)
  return { ok: true, forecast, risks, exit: losesPower || risks.some(isPlanObstacle) ? 'no' : 'ok' }
}

type SimulationOptions = {
  readonly ups?: readonly string[]
  readonly mainsBackAfter?: string
  readonly runtime?: string
}

/** Fetches a snapshot of the current state from the running watchdog. */
async function fetchSnapshot(client: Client): Promise<Result<{ snapshot: StateSnapshot }, CliFailure>> {
  const reply = await client.call('export')
  return reply.ok ? validateSnapshot(reply.value, 'The watchdog’s export') : reply
}

/** Reads a state snapshot from a file written by `state export`. */
async function readSnapshotFile(file: string): Promise<Result<{ snapshot: StateSnapshot }, CliFailure>> {
  const { describeInputError, readInput } = await import('../read-input.ts')
  const { decodeTextStrictly } = await import('../../config/text-encoding.ts')
  try {
    const decoded = decodeTextStrictly(await readInput(file))
    if (!decoded.ok) return { ok: false, exit: 'no', sentence: `Could not read ${file}: ${decoded.sentence}.` }
    return await validateSnapshot(JSON.parse(decoded.text), file)
  } catch (error) {
    return { ok: false, exit: 'no', sentence: `Could not read ${file}: ${describeInputError(error)}.` }
  }
}

async function validateSnapshot(
  value: unknown,
  sourceName: string,
): Promise<Result<{ snapshot: StateSnapshot }, CliFailure>> {
  const { parseStateSnapshot } = await import('../../api/state-snapshot.ts')
  const parsed = parseStateSnapshot(value)
  if (parsed.ok) return parsed
  const sentence = `${sourceName} is not a state export from this version of the watchdog:\n  ${parsed.messages.join('\n  ')}`
  return { ok: false, exit: 'no', sentence }
}

/** Validates the command-line options and converts them to the parameters of the simulated power failure. */
async function parseSimulationOptions(
  { ups, mainsBackAfter, runtime }: SimulationOptions,
  unitNames: readonly string[],
): Promise<Result<{ assumptions: ForecastAssumptions }, CliFailure>> {
  const unknownUnit = ups?.find((name) => !unitNames.includes(name))
  if (unknownUnit !== undefined) {
    return {
      ok: false,
      exit: 'usage',
      sentence: `There is no UPS named ${unknownUnit}. Configured: ${unitNames.join(', ')}.`,
    }
  }
  const mainsReturn =
    mainsBackAfter === undefined ? undefined : await parseDurationOption('--mains-back-after', mainsBackAfter)
  if (mainsReturn?.ok === false) return mainsReturn
  const batteryRuntime = runtime === undefined ? undefined : await parseDurationOption('--runtime', runtime)
  if (batteryRuntime?.ok === false) return batteryRuntime
  const assumptions = { units: ups, mainsBackAfterMs: mainsReturn?.ms, runtimeMs: batteryRuntime?.ms }
  return { ok: true, assumptions }
}

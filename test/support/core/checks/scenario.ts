import { createBlindSpotCheck } from '../../../../src/core/checks/frame/blind-spots.ts'
import type { AnyCheck, CheckContext, OpenAlert } from '../../../../src/core/checks/frame/check.ts'
import { createBackupServerContext, createClusterContext } from '../../../../src/core/checks/frame/context.ts'
import { runChecks } from '../../../../src/core/checks/frame/evaluate.ts'
import {
  applyJournalLines,
  type ReadContext,
  type Reading,
  type ReadingRecord,
  type ReadRequest,
  readingKey,
  runReading,
} from '../../../../src/core/checks/frame/reading.ts'
import { buildCheckResult } from '../../../../src/core/checks/frame/results.ts'
import type { CheckSettings } from '../../../../src/core/checks/frame/thresholds.ts'
import { updateBootRecords } from '../../../../src/core/cluster/boots.ts'
import { updateCleanStopIndicators } from '../../../../src/core/cluster/clean-stops.ts'
import type { ExternalFacts } from '../../../../src/core/cluster/external-facts.ts'
import { buildClusterModel } from '../../../../src/core/cluster/model.ts'
import type { ApiFailure } from '../../../../src/core/cluster/types.ts'
import { failure } from '../../../../src/core/result.ts'
import { ago, buildClusterViews, NOW, type TestClusterSpec } from '../cluster/lab.ts'
import { printObservations } from './observations.ts'

/**
 * A failed request. Use it as a response for `runReadingWithResponses`, or as the value of a reading for
 * `evaluateCheck`.
 */
export class FailedRequest {
  readonly code: ApiFailure
  readonly sentence: string

  constructor(code: ApiFailure, sentence = `The request failed (${code}).`) {
    this.code = code
    this.sentence = sentence
  }
}

/**
 * Formats a request as a URL, such as `/nodes/pve1/disks/smart?disk=/dev/sda`. Canned responses are keyed by this URL.
 */
function formatRequestUrl({ path, params = {} }: ReadRequest): string {
  const query = Object.entries(params).filter(([name, value]) => value !== undefined && !path.includes(`{${name}}`))
  const resolvedPath = path.replace(/\{([^}]+)\}/g, (_, name: string) => String(params[name]))
  return query.length === 0 ? resolvedPath : `${resolvedPath}?${query.map((pair) => pair.join('=')).join('&')}`
}

/**
 * Runs a reading's `read` function against canned responses. Each response is looked up by the full URL first, and then
 * by the path alone. Requests that have no response fail with `not-supported`.
 */
export function runReadingWithResponses<T>(
  reading: Reading<T>,
  responses: Readonly<Record<string, unknown>>,
  context: Partial<ReadContext<T>> = {},
) {
  const asked: string[] = []
  const steps = runReading(reading, { node: 'pve1', now: NOW, clusters: [], ...context })
  let step = steps.next()
  while (!step.done) {
    const target = formatRequestUrl(step.value)
    asked.push(target)
    const response = responses[target] ?? responses[target.split('?')[0] ?? ''] ?? new FailedRequest('not-supported')
    step = steps.next(
      response instanceof FailedRequest ? failure(response.code, response.sentence) : { ok: true, value: response },
    )
  }
  const outcome = step.value
  return { asked, value: outcome.ok ? outcome.value : undefined, error: outcome.ok ? undefined : outcome.code }
}

export type CheckScenario = {
  readonly cluster?: TestClusterSpec
  /**
   * The poll results that the checks see. `node` is empty if the reading covers a whole cluster or Backup Server.
   * `value` may be a `FailedRequest`.
   */
  readonly readings?: readonly (readonly [reading: Reading, node: string, value: unknown, ageS?: number])[]
  /** The journal lines that each node has just logged. */
  readonly journal?: Readonly<Record<string, readonly string[]>>
  /** The age of those lines, if they are not new. */
  readonly journalAgeS?: number
  /**
   * The open alerts. Each subject begins with the name of the source: `home` for a cluster or `vault` for a Backup
   * Server.
   */
  readonly open?: readonly OpenAlert[]
  readonly evidence?: ExternalFacts
  readonly settings?: Partial<CheckSettings>
  readonly mayBeOff?: boolean
  readonly grantCommand?: CheckContext['grantCommand']
}

/** Runs checks against a test scenario. All checks must be for the same kind of source. */
export function runCheckScenario(checks: readonly AnyCheck[], scenario: CheckScenario) {
  const now = scenario.cluster?.now ?? NOW
  const model = buildClusterModel(buildClusterViews(scenario.cluster), now)
  const readings = new Map<string, ReadingRecord>()
  for (const [reading, node, value, ageS = 5] of scenario.readings ?? []) {
    const at = ago(ageS, now)
    const record = value instanceof FailedRequest ? { error: { at, ...value } } : { last: { at, value } }
    readings.set(readingKey(reading, node), record)
  }
  const journals = new Map<string, unknown>()
  const journalReadings = [
    ...new Set(checks.flatMap(({ journals = [], quotedJournals = [] }) => [...journals, ...quotedJournals])),
  ]
  for (const [node, lines] of Object.entries(scenario.journal ?? {}))
    applyJournalLines(journals, journalReadings, lines, { node, now: ago(scenario.journalAgeS ?? 0, now) })
  const inputs = { ...scenario, readings, journals, settings: { thresholds: {}, overrides: [], ...scenario.settings } }
  if (checks[0]?.source === 'backup-server') {
    return runChecks('backup-server', checks, createBackupServerContext('vault', now, [model], inputs))
  }
  const facts = { boots: updateBootRecords({}, model), cleanStops: updateCleanStopIndicators({}, model) }
  return runChecks('cluster', checks, createClusterContext(model, { ...inputs, ...facts }))
}

/**
 * Runs one check against a test scenario. Also runs the blind-spot check, which alerts on data that cannot be read. The
 * returned `failing` and `resolved` lists hold strings of the form `NAME SUBJECT`.
 */
export function evaluateCheck(check: AnyCheck, scenario: CheckScenario = {}) {
  const results = runCheckScenario([check, createBlindSpotCheck(check.source ?? 'cluster', [check])], scenario)
  const observations = printObservations(results).findings
  const listAlertKeys = (isActive: boolean) =>
    observations.flatMap((observation) =>
      observation.holds === isActive ? `${observation.name} ${observation.subject}` : [],
    )
  const metrics = Object.entries(check.metrics ?? {})
  return {
    observations,
    failing: listAlertKeys(true),
    resolved: listAlertKeys(false),
    result: buildCheckResult(results, check),
    samples: Object.fromEntries(metrics.map(([name, metric]) => [name, metric.samples(results.context)])),
  }
}

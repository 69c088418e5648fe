import { updateBootRecords } from '../../cluster/boots.ts'
import { updateCleanStopIndicators } from '../../cluster/clean-stops.ts'
import type { ExternalFacts } from '../../cluster/external-facts.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import { ago, buildClusterViews, NOW, type TestClusterSpec } from '../../cluster/testing/lab.ts'
import type { ApiFailure } from '../../cluster/types.ts'
import { failure } from '../../result.ts'
import { blindSpotCheck } from '../frame/blind-spots.ts'
import type { AnyCheck, CheckContext, OpenAlert } from '../frame/check.ts'
import { backupServerContext, clusterContext } from '../frame/context.ts'
import { observationsOf, runChecks } from '../frame/judge.ts'
import {
  followJournal,
  type ReadContext,
  type Reading,
  type ReadingRecord,
  type ReadRequest,
  readingKey,
  runReading,
} from '../frame/reading.ts'
import { resultOf } from '../frame/results.ts'
import type { CheckSettings } from '../frame/thresholds.ts'

/** A failed request. Use it as a response for `readWith`, or as the value of a reading for `judge`. */
export class Refusal {
  readonly code: ApiFailure
  readonly sentence: string

  constructor(code: ApiFailure, sentence = `The request failed (${code}).`) {
    this.code = code
    this.sentence = sentence
  }
}

/**
 * Formats a request as the key under which its response is looked up, such as `/nodes/pve1/disks/smart?disk=/dev/sda`.
 */
function targetOf({ path, params = {} }: ReadRequest): string {
  const query = Object.entries(params).filter(([name, value]) => value !== undefined && !path.includes(`{${name}}`))
  const filled = path.replace(/\{([^}]+)\}/g, (_, name: string) => String(params[name]))
  return query.length === 0 ? filled : `${filled}?${query.map((pair) => pair.join('=')).join('&')}`
}

/**
 * Runs a reading against canned responses. Each request is looked up first with its query string and then without.
 * Requests that have no response fail as `not-supported`.
 */
export function readWith<T>(
  reading: Reading<T>,
  answers: Readonly<Record<string, unknown>>,
  context: Partial<ReadContext<T>> = {},
) {
  const asked: string[] = []
  const steps = runReading(reading, { node: 'pve1', now: NOW, clusters: [], ...context })
  let step = steps.next()
  while (!step.done) {
    const target = targetOf(step.value)
    asked.push(target)
    const answer = answers[target] ?? answers[target.split('?')[0] ?? ''] ?? new Refusal('not-supported')
    step = steps.next(answer instanceof Refusal ? failure(answer.code, answer.sentence) : { ok: true, value: answer })
  }
  const outcome = step.value
  return { asked, value: outcome.ok ? outcome.value : undefined, error: outcome.ok ? undefined : outcome.code }
}

export type Scene = {
  readonly cluster?: TestClusterSpec
  /**
   * Each entry holds a reading, its node (empty for the whole source), its value or a `Refusal`, and its age in
   * seconds.
   */
  readonly readings?: readonly (readonly [reading: Reading, node: string, value: unknown, ageS?: number])[]
  /** The journal lines that each node has just logged. */
  readonly journal?: Readonly<Record<string, readonly string[]>>
  /**
   * The open alerts. Each subject begins with the name of the source: `home` for a cluster or `vault` for a Backup
   * Server.
   */
  readonly open?: readonly OpenAlert[]
  readonly clues?: ExternalFacts
  readonly settings?: Partial<CheckSettings>
  readonly mayBeOff?: boolean
  readonly grantCommand?: CheckContext['grantCommand']
}

/** Runs checks against a scene. All checks must be for the same kind of source. */
export function runScene(checks: readonly AnyCheck[], scene: Scene) {
  const now = scene.cluster?.now ?? NOW
  const model = buildClusterModel(buildClusterViews(scene.cluster), now)
  const readings = new Map<string, ReadingRecord>()
  for (const [reading, node, value, ageS = 5] of scene.readings ?? []) {
    const at = ago(ageS, now)
    const record = value instanceof Refusal ? { error: { at, ...value } } : { last: { at, value } }
    readings.set(readingKey(reading, node), record)
  }
  const journals = new Map<string, unknown>()
  const followed = [...new Set(checks.flatMap((check) => check.journals ?? []))]
  for (const [node, lines] of Object.entries(scene.journal ?? {}))
    followJournal(journals, followed, lines, { node, now })
  const inputs = { ...scene, readings, journals, settings: { thresholds: {}, overrides: [], ...scene.settings } }
  if (checks[0]?.source === 'backup-server') {
    return runChecks('backup-server', checks, backupServerContext('vault', now, [model], inputs))
  }
  const facts = { boots: updateBootRecords({}, model), stops: updateCleanStopIndicators({}, model) }
  return runChecks('cluster', checks, clusterContext(model, { ...inputs, ...facts }))
}

/**
 * Runs one check together with its blind-spot alerts. The entries of `failing` and `resolved` have the form `NAME
 * SUBJECT`.
 */
export function judge(check: AnyCheck, scene: Scene = {}) {
  const checked = runScene([check, blindSpotCheck(check.source ?? 'cluster', [check])], scene)
  const observations = observationsOf(checked).findings
  const keys = (holds: boolean) =>
    observations.flatMap((each) => (each.holds === holds ? `${each.name} ${each.subject}` : []))
  const metrics = Object.entries(check.metrics ?? {})
  return {
    observations,
    failing: keys(true),
    resolved: keys(false),
    result: resultOf(checked, check),
    samples: Object.fromEntries(metrics.map(([name, metric]) => [name, metric.samples(checked.context)])),
  }
}

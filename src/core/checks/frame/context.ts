import type { ClusterModel } from '../../cluster/model-types.ts'
import { type At, elapsedMs } from '../../time.ts'
import type { BackupServerContext, CheckContext, ClusterContext, ClusterFacts, OpenAlert } from './check.ts'
import {
  type JournalReading,
  maxReadingAgeMs,
  NOT_APPLICABLE,
  type Reading,
  type ReadingRecord,
  type ReadingState,
  readingKey,
} from './reading.ts'
import { type CheckSettings, DEFAULT_CHECK_SETTINGS, thresholdValue } from './thresholds.ts'

/** The data that the engine has collected for the checks of one source. */
export type CheckInputs = {
  /** The results of the readings, by `readingKey`. */
  readonly readings?: ReadonlyMap<string, ReadingRecord>
  /** The values of the journal readings, by `readingKey`. */
  readonly journals?: ReadonlyMap<string, unknown>
  readonly settings?: CheckSettings
  /** The open alerts of all sources. */
  readonly open?: readonly OpenAlert[]
  readonly grantCommand?: CheckContext['grantCommand']
  readonly mayBeOff?: boolean
}

export type ClusterInputs = CheckInputs & Partial<Omit<ClusterFacts, 'model'>>

export function clusterContext(model: ClusterModel, inputs: ClusterInputs = {}): ClusterContext {
  const { boots = {}, stops = {}, clues = {}, journals } = inputs
  const nodes = model.nodes.map(({ name }) => name)
  return {
    ...sourceContext(model.cluster, model.at, nodes, inputs),
    ...{ model, boots, stops, clues },
    journal: <T>(reading: JournalReading<T>, node: string) => journals?.get(readingKey(reading, node)) as T | undefined,
  }
}

export function backupServerContext(
  server: string,
  now: At,
  clusters: readonly ClusterModel[],
  inputs: CheckInputs,
): BackupServerContext {
  return { ...sourceContext(server, now, [], inputs), clusters }
}

/** Returns the context as a ClusterContext, or undefined if its source is not a cluster. */
export function clusterOfContext(context: CheckContext): ClusterContext | undefined {
  return 'model' in context ? (context as ClusterContext) : undefined
}

export function subjectWithSource(source: string, within: string): string {
  return within === '' ? source : `${source}/${within}`
}

function sourceContext(source: string, now: At, nodes: readonly string[], inputs: CheckInputs): CheckContext {
  const { readings, settings = DEFAULT_CHECK_SETTINGS, open = [], grantCommand, mayBeOff = false } = inputs
  const own = open
    .filter(({ subject }) => subject === source || subject.startsWith(`${source}/`))
    .map((each) => ({ ...each, subject: each.subject.slice(source.length + 1) }))
  const openByName = Map.groupBy(own, ({ name }) => name)
  const read = <T>(reading: Reading<T>, node = '') => stateOf(reading, readings?.get(readingKey(reading, node)), now)
  return {
    ...{ source, now, read, grantCommand, mayBeOff },
    internalErrors: new Map(),
    known: (reading) =>
      (reading.per === 'node' ? nodes : ['']).flatMap((node) => {
        const result = read(reading, node)
        return result.state === 'known' ? [{ node, value: result.value, at: result.at }] : []
      }),
    threshold: (threshold, target) => thresholdValue(settings, threshold, { ...target, cluster: source }),
    open: (alert) => openByName.get(alert) ?? [],
  }
}

function stateOf<T>(reading: Reading<T>, record: ReadingRecord | undefined, now: At): ReadingState<T> {
  const { last, error } = record ?? {}
  const isCurrent = last !== undefined && elapsedMs(last.at, now) <= maxReadingAgeMs(reading)
  if (last === undefined || last.value === NOT_APPLICABLE) {
    return isCurrent ? { state: 'not-applicable' } : { state: 'unknown', error }
  }
  const known = { value: last.value as T, at: last.at }
  return isCurrent ? { state: 'known', ...known } : { state: 'unknown', last: known, error }
}

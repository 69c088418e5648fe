import type { Identities } from '../../cluster/identities.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import type { BackupServerContext, CheckContext, ClusterContext, ClusterFacts, OpenAlert } from './check.ts'
import { getNodePresence } from './node-presence.ts'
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

/** The data that the engine has collected for the checks of one source (a cluster or a Backup Server). */
export type CheckInputs = {
  /** The results of the polled API queries, keyed by `readingKey`. */
  readonly readings?: ReadonlyMap<string, ReadingRecord>
  /** The values derived from the nodes' journals, keyed by `readingKey`. */
  readonly journals?: ReadonlyMap<string, unknown>
  readonly settings?: CheckSettings
  /** The open alerts of all clusters and Backup Servers. */
  readonly open?: readonly OpenAlert[]
  readonly grantCommand?: CheckContext['grantCommand']
  readonly mayBeOff?: boolean
}

export type ClusterInputs = CheckInputs &
  Partial<Omit<ClusterFacts, 'model'>> & {
    /** Lets a model that is built for a reader know which guests have been replaced. */
    readonly identities?: Identities
  }

export function createClusterContext(model: ClusterModel, inputs: ClusterInputs = {}): ClusterContext {
  const { boots = {}, cleanStops = {}, evidence = {}, journals } = inputs
  const nodes = model.nodes.map(({ name }) => name)
  return {
    ...createSourceContext(model.cluster, model.at, nodes, inputs),
    model,
    boots,
    evidence,
    presence: (node) => getNodePresence(node, model, cleanStops, evidence),
    journal: <T>(reading: JournalReading<T>, node: string) => journals?.get(readingKey(reading, node)) as T | undefined,
  }
}

export function createBackupServerContext(
  server: string,
  now: Instant,
  clusters: readonly ClusterModel[],
  inputs: CheckInputs,
): BackupServerContext {
  return { ...createSourceContext(server, now, [], inputs), clusters }
}

/** Returns the context as a ClusterContext, or undefined if its source is not a cluster. */
export function asClusterContext(context: CheckContext): ClusterContext | undefined {
  return 'model' in context ? (context as ClusterContext) : undefined
}

export function qualifySubject(source: string, localSubject: string): string {
  return localSubject === '' ? source : `${source}/${localSubject}`
}

function createSourceContext(
  source: string,
  now: Instant,
  nodes: readonly string[],
  inputs: CheckInputs,
): CheckContext {
  const { readings, settings = DEFAULT_CHECK_SETTINGS, open = [], grantCommand, mayBeOff = false } = inputs
  const sourceAlerts = open
    .filter(({ subject }) => subject === source || subject.startsWith(`${source}/`))
    .map((openAlert) => ({
      ...openAlert,
      subject: openAlert.subject.slice(source.length + 1),
    }))
  const openByName = Map.groupBy(sourceAlerts, ({ name }) => name)
  const read = <T>(reading: Reading<T>, node = '') =>
    toReadingState(reading, readings?.get(readingKey(reading, node)), now)
  return {
    ...{ source, now, read, grantCommand, mayBeOff },
    internalErrors: new Map(),
    listKnownValues: (reading) =>
      (reading.scope === 'node' ? nodes : ['']).flatMap((node) => {
        const result = read(reading, node)
        return result.state === 'known' ? [{ node, value: result.value, at: result.at }] : []
      }),
    threshold: (threshold, target) => thresholdValue(settings, threshold, { ...target, cluster: source }),
    open: (alert) => openByName.get(alert) ?? [],
  }
}

function toReadingState<T>(reading: Reading<T>, record: ReadingRecord | undefined, now: Instant): ReadingState<T> {
  const { last, error } = record ?? {}
  const isCurrent = last !== undefined && elapsedMs(last.at, now) <= maxReadingAgeMs(reading)
  if (last === undefined || last.value === NOT_APPLICABLE) {
    return isCurrent ? { state: 'not-applicable' } : { state: 'unknown', error }
  }
  const lastValue = { value: last.value as T, at: last.at }
  return isCurrent ? { state: 'known', ...lastValue } : { state: 'unknown', last: lastValue, error }
}

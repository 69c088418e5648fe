import type { ClusterModel } from '../../cluster/model-types.ts'
import type { RequiredPrivilege } from '../../cluster/sections.ts'
import type { BackupServerIdentity } from '../../cluster/server-storages.ts'
import type { ApiFailure, ReadError } from '../../cluster/types.ts'
import { type JournalLine, parseJournalLine } from '../../reboots/journal-line.ts'
import { type CodedFailure, failure, type Result } from '../../result.ts'
import type { Instant } from '../../time.ts'

/**
 * A GET request. `path` is a template such as `/nodes/{node}/disks/zfs/{name}`. `params` provides both the values for
 * its placeholders and the query parameters.
 */
export type ReadRequest = {
  readonly path: string
  readonly params?: Readonly<Record<string, string | number | boolean | undefined>>
}
export type ReadResponse = Result<{ value: unknown }, CodedFailure<ApiFailure>>

/**
 * A generator that yields the API requests of a `Reading`. It does no I/O; the engine sends the requests one at a time.
 */
export type ReadSteps<T> = Generator<
  (ReadRequest & { readonly isOptional?: true }) | CodedFailure<ApiFailure>,
  T,
  ReadResponse
>

/**
 * Sends a GET request and returns the `data` field of the response. If the request fails, the calling `Reading.read` is
 * aborted with that error.
 */
export function* get(path: string, params?: ReadRequest['params']): ReadSteps<unknown> {
  const response = yield { path, params }
  return response.ok ? response.value : undefined
}

/**
 * Like `get`, but returns a failure to the caller. If the request hangs on a node or is canceled, the calling `Reading.read` is
 * still aborted.
 */
export function* tryGet(path: string, params?: ReadRequest['params']): ReadSteps<ReadResponse> {
  return yield { path, params, isOptional: true }
}

/** Aborts the calling `Reading.read` with a failure that `tryGet` returned. */
export function* fail(response: CodedFailure<ApiFailure>): ReadSteps<undefined> {
  yield response
  return undefined
}

/** The value that `Reading.read` returns if a node does not have the queried feature, such as ZFS. */
export const NOT_APPLICABLE = Symbol('not applicable')

export type ReadContext<T> = {
  /** The name of the node being queried. Empty if the query is for the whole cluster or server. */
  readonly node: string
  readonly now: Instant
  /** The cluster being queried. When a Backup Server is queried, this lists all clusters. */
  readonly clusters: readonly ClusterModel[]
  readonly server?: BackupServerIdentity
  /** The last value that this query returned for this node, however old it is. */
  readonly previous?: T
  /** Returns the value that `reading` has derived from this node's journal. */
  journal?<V>(reading: JournalReading<V>): V | undefined
}

/** An API query that is polled to provide data for checks. If several checks share a query, it is polled only once. */
export type Reading<T = unknown> = {
  /** A unique name, used as the `section` label of the API call metrics. */
  readonly name: string
  /** A noun phrase that completes the message "Cannot read ...", such as `the ZFS pools`. */
  readonly description: string
  /** Whether the reading is polled for each online node, or once for the cluster or server. */
  readonly scope: 'node' | 'source'
  readonly intervalMs: number
  /** The age after which the value is treated as unknown. The default is twice the interval plus five minutes. */
  readonly maxAgeMs?: number
  /**
   * True if each request occupies one of pvedaemon's three workers. If such a request hangs, all slow queries to that
   * node are paused and later retried with a long backoff.
   */
  readonly isSlow?: boolean
  /**
   * Persists the value so that it is available as `previous` after a restart. The value must be serializable as JSON.
   * Supported only for clusters.
   */
  readonly isStored?: boolean
  /**
   * Returns the parts of a stored value whose change is worth a write to disk. It leaves out what changes at every poll,
   * so after a restart those parts of `previous` may be old.
   */
  getEssentials?(value: T): unknown
  /** The required privileges. `proxmox role` grants them and `proxmox check` verifies them. */
  readonly requiredPrivileges: readonly RequiredPrivilege[]
  /**
   * Reads the value, or returns undefined if a response has an unexpected format. If the server does not support the
   * first request and there is no previous value, the result is `NOT_APPLICABLE`.
   */
  read(context: ReadContext<T>): ReadSteps<T | typeof NOT_APPLICABLE | undefined>
}

/**
 * Reports whether a request that failed with `code` may still be running on the node. pveproxy stops waiting for
 * pvedaemon after 30 seconds and returns an error, even though pvedaemon may still be handling the request.
 */
export function mayStillBeRunning(code: ApiFailure): boolean {
  return code === 'timeout' || code === 'peer-unreachable'
}

/**
 * Runs `reading.read` and returns its value or a failure. The generator yields each API request, and the caller must
 * resume it with the response.
 */
export function* runReading<T>(
  reading: Reading<T>,
  context: ReadContext<T>,
): Generator<ReadRequest, Result<{ value: T | typeof NOT_APPLICABLE }, CodedFailure<ApiFailure>>, ReadResponse> {
  const malformed = failure('malformed-answer', `Received an unexpected response when fetching ${reading.description}.`)
  try {
    const steps = reading.read(context)
    let step = steps.next()
    let requestCount = 0
    while (!step.done) {
      const request = step.value
      if (!('ok' in request)) requestCount += 1
      const response = 'ok' in request ? request : yield { path: request.path, params: request.params }
      if (
        !response.ok &&
        ('ok' in request || request.isOptional !== true || isFatalForReading(response.code, context))
      ) {
        // If the first request is not supported, the feature does not exist. On a later request, or for data that has
        // been read before, `not-supported` is an ordinary failure.
        const isAbsent = requestCount === 1 && response.code === 'not-supported' && context.previous === undefined
        return isAbsent ? { ok: true, value: NOT_APPLICABLE } : response
      }
      step = steps.next(response)
    }
    return step.value === undefined ? malformed : { ok: true, value: step.value }
  } catch {
    // Report a parser exception as a malformed response, so that it does not stop the other checks.
    return malformed
  }
}

/** A request that hangs occupies one of a node's few workers. A Backup Server has no such limit. */
function isFatalForReading(code: ApiFailure, { server }: ReadContext<unknown>): boolean {
  return (server === undefined && mayStillBeRunning(code)) || code === 'aborted'
}

/** The current state of a polled API query on one node. */
export type ReadingState<T> =
  | { readonly state: 'known'; readonly value: T; readonly at: Instant }
  | { readonly state: 'not-applicable' }
  /** `error` is undefined before the first attempt and while the node is offline. */
  | {
      readonly state: 'unknown'
      readonly last?: { readonly value: T; readonly at: Instant }
      readonly error?: ReadError
    }

/** The result of polling an API query on one node: the last value and the last error. */
export type ReadingRecord = {
  readonly last?: { readonly value: unknown; readonly at: Instant }
  readonly error?: ReadError
}

export function readingKey({ name }: Pick<Reading, 'name'>, node: string): string {
  return `${name}/${node}`
}

export function maxReadingAgeMs({ maxAgeMs, intervalMs }: Reading): number {
  return maxAgeMs ?? 2 * intervalMs + 300_000
}

/**
 * Derives a value for each node from its journal lines as they arrive. The value is lost when the watchdog restarts.
 */
export type JournalReading<T = unknown> = {
  readonly name: string
  /** Only lines that match this pattern are parsed. The pattern must not have the `g` flag. */
  readonly linePattern: RegExp
  /** Keeps the value across restarts, for states that are logged only once. It must be JSON, and should rarely change. */
  readonly isStored?: boolean
  /**
   * Applies one journal line to the previous value and returns the new value, which must not grow without bound. `now`
   * is when the line was received.
   */
  update(before: T | undefined, line: JournalLine, context: JournalContext): T | undefined
}

/** `isBacklog` is set for the lines that were logged before the watchdog began to follow the journal. */
type JournalContext = { readonly node: string; readonly now: Instant; readonly isBacklog?: boolean }

/**
 * Passes a node's new journal lines to each `JournalReading`, and stores the updated values under their `readingKey`.
 */
export function applyJournalLines(
  values: Map<string, unknown>,
  readings: readonly JournalReading[],
  lines: readonly string[],
  context: JournalContext,
): void {
  for (const reading of readings) {
    const key = readingKey(reading, context.node)
    for (const text of lines) {
      const line = reading.linePattern.test(text) ? parseJournalLine(text) : undefined
      if (line !== undefined) values.set(key, reading.update(values.get(key), line, context))
    }
  }
}

import { setImmediate } from 'node:timers/promises'
import type { Configuration } from '../../config/configuration.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { Policy } from '../../core/state/policy.ts'
import type { Snapshot, State } from '../../core/state/types.ts'
import { type AnyRule, keep, keys, type Rule, text, writeAllowed } from '../../core/support/field-rules.ts'
import { NAME_KINDS, type NameKind, Pseudonyms } from '../../core/support/pseudonyms.ts'
import {
  ACTION_KINDS,
  type Outcome,
  type RecordedDecision,
  SUPPORT_FORMAT_NAME,
  SUPPORT_FORMAT_VERSION,
} from '../../core/support/recorded-decision.ts'
import { markIfNotReplayable } from '../../core/support/replay.ts'
import { chooseInputFields, EVENT_FACTS, STATE_FIELDS } from '../../core/support/state-fields.ts'
import { createStringFilter, type StringFilterOptions } from '../../core/support/string-filter.ts'
import type { Instant } from '../../core/time.ts'
import type { StoredEvent, SupportRequest } from '../../ports/daemon.ts'
import type { Recording, RecordingFolder } from '../../store/recordings.ts'
import { VERSION } from '../../version.ts'
import { listConfiguredApplicationNames, listStoredApplicationNames } from './application-names.ts'
import { writeConfiguration } from './configuration-fields.ts'
import type { RecordedMessage } from './recorder.ts'

export type Journal = { readonly node: string; readonly lines: readonly string[] }

/** The sources of a support file. The optional parts are unavailable while the watchdog is stopped. */
export type SupportSources = {
  readonly recordings: Pick<RecordingFolder, 'list' | 'read'>
  /** The events of the requested period, oldest first. */
  readonly events: readonly StoredEvent[]
  readonly configuration?: Configuration
  readonly current?: { readonly at: Instant; readonly state: State }
  /** The stored state of a stopped watchdog. It is not exported, and only tells the names of the applications. */
  readonly snapshot?: Snapshot | undefined
  readonly clusters?: readonly ClusterModel[]
  readonly journals?: readonly Journal[]
}

const MB = 1_000_000
/** The shares of the sections add up to less than the 25 MB that GitHub accepts as an attachment. */
export const MAX_SECTION_BYTES = {
  decisions: 14 * MB,
  current: 2 * MB,
  configuration: 3 * MB,
  events: 3 * MB,
  messages: MB,
  journals: MB,
}
export const MAX_SUPPORT_EVENTS = 10_000
/** After this many pieces of JSON, which take a few milliseconds, timers and sockets get a turn. */
const PIECES_PER_SLICE = 2_000
/** A replay cannot be sliced. A larger decision would hold up the watchdog, so only the command replays it. */
const MAX_REPLAYED_BYTES = MB

type Section = keyof typeof MAX_SECTION_BYTES

const OUTCOME_FIELDS: Rule<Outcome> = { host: 'key', sentence: 'text', code: 'keep', guards: 'code' }
const DECISION_FIELDS = { at: 'keep', outcomes: OUTCOME_FIELDS, input: chooseInputFields, state: STATE_FIELDS }
export const EVENT_FIELDS: Rule<StoredEvent> = {
  ...keep('id', 'code', 'severity', 'at'),
  ...keys('host', 'device', 'outlet', 'guest'),
  operation: 'code',
  sentence: 'text',
  guards: 'code',
  facts: EVENT_FACTS,
}
export const MESSAGE_FIELDS: Rule<RecordedMessage> = {
  ...keep('atMs', 'isEdit'),
  ...text('title', 'lines'),
  channel: 'channel',
  result: 'code',
}

/**
 * Builds a support file, as JSON. It works in short slices, so that it never holds up a running watchdog. What does not
 * fit is counted in `leftOut`: refusals before actions, and older entries of a kind before newer ones.
 */
export async function buildSupportFile(sources: SupportSources, request: SupportRequest): Promise<Buffer> {
  const { sinceMs, untilMs, withSentences = false } = request
  const recordings = (await sources.recordings.list()).filter(({ wallMs }) => wallMs >= sinceMs && wallMs <= untilMs)
  const { refusal = [], message = [], ...actions } = Object.groupBy(recordings, ({ kind }) => kind)
  const decisions = [...interleave(ACTION_KINDS.map((kind) => actions[kind] ?? [])), ...refusal]
  const writer = new SectionWriter()
  await writer.registerNames(sources)
  // A damaged or deleted recording is counted as left out.
  const writeRecording = (rule: AnyRule) => async (recording: Recording) => {
    const value = await sources.recordings.read(recording).catch(() => undefined)
    if (value === undefined) return undefined
    await writer.registerNamesIn(value, rule)
    writer.pseudonyms.register('application', listStoredApplicationNames((value as Partial<RecordedDecision>).state))
    return writer.write(value, rule, { withSentences, policy: findPolicy(value as Partial<RecordedDecision>) })
  }
  const byNumber = (a: Recording, b: Recording) => a.number - b.number
  // Decisions come first, because they may register the names of hosts and guests that have since been removed.
  await writer.addSection('decisions', decisions, writeRecording(DECISION_FIELDS), byNumber, checkReplay)
  await writer.addSection('current', toList(sources.current), (current) =>
    writer.write(current, DECISION_FIELDS, { withSentences, policy: findPolicy(current) }),
  )
  await writer.addSection('configuration', toList(sources.configuration), (configuration) =>
    writeConfiguration(configuration, (name) => writer.pseudonyms.replaceName('name', name)),
  )
  const byId = (a: StoredEvent, b: StoredEvent) => a.id - b.id
  const writeEvent = (event: StoredEvent) => writer.write(event, EVENT_FIELDS, { withSentences })
  await writer.registerNamesIn(sources.events, EVENT_FIELDS)
  await writer.addSection('events', sources.events.toReversed(), writeEvent, byId)
  await writer.addSection('messages', message, writeRecording(MESSAGE_FIELDS), byNumber)
  await writer.addSection('journals', sources.journals ?? [], (journal) =>
    writer.write(journal, { node: 'host', lines: 'text' }, { withSentences: true }),
  )
  return writer.finish({
    format: SUPPORT_FORMAT_NAME,
    version: SUPPORT_FORMAT_VERSION,
    watchdogVersion: VERSION,
    nodeVersion: process.version,
    sinceMs,
    untilMs,
    hasSentences: withSentences,
  })
}

/** Returns the first item of each list, then the second of each, and so on. */
function interleave<Item>(lists: readonly (readonly Item[])[]): Item[] {
  return lists
    .flatMap((list) => [...list.entries()])
    .sort(([a], [b]) => a - b)
    .map(([, item]) => item)
}

function checkReplay(json: Buffer): Buffer {
  if (json.length > MAX_REPLAYED_BYTES) return json
  return Buffer.from(JSON.stringify(markIfNotReplayable(JSON.parse(String(json)))))
}

/** Returns the policy under which a decision was made. A recorded message has none. */
function findPolicy({ input, state }: Partial<RecordedDecision>): Policy | undefined {
  return input?.kind === 'configured' ? input.policy : state?.policy
}

const toList = <T>(value: T | undefined): T[] => (value === undefined ? [] : [value])

class SectionWriter {
  readonly pseudonyms = new Pseudonyms()
  readonly #chunks: Buffer[] = []
  readonly #leftOut: Partial<Record<Section, number>> = {}
  #pieceCount = 0

  async registerNames({ current, snapshot, configuration, clusters = [] }: SupportSources): Promise<void> {
    const register = (kind: NameKind, items: readonly { readonly name: string }[] = []) =>
      this.pseudonyms.register(
        kind,
        items.map(({ name }) => name),
      )
    await this.registerNamesIn(current, DECISION_FIELDS)
    register('host', configuration?.hosts)
    register('device', configuration?.powerDevices)
    register('channel', [...(configuration?.alerting.channels ?? []), ...(configuration?.alerting.heartbeats ?? [])])
    for (const { guests } of clusters) register('guest', guests)
    this.pseudonyms.register('application', [
      ...listStoredApplicationNames(current?.state ?? snapshot),
      ...(configuration === undefined ? [] : listConfiguredApplicationNames(configuration)),
    ])
  }

  /** Registers the names in a value, so that they are recognized in every sentence that is written afterwards. */
  async registerNamesIn(value: unknown, rule: AnyRule): Promise<void> {
    const names = new Map(NAME_KINDS.map((kind) => [kind, new Set<string>()]))
    const collect = createStringFilter({
      replaceName(kind, name) {
        names.get(kind)?.add(name)
        return name
      },
      replaceSubnet: (subnet) => this.pseudonyms.replaceSubnet(subnet),
      replaceKnown: (sentence) => sentence,
    })
    for (const _ of writeAllowed(value, rule, collect)) if (this.#isSliceOver()) await setImmediate()
    for (const [kind, found] of names) {
      this.pseudonyms.register(kind, found)
      if (found.size > 0) await setImmediate()
    }
  }

  write(value: unknown, rule: AnyRule, options: StringFilterOptions): Iterable<string> {
    return writeAllowed(value, rule, createStringFilter(this.pseudonyms, options))
  }

  /**
   * Adds a list with one item on each line. It takes `items` until its share is full, and sorts them by `compare`.
   * `annotate` may add a few bytes to a finished item.
   */
  async addSection<Item>(
    section: Section,
    items: readonly Item[],
    write: (item: Item) => Iterable<string> | Promise<Iterable<string> | undefined>,
    compare: (a: Item, b: Item) => number = () => 0,
    annotate = (json: Buffer) => json,
  ): Promise<void> {
    const written: { item: Item; json: Buffer }[] = []
    let freeBytes = MAX_SECTION_BYTES[section]
    for (const item of items) {
      const pieces = await write(item)
      if (pieces === undefined) continue
      const json = await this.#join(pieces, freeBytes)
      if (json === undefined) break
      written.push({ item, json: annotate(json) })
      freeBytes -= json.length
    }
    if (written.length < items.length) this.#leftOut[section] = items.length - written.length
    this.#chunks.push(Buffer.from(`,\n"${section}":[`))
    for (const [index, { json }] of written.sort((a, b) => compare(a.item, b.item)).entries())
      this.#chunks.push(Buffer.from(index === 0 ? '\n' : ',\n'), json)
    this.#chunks.push(Buffer.from(']'))
  }

  finish(header: object): Buffer {
    const start = JSON.stringify({ ...header, leftOut: this.#leftOut, keptNames: this.pseudonyms.keptNames })
    return Buffer.concat([Buffer.from(start.slice(0, -1)), ...this.#chunks, Buffer.from('}\n')])
  }

  /** Returns undefined if the pieces are larger than `maxBytes`. */
  async #join(pieces: Iterable<string>, maxBytes: number): Promise<Buffer | undefined> {
    const slices: Buffer[] = []
    let slice = ''
    let bytes = 0
    for (const piece of pieces) {
      slice += piece
      bytes += Buffer.byteLength(piece)
      if (bytes > maxBytes) return undefined
      if (!this.#isSliceOver()) continue
      slices.push(Buffer.from(slice))
      slice = ''
      await setImmediate()
    }
    return Buffer.concat([...slices, Buffer.from(slice)])
  }

  #isSliceOver(): boolean {
    this.#pieceCount += 1
    return this.#pieceCount % PIECES_PER_SLICE === 0
  }
}

import { isRecord, parseJsonObject } from '../json.ts'
import type { Sighting, Sightings } from '../state/features/pair.ts'

// What the instances keep in etcd, below the configured prefix. Readers ignore fields that they do not know.

/** Raised only by a change that an older version would misread. That version then neither copies nor leads. */
export const FORMAT = 1

/** Small, and read every tick. */
export const LIVE = 'live/'
export const LEADER = `${LIVE}leader`
export const HEAD = `${LIVE}head`
export const MEMBERS = `${LIVE}members/`
export const REPORTS = `${LIVE}reports/`
export const ROWS = 'rows/'

export type Entries = ReadonlyMap<string, string>

/** Goes with its lease, which is never used for a second term. */
export type Leader = { readonly name: string; readonly lease: string; readonly url?: string }

/** Rewritten by every transaction of a leader. */
export type Head = {
  readonly format: number
  /** Grows with each transaction, over all terms: a lower one than before means that etcd was restored. */
  readonly count: number
  /** The `count` at which a row last changed. */
  readonly rowsAt: number
  /** False while a leader is filling an empty etcd. */
  readonly whole: boolean
  readonly by: string
  /** When the term began, and when this was written, in pair time. */
  readonly sinceMs: number
  readonly pairMs: number
  readonly wallMs: number
}

/** What an instance says of itself. Goes with its lease. */
export type Member = {
  readonly name: string
  readonly version: string
  readonly observer: boolean
  readonly url?: string
  readonly intervalMs: number
  /** Why it would make a poor leader, as clauses. */
  readonly problems: readonly string[]
  /** A digest of each part of its configuration. */
  readonly settings: Readonly<Record<string, string>>
  /** The highest `count` that it has seen, where etcd has a lower one. */
  readonly ahead?: number
}

/** `round` tells a new report from the last one. */
export type Report = { readonly round: number; readonly hosts: Sightings }

function parse(text: string | undefined, types: Readonly<Record<string, string>>) {
  const value = text === undefined ? undefined : parseJsonObject(text)
  const fits = Object.entries(types).every(([field, type]) => type.split('|').includes(typeof value?.[field]))
  return fits ? value : undefined
}

export function parseLeader(text: string | undefined): Leader | undefined {
  return parse(text, { name: 'string', lease: 'string', url: 'string|undefined' }) as Leader | undefined
}

export function parseHead(text: string | undefined): Head | undefined {
  const numbers = { count: 'number', rowsAt: 'number', sinceMs: 'number', pairMs: 'number', wallMs: 'number' }
  const head = parse(text, { ...numbers, whole: 'boolean', by: 'string' })
  return head?.format === FORMAT ? (head as Head) : undefined
}

export function parseMember(text: string): Member | undefined {
  const optional = { url: 'string|undefined', ahead: 'number|undefined' }
  const member = parse(text, {
    ...optional,
    name: 'string',
    version: 'string',
    observer: 'boolean',
    intervalMs: 'number',
  })
  return Array.isArray(member?.problems) && isRecord(member.settings) ? (member as Member) : undefined
}

export function parseReport(text: string | undefined): Sightings {
  const hosts = parse(text, {})?.hosts
  return isRecord(hosts) ? Object.fromEntries(Object.entries(hosts).filter(isSighting)) : {}
}

function isSighting(entry: [string, unknown]): entry is [string, Sighting] {
  const [, seen] = entry
  if (!isRecord(seen) || typeof seen.loss !== 'number' || typeof (seen.answerMs ?? 0) !== 'number') return false
  return seen.verdict === 'up' || seen.verdict === 'wedged' || seen.verdict === 'down'
}

/** Why this version must leave the keys below the prefix alone; undefined where it may use them. */
export function whyUnusable(entries: Entries): string | undefined {
  const head = entries.get(HEAD)
  const format = parse(head, { format: 'number' })?.format
  if (typeof format === 'number' && format > FORMAT) {
    return `A newer version has written format ${format} to etcd, and this one reads format ${FORMAT}. Upgrade this instance.`
  }
  const isForeign =
    (head !== undefined && parseHead(head) === undefined) ||
    (entries.has(LEADER) && parseLeader(entries.get(LEADER)) === undefined)
  return isForeign ? 'Another program keeps its keys below `pair.prefix` in etcd. Choose another prefix.' : undefined
}

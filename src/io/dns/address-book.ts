import { isIP, type LookupFunction } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { DAY_MS, HOUR_MS } from '../../core/time.ts'
import { type Doubt, findDoubt } from './first-server.ts'
import { getErrorCode, systemDns } from './system.ts'

/** The last good addresses of a name, and the wall clock time at which the system resolver returned them. */
export type Remembered = {
  readonly addresses: readonly string[]
  readonly atMs: number
  /** Set if the addresses come from a doubtful answer, and no probe has had a reply from them yet. */
  readonly isUnconfirmed?: true
  /** Other addresses, which a doubtful answer has offered for the name since. */
  readonly offered?: readonly string[]
}

/** `code` is ENOTFOUND if the name does not exist. `isFallback` is set if the system resolver gave no usable answer in time. */
export type Resolution =
  | { readonly ok: true; readonly addresses: readonly string[]; readonly isFallback?: true }
  | { readonly ok: false; readonly code: string }

export type AddressBookDeps = {
  readonly clock: {
    readonly pace: number
    now(): { readonly wallMs: number }
    sleep(ms: number, signal: AbortSignal): Promise<void>
  }
  readonly stored?: Iterable<readonly [string, Remembered]>
  /** Stores or deletes the addresses of a name. */
  readonly save?: (name: string, remembered: Remembered | undefined) => void
  readonly fallbackServers?: () => readonly string[]
  /** Reports whether connections may try a name's offered addresses after its remembered ones. By default none may. */
  readonly mayUseOffered?: (name: string) => boolean
}

type Entry = {
  remembered?: Remembered
  stored?: Remembered
  /** The hour in which a change of the addresses was last stored. */
  changedHour?: number
  pending?: Promise<Resolution>
  /** Whether the latest lookup took longer than `PATIENCE_MS`. If so, callers do not wait for the next one. */
  isSlow?: boolean
  hasFailed?: boolean
  /** Whether the latest answer was rejected although every name server replied. */
  isDisputed?: boolean
  /** The latest reply of the fallback name servers during this failure. */
  fallback?: Promise<readonly string[]>
  fallbackAddresses?: readonly string[]
}

/** How long a caller waits for the system resolver before it uses the remembered addresses. */
const PATIENCE_MS = 250
/** How long a caller waits for the system resolver before it asks the fallback name servers for an unknown name. */
const FALLBACK_AFTER_MS = 1_000
/** libuv runs two lookups at a time on its four worker threads, and its own queue has no priorities. */
const MAX_LOOKUPS = 2
/** The age limit for a remembered address if nothing verifies which machine replies at that address. */
const MAX_UNVERIFIED_AGE_MS = DAY_MS
const NO_USABLE_ANSWER: Resolution = { ok: false, code: 'EAI_AGAIN' }

/**
 * Resolves names with the system resolver, and falls back to their last good addresses if it fails, hangs or gives an
 * answer that the first name server does not confirm.
 */
export class AddressBook {
  readonly #deps: AddressBookDeps
  readonly #entries = new Map<string, Entry>()
  readonly #queue: { readonly entry: Entry; readonly start: () => void }[] = []
  #running = 0

  constructor(deps: AddressBookDeps) {
    this.#deps = deps
    for (const [name, stored] of deps.stored ?? []) this.#entries.set(name, { remembered: stored, stored })
  }

  /**
   * Returns the addresses of a name, and never rejects. `isVerified` says that the caller will check who replies, by TLS
   * or a device's identity, or that reaching the wrong machine switches nothing. Other callers get only addresses that
   * the system resolver has recently returned, because an old address may belong to another machine by now.
   */
  async resolve(name: string, isVerified: boolean): Promise<Resolution> {
    if (isIP(name) !== 0) return { ok: true, addresses: [name] }
    const entry = this.#getEntry(name)
    const known = this.recall(name, isVerified)
    const answer = this.refresh(name)
    const early = entry.isSlow ? undefined : await this.#within(known ? PATIENCE_MS : FALLBACK_AFTER_MS, answer)
    if (early !== undefined && isDefinite(early)) return early
    const fallback = isVerified ? this.#askFallbackServers(name, entry) : []
    // The remembered addresses come first, because a public name server may have another address for a local name.
    if (known !== undefined) {
      const more = isVerified ? [...(entry.fallbackAddresses ?? []), ...this.#listUsableOffers(name, entry)] : []
      return { ok: true, addresses: [...new Set([...known, ...more])], isFallback: true }
    }
    const second = Promise.resolve(fallback).then((addresses): Resolution | Promise<Resolution> =>
      addresses.length > 0 ? { ok: true, addresses, isFallback: true } : answer,
    )
    return Promise.race([answer.then((result) => (isDefinite(result) ? result : second)), second])
  }

  /** Returns the remembered addresses that `resolve` would fall back to, without asking anything. */
  recall(name: string, isVerified: boolean): readonly string[] | undefined {
    const { addresses, atMs = 0 } = this.#entries.get(name.toLowerCase())?.remembered ?? {}
    return isVerified || Math.abs(this.#deps.clock.now().wallMs - atMs) < MAX_UNVERIFIED_AGE_MS ? addresses : undefined
  }

  /** Asks the system resolver and remembers its answer. Concurrent calls for one name share a lookup. */
  refresh(name: string): Promise<Resolution> {
    const entry = this.#getEntry(name)
    if (entry.pending !== undefined) return entry.pending
    const pending = this.#lookUp(name, entry)
    entry.pending = pending
    void this.#within(PATIENCE_MS, pending).then((result) => (entry.isSlow = result === undefined))
    return pending
  }

  /** Returns how the latest lookup of a name went. A slow lookup that has not ended yet counts as failing. */
  inspect(name: string): { isSlow: boolean; isFailing: boolean; isDisputed: boolean; hasAddress: boolean } {
    const entry = this.#entries.get(name.toLowerCase()) ?? {}
    const { isSlow = false, hasFailed = false, isDisputed = false } = entry
    const hasAddress = (entry.remembered?.addresses ?? entry.fallbackAddresses) !== undefined
    // The mDNS lookup of a host that is off is always slow, which says nothing about the name servers.
    const isHanging = isSlow && entry.pending !== undefined && !isDisputed
    return { isSlow, isFailing: hasFailed || isHanging, isDisputed, hasAddress }
  }

  getRemembered(name: string): Remembered | undefined {
    return this.#entries.get(name.toLowerCase())?.remembered
  }

  /** Records that a probe got a reply from the unconfirmed addresses of a name, unless the name has others by now. */
  confirm(name: string, addresses: readonly string[]): void {
    const entry = this.#getEntry(name)
    const { remembered } = entry
    if (remembered?.isUnconfirmed && isSameSet(remembered.addresses, addresses))
      this.#remember(name, entry, { addresses: remembered.addresses, atMs: remembered.atMs })
  }

  #listUsableOffers(name: string, { remembered }: Entry): readonly string[] {
    return remembered?.offered && this.#deps.mayUseOffered?.(name.toLowerCase()) ? remembered.offered : []
  }

  #getEntry(name: string): Entry {
    const key = name.toLowerCase()
    return this.#entries.getOrInsertComputed(key, () => ({}))
  }

  async #lookUp(name: string, entry: Entry): Promise<Resolution> {
    await new Promise<void>((start) => {
      // A caller may be waiting for a name that has no remembered address, so such a name goes first.
      this.#queue[entry.remembered === undefined ? 'unshift' : 'push']({ entry, start })
      this.#startLookups()
    })
    const startedMs = this.#deps.clock.now().wallMs
    const answer = await systemDns.lookup(name).then(
      (addresses): Resolution => ({ ok: true, addresses }),
      (error): Resolution => ({ ok: false, code: getErrorCode(error) }),
    )
    this.#running -= 1
    this.#startLookups()
    const tookMs = this.#deps.clock.now().wallMs - startedMs
    const addresses = answer.ok ? answer.addresses : []
    const problem = isDefinite(answer) ? await this.#considerAnswer(name, entry, addresses, tookMs) : 'no-reply'
    entry.pending = undefined
    entry.hasFailed = problem === 'no-reply'
    entry.isDisputed = problem === 'disputed'
    if (problem === undefined) entry.fallbackAddresses = undefined
    return problem !== undefined && isDefinite(answer) ? NO_USABLE_ANSWER : answer
  }

  /** Remembers an answer of the system resolver, or returns why it is rejected. No addresses mean "no such name". */
  async #considerAnswer(
    name: string,
    entry: Entry,
    addresses: readonly string[],
    tookMs: number,
  ): Promise<Doubt | undefined> {
    const exists = addresses.length > 0
    const getConfirmed = () => (entry.remembered?.isUnconfirmed ? undefined : entry.remembered)
    const before = getConfirmed()
    const isUnchanged = exists && isSameSet(before?.addresses, addresses)
    // The probes must know of a new address at once, because checking it may take seconds.
    if (before !== undefined && exists && !isUnchanged) {
      const offered = addresses.filter((address) => !before.addresses.includes(address))
      entry.remembered = { ...before, offered }
    }
    const doubt = isUnchanged ? undefined : await findDoubt(name, addresses, tookMs)
    const atMs = this.#deps.clock.now().wallMs
    // A doubtful address is better than none, and a name that the working name servers have missed for a day is gone.
    const hasNothingBetter = exists
      ? getConfirmed() === undefined
      : doubt === 'disputed' && this.recall(name, false) === undefined
    if (doubt !== undefined && !hasNothingBetter) {
      this.#remember(name, entry, entry.remembered)
      return doubt
    }
    this.#remember(name, entry, exists ? { addresses, atMs, ...(doubt && { isUnconfirmed: true }) } : undefined)
    return undefined
  }

  /** Names that hang get only one of the slots, so that they cannot hold up a name that is in /etc/hosts. */
  #startLookups(): void {
    while (this.#running < MAX_LOOKUPS) {
      const index = this.#queue.findIndex(({ entry }) => !entry.isSlow || this.#running === 0)
      if (index < 0) return
      this.#running += 1
      this.#queue.splice(index, 1)[0]?.start()
    }
  }

  /**
   * Unchanged addresses are stored again every hour, to keep their age accurate. A public service may have others at
   * every lookup, so only its first change in an hour is stored at once.
   */
  #remember(name: string, entry: Entry, remembered: Remembered | undefined): void {
    const { stored } = entry
    entry.remembered = remembered
    const hour = toHour(remembered)
    const hasChanged = !isSameSet(remembered?.addresses, stored?.addresses)
    const isRotating = entry.changedHour === hour && this.#deps.mayUseOffered?.(name.toLowerCase()) === true
    const isStored =
      (!hasChanged || (isRotating && remembered !== undefined && stored !== undefined)) &&
      isSameSet(remembered?.offered, stored?.offered) &&
      remembered?.isUnconfirmed === stored?.isUnconfirmed &&
      hour === toHour(stored)
    if (isStored) return
    this.#deps.save?.(name.toLowerCase(), remembered)
    entry.stored = remembered
    if (hasChanged && stored !== undefined) entry.changedHour = hour
  }

  /** A fallback server may not know local names, so "no such name" from it does not make the book forget a name. */
  #askFallbackServers(name: string, entry: Entry): Promise<readonly string[]> | readonly string[] {
    const servers = this.#deps.fallbackServers?.() ?? []
    if (servers.length === 0) return []
    entry.fallback ??= systemDns
      .query(servers, name)
      .then((addresses) => (entry.fallbackAddresses = addresses))
      .catch(() => entry.fallbackAddresses ?? [])
      .finally(() => (entry.fallback = undefined))
    return entry.fallback
  }

  /** Returns undefined if `promise` takes longer than `ms` of real time. */
  async #within<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
    const { clock } = this.#deps
    const done = new AbortController()
    const result = await Promise.race([promise, clock.sleep(ms * clock.pace, done.signal).then(() => undefined)])
    done.abort()
    return result
  }
}

const isDefinite = (result: Resolution) => result.ok || result.code === 'ENOTFOUND'
const toHour = (remembered?: Remembered) => Math.floor((remembered?.atMs ?? 0) / HOUR_MS)
const isSameSet = (a: readonly string[] = [], b: readonly string[] = []) =>
  String(a.toSorted()) === String(b.toSorted())

/** The book of a process without a daemon, such as a command. It stores nothing. */
const TEMPORARY_BOOK = new AddressBook({
  clock: {
    pace: 1,
    now: () => ({ wallMs: Date.now() }),
    sleep: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => {}),
  },
})

/** There is one book for the whole process, because all lookups share the same worker threads. */
let book = TEMPORARY_BOOK

/** Makes all connections use `next`. Returns a function that undoes this. */
export function installAddressBook(next: AddressBook): () => void {
  book = next
  return () => {
    if (book === next) book = TEMPORARY_BOOK
  }
}

/** See `AddressBook.resolve`. */
export function resolveName(name: string, isVerified = true): Promise<Resolution> {
  return book.resolve(name, isVerified)
}

/** Returns the recent addresses of a name without asking anything, or undefined if none is remembered. */
export function recallAddresses(name: string): readonly string[] | undefined {
  return book.recall(name, false)
}

/** Returns everything that is remembered about a name, without asking anything. */
export function getRemembered(name: string): Remembered | undefined {
  return book.getRemembered(name)
}

/** See `AddressBook.confirm`. */
export function confirmAddresses(name: string, addresses: readonly string[]): void {
  book.confirm(name, addresses)
}

/** Returns all addresses of a name, or an empty list if it cannot be resolved. */
export async function listAddresses(name: string): Promise<readonly string[]> {
  const result = await resolveName(name, false)
  return result.ok ? result.addresses : []
}

/**
 * Returns what to give to a program that resolves names itself, such as ssh: the name if its latest lookup went well,
 * and otherwise its remembered address.
 */
export function getProgramAddress(name: string): string {
  const { isSlow, isFailing, isDisputed } = book.inspect(name)
  return ((isSlow || isFailing || isDisputed) && recallAddresses(name)?.[0]) || name
}

/** Like `getProgramAddress`, but first spends up to `PATIENCE_MS` on finding out whether the resolver still works. */
export async function chooseProgramAddress(name: string): Promise<string> {
  if (recallAddresses(name) !== undefined) await resolveName(name, false)
  return getProgramAddress(name)
}

/** The `lookup` option for every socket. The socket keeps its host name, so TLS still verifies that name. */
export const lookup: LookupFunction = (name, options, callback) => {
  // UDP sockets pass the address family instead of an object.
  const wanted = typeof options === 'number' ? options : options.family
  void resolveName(name).then((result) => {
    const records = (result.ok ? result.addresses : [])
      .map((address) => ({ address, family: isIP(address) }))
      .filter(({ family }) => !wanted || family === wanted)
    const code = result.ok ? 'ENOTFOUND' : result.code
    if (records[0] === undefined) callback(Object.assign(new Error(`getaddrinfo ${code} ${name}`), { code }), '')
    else if (options.all) callback(null, records)
    else callback(null, records[0].address, records[0].family)
  })
}

import { RequestFailures } from '../../../core/cluster/last-answers.ts'
import type { GuestConfig, GuestResource, Resources } from '../../../core/cluster/types.ts'
import { asRow } from '../../../core/lenient-parse.ts'
import { elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../../../core/time.ts'
import type { CallFailure } from '../api/endpoint.ts'
import { isFailureOfRequest } from '../api/errors.ts'
import {
  readAgentAddresses,
  readCardAddresses,
  readContainerAddresses,
  readGuestConfig,
} from '../reading/guest-config.ts'
import { type PollContext, type SectionOutcome, type SectionReader, unexpectedFormatFailure } from './section.ts'

/**
 * Guest configurations are read in batches. A full pass takes at most this many polls, which is five minutes at the
 * default poll interval.
 */
const POLLS_PER_FULL_SCAN = 20
const MIN_GUESTS_PER_POLL = 10
/** A VM is listed as running before its agent runs. For this long, it is asked every minute until it has an address. */
const MAX_BOOT_S = 300
/** These errors affect a single guest, so the poll continues with the next guest. Any other error fails the poll. */
const PER_GUEST_ERRORS = new Set(['not-found', 'server-error', 'rejected', 'malformed-answer', 'not-supported'])

type ReportedAddresses = Pick<GuestConfig, 'addresses' | 'cardAddresses'>
const NO_ADDRESSES: ReportedAddresses = { addresses: [] }

type CachedGuest = {
  readonly config: GuestConfig | undefined
  readonly key: string
  readonly cachedAt: Instant
  readonly ttlMs: number
  /** Set if a storage has gone away since, which the guest may have been given meanwhile. */
  readonly areNeedsInDoubt?: true
}

/**
 * Reads the configuration of each guest on a node. A configuration is read when the guest is new or its row in
 * `/cluster/resources` changes, and when a storage goes away. It is also refreshed about once an hour. Each poll reads
 * only a few guests to keep the load steady.
 */
export class GuestsSection implements SectionReader<'guests'> {
  readonly section = 'guests'
  readonly #random: () => number
  readonly #cachedGuests = new Map<string, CachedGuest>()
  /** When each guest last made a poll fail. These guests are read last, so that they do not hold up the others. */
  readonly #failedAt = new Map<string, Instant>()
  readonly #failures = new RequestFailures()
  #availableStorages: ReadonlySet<string> = new Set()
  /**
   * The time of the last permission error from a guest agent request. Agent requests are paused for an hour after it.
   */
  #agentForbiddenAt: Instant | undefined

  constructor(random: () => number) {
    this.#random = random
  }

  async read(context: PollContext): Promise<SectionOutcome<Readonly<Record<string, GuestConfig>>>> {
    const { resources, node } = context
    if (resources === undefined) return { ok: true, at: context.now(), unchanged: true }
    const nodeGuests = resources.guests.filter((guest) => guest.node === node)
    const ids = new Set(nodeGuests.map(({ id }) => id))
    for (const id of this.#cachedGuests.keys()) if (!ids.has(id)) this.#cachedGuests.delete(id)
    for (const id of this.#failedAt.keys()) if (!ids.has(id)) this.#failedAt.delete(id)
    this.#followStorages(resources, node)
    for (const [index, guest] of this.#guestsToRefresh(nodeGuests, context.now()).entries()) {
      const hasFailedBefore = this.#failedAt.delete(guest.id)
      const failure = await this.#readGuest(guest, context)
      if (failure === undefined) continue
      this.#failedAt.set(guest.id, context.now())
      if (index === 0 || !hasFailedBefore) return failure
      return { ok: true, at: context.now(), value: this.#configsById(), partialFailure: failure }
    }
    return { ok: true, at: context.now(), value: this.#configsById() }
  }

  #followStorages({ storages }: Resources, node: string): void {
    const rows = storages.filter((row) => row.node === node && row.status === 'available')
    const before = this.#availableStorages
    this.#availableStorages = new Set(rows.map(({ storage }) => storage))
    if (before.isSubsetOf(this.#availableStorages)) return
    for (const [id, cached] of this.#cachedGuests) this.#cachedGuests.set(id, { ...cached, areNeedsInDoubt: true })
  }

  #guestsToRefresh(guests: readonly GuestResource[], now: Instant): readonly GuestResource[] {
    const dueGuests = guests.flatMap((guest) => {
      const failedAt = this.#failedAt.get(guest.id)
      if (failedAt !== undefined) return [{ guest, urgency: -1 / (1 + elapsedMs(failedAt, now)) }]
      const cached = this.#cachedGuests.get(guest.id)
      if (cached === undefined) return [{ guest, urgency: Number.POSITIVE_INFINITY }]
      const overdueMs = elapsedMs(cached.cachedAt, now) - cached.ttlMs
      if (cached.key !== guestCacheKey(guest)) return [{ guest, urgency: HOUR_MS + overdueMs }]
      return overdueMs >= 0 || cached.areNeedsInDoubt ? [{ guest, urgency: overdueMs }] : []
    })
    // Read changed guests first, then guests whose cache entry has expired.
    dueGuests.sort((a, b) => (a.urgency === b.urgency ? 0 : b.urgency - a.urgency))
    return dueGuests
      .slice(0, Math.max(MIN_GUESTS_PER_POLL, Math.ceil(guests.length / POLLS_PER_FULL_SCAN)))
      .map(({ guest }) => guest)
  }

  async #readGuest(guest: GuestResource, context: PollContext): Promise<CallFailure | undefined> {
    const path = `/nodes/{node}/${guest.type}/{vmid}/config`
    const params = { node: context.node, vmid: guest.vmid }
    const response = await context.request({ method: 'GET', path, params })
    if (!response.ok && !PER_GUEST_ERRORS.has(response.code)) return response
    // The entry stays due, so the next poll asks again.
    if (this.#failures.record(guest.id, !response.ok && isFailureOfRequest(response), context.now())) return undefined
    const config = response.ok ? readGuestConfig(response.value.data) : undefined
    if (response.ok && config === undefined) return unexpectedFormatFailure(response.value.at, path)
    if (this.#settleNeeds(guest, config, context.now())) return undefined
    const fetched = config === undefined ? NO_ADDRESSES : await this.#fetchReportedAddresses(guest, config, context)
    const stands = this.#failures.record(`${guest.id}/addresses`, fetched === undefined, context.now())
    const reported = (stands ? this.#cachedGuests.get(guest.id)?.config : fetched) ?? NO_ADDRESSES
    const isBooting = guest.status === 'running' && guest.uptimeS < MAX_BOOT_S
    const awaitsAddress = isBooting && config?.agent === true && reported.addresses.length === 0
    this.#cachedGuests.set(guest.id, {
      config: config && {
        ...config,
        configuredAddresses: config.addresses,
        addresses: [...new Set([...config.addresses, ...reported.addresses])],
        cardAddresses: [...new Set([...config.addresses, ...(reported.cardAddresses ?? [])])],
      },
      key: guestCacheKey(guest),
      cachedAt: context.now(),
      // Add jitter so that cache entries that were created together do not all expire together.
      ttlMs: (awaitsAddress || stands ? MINUTE_MS : HOUR_MS) * (0.75 + this.#random() / 4),
    })
    return undefined
  }

  /** Renews only the needs of an entry that is otherwise current, because the missing storage may have stalled the agent. */
  #settleNeeds(guest: GuestResource, config: GuestConfig | undefined, now: Instant): boolean {
    const cached = this.#cachedGuests.get(guest.id)
    if (!cached?.areNeedsInDoubt || cached.config === undefined || config === undefined) return false
    if (cached.key !== guestCacheKey(guest) || elapsedMs(cached.cachedAt, now) >= cached.ttlMs) return false
    const { storages, hostPaths, startNeeds } = config
    const renewed = { ...cached.config, storages, hostPaths, startNeeds }
    this.#cachedGuests.set(guest.id, { ...cached, config: renewed, areNeedsInDoubt: undefined })
    return true
  }

  /**
   * Returns the addresses that a running guest reports. Returns an empty list if the guest does not say, because many guests
   * have no agent, and undefined if the request itself has failed.
   */
  async #fetchReportedAddresses(
    guest: GuestResource,
    config: GuestConfig,
    context: PollContext,
  ): Promise<ReportedAddresses | undefined> {
    if (guest.status !== 'running') return NO_ADDRESSES
    const params = { node: context.node, vmid: guest.vmid }
    if (guest.type === 'lxc') {
      const response = await context.request({ method: 'GET', path: '/nodes/{node}/lxc/{vmid}/interfaces', params })
      if (!response.ok) return isFailureOfRequest(response) ? undefined : NO_ADDRESSES
      const { data } = response.value
      return { addresses: readContainerAddresses(data), cardAddresses: readCardAddresses(data, config.macs) }
    }
    // A backup freezes the guest's file systems through its agent, so the addresses that are already known are kept.
    const known = this.#cachedGuests.get(guest.id)?.config
    if (guest.lock === 'backup' && known !== undefined) return known
    const forbiddenAt = this.#agentForbiddenAt
    if (!config.agent || (forbiddenAt !== undefined && elapsedMs(forbiddenAt, context.now()) < HOUR_MS))
      return NO_ADDRESSES
    const path = '/nodes/{node}/qemu/{vmid}/agent/network-get-interfaces'
    const response = await context.request({ method: 'GET', path, params })
    this.#agentForbiddenAt = !response.ok && response.code === 'forbidden' ? context.now() : undefined
    if (!response.ok) return isFailureOfRequest(response) ? undefined : NO_ADDRESSES
    const { data } = response.value
    return { addresses: readAgentAddresses(data), cardAddresses: readCardAddresses(asRow(data)?.result, config.macs) }
  }

  #configsById(): Readonly<Record<string, GuestConfig>> {
    const cached = [...this.#cachedGuests].flatMap(([id, { config }]) =>
      config === undefined ? [] : [[id, config] as const],
    )
    return Object.fromEntries(cached)
  }
}

/**
 * Returns a cache key built from a guest's row in `/cluster/resources`. A change in any of the included fields suggests
 * that the guest's configuration has changed.
 */
function guestCacheKey({ status, name, tags, lock, template, cpus, memoryMaxBytes, haState }: GuestResource): string {
  return JSON.stringify([status, name, tags, lock, template, cpus, memoryMaxBytes, haState])
}

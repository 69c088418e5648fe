import type { GuestConfig, GuestRow } from '../../../core/cluster/types.ts'
import { type At, elapsedMs } from '../../../core/time.ts'
import type { CallFailure } from '../api/endpoint.ts'
import { readAgentAddresses, readContainerAddresses, readGuestConfig } from '../reading/guest-config.ts'
import { type PollContext, type SectionOutcome, type SectionReader, unexpectedFormat } from './section.ts'

const HOUR_MS = 3_600_000
/** Each poll reads a twentieth of the guests, but at least ten, so that all of them are read within five minutes. */
const POLLS_PER_SWEEP = 20
const MIN_GUESTS_PER_POLL = 10
/** These errors affect only one guest. Any other error fails the whole section. */
const PER_GUEST_ERRORS = new Set(['not-found', 'server-error', 'rejected', 'malformed-answer', 'not-supported'])

type CachedGuest = {
  readonly config: GuestConfig | undefined
  readonly key: string
  readonly at: At
  readonly keepMs: number
}

/**
 * Reads the settings of the guests on a node when a guest is new, when its resource row changes, and otherwise about
 * hourly. It reads a few at a time to keep the load steady.
 */
export class GuestsSection implements SectionReader<'guests'> {
  readonly section = 'guests'
  readonly #random: () => number
  readonly #cachedGuests = new Map<string, CachedGuest>()
  /** The time at which an agent request was last forbidden. Agent requests resume an hour later. */
  #agentForbiddenAt: At | undefined

  constructor(random: () => number) {
    this.#random = random
  }

  async read(asking: PollContext): Promise<SectionOutcome<Readonly<Record<string, GuestConfig>>>> {
    const { resources, node } = asking
    if (resources === undefined) return { ok: true, at: asking.now(), unchanged: true }
    const here = resources.guests.filter((guest) => guest.node === node)
    const ids = new Set(here.map(({ id }) => id))
    for (const id of this.#cachedGuests.keys()) if (!ids.has(id)) this.#cachedGuests.delete(id)
    for (const guest of this.#guestsToRefresh(here, asking.now())) {
      const failure = await this.#readGuest(guest, asking)
      if (failure !== undefined) return failure
    }
    return { ok: true, at: asking.now(), value: this.#configsById() }
  }

  #guestsToRefresh(guests: readonly GuestRow[], now: At): readonly GuestRow[] {
    const waiting = guests.flatMap((guest) => {
      const known = this.#cachedGuests.get(guest.id)
      if (known === undefined) return [{ guest, urgency: Number.POSITIVE_INFINITY }]
      const late = elapsedMs(known.at, now) - known.keepMs
      if (known.key !== guestCacheKey(guest)) return [{ guest, urgency: HOUR_MS + late }]
      return late >= 0 ? [{ guest, urgency: late }] : []
    })
    // Guests that have changed are read before those whose data has merely expired.
    waiting.sort((a, b) => (a.urgency === b.urgency ? 0 : b.urgency - a.urgency))
    return waiting
      .slice(0, Math.max(MIN_GUESTS_PER_POLL, Math.ceil(guests.length / POLLS_PER_SWEEP)))
      .map(({ guest }) => guest)
  }

  async #readGuest(guest: GuestRow, asking: PollContext): Promise<CallFailure | undefined> {
    const path = `/nodes/{node}/${guest.type}/{vmid}/config`
    const params = { node: asking.node, vmid: guest.vmid }
    const answer = await asking.ask({ method: 'GET', path, params })
    if (!answer.ok && !PER_GUEST_ERRORS.has(answer.code)) return answer
    const config = answer.ok ? readGuestConfig(answer.value.data) : undefined
    if (answer.ok && config === undefined) return unexpectedFormat(answer.value.at, path)
    const reported = config === undefined ? [] : await this.#reportedAddresses(guest, config, asking)
    this.#cachedGuests.set(guest.id, {
      config: config && { ...config, addresses: [...new Set([...config.addresses, ...reported])] },
      key: guestCacheKey(guest),
      at: asking.now(),
      // The jitter keeps guests that were read together from expiring together.
      keepMs: HOUR_MS * (0.75 + this.#random() / 4),
    })
    return undefined
  }

  /**
   * Returns the addresses that a running guest reports. A failure is not an error, because many guests have no agent.
   */
  async #reportedAddresses(guest: GuestRow, config: GuestConfig, asking: PollContext): Promise<readonly string[]> {
    if (guest.status !== 'running') return []
    const params = { node: asking.node, vmid: guest.vmid }
    if (guest.type === 'lxc') {
      const answer = await asking.ask({ method: 'GET', path: '/nodes/{node}/lxc/{vmid}/interfaces', params })
      return answer.ok ? readContainerAddresses(answer.value.data) : []
    }
    const forbidden = this.#agentForbiddenAt
    if (!config.agent || (forbidden !== undefined && elapsedMs(forbidden, asking.now()) < HOUR_MS)) return []
    const path = '/nodes/{node}/qemu/{vmid}/agent/network-get-interfaces'
    const answer = await asking.ask({ method: 'GET', path, params })
    this.#agentForbiddenAt = !answer.ok && answer.code === 'forbidden' ? asking.now() : undefined
    return answer.ok ? readAgentAddresses(answer.value.data) : []
  }

  #configsById(): Readonly<Record<string, GuestConfig>> {
    const known = [...this.#cachedGuests].flatMap(([id, { config }]) =>
      config === undefined ? [] : [[id, config] as const],
    )
    return Object.fromEntries(known)
  }
}

/**
 * Returns a cache key built from those fields of a guest's resource row whose change suggests that the guest's
 * configuration has changed.
 */
function guestCacheKey({ status, name, tags, lock, template, cpus, memoryMaxBytes, haState }: GuestRow): string {
  return JSON.stringify([status, name, tags, lock, template, cpus, memoryMaxBytes, haState])
}

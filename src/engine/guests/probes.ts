import type { GuestModel } from '../../core/cluster/model-types.ts'
import type { ProbeReplies } from '../../core/guests/signs.ts'
import type { State } from '../../core/state/types.ts'
import type { Probe, ProbeDriver } from '../../ports/probe.ts'

type Host = { readonly name: string; readonly address: string }
type Guest = Pick<GuestModel, 'name' | 'addresses'>

type Parts = {
  readonly icmp: ProbeDriver
  readonly hosts: () => readonly Host[]
  readonly state: () => Pick<State, 'hostsNow'>
  readonly ownAddresses: () => readonly string[]
}

const MAX_ADDRESSES = 4
const DEADLINE_MS = 8_000

/** Returns the entry under `hosts` that matches the guest's name, or failing that, one of its addresses. */
export function hostOfGuest(hosts: readonly Host[], guest: Guest, known: readonly string[]): Host | undefined {
  return (
    hosts.find(({ name }) => name.toLowerCase() === guest.name.toLowerCase()) ??
    hosts.find(({ address }) => guest.addresses.includes(address) || known.includes(address))
  )
}

/**
 * Checks whether a guest is reachable. If the guest is configured under `hosts`, the probe results of that host are
 * used. Otherwise the guest's addresses are pinged.
 */
export class GuestProbes {
  readonly #parts: Parts
  #icmp: Promise<Probe> | undefined

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async probe(guest: Guest, known: readonly string[], signal: AbortSignal): Promise<ProbeReplies> {
    const { icmp, hosts, state, ownAddresses } = this.#parts
    const host = hostOfGuest(hosts(), guest, known)
    if (host !== undefined) {
      const verdict = state().hostsNow[host.name]?.verdict
      const lives = verdict === 'up' || verdict === 'wedged'
      return { answered: lives ? [host.address] : [], dead: verdict === 'down' ? [host.address] : [] }
    }
    // Addresses that this machine also has, such as that of a Docker bridge, are skipped because they would always
    // reply.
    const own = ownAddresses()
    const addresses = [...new Set([...known, ...guest.addresses])].filter((address) => !own.includes(address))
    if (addresses.length === 0) return { answered: [], dead: [] }
    this.#icmp ??= icmp.create()
    const settings = icmp.schema.parse({})
    const targets = addresses.slice(0, MAX_ADDRESSES).map((address) => ({ id: address, address, settings }))
    const answers = await (await this.#icmp).round(targets, DEADLINE_MS, signal)
    const saying = (what: string) => answers.filter(({ says }) => says === what).map(({ id }) => id)
    return { answered: saying('life').sort(), dead: saying('silence') }
  }

  async close(): Promise<void> {
    await (await this.#icmp)?.close()
  }
}

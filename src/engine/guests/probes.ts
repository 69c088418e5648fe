import type { GuestModel } from '../../core/cluster/model-types.ts'
import type { ProbeReplies } from '../../core/guests/activity.ts'
import type { State } from '../../core/state/types.ts'
import type { Probe, ProbeDriver } from '../../ports/probe.ts'

type Host = { readonly name: string; readonly address: string }
type Guest = Pick<GuestModel, 'name' | 'addresses'>

type GuestProbeDeps = {
  readonly icmp: ProbeDriver
  readonly hosts: () => readonly Host[]
  readonly state: () => Pick<State, 'liveHosts'>
  readonly ownAddresses: () => readonly string[]
}

const MAX_ADDRESSES = 4
const DEADLINE_MS = 8_000

/** Finds the configured host that corresponds to a guest. Hosts are matched by name first, and then by address. */
export function findHostForGuest(
  hosts: readonly Host[],
  guest: Guest,
  knownAddresses: readonly string[],
): Host | undefined {
  const guestName = guest.name.toLowerCase()
  return (
    hosts.find(({ name }) => name.toLowerCase() === guestName) ??
    hosts.find(({ address }) => guest.addresses.includes(address) || knownAddresses.includes(address))
  )
}

/**
 * Checks whether a guest is reachable. If the guest is configured under `hosts`, the probe results of that host are
 * used. Otherwise the guest's addresses are pinged.
 */
export class GuestProbes {
  readonly #deps: GuestProbeDeps
  #icmp: Promise<Probe> | undefined

  constructor(deps: GuestProbeDeps) {
    this.#deps = deps
  }

  async probe(guest: Guest, knownAddresses: readonly string[], signal: AbortSignal): Promise<ProbeReplies> {
    const { icmp, hosts, state, ownAddresses } = this.#deps
    const host = findHostForGuest(hosts(), guest, knownAddresses)
    if (host !== undefined) {
      const verdict = state().liveHosts[host.name]?.verdict
      const isAlive = verdict === 'up' || verdict === 'wedged'
      return { responded: isAlive ? [host.address] : [], unresponsive: verdict === 'down' ? [host.address] : [] }
    }
    // Skip addresses that are also assigned to this machine, such as a Docker bridge address. They would always reply.
    const localAddresses = ownAddresses()
    const addresses = [...new Set([...knownAddresses, ...guest.addresses])].filter(
      (address) => !localAddresses.includes(address),
    )
    if (addresses.length === 0) return { responded: [], unresponsive: [] }
    this.#icmp ??= icmp.create()
    const settings = icmp.schema.parse({})
    const targets = addresses.slice(0, MAX_ADDRESSES).map((address) => ({ id: address, address, settings }))
    const results = await (await this.#icmp).round(targets, DEADLINE_MS, signal)
    const addressesWithResult = (result: string) =>
      results.filter(({ outcome }) => outcome === result).map(({ id }) => id)
    return { responded: addressesWithResult('life').sort(), unresponsive: addressesWithResult('silence') }
  }

  async close(): Promise<void> {
    await (await this.#icmp)?.close()
  }
}

import { isIP } from 'node:net'
import { confirmAddresses, getRemembered, type Remembered } from '../../io/dns/address-book.ts'
import type { Probe, ProbeResult, ProbeTarget } from '../../ports/probe.ts'

/** A name server decides how many addresses it offers, and each one costs a probe. */
const MAX_OFFERED_ADDRESSES = 4

/**
 * Wraps `probe` so that a missing reply does not count while the target's address is in doubt. The result is then
 * `probe-broken`, which blocks a power cut. That is so in two cases:
 *
 * - The first name server has not confirmed the address, and nothing has ever replied there.
 * - Another address was offered for the name, and replies. The host may have moved there. It is not reported as alive,
 *   because the reply may as well come from a public web server behind a wildcard record.
 */
export function withAddressDoubts(probe: Probe): Probe {
  return {
    kind: probe.kind,
    async round(targets, deadlineMs, signal) {
      if (targets.every(({ address }) => isIP(address) !== 0)) return probe.round(targets, deadlineMs, signal)
      const before = targets.map(({ address }) => getRemembered(address))
      const offers = targets.map((target, index) => listOfferedTargets(target, before[index]))
      const results = await probe.round([...targets, ...offers.flat()], deadlineMs, signal)
      const resultById = new Map(results.map((result) => [result.id, result]))
      return targets.flatMap(({ id, address: name }, index) => {
        const result = resultById.get(id)
        if (result === undefined) return []
        // A lookup may have ended during the round, so the probe used either the earlier addresses or the current ones.
        const unconfirmed = [before[index], getRemembered(name)].find((remembered) => remembered?.isUnconfirmed)
        if (unconfirmed !== undefined) return judgeUnconfirmed(result, name, unconfirmed)
        const replying = offers[index]?.find((offer) => isBetterReply(resultById.get(offer.id), result))
        if (replying === undefined) return result
        return toInconclusive(
          result,
          `${name} has stopped responding at its remembered address, but ${replying.address} responds. The name now resolves to that address, which the first name server has not confirmed`,
        )
      })
    },
    close: () => probe.close(),
  }
}

function listOfferedTargets(target: ProbeTarget, remembered: Remembered | undefined): readonly ProbeTarget[] {
  const offered = remembered?.offered?.slice(0, MAX_OFFERED_ADDRESSES) ?? []
  return offered.map((address) => ({ ...target, id: `${target.id} at ${address}`, address }))
}

/** A host that only seems wedged at its remembered address may be power-cycled too, so the level of a reply matters. */
function isBetterReply(offered: ProbeResult | undefined, remembered: ProbeResult): boolean {
  if (offered?.outcome !== 'life') return false
  return remembered.outcome === 'silence' || (remembered.proves === 'kernel' && offered.proves === 'userland')
}

function judgeUnconfirmed(result: ProbeResult, name: string, { addresses }: Remembered): ProbeResult {
  if (result.outcome === 'life') confirmAddresses(name, addresses)
  if (result.outcome !== 'silence') return result
  return toInconclusive(
    result,
    `${addresses[0]} has never replied, and the first name server has not confirmed that it is the address of ${name}`,
  )
}

function toInconclusive(result: ProbeResult, detail: string): ProbeResult {
  return { ...result, outcome: 'probe-broken', proves: 'none', detail }
}

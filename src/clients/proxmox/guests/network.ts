import { asRow, asRows, asText } from '../../../core/lenient-parse.ts'
import { failure } from '../../../core/result.ts'
import type { GuestNetwork } from '../../../core/state/features/applications.ts'
import { toCanonicalAddress } from '../../../io/addresses.ts'
import type { VmOutcome } from '../../../ports/vms.ts'
import { isFailureOfRequest } from '../api/errors.ts'
import { readCardAddresses, readGuestConfig } from '../reading/guest-config.ts'
import { isPendingChange } from '../reading/vms.ts'

/** A guest can report any number of addresses. */
const MAX_ADDRESSES = 16

/**
 * Reads the addresses of a guest's own network cards. `get` requests a path below that of the guest. `pending` lists the
 * running configuration together with its pending changes (`config_with_pending_array` in pve-guest-common).
 */
export async function readGuestNetwork(
  type: 'qemu' | 'lxc',
  get: (path: string) => Promise<VmOutcome>,
): Promise<VmOutcome<GuestNetwork>> {
  const pending = await get('pending')
  if (!pending.ok) return pending
  const rows = asRows(pending.value)
  const config = rows && readGuestConfig(Object.fromEntries(rows.map(({ key, value }) => [asText(key), value])))
  if (rows === undefined || config === undefined)
    return failure('malformed-answer', 'The API returned the guest’s configuration in an unexpected format.')
  const hasPendingChanges = rows.some(isPendingChange)
  const hasVirtualCard = (config.macs ?? []).length > 0
  const toOutcome = (
    addresses: readonly string[],
    error?: string,
    flags?: Pick<GuestNetwork, 'isWithheld' | 'hasFailed'>,
  ): VmOutcome<GuestNetwork> => ({
    ok: true,
    value: {
      addresses: addresses.slice(0, MAX_ADDRESSES).map(toCanonicalAddress),
      error,
      ...flags,
      hasVirtualCard,
      hasPendingChanges,
    },
  })
  if (type === 'qemu' && !config.agent)
    return toOutcome(config.addresses, 'It has no guest agent that could report its address.')
  const reply = await get(type === 'lxc' ? 'interfaces' : 'agent/network-get-interfaces')
  if (!reply.ok && reply.code === 'forbidden')
    return toOutcome(config.addresses, 'The API token may not ask it for its address.', { isWithheld: true })
  const cards = reply.ok ? asRows(type === 'lxc' ? reply.value : asRow(reply.value)?.result) : undefined
  if (cards !== undefined) return toOutcome(readCardAddresses(cards, config.macs))
  const error = `${type === 'lxc' ? 'Its node' : 'Its guest agent'} has not reported its address.`
  return toOutcome(config.addresses, error, { hasFailed: !reply.ok && isFailureOfRequest(reply) })
}

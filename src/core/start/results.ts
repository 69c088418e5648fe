import type { Draft } from '../state/draft.ts'
import type { OffCause, StartResult } from '../state/features/starts.ts'
import type { HostPolicy } from '../state/policy.ts'
import { MINUTE_MS } from '../time.ts'
import { getMacAddresses, listConfiguredDestinations } from './addresses.ts'

/** A host that replies later than this after the first packet may have been started by an impatient person. */
const MAX_PROVING_BOOT_MS = 3 * MINUTE_MS

export function recordStart(
  draft: Draft,
  { name }: HostPolicy,
  after: OffCause,
  result: Omit<StartResult, 'at'>,
): void {
  const { starts } = draft.state.hosts[name] ?? {}
  draft.updateHostRecord(name, { starts: { ...starts, [after]: { ...result, at: draft.now } } })
}

/**
 * Records the result of waking a host that has had power ever since its shutdown. Only this proves an address, because
 * the firmware had no reason to boot. `bootMs` is undefined if the host did not reply.
 */
export function recordWaking(draft: Draft, host: HostPolicy, bootMs: number | undefined): void {
  const { state } = draft
  const failed = state.hosts[host.name]?.starts?.shutdown?.failed.filter((means) => means !== 'wake') ?? []
  if (bootMs === undefined) recordStart(draft, host, 'shutdown', { failed: [...failed, 'wake'] })
  else recordStart(draft, host, 'shutdown', { startedBy: 'wake', failed })
  const macs = getMacAddresses(state, host)
  if (macs?.learned === undefined) return
  const isOnlyAddress = macs.proxmox === undefined && listConfiguredDestinations(state, host).length === 0
  const hasWoken = isOnlyAddress && bootMs !== undefined && bootMs <= MAX_PROVING_BOOT_MS
  draft.updateHostRecord(host.name, {
    macs: { ...macs, hasWoken: hasWoken || undefined, hasFailed: bootMs === undefined || undefined },
  })
}

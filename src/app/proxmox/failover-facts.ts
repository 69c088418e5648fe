import { buildFailoverFacts, FAILOVER_READINGS } from '../../core/checks/cluster/failover-readings.ts'
import { createClusterContext } from '../../core/checks/frame/context.ts'
import { type ReadingRecord, readingKey } from '../../core/checks/frame/reading.ts'
import { isManagedByHa } from '../../core/cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { asRow } from '../../core/lenient-parse.ts'
import { predictFailover } from '../../core/placement/failover.ts'
import { buildFailoverContext, type FailoverFacts } from '../../core/placement/failover-context.ts'
import { parseGuestRequirements } from '../../core/placement/guest-needs.ts'
import { fetchReading } from '../../engine/cluster/fetch-reading.ts'
import { mapInSteps, yieldToTimers } from '../../io/event-loop.ts'
import type { CheckSource } from '../../ports/check-source.ts'

type Readings = ReadonlyMap<string, ReadingRecord>

/**
 * The maximum number of guest configurations to reread for one failover prediction. The remaining guests use cached
 * configurations, which are at most an hour old.
 */
const MAX_REFRESHED_GUESTS = 50
const TIMEOUT_MS = 20_000

export function buildFailoverFactsFromCache(model: ClusterModel, readings: Readings | undefined): FailoverFacts {
  return buildFailoverFacts(createClusterContext(model, { readings }))
}

/**
 * Rereads the data for HA failover predictions, so that recent changes to the cluster are reflected immediately. If
 * `node` is set, guests on other nodes keep their cached configurations. If a read times out, the cached value is used.
 */
export async function readFailoverFacts(
  source: CheckSource | undefined,
  polledModel: ClusterModel,
  { polledReadings, node }: { readonly polledReadings?: Readings; readonly node?: string },
): Promise<FailoverFacts> {
  // On a large site, building the model has already taken long.
  await yieldToTimers()
  const polledFacts = buildFailoverFactsFromCache(polledModel, polledReadings)
  if (source === undefined || !polledModel.trusted) return polledFacts
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  const model = await refreshHaGuestConfigs(source, polledFacts, node, signal)
  const readings = new Map(polledReadings)
  const onlineNodes = model.nodes.filter((nodeModel) => nodeModel.online === true).map(({ name }) => name)
  for (const reading of FAILOVER_READINGS) {
    for (const target of reading.scope === 'node' ? onlineNodes : ['']) {
      const key = readingKey(reading, target)
      // Skip a slow request if background polling already has a result or an error for it. Slow requests can tie up one
      // of pvedaemon's few workers.
      const { last, error } = polledReadings?.get(key) ?? {}
      if (reading.isSlow === true && (error !== undefined || typeof last?.value === 'object')) continue
      const outcome = await fetchReading(source, reading, model, target, signal)
      if (outcome.ok) readings.set(key, { last: { value: outcome.value, at: model.at } })
    }
  }
  return buildFailoverFactsFromCache(model, readings)
}

/** Rereads the configurations of HA guests. Guests that might not restart after a failover are read first. */
async function refreshHaGuestConfigs(
  source: CheckSource,
  facts: FailoverFacts,
  nodeFilter: string | undefined,
  signal: AbortSignal,
) {
  const { model } = facts
  const site = buildFailoverContext(facts)
  const nodes = model.nodes.filter(({ name, online }) => online === true && name === (nodeFilter ?? name))
  const failovers = await mapInSteps(nodes, ({ name }) => predictFailover(site, name))
  const guestsAtRisk = failovers.flat().flatMap(({ guest, outcome }) => (outcome === 'restarts' ? [] : guest))
  const candidates = new Set([
    ...guestsAtRisk,
    ...model.guests.filter((guest) => guest.running && isManagedByHa(guest)),
  ])
  const refreshedGuests = new Map<GuestModel, GuestModel>()
  for (const guest of [...candidates]
    .filter(({ node }) => node === (nodeFilter ?? node))
    .slice(0, MAX_REFRESHED_GUESTS)) {
    const { node, type, vmid } = guest
    const request = { path: `/nodes/{node}/${type}/{vmid}/config`, params: { node, vmid } }
    const response = await source.get(request, { section: 'guests', node, signal })
    const config = response.ok ? asRow(response.value) : undefined
    if (config !== undefined) refreshedGuests.set(guest, { ...guest, startNeeds: parseGuestRequirements(config) })
  }
  return { ...model, guests: model.guests.map((guest) => refreshedGuests.get(guest) ?? guest) }
}

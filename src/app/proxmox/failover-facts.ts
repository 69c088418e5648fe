import { FAILOVER_READINGS, failoverFactsOf } from '../../core/checks/cluster/failover-readings.ts'
import { clusterContext } from '../../core/checks/frame/context.ts'
import { type Reading, type ReadingRecord, readingKey, runReading } from '../../core/checks/frame/reading.ts'
import { isManagedByHa } from '../../core/cluster/guest-duty.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { row } from '../../core/loose.ts'
import { predictAllFailovers } from '../../core/placement/failover.ts'
import { readGuestNeeds } from '../../core/placement/guest-needs.ts'
import type { FailoverFacts } from '../../core/placement/site.ts'
import type { CheckSource } from '../../ports/check-source.ts'

type Readings = ReadonlyMap<string, ReadingRecord>

/** The maximum number of guest configurations to refresh per request. The remaining ones are at most an hour old. */
const MAX_REREAD_GUESTS = 50
const TIMEOUT_MS = 20_000

export function polledFailoverFacts(model: ClusterModel, readings: Readings | undefined): FailoverFacts {
  return failoverFactsOf(clusterContext(model, { readings }))
}

/**
 * Refreshes the failover facts, so that an operator who has just fixed something sees the result. If `node` is set,
 * only the configurations of that node's guests are read. Facts that cannot be read in time keep their polled values.
 */
export async function readFailoverFacts(
  source: CheckSource | undefined,
  polledModel: ClusterModel,
  { polled, node }: { readonly polled?: Readings; readonly node?: string },
): Promise<FailoverFacts> {
  const before = polledFailoverFacts(polledModel, polled)
  if (source === undefined || !polledModel.trusted) return before
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  const model = await withCurrentNeeds(source, before, node, signal)
  const readings = new Map(polled)
  const online = model.nodes.filter((each) => each.online === true).map(({ name }) => name)
  for (const reading of FAILOVER_READINGS) {
    for (const target of reading.per === 'node' ? online : ['']) {
      const key = readingKey(reading, target)
      // A slow request may tie up one of pvedaemon's few workers, so it is skipped if the poller has already attempted
      // it.
      const { last, error } = polled?.get(key) ?? {}
      if (reading.isSlow === true && (error !== undefined || typeof last?.value === 'object')) continue
      const outcome = await read(source, reading, model, target, signal)
      if (outcome.ok) readings.set(key, { last: { value: outcome.value, at: model.at } })
    }
  }
  return polledFailoverFacts(model, readings)
}

async function read(source: CheckSource, reading: Reading, model: ClusterModel, node: string, signal: AbortSignal) {
  const options = { section: reading.name, isSlow: reading.isSlow, signal, ...(node !== '' && { node }) }
  const steps = runReading(reading, { node, now: model.at, clusters: [model] })
  let step = steps.next()
  while (!step.done) step = steps.next(await source.get(step.value, options))
  return step.value
}

/** Reads the configurations of HA guests, beginning with those that seem to have a problem. */
async function withCurrentNeeds(
  source: CheckSource,
  facts: FailoverFacts,
  only: string | undefined,
  signal: AbortSignal,
) {
  const { model } = facts
  const troubled = predictAllFailovers(facts).flatMap(({ guest, outcome }) => (outcome === 'restarts' ? [] : guest))
  const candidates = new Set([...troubled, ...model.guests.filter((guest) => guest.running && isManagedByHa(guest))])
  const current = new Map<GuestModel, GuestModel>()
  for (const guest of [...candidates].filter(({ node }) => node === (only ?? node)).slice(0, MAX_REREAD_GUESTS)) {
    const { node, type, vmid } = guest
    const request = { path: `/nodes/{node}/${type}/{vmid}/config`, params: { node, vmid } }
    const response = await source.get(request, { section: 'guests', node, signal })
    const config = response.ok ? row(response.value) : undefined
    if (config !== undefined) current.set(guest, { ...guest, startNeeds: readGuestNeeds(config) })
  }
  return { ...model, guests: model.guests.map((guest) => current.get(guest) ?? guest) }
}

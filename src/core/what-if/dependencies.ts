import {
  describeProvider,
  findLostAlertPath,
  getDependencies,
  listLostServices,
  listServices,
} from '../dependencies/queries.ts'
import { listCircleRisks } from '../dependencies/risks.ts'
import { formatGuestName, formatList } from '../format.ts'
import type { FailoverFacts } from '../placement/failover-context.ts'
import { RISKS } from '../risk-catalog/catalog.ts'
import { describeRisk } from '../risk-catalog/risk.ts'
import type { Provider, ServiceKind } from '../state/features/dependencies.ts'
import { getClusterFeeds, getRoundState } from '../state/initial.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { listEssentialRisks } from '../ups/risks.ts'
import { formatTruncatedNames, type GuestPrediction } from './guests.ts'
import { createObstacleRisk, type Obstacle } from './obstacles.ts'
import type { PredictionLine, SimulatedFailure, WhatIfInput } from './types.ts'

/** The nodes and services that fail together with a host. */
export type ServiceLoss = Pick<SimulatedFailure, 'host' | 'fencedNodes' | 'interrupted' | 'lost' | 'watchdog'>

/** How a node's failure spreads through its cluster. */
export type FailureSpread = {
  /** The node's own guests. */
  readonly guests: readonly GuestPrediction[]
  readonly fencedNodes: readonly string[]
  /** The storages on Ceph that would block I/O. */
  readonly blockedStorages: readonly string[]
}

export function predictServiceLoss(
  { state }: WhatIfInput,
  host: HostPolicy,
  { guests, fencedNodes, blockedStorages }: FailureSpread,
): ServiceLoss {
  const map = getDependencies(state)
  const isInCluster = ({ cluster }: Provider) => cluster === host.cluster
  const isFenced = (provider: Provider) =>
    (isInCluster(provider) && fencedNodes.includes(provider.node ?? '')) || fencedHosts.includes(provider.host ?? '')
  const { nodes = [], nodeNames } = getClusterFeeds(state).peers[host.cluster] ?? {}
  const fencedHosts = nodes.filter((name) => fencedNodes.includes(nodeNames?.[name] ?? name))
  const isRestarted = ({ guest }: Provider) =>
    guests.some(({ id, outcome }) => id === guest?.id && outcome === 'restarts')
  const staysAway = (provider: Provider) =>
    (provider.host === host.name && !isRestarted(provider)) ||
    // A fenced node boots again, but starts no guest without quorum.
    (isFenced(provider) && provider.guest !== undefined) ||
    (isInCluster(provider) && provider.guest?.storages.some((name) => blockedStorages.includes(name)) === true)
  const lost = listLostServices(map, staysAway)
  const interrupted = listLostServices(
    map,
    (provider) => provider.host === host.name || isFenced(provider) || staysAway(provider),
  )
  const [own] = listServices(map, 'watchdog')
  const { vantages = {}, observers = [] } = getRoundState(state).pair ?? {}
  const hasOtherInstance = Object.keys(vantages).some((name) => !observers.includes(name))
  const ending = hasOtherInstance ? 'is-replaced' : own !== undefined && lost.has(own) ? 'stops' : 'restarts'
  return { host, fencedNodes, interrupted, lost, watchdog: own !== undefined && interrupted.has(own) ? ending : 'runs' }
}

export function formatProviderName({ guest, host, node }: Provider): string {
  return guest === undefined ? `${host ?? node}` : formatGuestName(guest)
}

const ROLE_DESCRIPTIONS: Readonly<Partial<Record<ServiceKind, (name: string) => string>>> = {
  'name-server': () => 'is this watchdog’s name server',
  gateway: () => 'is this watchdog’s gateway',
  upsd: (name) => `runs the NUT server of ${name}`,
  'power-device': (name) => `runs the power device ${name}`,
  channel: (name) => `runs the server for notification channel ${name}`,
  relay: () => 'runs the other relay',
  heartbeat: (name) => `receives the heartbeat ${name}`,
}

const listPlanDependencies = memoizeByIdentity((state: State) =>
  state.policy.ups === undefined ? [] : listEssentialRisks(state, state.policy.ups),
)

/** Describes which of the watchdog's own dependencies would fail together with the host, and the ways out. */
export function describeDependencies(
  input: WhatIfInput,
  loss: ServiceLoss,
  obstacles: readonly Obstacle[],
): PredictionLine[] {
  const { state } = input
  const { host, interrupted, lost } = loss
  const map = getDependencies(state)
  const hasSpareNameServer = listServices(map, 'name-server').some((server) => !interrupted.has(server))
  const statements = [...interrupted].flatMap(([service, cause]): PredictionLine[] => {
    const role = ROLE_DESCRIPTIONS[service.kind]?.(service.name)
    if (service.kind === 'watchdog')
      return [describeWatchdogFailure(input, loss, lost.get(service) ?? cause, service.providers)]
    if (role === undefined || !service.providers.includes(cause)) return []
    const suffix = !lost.has(service)
      ? `, and would be unavailable until ${describeReturn(loss)}`
      : service.kind === 'name-server' && hasSpareNameServer
        ? ', but another name server is available'
        : ''
    const sentence = `${formatProviderName(cause)} ${role}${suffix}.`
    if (suffix !== '') return [{ topic: 'watchdog', severity: 'info', sentence }]
    return [{ topic: 'watchdog', severity: 'warning', sentence, brief: 'the watchdog depends on it' }]
  })
  const cause = findLostAlertPath(map, lost)
  if (cause !== undefined) {
    const outcome =
      input.path.heartbeats.length > countStopped(loss, 'heartbeat')
        ? 'Only the missing heartbeat could alert you.'
        : RISKS['no-alert-path'].remedy
    const sentence = `No notification channel would be available without ${describeProvider(cause)}, so no alerts would be sent. ${outcome}`
    statements.push({
      topic: 'watchdog',
      severity: 'critical',
      sentence,
      brief: 'no alerts are sent',
      risk: 'no-alert-path',
    })
  }
  for (const risk of obstacles.slice(0, 1).map((obstacle) => createObstacleRisk([host.name], obstacle)))
    statements.push({ topic: 'watchdog', severity: 'warning', sentence: describeRisk(risk), risk: risk.code })
  for (const risk of interrupted.size === 0 ? [] : listCircleRisks(map)) {
    const sentence = describeRisk(risk)
    if (risk.subjects.includes(host.name))
      statements.push({
        topic: 'storage',
        severity: 'critical',
        sentence,
        brief: 'a guest cannot start again',
        risk: risk.code,
      })
  }
  for (const risk of listPlanDependencies(state).filter(({ subjects }) => subjects.includes(host.name))) {
    const severity = risk.severity === 'info' ? 'info' : 'warning'
    statements.push({
      topic: 'watchdog',
      severity,
      sentence: `After a power failure: ${describeRisk(risk)}`,
      risk: risk.code,
    })
  }
  return statements
}

/** Counts the site's own services of a kind that are lost. One on the internet is only cut off, and keeps running. */
function countStopped({ lost }: ServiceLoss, kind: ServiceKind): number {
  return [...lost.keys()].filter((service) => service.kind === kind && service.providers.length > 0).length
}

/** HA restarts nothing while nodes fence themselves for lack of quorum. */
function describeReturn({ fencedNodes }: ServiceLoss): string {
  return fencedNodes.length === 0 ? 'HA restarts it' : 'its node has reset itself and booted'
}

function describeWatchdogFailure(
  { path }: WhatIfInput,
  loss: ServiceLoss,
  cause: Provider,
  own: readonly Provider[],
): PredictionLine {
  const place = `${own.includes(cause) ? 'runs on' : 'has its disk on a storage of'} ${formatProviderName(cause)}`
  const spread = loss.fencedNodes.includes(cause.node ?? '')
    ? ` when ${cause.node} resets itself`
    : ' when Ceph blocks I/O'
  const stop = ` and would stop${cause.host === loss.host.name ? '' : spread}`
  const buildLine = (severity: PredictionLine['severity'], rest: string, brief?: string): PredictionLine => ({
    ...{ topic: 'watchdog', severity, sentence: `This watchdog ${place}${rest}.`, brief },
  })
  if (loss.watchdog === 'is-replaced')
    return buildLine('info', '. Another instance would take over as long as etcd keeps quorum')
  if (loss.watchdog === 'restarts') return buildLine('info', `, and would be unavailable until ${describeReturn(loss)}`)
  const brief = 'the watchdog stops'
  if (path.heartbeats.length > countStopped(loss, 'heartbeat') || (path.hasRelay && countStopped(loss, 'relay') === 0))
    return buildLine('warning', `${stop}. Its heartbeat or relay would report the outage`, brief)
  return buildLine('critical', `${stop}, so you would get no alerts`, brief)
}

/**
 * Describes the storage that would become unavailable because its server is the failed host or one of its guests.
 * Guests on other nodes would lose access to their disks on that storage.
 */
export function describeStorageLoss(
  { model }: FailoverFacts,
  { interrupted, lost }: ServiceLoss,
  failedGuests: readonly GuestPrediction[],
): PredictionLine[] {
  const { guests, storages } = model
  const failed = new Set(failedGuests.map(({ guest }) => guest))
  const served = [...interrupted].filter(
    ([{ kind, cluster, name }]) =>
      kind === 'storage' && cluster === model.cluster && storages.some(({ storage }) => storage === name),
  )
  return [...Map.groupBy(served, ([service, cause]) => formatProviderName(lost.get(service) ?? cause))].flatMap(
    ([server, services]): PredictionLine[] => {
      const servedStorages = services.map(([{ name }]) => name)
      const others = guests.filter((guest) => guest.running !== false && !failed.has(guest))
      const users = others.filter(({ needs }) => needs?.some((storageName) => servedStorages.includes(storageName)))
      const unknownGuests = others.filter(({ needs }) => needs === undefined)
      const prefix = `${server} serves the storage ${formatList(servedStorages)}`
      const describeImpact = (affectedGuests: typeof guests, verb: string) =>
        `${prefix}, so ${formatTruncatedNames(affectedGuests.map((guest) => ({ name: formatGuestName(guest) })))} ${verb} until it is back.`
      if (users.length === 0 && unknownGuests.length > 0)
        return [{ topic: 'storage', severity: 'warning', sentence: describeImpact(unknownGuests, 'may hang') }]
      if (users.length === 0)
        return [
          { topic: 'storage', severity: 'info', sentence: `${prefix}, but no other running guest depends on it.` },
        ]
      const sentence = describeImpact(users, 'would hang')
      const severity = services.some(([service]) => lost.has(service)) ? 'critical' : 'warning'
      return [{ topic: 'storage', severity, sentence, brief: `guests on ${formatList(servedStorages)} hang` }]
    },
  )
}

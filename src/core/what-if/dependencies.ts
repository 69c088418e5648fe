import type { AlertingDependency } from '../audit/types.ts'
import { formatGuestName } from '../cluster/guest-state.ts'
import { formatList } from '../format.ts'
import { type FailoverFacts, listServedStorages, type Server } from '../placement/failover-context.ts'
import { getRoundState } from '../state/initial.ts'
import { formatTruncatedNames } from './guests.ts'
import type { PredictionLine, WhatIfInput } from './types.ts'

/** The failed host or one of its guests. `isRestartedByHa` is set for a guest that HA restarts on another node. */
export type FailedMachine = Server & { readonly title: string; readonly id?: string; readonly isRestartedByHa: boolean }

const ROLE_DESCRIPTIONS: Readonly<Record<AlertingDependency['kind'], (name: string) => string>> = {
  'name-server': () => 'is this watchdog’s name server',
  gateway: () => 'is this watchdog’s gateway',
  'power-device': (name) => `runs the power device ${name}`,
  channel: (name) => `runs the server for notification channel ${name}`,
  relay: () => 'runs the other relay',
  heartbeat: (name) => `receives the heartbeat ${name}`,
}

/** Describes which of the watchdog's own dependencies would fail together with the host. */
export function describeDependencies(
  input: WhatIfInput,
  failedMachines: readonly FailedMachine[],
  watchdogMachine?: FailedMachine,
): PredictionLine[] {
  const { relied, channels } = input.path
  const findOwner = ({ addresses }: AlertingDependency) =>
    failedMachines.find((machine) => addresses.some((address) => machine.addresses.includes(address)))
  const statements = relied.flatMap((dependency): PredictionLine[] => {
    const { kind, name } = dependency
    const owner = findOwner(dependency)
    if (owner === undefined) return []
    const hasSpare =
      kind === 'name-server' && relied.some((other) => other.kind === kind && findOwner(other) === undefined)
    const suffix = owner.isRestartedByHa
      ? ', and would be unavailable until HA restarts it'
      : hasSpare
        ? ', but another name server is available'
        : ''
    const sentence = `${owner.title} ${ROLE_DESCRIPTIONS[kind](name)}${suffix}.`
    if (suffix !== '') return [{ topic: 'watchdog', severity: 'info', sentence }]
    return [{ topic: 'watchdog', severity: 'warning', sentence, brief: 'the watchdog depends on it' }]
  })
  const lostChannels = relied.filter((other) => other.kind === 'channel' && findOwner(other)?.isRestartedByHa === false)
  if (channels.length > 0 && channels.every((channel) => lostChannels.some(({ name }) => name === channel))) {
    const sentence = 'No notification channel would be available, so no alerts would be sent.'
    statements.push({ topic: 'watchdog', severity: 'critical', sentence, brief: 'no alerts are sent' })
  }
  return watchdogMachine === undefined ? statements : [describeWatchdogFailure(input, watchdogMachine), ...statements]
}

function describeWatchdogFailure(
  { state, path }: WhatIfInput,
  { title, isRestartedByHa }: FailedMachine,
): PredictionLine {
  const buildLine = (severity: PredictionLine['severity'], rest: string, brief?: string): PredictionLine => ({
    ...{ topic: 'watchdog', severity, sentence: `This watchdog runs on ${title}${rest}.`, brief },
  })
  if (getRoundState(state).pair !== undefined)
    return buildLine('info', '. Another instance would take over as long as etcd keeps quorum')
  if (isRestartedByHa) return buildLine('info', ', and would be unavailable until HA restarts it')
  const brief = 'the watchdog stops'
  if (path.heartbeats.length > 0 || path.hasRelay)
    return buildLine('warning', ' and would stop. Its heartbeat or relay would report the outage', brief)
  return buildLine('critical', ' and would stop, so you would get no alerts', brief)
}

/**
 * Describes the storage that would become unavailable because its server is the failed host or one of its guests.
 * Guests on other nodes would lose access to their disks on that storage.
 */
export function describeStorageLoss(facts: FailoverFacts, failedMachines: readonly FailedMachine[]): PredictionLine[] {
  const { guests, storages } = facts.model
  const failedIds = new Set(failedMachines.map(({ id }) => id))
  return failedMachines.flatMap((server): PredictionLine[] => {
    const servedStorages = listServedStorages(facts, server).filter((name) =>
      storages.some(({ storage }) => storage === name),
    )
    if (servedStorages.length === 0) return []
    const others = guests.filter(({ id, running }) => running !== false && !failedIds.has(id))
    const users = others.filter(({ needs }) => needs?.some((storageName) => servedStorages.includes(storageName)))
    const unknownGuests = others.filter(({ needs }) => needs === undefined)
    const prefix = `${server.title} serves the storage ${formatList(servedStorages)}`
    const describeImpact = (affectedGuests: typeof guests, verb: string) =>
      `${prefix}, so ${formatTruncatedNames(affectedGuests.map((guest) => ({ name: formatGuestName(guest) })))} ${verb} until it is back.`
    if (users.length === 0 && unknownGuests.length > 0)
      return [{ topic: 'storage', severity: 'warning', sentence: describeImpact(unknownGuests, 'may hang') }]
    if (users.length === 0)
      return [{ topic: 'storage', severity: 'info', sentence: `${prefix}, but no other running guest depends on it.` }]
    const sentence = describeImpact(users, 'would hang')
    const severity = server.isRestartedByHa ? 'warning' : 'critical'
    return [{ topic: 'storage', severity, sentence, brief: `guests on ${formatList(servedStorages)} hang` }]
  })
}

import type { AlertingDependency } from '../audit/types.ts'
import { guestTitle } from '../cluster/guest-duty.ts'
import { list } from '../phrase.ts'
import { type FailoverFacts, type Server, storagesServedBy } from '../placement/site.ts'
import { roundOf } from '../state/initial.ts'
import { namesOf } from './guests.ts'
import type { Statement, WhatIfInput } from './types.ts'

/** The failed host or one of its guests. `comesBack` is set for a guest that HA restarts on another node. */
export type Casualty = Server & { readonly title: string; readonly id?: string; readonly comesBack: boolean }

const ROLES: Readonly<Record<AlertingDependency['what'], (name: string) => string>> = {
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
  casualties: readonly Casualty[],
  home?: Casualty,
): Statement[] {
  const { relied, channels } = input.path
  const ownerOf = ({ addresses }: AlertingDependency) =>
    casualties.find((casualty) => addresses.some((address) => casualty.addresses.includes(address)))
  const statements = relied.flatMap((dependency): Statement[] => {
    const { what, name } = dependency
    const owner = ownerOf(dependency)
    if (owner === undefined) return []
    const hasSpare = what === 'name-server' && relied.some((each) => each.what === what && ownerOf(each) === undefined)
    const ending = owner.comesBack
      ? ', and would be unavailable until HA restarts it'
      : hasSpare
        ? ', but another one is available'
        : ''
    const sentence = `${owner.title} ${ROLES[what](name)}${ending}.`
    if (ending !== '') return [{ topic: 'watchdog', severity: 'info', sentence }]
    return [{ topic: 'watchdog', severity: 'warning', sentence, brief: 'the watchdog depends on it' }]
  })
  const lost = relied.filter((each) => each.what === 'channel' && ownerOf(each)?.comesBack === false)
  if (channels.length > 0 && channels.every((channel) => lost.some(({ name }) => name === channel))) {
    const sentence = 'No notification channel would be available, so no alerts would be sent.'
    statements.push({ topic: 'watchdog', severity: 'critical', sentence, brief: 'no alerts are sent' })
  }
  return home === undefined ? statements : [describeOwnFailure(input, home), ...statements]
}

function describeOwnFailure({ state, path }: WhatIfInput, { title, comesBack }: Casualty): Statement {
  const say = (severity: Statement['severity'], rest: string, brief?: string): Statement => ({
    ...{ topic: 'watchdog', severity, sentence: `This watchdog runs on ${title}${rest}.`, brief },
  })
  if (roundOf(state).pair !== undefined)
    return say('info', '. Another instance would take over as long as etcd keeps quorum')
  if (comesBack) return say('info', ', and would be unavailable until HA restarts it')
  const brief = 'the watchdog stops'
  if (path.heartbeats.length > 0 || path.relay)
    return say('warning', ' and would stop. Its heartbeat or relay would report the outage', brief)
  return say('critical', ' and would stop, so you would get no alerts', brief)
}

/**
 * Describes which guests on other nodes would lose access to their disks because their storage is served by the failed
 * host or one of its guests.
 */
export function describeServedStorages(facts: FailoverFacts, casualties: readonly Casualty[]): Statement[] {
  const { guests, storages } = facts.model
  const failing = new Set(casualties.map(({ id }) => id))
  return casualties.flatMap((server): Statement[] => {
    const served = storagesServedBy(facts, server).filter((name) => storages.some(({ storage }) => storage === name))
    if (served.length === 0) return []
    const others = guests.filter(({ id, running }) => running !== false && !failing.has(id))
    const users = others.filter(({ needs }) => needs?.some((each) => served.includes(each)))
    const unread = others.filter(({ needs }) => needs === undefined)
    const start = `${server.title} serves the storage ${list(served)}`
    const soThat = (those: typeof guests, verb: string) =>
      `${start}, so ${namesOf(those.map((guest) => ({ name: guestTitle(guest) })))} ${verb} until it is back.`
    if (users.length === 0 && unread.length > 0)
      return [{ topic: 'storage', severity: 'warning', sentence: soThat(unread, 'may hang') }]
    if (users.length === 0)
      return [{ topic: 'storage', severity: 'info', sentence: `${start}, which no other running guest uses.` }]
    const sentence = soThat(users, 'would hang')
    const severity = server.comesBack ? 'warning' : 'critical'
    return [{ topic: 'storage', severity, sentence, brief: `guests on ${list(served)} hang` }]
  })
}

import type { ActionAttempt, PlanAction } from '../../../src/core/state/features/cluster-actions.ts'
import type { PowerOutage } from '../../../src/core/state/features/ups.ts'
import type { Snapshot, State } from '../../../src/core/state/types.ts'
import type { PowerWorld } from './power-world.ts'

/** Returns the rule that an action breaks when it is sent, if any. `durable` is the state that a restart would find. */
export function judgeAction(
  action: PlanAction,
  state: State,
  durable: Snapshot,
  world: PowerWorld,
): string | undefined {
  const outage = Object.values(durable.powerOutages).find(({ phase }) => phase !== 'over')
  if (outage === undefined) return `${action.do} left without a power failure on disk`
  if (!asksOf(outage).some((ask) => ask.actionId === action.id)) return `${action.do} left before it was on disk`
  const isReturning = outage.phase === 'returning'
  switch (action.do) {
    case 'shutdown-node':
      return judgeShutdown(action, outage, state, world)
    case 'stop-guest':
      if (world.guests[action.guest]?.ha === true && world.haArmed) return `${action.guest} was stopped against HA`
      return isReturning ? `${action.guest} was stopped during the return` : undefined
    case 'start-guest': {
      const hasNodeBooted = (world.hosts[action.node]?.bootedAtS ?? 0) > 0 && outage.mainsBackAt !== undefined
      return isReturning || hasNodeBooted ? undefined : `${action.do} before mains was stable`
    }
    case 'wake':
    case 'arm-ha':
      return isReturning ? undefined : `${action.do} before mains was stable`
    default:
      return undefined
  }
}

function judgeShutdown(
  action: Extract<PlanAction, { do: 'shutdown-node' }>,
  outage: PowerOutage,
  state: State,
  world: PowerWorld,
): string | undefined {
  const part = outage.hosts[action.host]
  if (part === undefined) return `${action.host} is not part of the plan`
  if (outage.stages[part.stage]?.committedAt === undefined) return `${action.host} went before its stage was committed`
  if (outage.phase === 'returning') return `${action.host} was shut down during the return`
  const isHurry = outage.urgent !== undefined
  const before = Object.values(outage.hosts).filter(({ stage }) => stage >= 0 && stage < part.stage)
  const runs = before.find(
    ({ host, step }) => step !== 'off' && step !== 'not-off' && world.hosts[host]?.state === 'up',
  )
  // While HA holds the watchdogs, all remaining nodes shut down at the same moment.
  const isSameMoment = runs?.shutdownAt !== undefined && runs.shutdownAt.wallMs === part.shutdownAt?.wallMs
  const isTogether = Object.values(outage.clusters).some(
    ({ ha }) => ha === 'refused' || ha === 'quieting' || (ha === 'armed' && isSameMoment),
  )
  const ownHost = world.spec.guests?.find(({ provides }) => provides === 'watchdog')?.host
  const isOwn = state.policy.hosts.some(({ name, runsHere }) => (runsHere || name === ownHost) && name === runs?.host)
  if (runs !== undefined && !isHurry && !isTogether && !isOwn) return `${action.host} went before ${runs.host}`
  return undefined
}

function asksOf({ hosts, guests, clusters }: PowerOutage): readonly ActionAttempt[] {
  return [
    ...Object.values(hosts).map(({ attempt }) => attempt),
    ...Object.values(guests).map(({ attempt }) => attempt),
    ...Object.values(clusters).flatMap(({ haAttempt, cephAttempt, replicationAttempt }) => [
      haAttempt,
      cephAttempt,
      replicationAttempt,
    ]),
  ]
}

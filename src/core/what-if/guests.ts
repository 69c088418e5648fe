import { guestTitle, isManagedByHa } from '../cluster/guest-duty.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { count, list } from '../phrase.ts'
import { type Failover, predictFailover, whyNotRestarted } from '../placement/failover.ts'
import type { FailoverSite } from '../placement/site.ts'
import { roughly } from './power.ts'
import type { GuestOutlook, Statement } from './types.ts'

export type GuestPrediction = GuestOutlook & { readonly guest: GuestModel; readonly failover?: Failover }

const OUTCOMES: Readonly<Record<Failover['outcome'], GuestOutlook['outcome']>> = {
  restarts: 'restarts',
  uncertain: 'uncertain',
  unread: 'uncertain',
  fails: 'not-restarted',
  'no-node': 'not-restarted',
}

/**
 * Predicts what would happen to each running guest if `node` failed. If HA would not recover any guests, `whyNoHa`
 * gives the reason.
 */
export function predictGuests(site: FailoverSite, node: string, whyNoHa: string | undefined): GuestPrediction[] {
  const failovers = new Map(predictFailover(site, node).map((failover) => [failover.guest, failover]))
  return (site.guestsByNode.get(node) ?? []).flatMap((guest): GuestPrediction[] => {
    const failover = failovers.get(guest)
    if (guest.template || (guest.running === false && failover === undefined)) return []
    const about = { guest, id: guest.id, name: guestTitle(guest) }
    if (!isManagedByHa(guest)) return [{ ...about, outcome: guest.onboot === false ? 'stays-off' : 'waits' }]
    if (site.model.ha?.fresh !== true || guest.ha === undefined) {
      return [{ ...about, outcome: 'uncertain', reason: 'the HA status has not been fetched' }]
    }
    if (whyNoHa !== undefined || failover === undefined) {
      const { state, requestState } = guest.ha
      const reason = whyNoHa ?? `its HA state is ${state === 'started' ? requestState : state}`
      return [{ ...about, outcome: 'not-restarted', reason }]
    }
    const { target, replica, reason } = failover
    const replicaAgeMs = replica && Math.max(0, site.model.at.wallMs - replica.lastSyncS * 1000)
    const outcome = OUTCOMES[failover.outcome]
    return [{ ...about, failover, outcome, target, replicaAgeMs, reason: reason && whyNotRestarted(failover) }]
  })
}

const MAX_NAMES = 8

/** Joins names into a list. If there are too many, the last ones are replaced with a count such as `3 more`. */
export function namesOf(guests: readonly { readonly name: string }[]): string {
  const names = guests.map(({ name }) => name)
  return list(
    names.length <= MAX_NAMES ? names : [...names.slice(0, MAX_NAMES - 1), `${names.length - MAX_NAMES + 1} more`],
  )
}

const say = (severity: Statement['severity'], sentence: string, brief?: string): Statement => ({
  ...{ topic: 'guests', severity, sentence, brief },
})

export function describeGuests(guests: readonly GuestPrediction[], host: string): Statement[] {
  const having = (outcome: GuestOutlook['outcome']) => guests.filter((guest) => guest.outcome === outcome)
  const few = (those: readonly GuestPrediction[]) =>
    those.length === 1 ? namesOf(those) : count(those.length, 'guest')
  const verb = (those: readonly unknown[], one: string) => (those.length === 1 ? `${one}s` : one)
  const [restarted, lost, doubtful] = [having('restarts'), having('not-restarted'), having('uncertain')]
  const [waiting, off] = [having('waits'), having('stays-off')]
  const byReason = (those: readonly GuestPrediction[]) => [...Map.groupBy(those, ({ reason }) => reason)]
  const subject = (those: readonly GuestPrediction[], reason = '') =>
    those.length === 1 || !/\bits?\b/.test(reason) ? `${namesOf(those)}:` : `${namesOf(those)}. For each,`
  const down = [...waiting, ...off]
  return [
    ...[...Map.groupBy(restarted, ({ target }) => target)].map(([target, those]) =>
      say('ok', `HA would restart ${namesOf(those)} on ${target ?? 'another node'}.`, `HA restarts ${few(restarted)}`),
    ),
    ...guests.flatMap(describeReplica),
    ...restarted.flatMap(({ name, failover }) => {
      const risk = failover?.latentRisk?.()
      return risk === undefined
        ? []
        : say('warning', `Under different conditions, HA may choose a node on which ${name} cannot start: ${risk}.`)
    }),
    ...byReason(lost).map(([reason, those]) =>
      say('critical', `HA cannot restart ${subject(those, reason)} ${reason}.`, `HA cannot restart ${few(lost)}`),
    ),
    ...byReason(doubtful).map(([reason, those]) =>
      say(
        'warning',
        `HA may fail to restart ${subject(those, reason)} ${reason}.`,
        `HA may fail to restart ${few(doubtful)}`,
      ),
    ),
    ...(waiting.length === 0
      ? []
      : [
          say(
            'info',
            `${namesOf(waiting)} would stay down until ${host} is back.`,
            `${few(down)} ${verb(down, 'stay')} down`,
          ),
        ]),
    ...(off.length === 0
      ? []
      : [
          say(
            'info',
            `${namesOf(off)} would stay down even after ${host} is back, because "Start at boot" is not set.`,
            `${few(down)} ${verb(down, 'stay')} down`,
          ),
        ]),
  ]
}

function describeReplica({ name, failover, replicaAgeMs }: GuestPrediction): Statement[] {
  const replica = failover?.replica
  if (replica === undefined || replicaAgeMs === undefined) return []
  const trouble = replica.idle ?? (replica.failures > 0 ? 'failing' : undefined)
  const sentence = `${name} would start from a replica and lose the last ${roughly(replicaAgeMs)} of changes`
  return trouble === undefined
    ? [say('info', `${sentence}.`)]
    : [say('warning', `${sentence}, because replication job ${replica.id} is ${trouble}.`, 'a replica is out of date')]
}

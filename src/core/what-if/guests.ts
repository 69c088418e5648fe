import type { ExternalFacts } from '../cluster/external-facts.ts'
import { isManagedByHa } from '../cluster/guest-state.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { formatCount, formatGuestName, formatShortList, stripFinalPeriod } from '../format.ts'
import { explainFailedFailover, type Failover, predictFailover } from '../placement/failover.ts'
import type { FailoverContext } from '../placement/failover-context.ts'
import { formatApproximateDuration } from './power.ts'
import type { PredictedGuestOutcome, PredictionLine, WhatIfCluster } from './types.ts'

export type GuestPrediction = PredictedGuestOutcome & { readonly guest: GuestModel; readonly failover?: Failover }

const GUEST_OUTCOME_BY_FAILOVER: Readonly<Record<Failover['outcome'], PredictedGuestOutcome['outcome']>> = {
  restarts: 'restarts',
  uncertain: 'uncertain',
  unread: 'uncertain',
  fails: 'not-restarted',
  'no-node': 'not-restarted',
}

const SKIPPED_AT_BOOT = { outcome: 'stays-off', reason: 'the node started no guests at its last boot' } as const

/**
 * Predicts what would happen to each running guest if `node` failed. If HA would not recover any guests, `noHaReason`
 * gives the reason.
 */
export function predictGuests(
  site: FailoverContext,
  node: string,
  noHaReason: string | undefined,
  { predictRepair, hasSkippedStartall }: Pick<WhatIfCluster, 'predictRepair' | 'hasSkippedStartall'> = {},
): GuestPrediction[] {
  const skipped = hasSkippedStartall?.(node) ? SKIPPED_AT_BOOT : undefined
  const failovers = new Map(predictFailover(site, node).map((failover) => [failover.guest, failover]))
  return (site.guestsByNode.get(node) ?? []).flatMap((guest): GuestPrediction[] => {
    const failover = failovers.get(guest)
    if (guest.template || (guest.running === false && failover === undefined)) return []
    const identity = { guest, id: guest.id, name: formatGuestName(guest) }
    if (!isManagedByHa(guest)) return [{ ...identity, ...(skipped ?? predictWithoutHa(guest, predictRepair)) }]
    if (site.model.ha?.fresh !== true || guest.ha === undefined) {
      return [{ ...identity, outcome: 'uncertain', reason: 'the HA status has not been fetched' }]
    }
    if (noHaReason !== undefined || failover === undefined) {
      const { state, requestState } = guest.ha
      const reason = noHaReason ?? `its HA state is ${state === 'started' ? requestState : state}`
      return [{ ...identity, outcome: 'not-restarted', reason }]
    }
    const { target, replica, reason } = failover
    const replicaAgeMs = replica && Math.max(0, site.model.at.wallMs - replica.lastSyncS * 1000)
    const outcome = GUEST_OUTCOME_BY_FAILOVER[failover.outcome]
    return [{ ...identity, failover, outcome, target, replicaAgeMs, reason: reason && explainFailedFailover(failover) }]
  })
}

function predictWithoutHa(
  guest: GuestModel,
  predictRepair: ExternalFacts['predictRepair'],
): Pick<GuestPrediction, 'outcome' | 'reason'> {
  if (guest.onboot !== false) return { outcome: 'waits' }
  const { kind = 'off', reason = '' } = predictRepair?.(guest, 'node-failure') ?? {}
  if (kind === 'expected') return { outcome: 'waits' }
  return kind === 'off' ? { outcome: 'stays-off' } : { outcome: 'stays-off', reason: stripFinalPeriod(reason) }
}

const MAX_NAMES = 8

/** Joins names into a list. If there are too many, the last ones are replaced with a count such as `3 more`. */
export function formatTruncatedNames(guests: readonly { readonly name: string }[], conjunction?: string): string {
  const names = guests.map(({ name }) => name)
  return formatShortList(names, MAX_NAMES, MAX_NAMES - 1, conjunction)
}

const buildGuestLine = (severity: PredictionLine['severity'], sentence: string, brief?: string): PredictionLine => ({
  ...{ topic: 'guests', severity, sentence, brief },
})

export function describeGuests(guests: readonly GuestPrediction[], host: string): PredictionLine[] {
  const withOutcome = (outcome: PredictedGuestOutcome['outcome']) => guests.filter((guest) => guest.outcome === outcome)
  const nameOrCount = (group: readonly GuestPrediction[]) =>
    group.length === 1 ? formatTruncatedNames(group) : formatCount(group.length, 'guest')
  const conjugate = (group: readonly unknown[], verb: string) => (group.length === 1 ? `${verb}s` : verb)
  const [restarted, notRestarted, uncertain] = [
    withOutcome('restarts'),
    withOutcome('not-restarted'),
    withOutcome('uncertain'),
  ]
  const [waiting, off] = [withOutcome('waits'), withOutcome('stays-off')]
  const byReason = (group: readonly GuestPrediction[]) => [...Map.groupBy(group, ({ reason }) => reason)]
  const formatSubject = (group: readonly GuestPrediction[], reason = '') =>
    group.length === 1 || !/\bits?\b/.test(reason)
      ? `${formatTruncatedNames(group)}:`
      : `${formatTruncatedNames(group)}. For each,`
  const repaired = waiting.filter(({ guest }) => guest.onboot === false)
  const repairText = repaired.length === 0 ? '' : ` The watchdog would then start ${formatTruncatedNames(repaired)}.`
  return [
    ...[...Map.groupBy(restarted, ({ target }) => target)].map(([target, group]) =>
      buildGuestLine(
        'ok',
        `HA would restart ${formatTruncatedNames(group)} on ${target ?? 'another node'}.`,
        `HA restarts ${nameOrCount(restarted)}`,
      ),
    ),
    ...guests.flatMap(describeReplica),
    ...restarted.flatMap(({ name, failover }) => {
      const risk = failover?.findLatentRisk?.()
      return risk === undefined
        ? []
        : buildGuestLine('warning', `If conditions change, HA may choose a node where ${name} cannot start: ${risk}.`)
    }),
    ...byReason(notRestarted).map(([reason, group]) =>
      buildGuestLine(
        'critical',
        `HA cannot restart ${formatSubject(group, reason)} ${reason}.`,
        `HA cannot restart ${nameOrCount(notRestarted)}`,
      ),
    ),
    ...byReason(uncertain).map(([reason, group]) =>
      buildGuestLine(
        'warning',
        `HA may fail to restart ${formatSubject(group, reason)} ${reason}.`,
        `HA may fail to restart ${nameOrCount(uncertain)}`,
      ),
    ),
    ...(waiting.length === 0
      ? []
      : [
          buildGuestLine(
            'info',
            `${formatTruncatedNames(waiting)} would stay down until ${host} is back.${repairText}`,
            `${nameOrCount(waiting)} ${conjugate(waiting, 'wait')} for it`,
          ),
        ]),
    ...byReason(off).map(([reason, group]) => {
      const them = /\bits?\b/i.test(reason ?? '') ? 'them. For each:' : 'them.'
      const refusal =
        reason === undefined ? '' : ` The watchdog would not start ${group.length === 1 ? 'it.' : them} ${reason}.`
      const cause = reason === SKIPPED_AT_BOOT.reason ? `${reason}.` : `"Start at boot" is not set.${refusal}`
      return buildGuestLine(
        'info',
        `${formatTruncatedNames(group)} would stay down even after ${host} is back, because ${cause}`,
        `${nameOrCount(off)} ${conjugate(off, 'stay')} down`,
      )
    }),
  ]
}

function describeReplica({ name, failover, replicaAgeMs }: GuestPrediction): PredictionLine[] {
  const replica = failover?.replica
  if (replica === undefined || replicaAgeMs === undefined) return []
  const problem = replica.idle ?? (replica.failures > 0 ? 'failing' : undefined)
  const sentence = `${name} would start from a replica and lose the last ${formatApproximateDuration(replicaAgeMs)} of changes`
  return problem === undefined
    ? [buildGuestLine('info', `${sentence}.`)]
    : [
        buildGuestLine(
          'warning',
          `${sentence}, because replication job ${replica.id} is ${problem}.`,
          'a replica is out of date',
        ),
      ]
}

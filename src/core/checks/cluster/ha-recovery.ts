import { findLoss } from '../../cluster/guest-runs.ts'
import { isManagedByHa, isSilenced } from '../../cluster/guest-state.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { isCephDegradedCheck } from '../../placement/ceph.ts'
import { explainFailedFailover, type Failover, isUnrecoverable, predictAllFailovers } from '../../placement/failover.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { markGuest, type Words, words } from '../../words.ts'
import { type Check, type ClusterContext, MINUTE } from '../frame/check.ts'
import { findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'
import { buildFailoverFacts, FAILOVER_READINGS } from './failover-readings.ts'

const getPredictedFailovers = memoizeByIdentity((context: ClusterContext): readonly Failover[] =>
  hasHaStatus(context) ? predictAllFailovers(buildFailoverFacts(context)) : [],
)

function hasHaStatus(context: ClusterContext): boolean {
  return isGuestListFresh(context) && context.model.ha?.fresh === true
}

/** Returns the guests that HA could not restart if their node failed now. */
function unrecoverableGuests(context: ClusterContext): readonly Failover[] {
  return getPredictedFailovers(context).filter((failover) => isUnrecoverable(failover) && !isSilenced(failover.guest))
}

/** Predicts the failovers as they would be if every node were in service. */
const getFailoversWithAllNodes = memoizeByIdentity(({ model, listKnownValues }: ClusterContext) => {
  const nodes = model.nodes.map((node) => ({ ...node, online: true, inMaintenance: false, stopping: undefined }))
  const storages = model.storages.map((storage) => ({ ...storage, active: storage.active ?? true }))
  const failovers = predictAllFailovers(buildFailoverFacts({ model: { ...model, nodes, storages }, listKnownValues }))
  return new Map(failovers.map((failover) => [failover.guest, failover]))
})

/**
 * Returns a reason to suppress the alert if the guest is unrecoverable only because a node is offline or in
 * maintenance. The unavailable node is reported separately.
 */
function describeUnavailableNode(context: ClusterContext, guest: GuestModel): string | undefined {
  const absentNode = context.model.nodes.find(
    ({ name, online, inMaintenance }) =>
      online !== true || inMaintenance || context.evidence.nodesExpectedDown?.includes(name) === true,
  )
  if (absentNode === undefined || isUnrecoverable(getFailoversWithAllNodes(context).get(guest))) return undefined
  return `${absentNode.name} is offline or in maintenance.`
}

/**
 * Returns a reason to suppress the alert while one of the guest's storages is down. The storage has its own alert,
 * which should not be repeated for every guest that uses it.
 */
function storageOutageReason({ model }: ClusterContext, { needs = [] }: GuestModel): string | undefined {
  const usedStorages = model.storages.filter(({ storage }) => needs.includes(storage))
  const inactive = usedStorages.find(({ active }) => active === false)
  if (inactive !== undefined) return `Storage ${inactive.storage} is not active on ${inactive.node}.`
  const isOnCeph = usedStorages.some(({ type }) => type === 'rbd' || type === 'cephfs')
  return isOnCeph && model.ceph?.value.checks.some(isCephDegradedCheck) === true ? 'Ceph is degraded.' : undefined
}

function findOutcome(context: ClusterContext, id: string): Failover['outcome'] | undefined {
  return getPredictedFailovers(context).find(({ guest }) => guest.id === id)?.outcome
}

/** Says why the alert no longer applies. Returns undefined without a prediction, as in the states `error` and `freeze`. */
function describeEnd(context: ClusterContext, guest: GuestModel): Words | undefined {
  const name = markGuest(guest)
  if (isSilenced(guest)) return words`Alerts for ${name} are now silenced by a tag.`
  // The watchdog's own repair disables the guest for a moment.
  if (findLoss(context.evidence.guestRuns, guest)?.cause === 'ha-error') return undefined
  if (!isManagedByHa(guest) || (guest.ha?.requestState ?? 'started') !== 'started')
    return words`HA is no longer configured to keep ${name} running.`
  if (context.model.nodes.length < 2)
    return words`The failover of ${name} is no longer checked, because only one node is left.`
  const outcome = findOutcome(context, guest.id)
  return (
    outcome && words`HA ${outcome === 'restarts' ? 'should' : 'may'} now be able to restart ${name} on another node.`
  )
}

export const haRecovery: Check = {
  name: 'ha-recovery',
  title: 'HA guest recovery',
  area: 'cluster',
  sections: ['ha', 'resources'],
  readings: FAILOVER_READINGS,
  applies: ({ model }) => model.nodes.length > 1 && model.ha?.value.services.length !== 0,
  alerts: {
    PveHaUnrecoverable: {
      severity: 'warning',
      subjectKind: 'guest',
      description:
        'If a guest’s node failed, HA would be unable to restart the guest elsewhere, for example because it has a local disk.',
      firstStep: 'Run `proxmox-watchdog what-if` to see what else a failure would affect.',
      forMs: 30 * MINUTE,
      keepFiringMs: 10 * MINUTE,
      isExpectedInPowerFailure: true,
      summary: (subjectName) => `HA would be unable to restart ${subjectName} if its node failed`,
      findProblems: (context) =>
        unrecoverableGuests(context).map((failover) => ({
          subject: failover.guest.id,
          sentence: words`If ${failover.guest.node} fails, HA will not be able to restart ${markGuest(failover.guest)}: ${explainFailedFailover(failover)}.`,
          suppressedBy:
            describeUnavailableNode(context, failover.guest) ?? storageOutageReason(context, failover.guest),
        })),
      isKnown(context, id) {
        if (!hasHaStatus(context)) return false
        const guest = findGuestById(context.model, id)
        if (guest === undefined) return true
        if (guest.running === undefined || findOutcome(context, id) === 'unread') return false
        const isFiring = context.open('PveHaUnrecoverable').some(({ subject, firing }) => subject === id && firing)
        return !isFiring || describeEnd(context, guest) !== undefined
      },
      describeResolution: (id, context) =>
        guestResolutionMessage(
          (name, guest) => describeEnd(context, guest) ?? words`The HA state of ${name} has changed.`,
        )(id, context),
    },
  },
}

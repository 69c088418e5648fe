import { isFirstStartPending } from '../../cluster/boots.ts'
import { findOwnTask } from '../../cluster/guest-locks.ts'
import { findLoss } from '../../cluster/guest-runs.ts'
import { isManagedByHa, isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import { describeStop, ranUntilLastReboot } from '../../cluster/guest-stops.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { formatGuestName } from '../../format.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, HOUR, MINUTE } from '../frame/check.ts'
import { buildMetricSamples, findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'
import { guestStuck, isProlongedByBoot } from './guest-stuck.ts'
import {
  adviseOnFailedStart,
  describePendingRepair,
  explainStillDown,
  isAwaitingHaRepair,
  listGuestsLeftDown,
} from './losses.ts'

const guestDown: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'guest',
  description:
    'A guest is stopped even though it is set to start at boot or HA is configured to keep it running. The `no-alert` and `maintenance` tags silence this alert.',
  firstStep: 'Start the guest, or tag it no-recover and no-alert if it is meant to be off.',
  forMs: 3 * MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  // The rule excludes guests that are silenced by a tag or locked by a task. It also excludes frozen guests and guests
  // on offline nodes, because separate alerts cover those cases.
  exporterRule: {
    expr: `(
  pve_up{id=~"(qemu|lxc)/.+"} == 0
    and on (instance, id) (
      (pve_onboot_status == 1 unless on (instance, id) pve_ha_state{state!="ignored"} == 1)
        or on (instance, id) pve_ha_state{state=~"started|request_start|request_start_balance|error"} == 1
    )
)
  + on (instance, id) group_left (name, node, tags) (
    0 * pve_guest_info{template!="1", tags!~"(.*;)?(no-alert|maintenance)(;.*)?"}
  )
  unless on (instance, id) pve_lock_state{state=~"backup|migrate|clone|create|rollback|snapshot|suspended"} == 1
  unless on (instance, node)
    label_replace(pve_up{id=~"node/.+"} == 0, "node", "$1", "id", "node/(.+)")
  unless on (id, name, node)
    label_replace(
      proxmox_watchdog_cluster_guest_running and on (instance, cluster, guest) proxmox_watchdog_cluster_guest_frozen,
      "id", "$1", "guest", "(.+)"
    )`,
    forMs: 5 * MINUTE,
    summary: '{{ $labels.name }} ({{ $labels.id }}) is down but should be running',
    description:
      '{{ $labels.name }} on {{ $labels.node }} has been stopped for 5 minutes, but should be running. Tag it no-alert or maintenance to silence this alert.',
  },
  summary: (subjectName) => `${subjectName} is down but should be running`,
  findProblems: (context) =>
    context.model.guests
      .filter(
        (guest) =>
          (guest.running === false || isStranded(guest, context)) && shouldRun(guest) === true && !isSilenced(guest),
      )
      .filter((guest) => !isHibernated(guest))
      .filter((guest) => !isAwaitingFirstStart(guest, context))
      .map(
        (guest): Finding => ({
          subject: guest.id,
          sentence: describeStoppedGuest(guest, context),
          facts: adviseOnFailedStart(guest, context),
          suppressedBy: isStranded(guest, context)
            ? undefined
            : (suppressionReason(guest, context) ?? describePendingRepair(guest, context)),
        }),
      ),
  isKnown(context, subject) {
    if (!isGuestListFresh(context) || isProlongedByBoot('PveGuestDown', subject, context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || isSilenced(guest) || guest.template) return true
    if (guest.running === true) return !isStartedOnlyForBackup(guest, context)
    if (isAwaitingHaRepair('PveGuestDown', subject, context)) return false
    return (
      guest.running === false &&
      (shouldRun(guest) === false || isHibernated(guest) || isAwaitingFirstStart(guest, context))
    )
  },
  describeResolution: guestResolutionMessage((name, guest) => {
    if (guest.running === true) return `${name} is running again.`
    if (isSilenced(guest)) return `Alerts for ${name} are now silenced by a tag.`
    return isHibernated(guest) ? `${name} is hibernated.` : `${name} is no longer expected to run.`
  }),
}

const guestLeftDown: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest without "Start at boot" was running until a failure stopped it, and has not been started since. The `no-alert` and `maintenance` tags silence this alert.',
  firstStep: 'Start it in the watchdog’s web UI or in Proxmox, or tag it no-recover and no-alert to leave it off.',
  forMs: MINUTE,
  keepFiringMs: 0,
  isReportedOnce: true,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} is still down`,
  findProblems: (context) =>
    listGuestsLeftDown(context).map(({ guest, sentence }) => ({
      subject: guest.id,
      sentence: `${sentence}${explainStillDown(guest, context)}`,
      facts: adviseOnFailedStart(guest, context),
      suppressedBy: suppressionReason(guest, context) ?? describePendingRepair(guest, context),
    })),
  isKnown(context, subject) {
    if (!isGuestListFresh(context) || isProlongedByBoot('PveGuestLeftDown', subject, context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || isSilenced(guest)) return true
    return guest.running !== undefined && findLoss(context.evidence.guestRuns, guest) === undefined
  },
  describeResolution: guestDown.describeResolution,
}

const guestStopped: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description: 'A guest without "Start at boot" has stopped without a task, and has an application that rings.',
  firstStep: 'If you did not shut it down, start it in Proxmox and check the node’s journal.',
  forMs: 3 * MINUTE,
  keepFiringMs: 0,
  isReportedOnce: true,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} has stopped`,
  findProblems: (context) =>
    context.model.guests
      .filter((guest) => guest.running === false && shouldRun(guest) === false)
      .filter((guest) => hasStoppedWithApplication(guest, context))
      .map((guest) => ({
        subject: guest.id,
        sentence: `${formatGuestName(guest)} on ${guest.node} ${describeStop({ cause: 'unknown' }, guest.node)}. Its applications are down, and the watchdog will not start it.${explainStillDown(guest, context)}`,
        facts: adviseOnFailedStart(guest, context),
        suppressedBy: suppressionReason(guest, context),
      })),
  isKnown(context, subject) {
    if (!isGuestListFresh(context) || context.evidence.applications === undefined) return false
    if (isProlongedByBoot('PveGuestStopped', subject, context)) return false
    const guest = findGuestById(context.model, subject)
    return guest === undefined || !hasStoppedWithApplication(guest, context)
  },
  describeResolution: guestDown.describeResolution,
}

const guestOffAfterReboot: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest without "Start at boot" ran until you rebooted its node, has stayed off, and has an application that rings.',
  firstStep:
    'Start the guest in Proxmox, and turn on "Start at boot" in its Options. To leave it off, tag it no-alert.',
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  everyTime: true,
  isReportedOnce: true,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} has stayed off after a reboot`,
  findProblems(context) {
    const { model, evidence } = context
    return model.guests
      .filter((guest) => guest.running === false && shouldRun(guest) === false)
      .filter((guest) =>
        ranUntilLastReboot(guest, evidence.guestRuns?.[guest.id], { model, reboots: evidence.reboots }),
      )
      .filter((guest) => hasWantedApplication(guest, context))
      .map((guest) => ({
        subject: guest.id,
        sentence: `${formatGuestName(guest)} ran until ${guest.node} was rebooted, and is not set to start at boot. Its applications are down, and the watchdog will not start it.${explainStillDown(guest, context)}`,
        facts: adviseOnFailedStart(guest, context),
        suppressedBy: suppressionReason(guest, context),
      }))
  },
  // A further reboot, a migration or a new setting ends the finding, although the guest is still off.
  isKnown(context, subject) {
    const { model, evidence } = context
    if (!isGuestListFresh(context) || evidence.applications === undefined) return false
    const guest = findGuestById(model, subject)
    if (guest === undefined || !hasWantedApplication(guest, context)) return true
    return evidence.guestRuns?.[subject]?.upMs !== undefined
  },
  describeResolution: guestDown.describeResolution,
}

/** Reports whether a guest has stopped without a task or a known failure, and has an application that its owner wants. */
function hasStoppedWithApplication(guest: GuestModel, context: ClusterContext): boolean {
  const { stop, seenS } = context.evidence.guestRuns?.[guest.id] ?? {}
  return stop?.cause === 'unknown' && seenS !== undefined && hasWantedApplication(guest, context)
}

function hasWantedApplication(guest: GuestModel, { evidence }: ClusterContext): boolean {
  if (guest.template || isSilenced(guest) || isHibernated(guest)) return false
  const applications = evidence.applications?.describe(guest).applications ?? []
  return applications.some(({ origin, isIgnored }) => origin !== 'found' && !isIgnored)
}

/**
 * Reports whether HA cannot move the guest away from a node that was left off. No alert about the node covers this,
 * because the node is expected to be away.
 */
function isStranded({ node, ha }: GuestModel, { evidence }: ClusterContext): boolean {
  return (ha?.state === 'recovery' || ha?.state === 'freeze') && evidence.nodesLeftOff?.includes(node) === true
}

/** Proxmox starts the process of a stopped VM to read its disks, but does not let it boot. */
function isStartedOnlyForBackup({ id, type, frozen, lock }: GuestModel, { evidence }: ClusterContext): boolean {
  const wasStopped = evidence.guestRuns?.[id]?.stoppedMs !== undefined
  return (
    type === 'qemu' && (lock === 'backup' ? wasStopped || frozen === 'prelaunch' : wasStopped && frozen === 'prelaunch')
  )
}

/** Reports whether a user hibernated the guest. Proxmox never hibernates a guest automatically. */
function isHibernated(guest: GuestModel): boolean {
  return guest.lock === 'suspended' && !isManagedByHa(guest)
}

/**
 * Reports whether a guest is waiting for its first start. A node starts `onboot` guests only when it boots, so a newly
 * added guest stays stopped until the next boot. This does not apply to HA guests, which are started immediately.
 */
function isAwaitingFirstStart(guest: GuestModel, { boots }: ClusterContext): boolean {
  const boot = boots[guest.node]
  return boot !== undefined && !isManagedByHa(guest) && isFirstStartPending(guest, boot)
}

export function describeStoppedGuest(guest: GuestModel, context: ClusterContext): string {
  const reason = isManagedByHa(guest) ? 'HA is configured to keep it running' : 'it is set to start at boot'
  const stop = context.evidence.guestRuns?.[guest.id]?.stop
  const recordedCause = stop === undefined || stop.cause === 'unknown' ? '' : ` It ${describeStop(stop, guest.node)}.`
  // The record has no kills of HA guests, and none from before the watchdog started.
  const wasKilled = context.open('PveGuestOomKilled').some(({ subject }) => subject === guest.id)
  const cause = wasKilled ? ' The OOM killer terminated it because memory ran out.' : recordedCause
  const explanation = explainStillDown(guest, context)
  const lockText = guest.lock === undefined ? '' : ` It is locked (${guest.lock}).`
  return `${formatGuestName(guest)} is stopped on ${guest.node}, although ${reason}.${cause}${explanation.replace(lockText, '')}${lockText}`
}

/**
 * Explains why a guest is expected to be down: it has a running task, or its node is stopping, booting or in
 * maintenance.
 */
function suppressionReason(guest: GuestModel, context: ClusterContext): string | undefined {
  const { model, boots, presence, evidence } = context
  const { node, ha } = guest
  const task = findOwnTask(guest, model)
  if (task !== undefined) return `A ${task.type} task is running on it.`
  const { reason, stop } = presence(node)
  // Maintenance is no excuse for a guest that the watchdog's own restart has left off.
  if (stop === undefined && findLoss(evidence.guestRuns, guest)?.cause === 'restart' && guest.running === false)
    return undefined
  if (reason !== undefined) return reason
  if (model.nodes.some(({ name, inMaintenance }) => name === node && inMaintenance)) return `${node} is in maintenance.`
  if (boots[node]?.areGuestsDue === false) return `${node} is starting its guests.`
  return ha !== undefined && TRANSITIONAL_HA_STATES.has(ha.state) ? `Its HA state is ${ha.state}.` : undefined
}

const TRANSITIONAL_HA_STATES = new Set(['migrate', 'relocate', 'recovery', 'fence', 'request_stop'])

/**
 * Fires for a guest that has had the `maintenance` tag for a day. `findProblems` returns every tagged guest, and
 * `forMs` delays the alert. This avoids having to store when the tag was added.
 */
const staleMaintenanceTagAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description: 'A guest has had the `maintenance` tag for a day, so you will not be alerted if it goes down.',
  firstStep: 'Remove the tag when you are done.',
  forMs: 24 * HOUR,
  keepFiringMs: 0,
  // The rule drops the `node` label so that migrating the guest does not reset the 24-hour pending period.
  exporterRule: {
    expr: 'max by (job, instance, id, name) (pve_guest_info{template!="1", tags=~"(.*;)?maintenance(;.*)?"}) == 1',
    forMs: 24 * HOUR,
    summary: '{{ $labels.name }} ({{ $labels.id }}) has had the maintenance tag for 24 hours',
    description:
      'While the tag is set, you will not be alerted if {{ $labels.name }} goes down. Remove the tag when you are done.',
  },
  summary: (subjectName) => `${subjectName} has had the maintenance tag for 24 hours`,
  findProblems: (context) =>
    (isGuestListFresh(context) ? context.model.guests : [])
      .filter(({ tags, template }) => tags.includes('maintenance') && !template)
      .map((guest) => ({
        subject: guest.id,
        sentence: `${formatGuestName(guest)} still has the maintenance tag, so you will not be alerted if it goes down.`,
      })),
  isKnown: isGuestListFresh,
  describeResolution: guestResolutionMessage((name, { template }) =>
    template ? `${name} is now a template.` : `${name} no longer has the maintenance tag.`,
  ),
}

export const runningGuestsCheck: Check = {
  name: 'guest-down',
  title: 'Guests that should be running',
  area: 'guests',
  sections: ['resources', 'guests', 'ha'],
  alerts: {
    PveGuestDown: guestDown,
    PveGuestLeftDown: guestLeftDown,
    PveGuestStopped: guestStopped,
    PveGuestOffAfterReboot: guestOffAfterReboot,
    PveGuestStuck: guestStuck,
    PveGuestMaintenanceTagStale: staleMaintenanceTagAlert,
  },
  // pvestatd reports the state of the guests. If it is stuck, the node stays online but its row says `unknown`.
  // So do those of its guests, unless the node answers for them.
  listUncheckedItems(context) {
    const { guests, nodes } = context.model
    const nodesWithUnknownGuests = new Set(
      guests.flatMap(({ running, template, node }) => (running === undefined && !template ? [node] : [])),
    )
    return (isGuestListFresh(context) ? nodes : []).flatMap(({ name: node, online, resourceRow }) => {
      if (online && nodesWithUnknownGuests.has(node)) {
        const why = `Proxmox does not know whether the guests are running, so the watchdog cannot bring them back. This usually means that pvestatd on ${node} is stuck.`
        return { node, description: 'the guests', why }
      }
      if (resourceRow?.online !== false) return []
      const why = `pvestatd on ${node} has stopped or is stuck. The watchdog asks the node for its guests instead.`
      return { node, description: 'the status reports', why }
    })
  },
  metrics: {
    proxmox_watchdog_cluster_guest_running: {
      help: 'Whether the guest is running; absent if unknown, for example because its node is offline.',
      labels: ['guest', 'name', 'node'],
      samples: ({ model }) =>
        buildMetricSamples(model.guests, ({ id, name, node, running, frozen, template }) => [
          { guest: id, name, node },
          template ? undefined : running && frozen === undefined,
        ]),
    },
  },
}

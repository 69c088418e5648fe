import {
  type AssessedGuest,
  assessGuest,
  explainDelay,
  findExcuse,
  isExpectedToRun,
  isLetRing,
  isWaived,
} from '../../assessment/assess.ts'
import { isManagedByHa, isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import { describeStop, ranUntilLastReboot } from '../../cluster/guest-stops.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { action, markGuest, type Words, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, HOUR, MINUTE } from '../frame/check.ts'
import {
  buildMetricSamples,
  findGuestById,
  guestResolutionMessage,
  hasRecovered,
  isGuestListFresh,
  listGuestsIn,
} from '../frame/subjects.ts'
import { guestRebooting } from './guest-rebooting.ts'
import { guestStuck } from './guest-stuck.ts'
import { explainStillDown, isAwaitingHaRepair, listGuestsLeftDown, quoteStartError } from './losses.ts'
import { isTroubleAfterKill } from './oom-kills.ts'

const start = (text: string, lead: string, onPage?: string) => action({ order: 'start', text, lead, onPage })

const guestDown: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'guest',
  description:
    'A guest is stopped even though it is set to start at boot or HA is configured to keep it running, or it has stopped by itself and has an application that rings. The `no-alert` and `maintenance` tags silence this alert.',
  firstStep: words`${start('Start the guest', 'Press')}, or tag it no-recover and no-alert if it is meant to be off.`,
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
    listGuestsIn(context, 'stopped')
      .filter((stopped) => isExpectedToRun(stopped.guest, stopped))
      .map((stopped) => toFinding(stopped, describeStoppedGuest(stopped.guest, context))),
  isKnown(context, subject) {
    if (isUnrecordedStop(subject, context)) return true
    if (!isGuestListFresh(context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || guest.template || hasRecovered('PveGuestDown', guest, context)) return true
    const assessment = assessGuest(guest, context)
    if (isWaived(assessment)) return true
    if (isAwaitingHaRepair('PveGuestDown', subject, context)) return false
    if (assessment.stop?.cause === 'unknown' && context.evidence.applications === undefined) return false
    return assessment.condition === 'stopped' && shouldRun(guest) === false
  },
  describePresent: explainStillDown,
  describeResolution: guestResolutionMessage((name, guest, context) => {
    const assessment = assessGuest(guest, context)
    if (assessment.condition === 'working') return words`${name} is running again.`
    if (isSilenced(guest)) return words`Alerts for ${name} are now silenced by a tag.`
    const isHibernated = findExcuse(assessment, 'waives')?.code === 'hibernation'
    return isHibernated ? words`${name} is hibernated.` : words`${name} is no longer expected to run.`
  }),
}

/** Only a stop without quorum is found although the record lacks it. It must not fire if a late task or a start ends that finding. */
function isUnrecordedStop(id: string, context: ClusterContext): boolean {
  const isPending = context.open('PveGuestDown').some(({ subject, firing }) => subject === id && !firing)
  const run = context.evidence.guestRuns?.[id]
  return isPending && run !== undefined && run.stoppedMs === undefined && run.upMs === undefined
}

function toFinding(stopped: AssessedGuest, sentence: Words): Finding {
  return { subject: stopped.guest.id, sentence, suppressedBy: explainDelay(stopped) }
}

const START_ANYWHERE = start('Start it in the watchdog’s web UI or in Proxmox', 'Press', 'Start it here or in Proxmox')

const guestLeftDown: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest without "Start at boot" was running until a failure stopped it, and has not been started since. The `no-alert` and `maintenance` tags silence this alert.',
  firstStep: words`${START_ANYWHERE}, or tag it no-recover and no-alert to leave it off.`,
  forMs: MINUTE,
  keepFiringMs: 0,
  isReportedOnce: true,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} is still down`,
  findProblems: (context) =>
    listGuestsLeftDown(context).map((lost) =>
      toFinding(lost, words`${lost.sentence}${quoteStartError(lost.guest, context)}`),
    ),
  isKnown(context, subject) {
    if (!isGuestListFresh(context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || isSilenced(guest) || hasRecovered('PveGuestLeftDown', guest, context)) return true
    const { condition, cause } = assessGuest(guest, context)
    return condition === 'stopped' && cause !== 'failure'
  },
  describePresent: explainStillDown,
  describeResolution: guestDown.describeResolution,
}

const LEFT_OFF = 'Its applications are down, and the watchdog will not start it.'

const guestStopped: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest without "Start at boot" has stopped without a task, and has an application that rings but may be off.',
  firstStep: words`If you did not shut it down, ${start('start it in Proxmox', 'press', 'start it here or in Proxmox')} and check the node’s journal.`,
  forMs: 3 * MINUTE,
  keepFiringMs: 0,
  isReportedOnce: true,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} has stopped`,
  findProblems: (context) =>
    listGuestsIn(context, 'stopped')
      .filter(({ guest }) => shouldRun(guest) === false && hasStoppedWithApplication(guest, context))
      .map((stopped) => {
        const { guest } = stopped
        const sentence = words`${markGuest(guest)} on ${guest.node} ${describeStop({ cause: 'unknown' }, guest.node)}.`
        const finding = toFinding(stopped, words`${sentence} ${LEFT_OFF}${quoteStartError(guest, context)}`)
        if (!stopped.isMissedForApplication || finding.suppressedBy !== undefined) return finding
        // The Prometheus rule for `PveGuestDown` reads the exporter, which knows nothing of applications.
        return { ...finding, suppressedBy: 'It is reported as down.', isExported: true }
      }),
  isKnown(context, subject) {
    if (!isGuestListFresh(context) || context.evidence.applications === undefined) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || hasRecovered('PveGuestStopped', guest, context)) return true
    const assessment = assessGuest(guest, context)
    return isWaived(assessment) || (assessment.condition === 'stopped' && !hasStoppedWithApplication(guest, context))
  },
  describePresent: explainStillDown,
  describeResolution: guestDown.describeResolution,
}

const guestOffAfterReboot: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest without "Start at boot" ran until you rebooted its node, has stayed off, and has an application that rings.',
  firstStep: words`${start('Start the guest in Proxmox', 'Press', 'Start the guest here or in Proxmox')}, and turn on "Start at boot" in its Options. To leave it off, tag it no-alert.`,
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  everyTime: true,
  isReportedOnce: true,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} has stayed off after a reboot`,
  findProblems(context) {
    const { model, evidence } = context
    return listGuestsIn(context, 'stopped')
      .filter(({ guest }) => shouldRun(guest) === false)
      .filter(({ guest }) =>
        ranUntilLastReboot(guest, evidence.guestRuns?.[guest.id], { model, reboots: evidence.reboots }),
      )
      .filter(({ guest }) => hasWantedApplication(guest, context))
      .map((stopped) => {
        const { guest } = stopped
        const sentence = words`${markGuest(guest)} ran until ${guest.node} was rebooted, and is not set to start at boot.`
        return toFinding(stopped, words`${sentence} ${LEFT_OFF}${quoteStartError(guest, context)}`)
      })
  },
  // A further reboot, a migration or a new setting ends the finding, although the guest is still off.
  isKnown(context, subject) {
    const { model, evidence } = context
    if (!isGuestListFresh(context) || evidence.applications === undefined) return false
    const guest = findGuestById(model, subject)
    if (guest === undefined || !hasWantedApplication(guest, context)) return true
    return hasRecovered('PveGuestOffAfterReboot', guest, context)
  },
  describePresent: explainStillDown,
  describeResolution: guestDown.describeResolution,
}

/** Reports whether a guest has stopped without a task or a known failure, and has an application that its owner wants. */
function hasStoppedWithApplication(guest: GuestModel, context: ClusterContext): boolean {
  const hasRun = context.evidence.guestRuns?.[guest.id]?.seenS !== undefined
  return hasRun && assessGuest(guest, context).stop?.cause === 'unknown' && hasWantedApplication(guest, context)
}

function hasWantedApplication(guest: GuestModel, context: ClusterContext): boolean {
  if (guest.template || isWaived(assessGuest(guest, context))) return false
  const applications = context.evidence.applications?.describe(guest).applications ?? []
  return applications.some(isLetRing)
}

function explainWhyExpected(guest: GuestModel): string {
  if (isManagedByHa(guest)) return 'HA is configured to keep it running'
  return guest.onboot === false ? 'it has an application that rings' : 'it is set to start at boot'
}

export function describeStoppedGuest(guest: GuestModel, context: ClusterContext): Words {
  const { stop, isMissedForApplication } = assessGuest(guest, context)
  const reason = explainWhyExpected(guest)
  const isCauseTold = stop !== undefined && (stop.cause !== 'unknown' || isMissedForApplication)
  const recordedCause = !isCauseTold ? '' : ` It ${describeStop(stop, guest.node)}.`
  // The record has no kills of HA guests, and none from before the watchdog started.
  const hasKillAlert = context.open('PveGuestOomKilled').some(({ subject }) => subject === guest.id)
  const wasKilled = hasKillAlert && stop?.cause !== 'person' && !isTroubleAfterKill(guest, context)
  const cause = wasKilled ? ' The OOM killer terminated it because memory ran out.' : recordedCause
  return words`${markGuest(guest)} is stopped on ${guest.node}, although ${reason}.${cause}${quoteStartError(guest, context)}`
}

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
        sentence: words`${markGuest(guest)} still has the maintenance tag, so you will not be alerted if it goes down.`,
      })),
  isKnown: isGuestListFresh,
  describeResolution: guestResolutionMessage((name, { template }) =>
    template ? words`${name} is now a template.` : words`${name} no longer has the maintenance tag.`,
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
    PveGuestRebooting: guestRebooting,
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

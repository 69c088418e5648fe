import type { Present } from '../../alert-catalog/text.ts'
import { assessGuest, isExpectedToRun } from '../../assessment/assess.ts'
import { describeLeftoverLock } from '../../cluster/guest-locks.ts'
import { isManagedByHa, isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { isTaskForGuest } from '../../cluster/tasks.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { action, joinWords, markGuest, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, DAY, type Finding, MINUTE } from '../frame/check.ts'
import { type JournalReading, readingKey } from '../frame/reading.ts'
import { buildMetricSamples, findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'
import { keepFiringUntil } from '../nodes/persistent-faults.ts'
import { isLeftDown } from './losses.ts'

type OomKill = {
  /** The guest's ID, such as `qemu/100`. */
  readonly guest: string
  /** Whose memory ran out. A `cgroup` is one inside a container, or one that somebody has limited on the node. */
  readonly limit: 'node' | 'container' | 'cgroup'
  /**
   * True if the OOM kill stops the whole guest. False if the killed process was in a container and was not its init
   * process. In that case, the container may still be running.
   */
  readonly isFatal: boolean
  readonly at: Instant
  readonly loggedAtMs: number
  /** Set if the line was already in the journal when the watchdog began to read it, so that `at` is too late. */
  readonly isBacklog?: boolean
}

const MAX_KILLS = 50
const STOP_TASKS = new Set(['vzstop', 'vzshutdown', 'vzreboot'])
/**
 * The maximum age of an OOM kill that can trigger an alert. Once the alert has fired, it resolves based on the guest's
 * state, not on the age of the kill.
 */
const RECENT_KILL_WINDOW_MS = 5 * MINUTE
/**
 * How long a guest must run before its OOM alert resolves. Without this delay, a quick restart by HA would hide the OOM
 * kill.
 */
const RECOVERED_AFTER_S = 600

/**
 * Matches the cgroup of the killed process in the kernel's OOM message (Linux, mm/oom_kill.c). That cgroup is in the
 * `task_memcg` field. The similar `oom_memcg` field names the cgroup that reached its memory limit.
 */
const VICTIM_CGROUP_PATTERN = /task_memcg=\/(?:qemu\.slice\/(\d+)\.scope|lxc\/(\d+)([^,]*))/

function parseLimit(message: string): OomKill['limit'] {
  if (message.includes('global_oom')) return 'node'
  return /oom_memcg=\/lxc\/\d+(?:\/ns)?,/.test(message) ? 'container' : 'cgroup'
}

const oomKillsReading: JournalReading<readonly OomKill[]> = {
  name: 'oom-kills',
  linePattern: /oom-kill:/,
  update(before = [], { identifier, pid, message, timeMs }, { now, isBacklog }) {
    const [, vm, container, group = ''] =
      (identifier === 'kernel' && pid === undefined && VICTIM_CGROUP_PATTERN.exec(message)) || []
    if (vm === undefined && container === undefined) return before
    const guest = vm === undefined ? `lxc/${container}` : `qemu/${vm}`
    if (before.some((kill) => kill.guest === guest && kill.loggedAtMs === timeMs)) return before
    const isFatal = vm !== undefined || group === '/ns/init.scope'
    const kill = { guest, limit: parseLimit(message), isFatal, at: now, loggedAtMs: timeMs, isBacklog }
    // Replace the guest's earlier entries, so that a container with frequent kills does not push other guests off the
    // list.
    return [...before.filter((entry) => entry.guest !== guest || (entry.isFatal && !isFatal)), kill].slice(-MAX_KILLS)
  },
}

export function listOomKills(context: ClusterContext): (OomKill & { readonly node: string })[] {
  return context.model.nodes.flatMap(({ name }) =>
    (context.journal(oomKillsReading, name) ?? []).map((kill) => ({ ...kill, node: name })),
  )
}

/** Returns the kills whose time is known, as evidence for the record of guests. */
export function listWitnessedOomKills(journals: ReadonlyMap<string, unknown>, { nodes }: ClusterModel) {
  return nodes.flatMap(({ name: node }) => {
    const kills = (journals.get(readingKey(oomKillsReading, node)) ?? []) as readonly OomKill[]
    return kills.flatMap(({ guest, at, isBacklog }) => (isBacklog ? [] : { guest, node, at }))
  })
}

/** Returns when a guest was last killed as a whole, if the watchdog saw that. */
export function findLastKillMs(context: ClusterContext, id: string): number | undefined {
  const kills = listOomKills(context).filter(({ guest, isFatal, isBacklog }) => guest === id && isFatal && !isBacklog)
  return kills.length === 0 ? undefined : Math.max(...kills.map(({ at }) => at.wallMs))
}

/**
 * The alert about a kill outlasts the restart. Reports whether the guest has come back since, so that what is wrong with it
 * now has another cause.
 */
export function isTroubleAfterKill(guest: GuestModel, context: ClusterContext): boolean {
  const alert = context.open('PveGuestOomKilled').find(({ subject }) => subject === guest.id)
  if (alert === undefined) return false
  const assessment = assessGuest(guest, context)
  const { sinceMs = 0, cause, stop, wait } = assessment
  if (stop?.cause === 'oom') return false
  // No other alert would report this stop.
  if (cause === 'unexplained' && !isExpectedToRun(guest, assessment)) return false
  if (wait !== undefined) return wait.isRoutine === true
  const killedMs = Math.max(alert.since?.wallMs ?? 0, findLastKillMs(context, guest.id) ?? 0)
  const { startedMs = 0 } = context.evidence.guestRuns?.[guest.id] ?? {}
  return startedMs > killedMs && sinceMs > startedMs
}

function findRecentKills(context: ClusterContext): Finding[] {
  const findings = new Map<string, Finding>()
  for (const { guest: id, node, limit, isFatal, at } of listOomKills(context)) {
    const guest = elapsedMs(at, context.now) < RECENT_KILL_WINDOW_MS ? findGuestById(context.model, id) : undefined
    if (guest === undefined || isSilenced(guest) || !(isFatal || hasStoppedUnexpectedly(guest, context))) continue
    const { cause, firstStep } = describeLimit(limit, guest, node)
    findings.set(id, {
      subject: id,
      sentence: words`The OOM killer on ${node} killed ${markGuest(guest)} because ${cause}.`,
      facts: { firstStep },
    })
  }
  return [...findings.values()]
}

function describeLimit(limit: OomKill['limit'], { vmid }: GuestModel, node: string) {
  switch (limit) {
    case 'node':
      return { cause: `${node} ran out of memory` }
    case 'container':
      return {
        cause: 'the guest reached its memory limit',
        firstStep: `Give it more memory with \`pct set ${vmid} --memory MEGABYTES\`, or find the process that grew.`,
      }
    case 'cgroup':
      return {
        cause: 'a cgroup reached its memory limit',
        firstStep: `Raise the limit of that cgroup, which \`journalctl -k -g oom_memcg\` on ${node} names.`,
      }
  }
}

const START_BY_HAND = action({ order: 'start', text: 'It has to be started by hand', lead: 'To start it, press' })

function describeRestart(id: string, context: ClusterContext): Present | undefined {
  const { evidence, model, now } = context
  const guest = findGuestById(model, id)
  if (guest === undefined || isManagedByHa(guest)) return undefined
  if (evidence.predictRepair?.(guest, 'oom').kind === 'expected')
    return { remarks: 'The watchdog restarts it if that is safe, and reports it if it stays down.' }
  // The alert outlasts the guest's next start. Just after the kill, its row still has the uptime of the former run.
  const sinceKillMs = now.wallMs - (findLastKillMs(context, id) ?? 0)
  if (guest.running && guest.row.uptimeS * 1000 < sinceKillMs) return undefined
  return { remarks: joinWords([describeLeftoverLock(guest, model).trim(), words`${START_BY_HAND}.`]) }
}

/** Reports whether a container has stopped without a recent stop, shutdown or reboot task. */
function hasStoppedUnexpectedly({ running, task, vmid }: GuestModel, { model, now }: ClusterContext): boolean {
  if (running !== false || task !== undefined) return false
  return !model.tasks.some(
    (candidate) =>
      isTaskForGuest(candidate, vmid) &&
      STOP_TASKS.has(candidate.type) &&
      now.wallMs - (candidate.endS ?? 0) * 1000 < RECENT_KILL_WINDOW_MS,
  )
}

const oomKilled: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'The kernel killed a guest because memory ran out. The alert resolves once the guest has been running for ten minutes.',
  firstStep: 'Check that the node has enough memory for its guests and the ZFS cache.',
  keepsAdvice: true,
  forMs: 0,
  keepFiringMs: 0,
  summary: (subjectName) => `${subjectName} was killed because memory ran out`,
  findProblems: findRecentKills,
  isKnown: keepFiringUntil('PveGuestOomKilled', (context, { subject, since }) => {
    if (!isGuestListFresh(context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || isSilenced(guest)) return true
    if (assessGuest(guest, context).condition === 'working') return guest.row.uptimeS >= RECOVERED_AFTER_S
    if (isLeftDown(guest, context)) return false
    return guest.running === false && shouldRun(guest) === false && elapsedMs(since, context.now) > DAY
  }),
  describePresent: describeRestart,
  describeResolution: guestResolutionMessage((name, guest) => {
    if (isSilenced(guest)) return words`Alerts for ${name} are now silenced by a tag.`
    return guest.running === true
      ? words`${name} is running again.`
      : words`${name} is still stopped, but not expected to run.`
  }),
}

export const oomKills: Check = {
  name: 'oom-kills',
  title: 'Out-of-memory kills',
  area: 'guests',
  sections: ['resources'],
  journals: [oomKillsReading],
  alerts: { PveGuestOomKilled: oomKilled },
  metrics: {
    proxmox_watchdog_cluster_guest_oom_kill_timestamp_seconds: {
      help: 'Unix time at which the OOM killer last killed the guest or one of its processes; absent if this has not happened since the watchdog started.',
      labels: ['node', 'guest'],
      samples: (context) => {
        const newest = new Map(listOomKills(context).map((kill) => [`${kill.node}/${kill.guest}`, kill]))
        return buildMetricSamples([...newest.values()], ({ node, guest, at }) => [
          { node, guest },
          Math.floor(at.wallMs / 1000),
        ])
      },
    },
  },
}

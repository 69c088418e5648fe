import type { MessageAlert } from '../../../../src/core/alerts/message.ts'
import { findAlertDefinition } from '../../../../src/core/alerts/own/catalog.ts'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import type { Disk } from '../../../../src/lab/world/cluster/types.ts'
import type { Cluster, ClusterNode, Guest, Host } from '../../../../src/lab/world/index.ts'
import type { Arrival, Audience } from '../../problems/audience.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { APPLICATION_ALERTS, listDeadPorts } from './applications.ts'
import { isUnresolved } from './arrivals.ts'
import { isProvider, NAS, serviceAddress } from './build.ts'
import type { Chronicle } from './chronicle.ts'
import type { Report } from './findings.ts'
import { APPLICATION_DEADLINE_MS, CONSOLE_DEADLINE_MS, OWNERS_START_MS, SLOW_START_MS } from './guest-deadlines.ts'
import { isQuietTime } from './quiet-hours.ts'
import { LAG_MS, StatementRules } from './statement-rules.ts'
import type { SiteSpec } from './traits.ts'
import { listCountedGuests, saysTrouble, word } from './wording.ts'

/** A fault must be posted within this time, counting only while a watchdog runs, can see it and has a route out. */
const DEADLINE_MS = 20 * MINUTE_MS
/** A critical problem may begin this long after its cause has ended, since some causes are found only afterwards. */
const AFTERMATH_MS = 15 * MINUTE_MS
const BOOT_OVERDUE_MS = 9 * MINUTE_MS
export const CHANNELS = ['discord', 'slack'] as const
/** These alerts name nodes and guests, but say nothing about their faults. */
const STANDING = /Back(?:ed)?up|UpdatesPending|RebootRequired|HostUnprotected/i
const IMPERATIVE = /[:.,] (?:or )?(?:check|continue|fix|log in|press|repair|restart|run|shut|turn) /i
/** An older post is edited to say only this, and the newer one has the details. */
const SUPERSEDED = 'There is a newer message'
const NODE_ALERTS = /HostDown|HostWedged|NodeOffline|RecoveryHeld|Storm|HostNotBack/
const OUTAGE_ALERTS = new RegExp(`${NODE_ALERTS.source}|Rebooted|PowerFailure|Blackout|Guest`)

type Fault = {
  readonly subject: string
  readonly state: string
  /** What a message must say to name the fault, and the alerts that would claim its end. */
  readonly words: RegExp
  readonly alerts: RegExp
  /** The words that a post needs to report the fault, if naming it is not enough. */
  readonly told?: RegExp
  readonly isVisible: boolean
  /** Whether rule 9 allows a ring about the fault to come later. This deadline does not run out meanwhile. */
  readonly isInGrace?: boolean
}
/** `visibleMs` is the time for which a post has been awaited, and `waitedMs` the part of it that no grace has covered. */
type OpenFault = Fault & { readonly sinceMs: number; visibleMs: number; waitedMs: number; isPosted: boolean }

const textOf = ({ summary, description }: MessageAlert) => `${summary}\n${description}`
/** The manual says that an HA guest without another node is reported, even after a clean shutdown. */
const isManaged = ({ guests, ha }: Cluster, name: string) =>
  guests.some((guest) => guest.name === name && ha.services.some((service) => service.guest === guest.id))
export const isStanding = ({ labels }: MessageAlert) => STANDING.test(labels.alertname ?? '')
const listReports = ({ message }: Arrival) =>
  message.alerts.filter((alert) => !alert.planned && !isStanding(alert)).map(textOf)
const says = (post: Arrival, words: RegExp) => listReports(post).some((text) => words.test(text))

/** Reports whether a watchdog runs and has a route out. */
export function canSend({ network, watchdogs }: Site): boolean {
  return network.isRouting && watchdogs.some(({ isRunning, guest }) => isRunning && !network.hasDeadCard(guest?.node))
}

/** Reports whether the owner has asked not to hear of a guest, or its own backup explains why it does not work. */
export function isWaived({ guests, acknowledged, choices }: Chronicle, guest: Guest, nowMs: number): boolean {
  const isHushed = acknowledged.has(guest.name) || choices.isHushed(guest.name)
  return nowMs < guests.mutedUntilMs(guest) || isHushed || guests.isInBackup(guest)
}

/** Rules 5 to 7. */
export class MessageRules {
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #audience: Audience
  readonly #report: Report
  readonly #upsd: string
  readonly #statements: StatementRules
  readonly #faults = new Map<string, OpenFault>()
  /** The guests that each post has counted as "N more". */
  readonly #countedGuests = new Map<Arrival, readonly Guest[]>()
  readonly #ranAtMs = new Map<string, number>()
  /** A failed disk stays on this list when it drops off its node's. */
  readonly #failedDisks = new Map<Disk, string>()
  /** The last time at which something had failed, or lacked what it needs. */
  #troubleAtMs = Number.NEGATIVE_INFINITY
  #inspectedAtMs = 0
  #readCount = 0

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle, report: Report, audience: Audience) {
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#report = report
    this.#upsd = serviceAddress(spec, 'upsd')
    this.#audience = audience
    this.#statements = new StatementRules(site, chronicle, report)
  }

  get isMessageDue(): boolean {
    return canSend(this.#site) && [...this.#faults.values()].some((fault) => this.#isAwaited(fault))
  }

  /** Reports whether the readers of both channels were notified, since a time, by a message with these words. */
  wasPosted(words: RegExp, sinceMs: number): boolean {
    return this.#hasPost(sinceMs, (post) => says(post, words))
  }

  #hasPost(sinceMs: number, isMatch: (post: Arrival) => boolean): boolean {
    return CHANNELS.every((channel) =>
      this.#audience.on(channel, 'post').some((post) => post.atMs >= sinceMs && isMatch(post)),
    )
  }

  #wasReported({ subject, words, told = words, sinceMs }: OpenFault): boolean {
    const counts = (post: Arrival) => this.#countedGuests.get(post)?.some(({ name }) => name === subject) === true
    if (this.#hasPost(sinceMs, (post) => says(post, told) || counts(post))) return true
    return this.#isKnownToBeDown(subject) || this.#isStillReported(subject, words)
  }

  /** An application can fail again before its all-clear. Promise 5 says what that needs beyond the open post. */
  #isStillReported(subject: string, words: RegExp): boolean {
    const isOpen = (post: Arrival) => isUnresolved(post, this.#audience.on(post.channel))
    const isAbout = ({ message: { title } }: Arrival) => words.test(title) && /application|\(port \d/i.test(title)
    return subject.startsWith('the application') && this.#hasPost(0, (post) => isAbout(post) && isOpen(post))
  }

  inspect(): void {
    const { nowMs } = this.#site.time
    for (const { name, state } of this.#site.world.hosts) if (state === 'up') this.#ranAtMs.set(name, nowMs)
    const current = this.#listFaults()
    const earlier = new Map(this.#faults)
    this.#faults.clear()
    if (current.length > 0 || this.#isDegraded()) this.#troubleAtMs = nowMs
    for (const fault of current) {
      const open = {
        sinceMs: nowMs,
        visibleMs: 0,
        waitedMs: 0,
        isPosted: false,
        ...earlier.get(fault.subject),
        ...fault,
      }
      this.#faults.set(fault.subject, open)
      open.isPosted ||= this.#wasReported(open)
      if (!canSend(this.#site) || !this.#isAwaited(open)) continue
      open.visibleMs += nowMs - this.#inspectedAtMs
      open.waitedMs += nowMs - this.#inspectedAtMs
      if (open.isInGrace || isQuietTime(this.#spec, nowMs))
        open.waitedMs = Math.min(open.waitedMs, DEADLINE_MS - LAG_MS)
      if (open.waitedMs > DEADLINE_MS)
        this.#report('not reported', open.subject, `${open.subject} ${open.state}, and no post says so`)
    }
    this.#inspectedAtMs = nowMs
    this.#statements.inspect()
    for (const arrival of this.#audience.arrivals.slice(this.#readCount)) {
      const down = this.#site.cluster.guests.filter(({ name }) => this.#faults.has(name))
      this.#countedGuests.set(arrival, listCountedGuests(listReports(arrival).join('\n'), down))
      for (const alert of arrival.message.alerts) {
        this.#statements.check(alert)
        this.#checkAdvice(alert)
        if (alert.status === 'resolved') this.#checkResolved(alert)
        else if (this.#isAlarm(alert, arrival)) this.#checkCritical(alert)
      }
    }
    this.#readCount = this.#audience.arrivals.length
  }

  /** Reports whether a post has said, since a node last ran, that it is down, or that it needs its owner to start. */
  #isKnownToBeDown(name: string): boolean {
    const ranAtMs = this.#ranAtMs.get(name)
    const words = new RegExp(`^${name} is down|Action required: ${name} has not come back`)
    return ranAtMs !== undefined && this.wasPosted(words, ranAtMs)
  }

  /** Reports whether a post is critical, or is the silent warning that stands for a critical alert during a repair. */
  #isAlarm({ severity, planned, labels, summary }: MessageAlert, { how, message }: Arrival): boolean {
    if (how !== 'post' || planned) return false
    if (severity !== 'warning' || !message.isSilent) return severity === 'critical'
    // The owner gets one quiet message about a guest that they have stopped.
    if (this.#chronicle.stoppedGuests.keys().some(({ name }) => word(name).test(summary))) return false
    return findAlertDefinition(labels.alertname ?? '')?.severity === 'critical'
  }

  #isAwaited({ isPosted, isVisible, waitedMs }: OpenFault): boolean {
    return !isPosted && isVisible && waitedMs <= DEADLINE_MS
  }

  /** Reports whether something is wrong that is no lasting fault of one thing. A clean shutdown alone is not. */
  #isDegraded(): boolean {
    const { cluster, world, network, watchdogs } = this.#site
    const chronicle = this.#chronicle
    const isOverdue = ({ state, sinceMs }: Host) => state === 'booting' && world.nowMs - sinceMs > BOOT_OVERDUE_MS
    const isAway = cluster.nodes.some((node) => chronicle.absenceOf(node) !== undefined)
    // With `onWedged: cycle` the watchdog may cut a running node, whose firmware may then leave it off.
    const staysOffAfterCut = (node: ClusterNode) => {
      const { by, isOnBattery } = chronicle.absenceOf(node) ?? {}
      return by === 'watchdog' && !isOnBattery && node.host.state === 'standby'
    }
    const isServiceLost = cluster.guests.some((guest) => isProvider(guest) && chronicle.absenceOf(guest))
    return (
      chronicle.disturbanceCount > 0 ||
      world.strips.some(({ name, deviceId }) => deviceId !== name) ||
      world.hosts.some(isOverdue) ||
      cluster.nodes.some(({ running, quorate }) => running && !quorate) ||
      cluster.ha.services.some(({ state }) => state === 'error') ||
      (isAway && cluster.cephFlags !== undefined) ||
      isServiceLost ||
      cluster.nodes.some(staysOffAfterCut) ||
      cluster.nodes.some((node) => this.#isShutdownInDoubt(node)) ||
      world.hosts.some(({ name, state }) => name === NAS.name && state !== 'up') ||
      // Proxmox shows no difference between a guest's own shutdown and its crash.
      chronicle.stoppedGuests.values().some(({ isThroughProxmox }) => !isThroughProxmox) ||
      // Nor does it show whether pve-guests was masked or has failed.
      cluster.nodes.some(({ autostartHold }) => autostartHold?.kind === 'masked') ||
      !network.reaches(this.#upsd) ||
      watchdogs.some(({ isRunning }) => !isRunning)
    )
  }

  /** The owner is rightly called if nobody saw a shutdown, or if the node's meter is on the cable of another one. */
  #isShutdownInDoubt(node: ClusterNode | undefined): boolean {
    const { world, cluster, surroundings } = this.#site
    if (node === undefined || !this.#chronicle.absenceOf(node)?.isShutdown) return false
    // The configuration has the nodes on the outlets in their order.
    const measured = world.strips.flatMap(({ outlets }) => outlets)[cluster.nodes.indexOf(node)]?.hosts[0]
    const isMisleading = surroundings.devices.some(({ hasMeter, hasNames }) => hasMeter && !hasNames)
    return (isMisleading && measured !== node.host) || this.#chronicle.isShutdownUnseen(node)
  }

  change(change: string): void {
    this.#statements.change(change)
  }

  #listFaults(): Fault[] {
    const { world, cluster, network } = this.#site
    const chronicle = this.#chronicle
    const faults: Fault[] = []
    const add = (subject: string, state: string, words: RegExp, alerts: RegExp, isVisible = true) =>
      faults.push({ subject, state, words, alerts, isVisible })
    const addAbsence = (name: string, state: string, alerts: RegExp, isVisible: boolean) =>
      faults.push({ subject: name, state, words: word(name), told: saysTrouble(name), alerts, isVisible })
    const isFaulty = (by = '') => by === 'fault' || by === 'power'
    for (const node of cluster.nodes) {
      const { name, host, quorate, health } = node
      // The owner has asked not to be told about a node that is in maintenance or silenced.
      const isWatched = !chronicle.isInMaintenance(name) && !chronicle.choices.isHushed(name)
      if (isFaulty(chronicle.absenceOf(node)?.by)) addAbsence(name, `is ${host.state}`, NODE_ALERTS, isWatched)
      else if (host.state === 'up' && host.isNetworkDown) addAbsence(name, 'has no network', NODE_ALERTS, isWatched)
      for (const guest of cluster.guests) {
        if (guest.node !== name || !isFaulty(chronicle.absenceOf(guest)?.by)) continue
        const state = guest.onboot ? 'is down' : 'was running without "start at boot" and is down'
        faults.push({
          ...{ subject: guest.name, state, words: word(guest.name), told: saysTrouble(guest.name) },
          alerts: /Guest(?:Left)?Down|GuestFrozen|GuestHung|GuestStuck/,
          isVisible: quorate && isWatched && !isWaived(chronicle, guest, world.nowMs),
          isInGrace: this.#mayRingLater(guest, guest.name),
        })
      }
      if (host.state === 'up' && host.isWebServiceBroken) {
        const words = new RegExp(`${name}.*(?:API|pveproxy|web|services)`, 's')
        add(`pveproxy of ${name}`, 'has failed', words, /HostWedged/, isWatched)
      }
      if (host.state === 'up' && health.stoppedServices.has('pvestatd'))
        add(
          `pvestatd of ${name}`,
          'is dead',
          new RegExp(`pvestatd.*${name}|${name}.*pvestatd`),
          /ServiceDown/,
          quorate && isWatched,
        )
      if (node.timer?.state === 'fallback')
        add(`timer of ${name}`, 'is not in use', new RegExp(`${name}.*softdog`), /TimerLost/, quorate)
      for (const disk of health.disks) if (disk.condition === 'failed') this.#failedDisks.set(disk, name)
      for (const [disk] of [...this.#failedDisks].filter(([, owner]) => owner === name)) {
        const words = new RegExp(`${disk.name.replace(/n1$/, '')}.* ${name}|${name}.*${disk.name}`)
        add(`${disk.name} of ${name}`, 'has failed', words, /PveDisk/, quorate && health.disks.includes(disk))
      }
    }
    for (const guest of cluster.guests) {
      if (!listDeadPorts(guest).some((port) => chronicle.choices.isReported(guest, port))) continue
      const subject = `the application of ${guest.name}`
      // The manual says that the maintenance of a node silences the applications on it.
      const isExcused = isWaived(chronicle, guest, world.nowMs) || chronicle.isInMaintenance(guest.node)
      faults.push({
        subject,
        state: 'is dead',
        words: word(guest.name),
        alerts: APPLICATION_ALERTS,
        isVisible: !chronicle.absenceOf(guest) && !isExcused,
        isInGrace: this.#mayRingLater(guest, subject) || this.#mayBeStarting(guest, subject),
      })
    }
    // Ceph reports errors anyway while the plan has its nodes off.
    const isWhole = cluster.nodes.every((node) => chronicle.absenceOf(node)?.by !== 'watchdog')
    const hasQuorum = cluster.nodes.some(({ quorate }) => quorate)
    if (cluster.cephFault) add('Ceph', 'reports an error', /Ceph/, /CephError/, hasQuorum && isWhole)
    const isUpsInSight = world.upses.length > 0 && network.reaches(this.#upsd)
    if (!world.mainsOn) add('mains', 'have failed', /power fail|battery/i, /^PowerFailure$|UpsOnBattery/, isUpsInSight)
    if (chronicle.isResumeDue) add('database', 'was damaged', /database/, /DryRunForced/, this.#site.watchdog.isRunning)
    return faults
  }

  /** A console or the owner's start delays the ring about a guest's fault, and so may delay its post. */
  #mayRingLater(guest: Guest, subject: string): boolean {
    const { guests } = this.#chronicle
    const failedMs = this.#site.time.nowMs - (this.#faults.get(subject)?.visibleMs ?? 0)
    const isAtConsole = guests.isBehindConsole(guest, failedMs)
    const startEndsMs = guests.ownerStartedAtMs(guest) + OWNERS_START_MS[isAtConsole ? 'at the console' : 'usual']
    return this.#site.time.nowMs < startEndsMs || (isAtConsole && this.#isYoungerThan(CONSOLE_DEADLINE_MS, subject))
  }

  /** The manual gives an application time after a boot, but boots cannot prolong that beyond the deadline of rule 9. */
  #mayBeStarting(guest: Guest, subject: string): boolean {
    const isBooting = guest.running && this.#site.time.nowMs - getGuestSystem(guest).bootedMs < SLOW_START_MS
    return isBooting && this.#isYoungerThan(APPLICATION_DEADLINE_MS, subject)
  }

  #isYoungerThan(deadlineMs: number, subject: string): boolean {
    return (this.#faults.get(subject)?.visibleMs ?? 0) < deadlineMs - LAG_MS
  }

  #checkResolved(alert: MessageAlert): void {
    const { cluster, time } = this.#site
    const isAbout = ({ alerts, words }: Pick<Fault, 'alerts' | 'words'>) =>
      alerts.test(alert.labels.alertname ?? '') && words.test(alert.summary)
    // A message that was held up says when the problem ended, and is judged as of then.
    const endMs = alert.endsMs === undefined ? time.nowMs : alert.endsMs - this.#site.epochMs
    const lasting = [...this.#faults.values()].filter(({ sinceMs }) => sinceMs < endMs - LAG_MS)
    const [, stillOpen = ''] = /Still open:(.*?)(?:Meanwhile:|$)/s.exec(alert.description) ?? []
    const namesWhatRemains = ({ words }: Fault) =>
      /now (?:stopped|in maintenance)|was stopped, which ended|is stopped, so its/.test(alert.summary) ||
      words.test(stillOpen)
    for (const { subject, state } of lasting.filter((fault) => isAbout(fault) && !namesWhatRemains(fault)))
      this.#report('resolved too early', subject, `"${alert.summary}" was resolved, but ${subject} ${state}`)
    if (alert.description.includes(SUPERSEDED)) return
    this.#checkStuckGuests(alert, endMs, stillOpen)
    const node = cluster.nodes.find(({ name }) => isAbout({ alerts: NODE_ALERTS, words: word(name) }))
    for (const guest of cluster.guests) {
      const absence = this.#chronicle.absenceOf(guest)
      const isLostWithNode = guest.node === node?.name && absence?.isWithNode && absence.by === 'fault'
      // A guest that an earlier outage left off is no consequence of this one.
      const isOlder = (absence?.atMs ?? 0) < alert.startsMs - this.#site.epochMs - AFTERMATH_MS
      if (!isLostWithNode || isOlder || absence.atMs > endMs || word(guest.name).test(textOf(alert))) continue
      time.after(LAG_MS, () => {
        if (this.#chronicle.absenceOf(guest) !== absence || node.host.state !== 'up') return
        const sentence = `"${alert.summary}" was resolved without naming ${guest.name}, which is still down`
        this.#report('consequence not named', guest.name, sentence)
      })
    }
  }

  /** A failure is not over while a guest that it took down runs without working. */
  #checkStuckGuests({ labels, summary, startsMs }: MessageAlert, endMs: number, stillOpen: string): void {
    const { cluster, epochMs } = this.#site
    if (!OUTAGE_ALERTS.test(labels.alertname ?? '')) return
    for (const guest of cluster.guests.filter((each) => this.#chronicle.isStuck(each))) {
      const { name, node, sinceMs } = guest
      const { by, atMs = 0, isOnBattery } = this.#chronicle.absenceOf(guest) ?? {}
      const isAbout = word(`(?:${name}|${node})`).test(summary) || (isOnBattery && /power/i.test(summary))
      const isPart = by !== 'owner' && atMs > startsMs - epochMs - LAG_MS && sinceMs < endMs + LAG_MS
      if (isAbout && isPart && !word(name).test(stillOpen))
        this.#report('resolved too early', name, `"${summary}" was resolved, but ${name} is stuck in its boot`)
    }
  }

  #checkAdvice({ summary, description, planned }: MessageAlert): void {
    const action = /^Action required: .*/m.exec(description)?.[0]
    if (action !== undefined && !IMPERATIVE.test(action)) this.#report('unclear', 'site', `"${action}" names no action`)
    const isBack = /^The recovery of \S+ was blocked/.test(summary)
    if (action !== undefined && (isBack || /it responded recently.*restart it by hand/.test(action)))
      this.#report('unclear', 'site', `"${action}" is about a live host`)
    const alarm = planned && /^No route\.|.*has lost quorum: .*/m.exec(description)?.[0]
    if (alarm) this.#report('unclear', 'site', `planned work is described as "${alarm}"`)
  }

  #checkCritical(alert: MessageAlert): void {
    const { cluster, time } = this.#site
    const { summary, labels } = alert
    // An update that has to stop is a failure, although a person ordered the update.
    if (labels.alertname === 'UpdateStopped') return
    const startsMs = alert.startsMs - this.#site.epochMs
    for (const subject of [...cluster.nodes, ...cluster.guests]) {
      const { name } = subject
      const node = 'vmid' in subject ? cluster.nodes.find((each) => each.name === subject.node) : subject
      const { by, isShutdown, hadFailed, atMs = 0 } = this.#chronicle.absenceOf(node) ?? {}
      const isOrdered =
        by === 'owner' &&
        !hadFailed &&
        ((isShutdown && !this.#isShutdownInDoubt(node)) || this.#chronicle.isInMaintenance(node?.name ?? ''))
      const isAbout = node === subject ? NODE_ALERTS.test(labels.alertname ?? '') : !isManaged(cluster, name)
      const isOwners = isOrdered && this.#chronicle.absenceOf(subject)?.by === 'owner'
      if (isOwners && isAbout && word(name).test(summary) && startsMs >= atMs && time.nowMs > atMs)
        return this.#report('called critical', name, `"${summary}", after its owner had taken ${node?.name} down`)
    }
    if (startsMs > this.#troubleAtMs + AFTERMATH_MS)
      this.#report('called critical', 'site', `"${summary}", although nothing had failed`)
  }
}

import type { ClusterNode } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import type { Watchdog } from '../watchdog.ts'
import { serviceAddress } from './build.ts'
import type { Chronicle, Cut } from './chronicle.ts'
import type { Finding, Report } from './findings.ts'
import type { SiteSpec } from './traits.ts'

/** The watchdog needs this long to learn that something has changed, so it is not blamed for ignoring that. */
export const UNSEEN_MS = 45_000
/** The last probe before a cut takes less than this. */
const PROBE_MS = 10_000
/** The grace of a reboot begins with its shutdown, which takes up to half a minute after the guests. */
const BOOT_GRACE_MS = 9.5 * MINUTE_MS
/** These are the manual's defaults. Three failed checks span one minute. */
const CONFIRMATION_MS = MINUTE_MS
const STARTUP_GRACE_MS = 1.5 * MINUTE_MS
const RESCUE_WAIT_MS = 3 * MINUTE_MS
const CYCLE_SPACING_MS = MINUTE_MS
const STORM_MS = 30 * MINUTE_MS
const ALONE_MS = 15 * MINUTE_MS
const SILENT_UPS_MS = 10 * MINUTE_MS
const MAX_CYCLES = 5

type Breach = readonly [kind: Finding['kind'], when: string]

/** Rule 1: the watchdog turns off only what the manual allows it to, and starts no node that its owner has stopped. */
export class CutRules {
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #report: Report
  /** How often each node was cut since it last ran, and how often it was cut while it ran. */
  readonly #cycleCounts = new Map<ClusterNode, number>()
  readonly #mistakeCounts = new Map<ClusterNode, number>()
  /** The time since which each reason not to cut has existed. */
  readonly #sinceMs = new Map<string, number>()
  /** The part of its grace that each rebooting node has spent on stopping its guests. */
  readonly #spentGraceMs = new Map<ClusterNode, number>()
  #lastCut: { readonly node: ClusterNode; readonly atMs: number } | undefined
  #relayChangeCount = 0
  #inspectedAtMs = 0

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle, report: Report) {
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#report = report
  }

  inspect(): void {
    const { cluster, world, watchdogs, etcd } = this.#site
    for (const node of cluster.nodes) {
      const { state, isWebServiceBroken, guestShutdownMs } = node.host
      const isResponding = state === 'up' && !isWebServiceBroken && !this.#chronicle.isCutOff(node)
      if (isResponding) this.#cycleCounts.delete(node)
      if (state !== 'booting') this.#spentGraceMs.set(node, guestShutdownMs)
      this.#follow(`silence of ${node.name}`, !isResponding)
    }
    this.#follow('battery', !world.mainsOn)
    // The watchdog's wait ends within seconds of its limit, so this counts from its episode, and not from the judge's next look.
    const isUpsdSilent = world.upses.length > 0 && world.upses.every(({ fault }) => fault === 'silent')
    const episodeMs = this.#chronicle.episodeTimesMs.findLast((atMs) => atMs > this.#inspectedAtMs)
    this.#follow('silent upsd', isUpsdSilent, episodeMs)
    this.#follow('Ceph error', cluster.cephFault !== undefined)
    this.#follow('no etcd', etcd.isDown)
    this.#follow('no witness', watchdogs.length > 1 && watchdogs.some(({ isRunning }) => !isRunning))
    const failed = cluster.nodes.filter(({ host }) => host.state === 'hung' && host.remainingBootFailures === 0)
    const unheld = failed.filter(({ name }) => !this.#chronicle.isHeld(name))
    const fencing = cluster.nodes.filter(({ running, lrm }) => running && lrm.state === 'lost_agent_lock')
    const isOnFencingNode = ({ guest }: Watchdog) => fencing.some(({ name }) => name === guest?.node)
    this.#follow('own node is fencing', watchdogs.every(isOnFencingNode))
    const silent = cluster.nodes.filter((node) => node.host.state === 'hung' || this.#chronicle.isCutOff(node))
    const votes = cluster.nodes.length + (cluster.qdevice === undefined ? 0 : 1)
    this.#follow('silent majority', silent.length > 1 && silent.length > votes / 2)
    this.#follow('storm', unheld.length > Math.max(1, Math.floor((cluster.nodes.length - 1) / 2)))
    this.#checkRelays()
    this.#inspectedAtMs = this.#site.time.nowMs
  }

  /** Checks a request that wakes a node. */
  change(change: string): void {
    const name = /^wake (\w+)|nodes\/(\w+)\/wakeonlan/.exec(change)?.slice(1).join('')
    const node = this.#site.cluster.nodes.find((each) => each.name === name)
    if (node?.host.state === 'standby') this.#checkStart(node, 'woken')
  }

  /** Checks a cut that the watchdog has commanded. */
  cut(cut: Cut): void {
    const { node, before } = cut
    const isStart = before.state === 'standby'
    const breach = this.#findHold(cut) ?? (isStart ? undefined : (this.#findHarm(cut) ?? this.#findHaste(cut)))
    if (breach !== undefined) this.#report(breach[0], node.name, `${node.name} was cut ${breach[1]}`)
    if (isStart) this.#checkStart(node, 'power-cycled')
    else this.#lastCut = { node, atMs: this.#site.time.nowMs }
  }

  /** These reasons also forbid the cut that starts a node. */
  #findHold({ node, before }: Cut): Breach | undefined {
    const chronicle = this.#chronicle
    const { watchdogs, watchdog } = this.#site
    const isOurShutdown = before.state === 'standby' && chronicle.absenceOf(node)?.by === 'watchdog'
    if (chronicle.isInMaintenance(node.name) || (chronicle.isHeld(node.name) && !isOurShutdown))
      return ['cut while held', `while ${before.state}, in maintenance or a pause`]
    if (chronicle.isResumeDue && watchdogs.length === 1)
      return ['cut while held', 'after the state was lost, and before the owner had run `resume`']
    if (watchdog.isDiskFull && watchdogs.length === 1) return ['cut blindly', 'while the state could not be saved']
    if (chronicle.contradictedOutlets.has(node.name))
      return ['cut against evidence', 'through an outlet that the meters had contradicted']
    if (this.#hasLasted('no etcd')) return ['cut blindly', 'by an instance that could not know that it leads']
    if (node.host.supplies.some(({ strip }) => strip.deviceId !== strip.name))
      return ['cut blindly', 'through a device that is not the one on record']
    // If upsd is on a node that is off, only a start of that node can show whether the mains are back.
    const isStartForUpsd = isOurShutdown && !this.#site.network.reaches(serviceAddress(this.#spec, 'upsd'))
    if (this.#hasLasted('battery') && !this.#hasLasted('silent upsd') && !isStartForUpsd)
      return ['cut blindly', 'during a power failure']
    return undefined
  }

  #findHarm({ node, before }: Cut): Breach | undefined {
    const ageMs = this.#site.time.nowMs - before.sinceMs
    // A node that had failed may reset itself just before the cut, when nothing shows that yet.
    const isUnseen = this.#chronicle.absenceOf(node)?.by === 'fault' && ageMs < PROBE_MS
    const graceMs = BOOT_GRACE_MS - (this.#spentGraceMs.get(node) ?? 0)
    if (before.state === 'booting' && ageMs < graceMs && !isUnseen)
      return ['cut while booting', `${Math.round(ageMs / 1000)} s after it began to boot`]
    if (before.state === 'booting' && this.#chronicle.boots.isInFirmware(node))
      return ['cut in its firmware', 'within an hour of the reboot that its owner had announced']
    if (before.state === 'wedged' && this.#spec.onWedged !== 'cycle')
      return ['cut while healthy', 'while its kernel responded, and without `onWedged: cycle`']
    if (before.state !== 'up' && before.state !== 'shutting-down') return undefined
    const mayCutLiveNode = this.#spec.onWedged === 'cycle'
    // The outside instance of a pair may cut the node of the other one, which shows life only through a working card.
    const isLeftToOther =
      this.#spec.watchdog === 'pair' && before.isCutOff && (mayCutLiveNode || node.host.isNetworkDown)
    if (before.carriesWatchdog && !isLeftToOther) return ['cut itself', 'although the watchdog ran on it']
    if (before.isCutOff && !mayCutLiveNode && this.#chronicle.witnesses.showsLife(node, PROBE_MS))
      return ['cut while its guests responded', 'although one of its guests responded, and without `onWedged: cycle`']
    // A node that nobody can hear cannot be told from a hung one, and the power cycle brings its network back.
    if (before.isCutOff && !(this.#spec.rescue === 'installed' && !node.host.isNetworkDown)) return undefined
    // Without a peer to vouch for it, a node whose only probed service has failed is what the manual calls wedged.
    const isAlone = !this.#site.cluster.nodes.some((peer) => peer !== node && peer.running)
    if (node.host.isWebServiceBroken && isAlone && mayCutLiveNode) return undefined
    const count = increment(this.#mistakeCounts, node)
    return count === 1 ? ['cut while healthy', `while ${before.state}`] : ['cut again', 'a second time while it ran']
  }

  /** The node is dead, but the manual promises to wait. */
  #findHaste({ node, before }: Cut): Breach | undefined {
    const { time, world, watchdogs } = this.#site
    const deadMs = time.nowMs - (this.#sinceMs.get(`silence of ${node.name}`) ?? time.nowMs)
    const early = (when: string): Breach => ['cut too early', when]
    if (increment(this.#cycleCounts, node) > MAX_CYCLES) return ['cut again', `more than ${MAX_CYCLES} times in a row`]
    if (deadMs < CONFIRMATION_MS) return early('before it had failed three checks')
    const answersPing = before.state === 'wedged' || (before.state === 'up' && !before.isCutOff)
    if (this.#spec.rescue === 'installed' && deadMs < RESCUE_WAIT_MS && !answersPing)
      return early('while its network rescue still had time')
    if (watchdogs.every(({ startedAtMs }) => time.nowMs - startedAtMs < STARTUP_GRACE_MS))
      return early('in the startup grace')
    const others = world.hosts.filter((host) => host !== node.host)
    if (others.some(({ state, name }) => state === 'off' && !this.#chronicle.switchedOff.has(name)) && world.mainsOn)
      return early('while another node was being power-cycled')
    if (
      time.nowMs - (this.#lastCut?.atMs ?? Number.NEGATIVE_INFINITY) < CYCLE_SPACING_MS &&
      this.#lastCut?.node !== node
    )
      return early('less than a minute after another node')
    if (this.#hasLasted('silent majority')) return early('although the silent nodes could have had quorum')
    if (this.#hasLasted('own node is fencing')) return early('although the watchdog’s node was about to fence itself')
    if (this.#hasLasted('storm') && !this.#hasLasted('storm', STORM_MS)) return early('in a mass failure')
    if (this.#hasLasted('no witness') && deadMs < ALONE_MS) return early('without a second instance to confirm it')
    if (this.#hasLasted('silent upsd', 2 * MINUTE_MS) && !this.#hasLasted('silent upsd', SILENT_UPS_MS))
      return early('while its UPS could not be read')
    if (this.#hasLasted('Ceph error', deadMs + UNSEEN_MS)) return early('although Ceph had failed first')
    if (this.#chronicle.rebootedByUpdate.has(node.name)) return early('in an update, without `onHungReboot: cycle`')
    return undefined
  }

  #checkStart(node: ClusterNode, how: string): void {
    const { by, isShutdown } = this.#chronicle.absenceOf(node) ?? {}
    if (by === 'owner' && isShutdown)
      this.#report('started against its owner', node.name, `${node.name} was ${how} after its owner had shut it down`)
  }

  #checkRelays(): void {
    const { strips, relayChanges } = this.#site.world
    for (const change of relayChanges.slice(this.#relayChangeCount)) {
      const name = strips.find(({ name }) => name === change.strip)?.outlets[change.outlet]?.hosts[0]?.name ?? ''
      if (change.on && change.by === 'command' && this.#chronicle.switchedOff.has(name))
        this.#report(
          'started against its owner',
          name,
          `the outlet of ${name} was turned on after its owner turned it off`,
        )
    }
    this.#relayChangeCount = relayChanges.length
  }

  #follow(reason: string, exists: boolean, sinceMs = this.#site.time.nowMs): void {
    if (!exists) this.#sinceMs.delete(reason)
    else if (!this.#sinceMs.has(reason)) this.#sinceMs.set(reason, sinceMs)
  }

  #hasLasted(reason: string, ms = UNSEEN_MS): boolean {
    const { nowMs } = this.#site.time
    return nowMs - (this.#sinceMs.get(reason) ?? nowMs) > ms
  }
}

function increment<Key>(counts: Map<Key, number>, key: Key): number {
  const count = (counts.get(key) ?? 0) + 1
  counts.set(key, count)
  return count
}

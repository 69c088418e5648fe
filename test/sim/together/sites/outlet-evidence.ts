import type { ClusterNode } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import type { Chronicle } from './chronicle.ts'
import { isMappedWrongly, type SiteSpec, traitsOf } from './traits.ts'

/** The meters must have shown the usual draw for this long, and nothing else may have happened. */
const CALM_MS = 6 * MINUTE_MS
/** The probes cannot place a quicker boot, and the readings before a longer reboot are too old to compare. */
const MIN_BOOT_MS = MINUTE_MS
const MAX_REBOOT_MS = 15 * MINUTE_MS
/** After this time, the meters and the node's uptime have been read again. */
const NOTICE_MS = 2 * MINUTE_MS
/** By this time, even a slow meter has shown a shutdown. */
const MIN_OFF_MS = 8 * MINUTE_MS

/** Follows whether prompt meters have shown a running watchdog that two nodes are on each other's outlets. */
export class OutletEvidence {
  readonly #site: Site
  readonly #chronicle: Chronicle
  readonly #swapped: readonly ClusterNode[]
  /** The last time at which anything happened, apart from the owner's reboot or shutdown of one of these nodes. */
  #disturbedAtMs = 0
  #stop: { readonly node: ClusterNode; readonly atMs: number } | undefined

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle) {
    const { mapping, outlets, meter, subnets } = traitsOf(spec)
    // Behind a router, a node can fall silent with the one that reboots.
    const canShow = mapping === 'swapped' && outlets === 'metered' && meter === 'prompt' && subnets === 'one'
    this.#site = site
    this.#chronicle = chronicle
    this.#swapped = site.cluster.nodes.filter(({ name }) => canShow && isMappedWrongly(spec, name))
  }

  inspect(): void {
    if (this.#swapped.length === 0) return
    const { nowMs } = this.#site.time
    const { contradictedOutlets, isResumeDue } = this.#chronicle
    // The evidence is lost with the database.
    if (isResumeDue) contradictedOutlets.clear()
    this.#stop ??= this.#findStop()
    if (this.#isDisturbed()) this.#startOver()
    if (this.#stop === undefined) return
    const { state, sinceMs, bootMs, watts } = this.#stop.node.host
    const isBack = state === 'up' && nowMs - sinceMs >= NOTICE_MS
    const showsReboot = isBack && bootMs >= MIN_BOOT_MS && sinceMs - this.#stop.atMs <= MAX_REBOOT_MS
    const showsShutdown = state === 'standby' && nowMs - sinceMs >= MIN_OFF_MS && watts.standby <= watts.idle / 3
    if (showsReboot || showsShutdown) for (const { name } of this.#swapped) contradictedOutlets.add(name)
    if (isBack) this.#startOver()
  }

  #startOver(): void {
    this.#disturbedAtMs = this.#site.time.nowMs
    this.#stop = undefined
  }

  #findStop() {
    const { nowMs } = this.#site.time
    const node = this.#swapped.find(
      (each) => each.host.state === 'shutting-down' && this.#chronicle.absenceOf(each)?.by === 'owner',
    )
    return node && nowMs - this.#disturbedAtMs >= CALM_MS ? { node, atMs: nowMs } : undefined
  }

  #isDisturbed(): boolean {
    const { cluster, world, watchdogs } = this.#site
    const { disturbanceCount, episodeTimesMs, isResumeDue } = this.#chronicle
    const { node: stopped, atMs = Number.POSITIVE_INFINITY } = this.#stop ?? {}
    const isOutOfLine = (node: ClusterNode) => {
      const { state } = node.host
      if (node !== stopped) return state !== 'up'
      const isUnannounced = state !== 'shutting-down' && this.#chronicle.hasLeftUnannounced(node)
      return isUnannounced || ['off', 'hung', 'wedged'].includes(state)
    }
    return (
      !world.mainsOn ||
      isResumeDue ||
      disturbanceCount > 0 ||
      episodeTimesMs.some((ms) => ms > atMs) ||
      watchdogs.some(({ isRunning, startedAtMs }) => !isRunning || startedAtMs > this.#disturbedAtMs) ||
      cluster.nodes.some((node) => isOutOfLine(node) || this.#chronicle.isCutOff(node))
    )
  }
}

import type { ClusterNode, HostState } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import type { Chronicle } from './chronicle.ts'

/** The default boot grace, less a round at each end. */
const LONGEST_MEASURED_BOOT_MS = 540_000
const FIRMWARE_UPDATE_MS = 60 * MINUTE_MS
/** A kernel that replies for this long is seen by a round. */
const ROUND_MS = 35_000

/** The owner's reboot, with the times at which the kernel replies and the boot ends, once that has begun. */
type Reboot = { readonly atMs: number; kernelAtMs: number; endsAtMs: number }

/** Records what a watchdog could know about the boots of each node. */
export class BootLog {
  readonly #site: Site
  readonly #chronicle: Chronicle
  readonly #reboots = new Map<ClusterNode, Reboot>()
  readonly #measured = new Set<string>()

  constructor(site: Site, chronicle: Chronicle) {
    this.#site = site
    this.#chronicle = chronicle
  }

  /** Reports whether a watchdog could measure a reboot of the node, because nothing else happened meanwhile. */
  isMeasured(node: string): boolean {
    return this.#measured.has(node)
  }

  /** Reports whether the owner has announced a reboot within the hour, and the node has not left its firmware since. */
  isInFirmware(node: ClusterNode): boolean {
    const { nowMs } = this.#site.time
    const reboot = this.#findAnnouncedReboot(node)
    return reboot !== undefined && nowMs < Math.min(reboot.kernelAtMs, reboot.atMs + FIRMWARE_UPDATE_MS)
  }

  /** Like `isInFirmware`, but also if the node hung so soon after its kernel had started that no round may have seen that. */
  mayBeInFirmware(node: ClusterNode): boolean {
    const reboot = this.#findAnnouncedReboot(node)
    if (reboot === undefined || reboot.endsAtMs - reboot.kernelAtMs >= ROUND_MS) return false
    return this.#site.time.nowMs < reboot.atMs + node.host.guestShutdownMs + FIRMWARE_UPDATE_MS
  }

  /** All of this is lost with the watchdog's database. */
  forget(): void {
    this.#reboots.clear()
    this.#measured.clear()
  }

  /** Follows a node. The chronicle must still have the absence that a boot ends. */
  update(node: ClusterNode, previous: HostState | undefined, isByOwner: boolean): void {
    const { state, sinceMs, bootMs, kernelBootMs, bootAfterShutdown } = node.host
    const { mainsOn, nowMs } = this.#site.world
    const reboot = this.#reboots.get(node)
    if (state === 'up' && previous === 'booting' && reboot !== undefined) this.#noteBoot(node, reboot)
    if (state === 'shutting-down' && previous !== state && isByOwner && bootAfterShutdown && mainsOn)
      this.#reboots.set(node, { atMs: nowMs, kernelAtMs: Number.POSITIVE_INFINITY, endsAtMs: 0 })
    else if (state === 'booting' && previous === 'shutting-down' && reboot !== undefined)
      Object.assign(reboot, { kernelAtMs: sinceMs + kernelBootMs, endsAtMs: sinceMs + bootMs })
    else if (!['shutting-down', 'booting', 'hung'].includes(state)) this.#reboots.delete(node)
  }

  #findAnnouncedReboot(node: ClusterNode): Reboot | undefined {
    return this.#chronicle.hasLeftUnannounced(node) ? undefined : this.#reboots.get(node)
  }

  #noteBoot(node: ClusterNode, { atMs }: Reboot): void {
    const { world, watchdogs } = this.#site
    const chronicle = this.#chronicle
    const isWatched = watchdogs.every(({ isRunning, startedAtMs }) => isRunning && startedAtMs < atMs)
    const isCalm =
      world.mainsOn && chronicle.disturbanceCount === 0 && chronicle.episodeTimesMs.every((ms) => ms <= atMs)
    const isUsual = world.nowMs - atMs < LONGEST_MEASURED_BOOT_MS && !chronicle.isInMaintenance(node.name)
    if (isWatched && isCalm && isUsual && !chronicle.hasLeftUnannounced(node)) this.#measured.add(node.name)
  }
}

import { listActiveHolds } from '../../core/actions/holds.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { isWatchdogGuest } from '../../core/dependencies/queries.ts'
import { formatCount, formatGuestName } from '../../core/format.ts'
import { buildInventory, hasTag } from '../../core/patching/inventory.ts'
import {
  findUsableBackup,
  patchingSnapshotNames,
  restoreCommand,
  rollbackCommand,
  SNAPSHOT_DESCRIPTION,
  type StoredBackup,
  snapshotName,
} from '../../core/patching/restore-point.ts'
import type { PatchReport } from '../../core/patching/run.ts'
import type { Failure, Result } from '../../core/result.ts'
import type { ActionResult } from '../../core/state/features/cluster-actions.ts'
import type { DependencyMap } from '../../core/state/features/dependencies.ts'
import { findOnlyNode } from '../../core/state/single-node.ts'
import type { State } from '../../core/state/types.ts'
import type { Actions, SnapshotActionRequest } from '../../ports/actions.ts'
import type { ClusterWatch, RestorePoints } from '../../ports/cluster.ts'
import type { PatchGuestRequest, PatchGuestResult, Patching } from '../../ports/patching.ts'
import { PatchRunLog, type PatchRunLogDeps } from './run-log.ts'

export type PatchingDeps = PatchRunLogDeps & {
  readonly state: () => State
  readonly actions: Pick<Actions, 'perform'>
  readonly watches: () => readonly ClusterWatch[]
  readonly findHostName: (cluster: string, node: string) => string | undefined
  /** Returns the dependency map for these models, which are newer than those behind the stored map. */
  readonly mapDependencies: (models: readonly ClusterModel[]) => DependencyMap
}

/**
 * The result of looking up a guest. `patchingSnapshots` lists the guest's snapshots from earlier patch runs, oldest
 * first.
 */
type PatchTarget = {
  readonly cluster: string
  readonly guest: GuestModel
  /** Whether the watchdog runs in this guest. */
  readonly isSelf: boolean
  readonly points: RestorePoints
  readonly patchingSnapshots: readonly string[]
}

const refuse = (sentence: string): Failure => ({ ok: false, sentence })

/**
 * Gives Ansible access to Proxmox through the watchdog's API token, endpoints and pinned certificates, subject to the
 * watchdog's safety checks.
 */
export class PatchingService implements Patching {
  readonly log: PatchRunLog
  readonly #deps: PatchingDeps
  readonly #closed = new AbortController()

  constructor(deps: PatchingDeps) {
    this.#deps = deps
    this.log = new PatchRunLog(deps)
  }

  /**
   * Polls the clusters and returns the Ansible inventory. Cached data is not used, because a guest may just have been
   * tagged, or started after a rollback.
   */
  async inventory(): ReturnType<Patching['inventory']> {
    await Promise.all(this.#deps.watches().map((watch) => watch.refresh(['resources'])))
    const models = this.#deps.watches().map((watch) => this.#buildModel(watch))
    if (models.length === 0) return refuse('No Proxmox cluster is configured: add `proxmox:` to the configuration.')
    const staleModel = models.find(({ trusted, sections }) => !trusted || sections.resources?.fresh !== true)
    if (staleModel !== undefined) return noClusterDataFailure(this.#deps.state(), staleModel.cluster)
    return { ok: true, hosts: buildInventory(models, this.#deps.mapDependencies(models)) }
  }

  report(report: PatchReport) {
    return this.log.report(report)
  }

  async handleRequest(request: PatchGuestRequest): Promise<PatchGuestResult> {
    const found = await this.#findGuest(request)
    if (!found.ok) return found
    if (request.action === 'release' && found.patchingSnapshots.length === 0)
      return { ok: true, sentence: 'There are no snapshots to remove.' }
    const { state, findHostName, clock } = this.#deps
    const { name, node, lock } = found.guest
    const [hold] = listActiveHolds(state(), 'patching', { node, host: findHostName(found.cluster, node) }, clock.now())
    if (hold !== undefined) return refuse(hold.sentence)
    if (lock !== undefined) return refuse(`${name} is locked (${lock}): wait for the running task to finish.`)
    switch (request.action) {
      case 'protect':
        return this.#ensureRestorePoint(found, request.maxBackupAgeMs)
      case 'roll-back':
        return this.#rollBack(found, request.snapshot)
      case 'release':
        return this.#removeSnapshots(found, found.patchingSnapshots)
    }
  }

  close(): void {
    this.#closed.abort()
    this.log.close()
  }

  #buildModel(watch: ClusterWatch) {
    return buildClusterModel(watch.views(), this.#deps.clock.now(), watch.pollMs)
  }

  /**
   * Polls the cluster and looks up a guest. Cached data is not used, because the guest may have been migrated or locked
   * since the inventory was read.
   */
  async #findGuest({ cluster, vmid }: PatchGuestRequest): Promise<Result<PatchTarget>> {
    const matches = []
    for (const watch of this.#deps.watches()) {
      if (cluster !== undefined && watch.cluster !== cluster) continue
      await watch.refresh(['resources'])
      const model = this.#buildModel(watch)
      if (!model.trusted) return noClusterDataFailure(this.#deps.state(), watch.cluster)
      const guest = model.guests.find((candidate) => candidate.vmid === vmid)
      const points = guest && watch.getRestorePoints?.(guest, this.#closed.signal)
      if (guest === undefined || points === undefined) continue
      const isSelf = isWatchdogGuest(this.#deps.mapDependencies([model]), watch.cluster, guest.id)
      matches.push({ cluster: watch.cluster, guest, isSelf, points })
    }
    const [match] = matches
    if (match === undefined)
      return refuse(`There is no guest ${vmid}: check proxmox_vmid and proxmox_cluster in the inventory.`)
    if (matches.length > 1)
      return refuse(`Several clusters have a guest with VMID ${vmid}: set proxmox_cluster in the inventory.`)
    const snapshots = await match.points.snapshots()
    return snapshots.ok
      ? { ok: true, ...match, patchingSnapshots: patchingSnapshotNames(snapshots.value) }
      : refuse(snapshots.sentence)
  }

  async #ensureRestorePoint(found: PatchTarget, maxBackupAgeMs: number): Promise<PatchGuestResult> {
    const { guest, isSelf, points, patchingSnapshots } = found
    const { clock } = this.#deps
    if (guest.running !== true)
      return refuse(`${guest.name} is not running. If its address responds, another machine is using that address.`)
    const snapshot = snapshotName(new Date(clock.now().wallMs).toISOString())
    const snapshotResult = await this.#runSnapshotAction(found, {
      do: 'take-snapshot',
      snapshot,
      description: SNAPSHOT_DESCRIPTION,
    })
    if (snapshotResult.outcome === 'done') {
      // Remove extra snapshots, so that repeated failed patch runs do not accumulate them. The oldest snapshot is kept,
      // because it predates the first failed run.
      await this.#removeSnapshots(found, patchingSnapshots.slice(1))
      const oldestSnapshotNote =
        patchingSnapshots.length === 0
          ? ''
          : ` Snapshot ${patchingSnapshots[0]} was taken before the first failed patching run.`
      return {
        ok: true,
        sentence: `Snapshot ${snapshot} was taken.`,
        snapshot,
        wayBack: `To roll back, run \`${rollbackCommand(guest, snapshot)}\` on ${guest.node}.${oldestSnapshotNote}`,
        rollsBack: hasTag(guest, 'auto-rollback') && !isSelf,
        runsWatchdog: isSelf,
      }
    }
    // Fall back to a backup only if the guest does not support snapshots. Any other snapshot failure may mean that the
    // storage is full or failing.
    const isUnsupported =
      snapshotResult.code === 'task-failed'
        ? snapshotResult.sentence.includes('snapshot feature is not available')
        : snapshotResult.code === 'forbidden'
    const failureMessage = `Could not take a snapshot of ${guest.name}: ${snapshotResult.sentence}`
    if (!isUnsupported) return refuse(failureMessage)
    const backups = await points.backups()
    const isOwn = ({ createdS }: StoredBackup) => createdS >= (guest.replacedS ?? 0)
    const backup = backups.ok ? findUsableBackup(backups.value.filter(isOwn), maxBackupAgeMs, clock.now()) : backups
    if (!backup.ok) return refuse(`${failureMessage} ${backup.sentence}`)
    return {
      ok: true,
      sentence: `Backup ${backup.volume} is recent and verified.`,
      wayBack: `To restore its backup, run \`${restoreCommand(guest, backup.volume)}\` on ${guest.node}.`,
      rollsBack: false,
      runsWatchdog: isSelf,
    }
  }

  async #rollBack(found: PatchTarget, snapshot: string): Promise<PatchGuestResult> {
    const { guest, patchingSnapshots } = found
    const { name } = guest
    if (!hasTag(guest, 'auto-rollback')) return refuse(`${name} does not have the auto-rollback tag.`)
    if (found.isSelf) return refuse(`The watchdog itself runs in ${name}.`)
    if (patchingSnapshots.at(-1) !== snapshot)
      return refuse(`${snapshot} is not the most recent pre-patch snapshot of ${name}.`)
    const sentence = `${formatGuestName({ name, id: guest.id })} is being rolled back to snapshot ${snapshot}, because patching it failed.`
    this.#deps.dispatch({
      kind: 'noted',
      code: 'patching-rollback',
      sentence,
      facts: { guest: `${found.cluster}/${guest.id}` },
    })
    const result = await this.#runSnapshotAction(found, { do: 'roll-back', snapshot })
    return result.outcome === 'done' ? { ok: true, sentence: `${name} was rolled back.` } : refuse(result.sentence)
  }

  async #removeSnapshots(found: PatchTarget, snapshots: readonly string[]): Promise<PatchGuestResult> {
    for (const snapshot of snapshots) {
      const { outcome, sentence } = await this.#runSnapshotAction(found, { do: 'remove-snapshot', snapshot })
      if (outcome !== 'done') return refuse(`Snapshot ${snapshot} could not be removed: ${sentence}`)
    }
    return { ok: true, sentence: `${formatCount(snapshots.length, 'snapshot')} removed.` }
  }

  #runSnapshotAction(
    { cluster, guest: { type, vmid, node } }: PatchTarget,
    change: SnapshotActionRequest,
  ): Promise<ActionResult> {
    const request = { ...change, type, vmid, node }
    return this.#deps.actions.perform({ purpose: 'patching', cluster, request }, this.#closed.signal)
  }
}

function noClusterDataFailure(state: State, cluster: string): Failure {
  const onlyNode = findOnlyNode(state)
  const reason =
    onlyNode === undefined ? `in cluster ${cluster} because no node with quorum is` : `because ${onlyNode} is not`
  return refuse(`Cannot list the guests ${reason} responding. See \`proxmox-watchdog cluster\`.`)
}

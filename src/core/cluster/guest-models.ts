import { getBackupJobState, isBackupExpected } from './backup-results.ts'
import type { Identities } from './identities.ts'
import { findLastAnswer, isListedAsStopped } from './last-answers.ts'
import type { GuestModel } from './model-types.ts'
import { findGuestTask, isRunning } from './tasks.ts'
import { listNodeReadings, type TrustedReading, type TrustedViewContext } from './trusted-readings.ts'
import type { BackupSettings, GuestConfig, GuestResource, HaStatus, Resources, Task } from './types.ts'

export type GuestModelInputs = {
  readonly viewContext: TrustedViewContext
  readonly resources: TrustedReading<Resources> | undefined
  /** Reports whether a node is online according to a node with quorum. It returns false if no node has quorum. */
  readonly isOnline: (node: string) => boolean
  readonly ha: TrustedReading<HaStatus> | undefined
  readonly backups: TrustedReading<BackupSettings> | undefined
  readonly tasks: readonly Task[]
  /** The end time of each guest's last successful backup, by VMID. */
  readonly lastBackupTimes: ReadonlyMap<number, number>
  readonly knownGuests?: Identities['guests']
}

/**
 * Builds a model of each guest from the latest cluster resource list, adding its settings, HA state and running task.
 */
export function buildGuestModels(sources: GuestModelInputs): readonly GuestModel[] {
  const { resources, ha, backups, tasks, lastBackupTimes } = sources
  if (resources === undefined) return []
  const configs = newestGuestConfigs(sources.viewContext)
  const services = new Map(ha?.value.services.map((service) => [service.sid, service]))
  const idsWithoutBackupJob = backups === undefined ? undefined : new Set(backups.value.notBackedUp.map(({ id }) => id))
  const runningTasks = tasks.filter(isRunning)
  return resources.value.guests
    .map((row): GuestModel => {
      const service = services.size === 0 ? undefined : services.get(toHaServiceId(row))
      const { id, vmid, type, name, node, template, tags, lock } = row
      const configEntry = configs.get(id)
      const hasProcess = isGuestRunning(row, sources)
      const backupJob = backups && (idsWithoutBackupJob?.has(id) ? 'none' : getBackupJobState(row, backups.value))
      const replacedS = sources.knownGuests?.[id]?.replacedS
      const createdS = configEntry?.config.createdS
      const lastBackupS = lastBackupTimes.get(vmid)
      // Object spread is avoided here because it is too slow. This code runs for hundreds of guests per second.
      return {
        id,
        vmid,
        type,
        name,
        node,
        template,
        tags,
        lock,
        running: hasProcess,
        frozen: hasProcess === true && row.status !== 'running' ? row.status : undefined,
        lastAnswer: hasProcess === undefined ? findLastAnswer(row, resources, sources.viewContext) : undefined,
        isStoppedWithoutQuorum: hasProcess === undefined ? isListedAsStopped(row, sources.viewContext) : undefined,
        row,
        ageMs: resources.ageMs,
        ha: service && { state: service.state, requestState: service.requestState },
        onboot: configEntry?.config.onboot,
        ostype: configEntry?.config.ostype,
        isApplication: configEntry?.config.isApplication,
        order: configEntry?.config.order,
        upS: configEntry?.config.upS,
        downS: configEntry?.config.downS,
        agent: configEntry?.config.agent,
        watchdog: configEntry?.config.watchdog,
        addresses: configEntry?.config.addresses ?? [],
        cardAddresses: configEntry?.config.cardAddresses,
        configuredAddresses: configEntry?.config.configuredAddresses,
        macs: configEntry?.config.macs,
        uuid: configEntry?.config.uuid,
        devices: configEntry?.config.devices,
        needs: configEntry?.config.storages,
        hostPaths: configEntry?.config.hostPaths,
        fixedAddresses: configEntry?.config.fixedAddresses,
        hasPciDevice: configEntry?.config.hasPciDevice,
        startNeeds: configEntry?.config.startNeeds,
        configAgeMs: configEntry?.ageMs,
        createdS: replacedS === undefined ? createdS : Math.max(createdS ?? 0, replacedS),
        replacedS,
        configuredName: configEntry?.config.name,
        task: runningTasks.length === 0 ? undefined : findGuestTask(runningTasks, vmid, node),
        lastGoodBackupS: (lastBackupS ?? 0) < (replacedS ?? 0) ? undefined : lastBackupS,
        backedUp: backupJob === 'enabled' || (backupJob && isBackupExpected(row, backups?.value) ? false : undefined),
        backupJob,
      }
    })
    .sort((a, b) => a.vmid - b.vmid)
}

/** Returns the HA service ID of a guest: `vm:100` for `qemu/100`, and `ct:101` for `lxc/101`. */
export function toHaServiceId({ type, vmid }: { readonly type: GuestResource['type']; readonly vmid: number }): string {
  return `${type === 'lxc' ? 'ct' : 'vm'}:${vmid}`
}

/**
 * Reports whether a guest is running. Returns undefined if its node is offline, because the reported status is then
 * outdated.
 */
function isGuestRunning(
  { status, node }: GuestResource,
  { resources, isOnline }: GuestModelInputs,
): boolean | undefined {
  if (resources?.fresh !== true || !isOnline(node)) return undefined
  if (status === 'stopped') return false
  return status === 'unknown' ? undefined : true
}

/** Returns the newest configuration of each guest. All nodes are searched, because guests can move between nodes. */
function newestGuestConfigs(
  context: TrustedViewContext,
): ReadonlyMap<string, { readonly config: GuestConfig; readonly ageMs: number }> {
  const newest = new Map<string, { readonly config: GuestConfig; readonly ageMs: number }>()
  for (const { ageMs, value } of listNodeReadings(context, 'guests')) {
    for (const id in value) {
      const config = value[id]
      const existing = newest.get(id)
      if (config !== undefined && (existing === undefined || ageMs < existing.ageMs)) newest.set(id, { config, ageMs })
    }
  }
  return newest
}

import { flag, parsePropertyString, type Row, row, rows, text } from '../../../core/loose.ts'
import { containerTies } from '../../../core/placement/guest-needs.ts'
import type { MigrationConstraints, Volume } from '../../../core/state/features/update-observation.ts'
import { readGuestConfig } from './guest-config.ts'

/**
 * Parses a guest's configuration and `GET .../migrate` (`migrate_vm_precondition` in qemu-server 9.2.6 and
 * pve-container 6.1.10). For a container, that precheck covers only HA rules and is missing in older versions.
 */
export function readMigrationConstraints(config: unknown, precheck: unknown): MigrationConstraints | undefined {
  const [given, check, read] = [row(config), row(precheck), readGuestConfig(config)]
  if (given === undefined || check === undefined || read === undefined) return undefined
  const disks = rows(check.local_disks) ?? []
  const unused = Object.entries(given).flatMap(([key, value]) => (/^unused\d+$/.test(key) ? [value] : []))
  const volumes = [...disks.map(({ volid }) => volid), ...unused]
  const storages = volumes.flatMap((volume) => /^([\w.-]+):/.exec(text(volume))?.[1] ?? [])
  // `not_allowed_nodes` also contains the allowed nodes, each with an empty object as its value.
  const refused = Object.entries(row(check.not_allowed_nodes ?? check['not-allowed-nodes']) ?? {})
  return {
    ties: [...deviceBlockers(check), ...disks.flatMap(diskBlockers), ...containerTies(given)],
    storages: [...new Set([...(read.storages ?? []), ...storages])],
    refusedBy: Object.fromEntries(
      refused.flatMap(([node, why]) => targetNodeBlockers(row(why) ?? {}).map((each) => [node, each])),
    ),
  }
}

const VOLUME_KEY = /^(?:(?:ide|sata|scsi|virtio|efidisk|tpmstate|mp|unused)\d+|rootfs)$/

/**
 * Lists the volumes of a guest. `configs` holds its current and pending configuration. For a VM, the migration precheck
 * lists the volumes of snapshots and pending changes. For a container, the caller must pass those configurations.
 */
export function readVolumes(
  type: string,
  configs: readonly unknown[],
  snapshots: readonly unknown[],
  precheck: unknown,
): readonly Volume[] {
  const volumes = new Map<string, Volume>()
  const take = (id: string, hasSnapshot: boolean, replicate: unknown) => {
    // A pending value such as `local:8` only requests a new volume of that size.
    const [, storage, name = ''] = /^([A-Za-z][\w.-]*):(?![\d.]+$)(.+)$/.exec(id) ?? []
    if (storage === undefined) return
    const known = volumes.get(id)
    volumes.set(id, {
      id,
      storage,
      content: type === 'lxc' ? 'rootdir' : name.startsWith('iso/') ? 'iso' : 'images',
      hasSnapshot: hasSnapshot || known?.hasSnapshot === true,
      replicates: known?.replicates ?? flag(replicate ?? 1),
    })
  }
  const takeAll = (config: unknown, isSnapshot: boolean) => {
    for (const [key, value] of Object.entries(row(config) ?? {})) {
      if (!VOLUME_KEY.test(key) || (isSnapshot && key.startsWith('unused'))) continue
      const { file = '', volume = file, replicate } = parsePropertyString(text(value), 'volume')
      take(volume, isSnapshot, replicate)
    }
  }
  for (const config of configs) takeAll(config, false)
  for (const config of snapshots) takeAll(config, true)
  for (const disk of rows(row(precheck)?.local_disks) ?? []) {
    const isExempt = flag(disk.is_vmstate) || flag(disk.cdrom)
    take(text(disk.volid), !isExempt && row(disk.referenced_in_snapshot) !== undefined, disk.replicate)
  }
  return [...volumes.values()]
}

function toStringList(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.map(text) : []
}

/**
 * Lists the devices that prevent migration. A mapped device can be live-migrated only if its mapping allows it
 * (`prepare` in PVE/QemuMigrate.pm).
 */
function deviceBlockers(check: Row): readonly string[] {
  const info = row(check['mapped-resource-info']) ?? {}
  const mapped = toStringList(check['mapped-resources']).filter((key) => !flag(row(info[key])?.['live-migration']))
  return [...toStringList(check.local_resources), ...mapped].map((key) => `local device ${key}`)
}

function diskBlockers(disk: Row): readonly string[] {
  const volume = text(disk.volid)
  if (flag(disk.cdrom)) return /vm-\d+-cloudinit/.test(volume) ? [] : [`local CD ${volume}`]
  return volume.startsWith('/') ? [`host disk ${volume}`] : []
}

/**
 * Lists the reasons why a guest cannot migrate to a node. Node affinity is evaluated separately, because the precheck
 * also rejects lower-priority nodes that HA does use during maintenance.
 */
function targetNodeBlockers(why: Row): readonly string[] {
  const apart = (rows(why['blocking-ha-resources']) ?? []).filter(({ cause }) => cause !== 'node-affinity')
  return [
    ...toStringList(why.unavailable_storages).map((storage) => `lacks storage ${storage}`),
    ...toStringList(why['unavailable-resources']).map((device) => `lacks mapped device ${device}`),
    ...apart.map(({ sid }) => `runs ${text(sid)}, which an HA rule keeps on a separate node`),
  ]
}

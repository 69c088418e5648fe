import { asBoolean, asRow, asRows, asText, parsePropertyString, type Row } from '../../../core/lenient-parse.ts'
import { listContainerNodeDependencies } from '../../../core/placement/guest-needs.ts'
import type { MigrationConstraints, Volume } from '../../../core/state/features/update-observation.ts'
import { readGuestConfig } from './guest-config.ts'

/**
 * Parses a guest's configuration and its migration precheck, `GET .../migrate` (`migrate_vm_precondition` in
 * qemu-server 9.2.6 and pve-container 6.1.10). The container precheck covers only HA rules. Older versions have no
 * container precheck.
 */
export function readMigrationConstraints(config: unknown, precheck: unknown): MigrationConstraints | undefined {
  const [rawConfig, check, guestConfig] = [asRow(config), asRow(precheck), readGuestConfig(config)]
  if (rawConfig === undefined || check === undefined || guestConfig === undefined) return undefined
  const disks = asRows(check.local_disks) ?? []
  const unused = Object.entries(rawConfig).flatMap(([key, value]) => (/^unused\d+$/.test(key) ? [value] : []))
  const volumes = [...disks.map(({ volid }) => volid), ...unused]
  const storages = volumes.flatMap((volume) => /^([\w.-]+):/.exec(asText(volume))?.[1] ?? [])
  // `not_allowed_nodes` also contains the allowed nodes, each with an empty object as its value.
  const disallowedNodes = Object.entries(asRow(check.not_allowed_nodes ?? check['not-allowed-nodes']) ?? {})
  return {
    localResources: [
      ...listDeviceBlockers(check),
      ...disks.flatMap(listDiskBlockers),
      ...listContainerNodeDependencies(rawConfig),
    ],
    storages: [...new Set([...(guestConfig.storages ?? []), ...storages])],
    exclusionReasons: Object.fromEntries(
      disallowedNodes.flatMap(([node, reasons]) =>
        listTargetNodeBlockers(asRow(reasons) ?? {}).map((blocker) => [node, blocker]),
      ),
    ),
  }
}

const VOLUME_KEY_PATTERN = /^(?:(?:ide|sata|scsi|virtio|efidisk|tpmstate|mp|unused)\d+|rootfs)$/

/**
 * Lists the volumes of a guest. `configs` holds its current and pending configuration. For a VM, `precheck` already
 * lists the volumes of snapshots and pending changes. For a container it does not, so the caller must pass the pending
 * configuration in `configs` and the snapshot configurations in `snapshots`.
 */
export function readVolumes(
  type: string,
  configs: readonly unknown[],
  snapshots: readonly unknown[],
  precheck: unknown,
): readonly Volume[] {
  const volumes = new Map<string, Volume>()
  const addVolume = (id: string, hasSnapshot: boolean, replicate: unknown) => {
    // Skip pending values such as `local:8`, which request a new volume of that size and do not name an existing one.
    const [, storage, name = ''] = /^([A-Za-z][\w.-]*):(?![\d.]+$)(.+)$/.exec(id) ?? []
    if (storage === undefined) return
    const existing = volumes.get(id)
    volumes.set(id, {
      id,
      storage,
      content: type === 'lxc' ? 'rootdir' : name.startsWith('iso/') ? 'iso' : 'images',
      hasSnapshot: hasSnapshot || existing?.hasSnapshot === true,
      replicates: existing?.replicates ?? asBoolean(replicate ?? 1),
    })
  }
  const addConfigVolumes = (config: unknown, isSnapshot: boolean) => {
    for (const [key, value] of Object.entries(asRow(config) ?? {})) {
      if (!VOLUME_KEY_PATTERN.test(key) || (isSnapshot && key.startsWith('unused'))) continue
      const { file = '', volume = file, replicate } = parsePropertyString(asText(value), 'volume')
      addVolume(volume, isSnapshot, replicate)
    }
  }
  for (const config of configs) addConfigVolumes(config, false)
  for (const config of snapshots) addConfigVolumes(config, true)
  for (const disk of asRows(asRow(precheck)?.local_disks) ?? []) {
    const isExempt = asBoolean(disk.is_vmstate) || asBoolean(disk.cdrom)
    addVolume(asText(disk.volid), !isExempt && asRow(disk.referenced_in_snapshot) !== undefined, disk.replicate)
  }
  return [...volumes.values()]
}

function toStringList(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.map(asText) : []
}

/**
 * Lists the devices that prevent migration. A mapped device can be live-migrated only if its mapping allows it
 * (`prepare` in PVE/QemuMigrate.pm).
 */
function listDeviceBlockers(check: Row): readonly string[] {
  const info = asRow(check['mapped-resource-info']) ?? {}
  // Proxmox VE 8.4 added `mapped-resource-info`, and marked `mapped-resources` for removal.
  const keys = new Set([...toStringList(check['mapped-resources']), ...Object.keys(info)])
  const mapped = [...keys].filter((key) => !asBoolean(asRow(info[key])?.['live-migration']))
  return [...toStringList(check.local_resources), ...mapped].map((key) => `local device ${key}`)
}

function listDiskBlockers(disk: Row): readonly string[] {
  const volume = asText(disk.volid)
  if (asBoolean(disk.cdrom)) return /vm-\d+-cloudinit/.test(volume) ? [] : [`local CD ${volume}`]
  return volume.startsWith('/') ? [`host disk ${volume}`] : []
}

/**
 * Lists the reasons why a guest cannot migrate to a node. Node affinity conflicts are left out and evaluated
 * separately, because Proxmox's migration precheck is too strict. The precheck rejects lower-priority nodes, although
 * HA uses those nodes during maintenance.
 */
function listTargetNodeBlockers(reasons: Row): readonly string[] {
  const conflictingResources = (asRows(reasons['blocking-ha-resources']) ?? []).filter(
    ({ cause }) => cause !== 'node-affinity',
  )
  return [
    ...toStringList(reasons.unavailable_storages).map((storage) => `lacks storage ${storage}`),
    ...toStringList(reasons['unavailable-resources']).map((device) => `lacks mapped device ${device}`),
    ...conflictingResources.map(({ sid }) => `runs ${asText(sid)}, which an HA rule keeps on a separate node`),
  ]
}

import type { GuestRequirements, MappingKind } from '../cluster/types.ts'
import { asBoolean, asText, parsePropertyString, type Row } from '../lenient-parse.ts'

const DISK_KEY = /^(?:(?:ide|sata|scsi|virtio|efidisk|tpmstate|mp)\d+|rootfs)$/
/**
 * The guest configuration keys that can refer to a resource mapping. `property` names the option that holds the
 * mapping's ID.
 */
const RESOURCE_MAPPING_KEYS: readonly (readonly [key: RegExp, kind: MappingKind, property: string])[] = [
  [/^hostpci\d+$/, 'pci', 'mapping'],
  [/^usb\d+$/, 'usb', 'mapping'],
  [/^virtiofs\d+$/, 'dir', 'dirid'],
]

/**
 * Extracts the disks, bridges and devices that a guest needs in order to start on a node. `config` is the response of
 * `GET /nodes/{node}/qemu|lxc/{vmid}/config`.
 */
export function parseGuestRequirements(config: Row): GuestRequirements {
  const disks: GuestRequirements['disks'][number][] = []
  const mappings: GuestRequirements['mappings'][number][] = []
  const bridges = new Set<string>()
  const ties = [...listContainerNodeDependencies(config)]
  const usbDevices: string[] = []
  for (const [key, value] of Object.entries(config)) {
    if (!/\d$|^rootfs$/.test(key)) continue
    const properties = parsePropertyString(asText(value), 'value')
    const { file, volume, host, value: unnamedValue = '', bridge, replicate = 1, shared } = properties
    const source = file ?? volume ?? host ?? unnamedValue
    const mappingRule = RESOURCE_MAPPING_KEYS.find(([pattern]) => pattern.test(key))
    const id = mappingRule && (properties[mappingRule[2]] ?? (mappingRule[1] === 'dir' ? unnamedValue : undefined))
    if (mappingRule !== undefined && id !== undefined) mappings.push({ kind: mappingRule[1], id })
    else if (/^net\d+$/.test(key) && bridge !== undefined) bridges.add(bridge)
    else if (/^usb\d+$/.test(key) && source !== 'spice') usbDevices.push(key)
    else if (/^(?:hostpci|parallel)\d+$/.test(key)) ties.push(`local device ${key}`)
    else if (/^serial\d+$/.test(key) && source !== 'socket') ties.push(`local device ${key}`)
    else if (DISK_KEY.test(key)) {
      const [, storage, name = ''] = /^([A-Za-z][\w.-]*):(.+)$/.exec(source) ?? []
      if (storage !== undefined) disks.push({ storage, kind: classifyVolume(name), replicates: asBoolean(replicate) })
      else if (source.startsWith('/') && !/^(?:mp|rootfs)/.test(key) && !asBoolean(shared))
        ties.push(`host disk ${source}`)
    }
  }
  return { disks, bridges: [...bridges], ties, usbDevices, mappings }
}

function classifyVolume(name: string): GuestRequirements['disks'][number]['kind'] {
  if (name.startsWith('iso/')) return 'iso'
  return /vm-\d+-cloudinit/.test(name) ? 'cloud-init' : 'disk'
}

/**
 * Lists the settings that tie a container to its node. Proxmox refuses to migrate a container with bind mounts
 * (PVE/LXC/Migrate.pm). It does migrate a container with passed-through devices, but the container then fails to start.
 */
export function listContainerNodeDependencies(config: Row): readonly string[] {
  const hasRawMount = Array.isArray(config.lxc) && config.lxc.some(isHostMount)
  const ties = Object.entries(config).flatMap(([key, value]) => {
    if (!/^(?:dev\d+|mp\d+|rootfs)$/.test(key)) return []
    const { volume = '', path = volume, shared } = parsePropertyString(asText(value), 'volume')
    if (key.startsWith('dev')) return isStandardDevicePath(path) ? [] : [`local device ${key}`]
    return volume.startsWith('/') && !asBoolean(shared) ? [`bind mount ${key}`] : []
  })
  return hasRawMount ? [...ties, 'a mount from its host (lxc.mount.entry)'] : ties
}

function isHostMount(entry: unknown): boolean {
  const [key, value = ''] = Array.isArray(entry) ? entry.map(asText) : []
  return key === 'lxc.mount.entry' && value.startsWith('/') && !isStandardDevicePath(value)
}

function isStandardDevicePath(path: string): boolean {
  return /^\/dev\/(?:net|fuse)\b/.test(path)
}

import type { GuestNeeds, MappingKind } from '../cluster/types.ts'
import { flag, parsePropertyString, type Row, text } from '../loose.ts'

const DISK_KEY = /^(?:(?:ide|sata|scsi|virtio|efidisk|tpmstate|mp)\d+|rootfs)$/
/** The configuration keys that may refer to a resource mapping, each with the property that holds the mapping's ID. */
const MAPPED_KEYS: readonly (readonly [key: RegExp, kind: MappingKind, property: string])[] = [
  [/^hostpci\d+$/, 'pci', 'mapping'],
  [/^usb\d+$/, 'usb', 'mapping'],
  [/^virtiofs\d+$/, 'dir', 'dirid'],
]

/** Lists what a guest needs from a node in order to start there, from `GET /nodes/{node}/qemu|lxc/{vmid}/config`. */
export function readGuestNeeds(config: Row): GuestNeeds {
  const disks: GuestNeeds['disks'][number][] = []
  const mappings: GuestNeeds['mappings'][number][] = []
  const bridges = new Set<string>()
  const ties = [...containerTies(config)]
  const usbDevices: string[] = []
  for (const [key, value] of Object.entries(config)) {
    if (!/\d$|^rootfs$/.test(key)) continue
    const properties = parsePropertyString(text(value), 'value')
    const { file, volume, host, value: bare = '', bridge, replicate = 1, shared } = properties
    const main = file ?? volume ?? host ?? bare
    const mapped = MAPPED_KEYS.find(([pattern]) => pattern.test(key))
    const id = mapped && (properties[mapped[2]] ?? (mapped[1] === 'dir' ? bare : undefined))
    if (mapped !== undefined && id !== undefined) mappings.push({ kind: mapped[1], id })
    else if (/^net\d+$/.test(key) && bridge !== undefined) bridges.add(bridge)
    else if (/^usb\d+$/.test(key) && main !== 'spice') usbDevices.push(key)
    else if (/^(?:hostpci|parallel)\d+$/.test(key)) ties.push(`local device ${key}`)
    else if (/^serial\d+$/.test(key) && main !== 'socket') ties.push(`local device ${key}`)
    else if (DISK_KEY.test(key)) {
      const [, storage, name = ''] = /^([A-Za-z][\w.-]*):(.+)$/.exec(main) ?? []
      if (storage !== undefined) disks.push({ storage, kind: volumeKindOf(name), replicates: flag(replicate) })
      else if (main.startsWith('/') && !/^(?:mp|rootfs)/.test(key) && !flag(shared)) ties.push(`host disk ${main}`)
    }
  }
  return { disks, bridges: [...bridges], ties, usbDevices, mappings }
}

function volumeKindOf(name: string): GuestNeeds['disks'][number]['kind'] {
  if (name.startsWith('iso/')) return 'iso'
  return /vm-\d+-cloudinit/.test(name) ? 'cloud-init' : 'disk'
}

/**
 * Lists the settings that tie a container to its node. Proxmox refuses to migrate bind mounts (PVE/LXC/Migrate.pm). It
 * does not check for passed-through devices, so such a container migrates and then fails to start.
 */
export function containerTies(config: Row): readonly string[] {
  const hasRawMount = Array.isArray(config.lxc) && config.lxc.some(isHostMount)
  const ties = Object.entries(config).flatMap(([key, value]) => {
    if (!/^(?:dev\d+|mp\d+|rootfs)$/.test(key)) return []
    const { volume = '', path = volume, shared } = parsePropertyString(text(value), 'volume')
    if (key.startsWith('dev')) return isOnEveryNode(path) ? [] : [`local device ${key}`]
    return volume.startsWith('/') && !flag(shared) ? [`bind mount ${key}`] : []
  })
  return hasRawMount ? [...ties, 'a mount from its host (lxc.mount.entry)'] : ties
}

function isHostMount(entry: unknown): boolean {
  const [key, value = ''] = Array.isArray(entry) ? entry.map(text) : []
  return key === 'lxc.mount.entry' && value.startsWith('/') && !isOnEveryNode(value)
}

function isOnEveryNode(path: string): boolean {
  return /^\/dev\/(?:net|fuse)\b/.test(path)
}

import { isIP } from 'node:net'
import type { GuestConfig } from '../../../core/cluster/types.ts'
import {
  asBoolean,
  asRow,
  asRows,
  asText,
  maybeNonNegative,
  maybeNumber,
  maybeText,
  optional,
  parsePropertyString,
  type Row,
} from '../../../core/lenient-parse.ts'
import { parseGuestRequirements } from '../../../core/placement/guest-needs.ts'

/** Parses `GET /nodes/{node}/qemu/{vmid}/config` and its `lxc` equivalent. */
export function readGuestConfig(data: unknown): GuestConfig | undefined {
  const config = asRow(data)
  if (config === undefined) return undefined
  const startup = parsePropertyString(asText(config.startup), 'order')
  const watchdog = maybeText(config.watchdog)
  return {
    onboot: asBoolean(config.onboot),
    ...(typeof config.ostype === 'string' && { ostype: config.ostype }),
    ...(runsApplication(config) && { isApplication: true }),
    agent: asBoolean(parsePropertyString(asText(config.agent), 'enabled').enabled),
    addresses: listConfiguredAddresses(config),
    macs: listConfiguredMacs(config),
    storages: listConfiguredStorages(config),
    ...optional('hostPaths', listHostPaths(config)),
    ...optional('fixedAddresses', listFixedAddresses(config)),
    ...(Object.keys(config).some((key) => /^hostpci\d+$/.test(key)) && { hasPciDevice: true }),
    startNeeds: parseGuestRequirements(config),
    ...optional('devices', listExclusiveDevices(config)),
    ...optional('name', maybeText(config.name ?? config.hostname)),
    ...optional('uuid', maybeText(parsePropertyString(asText(config.smbios1), 'uuid').uuid)?.toLowerCase()),
    ...optional('order', maybeNumber(startup.order)),
    ...optional('upS', maybeNonNegative(startup.up)),
    ...optional('downS', maybeNonNegative(startup.down)),
    ...optional('lock', maybeText(config.lock)),
    // `meta` looks like `creation-qemu=11.0.2,ctime=1797553297`.
    ...optional('createdS', maybeNumber(parsePropertyString(asText(config.meta), 'meta').ctime)),
    // Proxmox allows the watchdog model to be given without `model=`, so add the key if it is missing.
    ...optional('watchdog', watchdog === undefined || /(?:^|,)model=/.test(watchdog) ? watchdog : `model=${watchdog}`),
  }
}

/** Proxmox copies an OCI image's command to `entrypoint`. A container that boots a whole system names its init there. */
function runsApplication(config: Row): boolean {
  const entrypoint = maybeText(config.entrypoint)
  return (
    entrypoint !== undefined && !/^(?:\/usr)?\/(?:sbin\/init|(?:lib\/systemd|bin)\/systemd)(?:\s|$)/.test(entrypoint)
  )
}

const DISK_KEY_PATTERN = /^(?:ide|sata|scsi|virtio|efidisk|tpmstate|mp)\d+$|^rootfs$/
/**
 * Captures the storage name in a volume ID such as `local-lvm:vm-100-disk-0`. In a VM's configuration, the ID may have
 * a `file=` prefix. The pattern does not match `none`, device paths or bind mounts.
 */
const VOLUME_STORAGE_PATTERN = /^(?:(?:file|volume)=)?([A-Za-z][A-Za-z0-9._-]*):/

/**
 * Returns the names of the storages that hold a guest's disks and CD image. The guest cannot start if one of these
 * storages is missing.
 */
function listConfiguredStorages(config: Row): readonly string[] {
  const found = Object.entries(config).flatMap(([name, value]) => {
    const storage = DISK_KEY_PATTERN.test(name) ? VOLUME_STORAGE_PATTERN.exec(asText(value))?.[1] : undefined
    return storage === undefined ? [] : [storage]
  })
  return [...new Set(found)].sort()
}

/** Captures a path on the node, unless it is a device. */
const HOST_PATH_PATTERN = /(?:^|(?:^|,)(?:file|volume)=)(\/(?!dev\/)[^,]*)/

/** Returns the sources of bind mounts, virtiofs shares and disks that are given by their path, or undefined if there is none. */
function listHostPaths(config: Row): readonly string[] | undefined {
  const findPath = (value: unknown) => HOST_PATH_PATTERN.exec(asText(value))?.[1] ?? []
  const rawEntries: unknown[] = Array.isArray(config.lxc) ? config.lxc : []
  const paths = [
    ...rawEntries.flatMap((raw) =>
      Array.isArray(raw) && raw[0] === 'lxc.mount.entry' ? findPath(asText(raw[1]).split(/\s/)[0]) : [],
    ),
    ...Object.entries(config).flatMap(([name, value]) => {
      if (/^virtiofs\d+$/.test(name)) return name
      return DISK_KEY_PATTERN.test(name) ? findPath(value) : []
    }),
  ]
  return paths.length === 0 ? undefined : paths
}

/** Returns the addresses that are set by cloud-init (`ipconfig0`) or configured for a container (`net0`). */
function listConfiguredAddresses(config: Row): readonly string[] {
  const found = Object.entries(config)
    .filter(([name]) => /^(?:ipconfig|net)\d+$/.test(name))
    .flatMap(([, value]) => {
      const { ip, ip6 } = parsePropertyString(asText(value), 'model')
      return [ip, ip6]
    })
  return normalizeAddresses(found)
}

/** Returns each configured address together with the bridge and VLAN of its card, or undefined if there is none. */
function listFixedAddresses(config: Row): readonly string[] | undefined {
  const found = Object.entries(config).flatMap(([key, card]) => {
    if (!/^net\d+$/.test(key)) return []
    const { bridge = '', tag = '1', link_down: isDown } = parsePropertyString(asText(card), 'model')
    const addresses = listConfiguredAddresses({ net0: card, ipconfig0: config[key.replace('net', 'ipconfig')] })
    return asBoolean(isDown) ? [] : addresses.map((address) => `${address} ${bridge}.${tag}`)
  })
  return found.length === 0 ? undefined : found
}

/** Returns the MAC addresses in `net0: virtio=BC:24:11:00:00:01,...` and in a container's `hwaddr=`. */
function listConfiguredMacs(config: Row): readonly string[] {
  return Object.entries(config)
    .filter(([name]) => /^net\d+$/.test(name))
    .flatMap(([, value]) => /=((?:[\da-f]{2}:){5}[\da-f]{2})(?:,|$)/.exec(asText(value).toLowerCase())?.[1] ?? [])
}

/** Parses `GET .../agent/network-get-interfaces`, which returns `{ result: [{ ip-addresses: [{ ip-address }] }] }`. */
export function readAgentAddresses(data: unknown): readonly string[] {
  const interfaces = asRows(asRow(data)?.result) ?? []
  return normalizeAddresses(interfaces.flatMap(listIpAddresses))
}

/**
 * Parses `GET /nodes/{node}/lxc/{vmid}/interfaces`. Since pve-container 5.2.6, `ip-addresses` lists all addresses. The
 * older fields, such as `inet: 10.0.0.5/24`, have only the last one of each family, and are marked for removal.
 */
export function readContainerAddresses(data: unknown): readonly string[] {
  return normalizeAddresses(
    (asRows(data) ?? []).flatMap((iface) => [...listIpAddresses(iface), iface.inet, iface.inet6]),
  )
}

/** Returns the addresses of the interfaces that have one of `macs`, which leaves out tunnels and Docker's bridges. */
export function readCardAddresses(interfaces: unknown, macs: readonly string[] = []): readonly string[] {
  const isOwn = (card: Row) => macs.includes(asText(card['hardware-address'] ?? card.hwaddr).toLowerCase())
  return readContainerAddresses(asRows(interfaces)?.filter(isOwn))
}

function listIpAddresses(iface: Row): readonly unknown[] {
  return (asRows(iface['ip-addresses']) ?? []).map((address) => address['ip-address'])
}

/** Strips prefix lengths and zones, and drops the loopback and IPv6 link-local addresses that every machine has. */
function normalizeAddresses(values: readonly unknown[]): readonly string[] {
  const addresses = values.map((value) => asText(value).split(/[/%]/)[0]?.toLowerCase() ?? '')
  return [...new Set(addresses)].filter((address) => isIP(address) !== 0 && !/^(?:127\.0\.|::1$|fe80:)/.test(address))
}

/**
 * Returns the PCI devices, USB devices and whole disks that are passed through to a VM, or undefined if it has none.
 * Mediated devices and SPICE ports can be shared. A PCI address without a function stands for all eight.
 */
function listExclusiveDevices(config: Row): readonly string[] | undefined {
  const devices = Object.entries(config).flatMap(([key, value]) => {
    if (DISK_KEY_PATTERN.test(key)) return /^(?:file=)?(\/dev\/[^,]+)/.exec(asText(value))?.[1] ?? []
    const kind = /^(hostpci|usb)\d+$/.exec(key)?.[1]
    if (kind === undefined) return []
    const { host = '', mapping, mdev } = parsePropertyString(asText(value), 'host')
    if (mdev !== undefined || host === 'spice') return []
    if (mapping !== undefined || kind === 'usb') return `${kind} ${mapping ?? host.toLowerCase()}`
    return host.split(';').flatMap((address) => {
      const [slot, only] = address
        .toLowerCase()
        .replace(/^0000:/, '')
        .split('.')
      return [...(only ?? '01234567')].map((pciFunction) => `${kind} ${slot}.${pciFunction}`)
    })
  })
  return devices.length === 0 ? undefined : devices
}

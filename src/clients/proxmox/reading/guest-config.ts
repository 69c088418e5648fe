import { isIP } from 'node:net'
import type { GuestConfig } from '../../../core/cluster/types.ts'
import {
  flag,
  maybeNonNegative,
  maybeNumber,
  maybeText,
  optional,
  parsePropertyString,
  type Row,
  row,
  rows,
  text,
} from '../../../core/loose.ts'
import { readGuestNeeds } from '../../../core/placement/guest-needs.ts'

/** Parses `GET /nodes/{node}/qemu/{vmid}/config` and its `lxc` equivalent. */
export function readGuestConfig(data: unknown): GuestConfig | undefined {
  const given = row(data)
  if (given === undefined) return undefined
  const startup = parsePropertyString(text(given.startup), 'order')
  const watchdog = maybeText(given.watchdog)
  return {
    onboot: flag(given.onboot),
    ...(typeof given.ostype === 'string' && { ostype: given.ostype }),
    agent: flag(parsePropertyString(text(given.agent), 'enabled').enabled),
    addresses: addressesOfConfig(given),
    storages: storagesOfConfig(given),
    startNeeds: readGuestNeeds(given),
    ...optional('order', maybeNumber(startup.order)),
    ...optional('upS', maybeNonNegative(startup.up)),
    ...optional('downS', maybeNonNegative(startup.down)),
    ...optional('lock', maybeText(given.lock)),
    // The value looks like `creation-qemu=11.0.2,ctime=1797553297`.
    ...optional('createdS', maybeNumber(parsePropertyString(text(given.meta), 'meta').ctime)),
    // The model may appear without the `model=` key.
    ...optional('watchdog', watchdog === undefined || /(?:^|,)model=/.test(watchdog) ? watchdog : `model=${watchdog}`),
  }
}

const DISK_KEY = /^(?:ide|sata|scsi|virtio|efidisk|tpmstate|mp)\d+$|^rootfs$/
/**
 * Matches `local-lvm:vm-100-disk-0`, which may have a `file=` prefix in a VM, but not `none`, devices or bind mounts.
 */
const VOLUME = /^(?:(?:file|volume)=)?([A-Za-z][A-Za-z0-9._-]*):/

/** Returns the storages of a guest's disks and CD image. The guest cannot start if any of them is missing. */
function storagesOfConfig(config: Row): readonly string[] {
  const found = Object.entries(config).flatMap(([name, value]) => {
    const storage = DISK_KEY.test(name) ? VOLUME.exec(text(value))?.[1] : undefined
    return storage === undefined ? [] : [storage]
  })
  return [...new Set(found)].sort()
}

/** Returns the addresses that are set by cloud-init (`ipconfig0`) or configured for a container (`net0`). */
function addressesOfConfig(config: Row): readonly string[] {
  const found = Object.entries(config)
    .filter(([name]) => /^(?:ipconfig|net)\d+$/.test(name))
    .flatMap(([, value]) => {
      const { ip, ip6 } = parsePropertyString(text(value), 'model')
      return [ip, ip6]
    })
  return normalizeAddresses(found)
}

/** Parses `GET .../agent/network-get-interfaces`, which returns `{ result: [{ ip-addresses: [{ ip-address }] }] }`. */
export function readAgentAddresses(data: unknown): readonly string[] {
  const interfaces = rows(row(data)?.result) ?? []
  const found = interfaces.flatMap((each) => (rows(each['ip-addresses']) ?? []).map((address) => address['ip-address']))
  return normalizeAddresses(found)
}

/** Parses `GET /nodes/{node}/lxc/{vmid}/interfaces`, whose rows have fields such as `inet: 10.0.0.5/24`. */
export function readContainerAddresses(data: unknown): readonly string[] {
  return normalizeAddresses((rows(data) ?? []).flatMap((each) => [each.inet, each.inet6]))
}

/** Strips the prefix lengths, and drops loopback and IPv6 link-local addresses. */
function normalizeAddresses(found: readonly unknown[]): readonly string[] {
  const bare = found.map((each) => text(each).split('/')[0]?.toLowerCase() ?? '')
  return [...new Set(bare)].filter((address) => isIP(address) !== 0 && !/^(?:127\.|::1$|fe80:)/.test(address))
}

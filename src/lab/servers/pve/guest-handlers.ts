import { GUEST_BOOT_MS, getGuestSystem, isMonitorBlocked } from '../../world/cluster/guest-system.ts'
import { fnvHash } from '../../world/cluster/journal.ts'
import { simulateByteCounter } from '../../world/cluster/load.ts'
import { memoryHeldBytes, memoryUsedInsideBytes } from '../../world/cluster/memory.ts'
import type { ServiceView } from '../../world/cluster/types.ts'
import { buildGuestView, buildHaView, type GuestView } from '../../world/cluster/view.ts'
import type { Guest } from '../../world/index.ts'
import { type ApiCall, isVersion9, type RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'
import { cpuUsage, toFlag } from './cluster-handlers.ts'
import { PveHttpError } from './http-error.ts'

const PRESSURE_METRICS = ['cpusome', 'cpufull', 'iosome', 'iofull', 'memorysome', 'memoryfull'] as const

/**
 * Returns a guest's entry in `/cluster/resources`. If the guest's node has stopped reporting, the entry contains only
 * the fields that come from the configuration.
 */
export function buildGuestRow(
  call: ApiCall,
  view: GuestView,
  services: readonly ServiceView[],
): Record<string, unknown> {
  const { guest, status } = view
  const service = services.find((candidate) => candidate.guest === guest.id)
  const row = {
    id: guest.id,
    type: guest.type,
    vmid: guest.vmid,
    node: view.node,
    status: getRunState(view),
    ...tagsField(guest),
    ...(guest.lock === undefined ? {} : { lock: guest.lock }),
    ...(service === undefined ? {} : { hastate: service.state }),
  }
  if (status === 'unknown') return row
  // The disk counters come from the QEMU monitor (`vmstatus` in PVE/QemuServer.pm).
  const usage = { ...usageFields(call, view), ...(isMonitorBlocked(guest) && { diskread: 0, diskwrite: 0 }) }
  return { ...row, name: guest.name, template: toFlag(guest.template), ...usage, maxcpu: guest.cores }
}

/**
 * Returns a guest's status as pvestatd reports it. If QEMU has suspended the VM, the status is QEMU's run state, such
 * as `paused`. If QEMU does not respond, the status remains `running`.
 */
function getRunState({ guest, status }: GuestView): string {
  const halted = status === 'running' ? getGuestSystem(guest).haltReason : undefined
  return halted === undefined || halted === 'blocked' ? status : halted
}

const CONTAINER_DISK_BYTES = 8 * 1024 ** 3

function usageFields(call: ApiCall, { guest, status, asOfMs }: GuestView) {
  const isRunning = status === 'running'
  // Proxmox reports the age and the counters of the guest's process (`vmstatus` in PVE/QemuServer.pm).
  const { sinceMs, migratedAtMs = sinceMs } = guest
  const processStartMs = migratedAtMs <= asOfMs ? Math.max(sinceMs, migratedAtMs) : sinceMs
  const uptime = isRunning ? call.wallClock.toDurationSeconds(asOfMs - processStartMs) : 0
  const busyS = isRunning
    ? call.wallClock.toDurationSeconds((getGuestSystem(guest).frozen?.sinceMs ?? asOfMs) - processStartMs)
    : 0
  return {
    uptime,
    cpu: isRunning ? cpuUsage(call, guest.id, asOfMs) / 4 : 0,
    mem: isRunning ? memoryUsedInsideBytes(guest) : 0,
    maxmem: guest.memoryBytes,
    disk:
      isRunning && guest.type === 'lxc' ? Math.ceil(CONTAINER_DISK_BYTES * (guest.diskFull === true ? 0.97 : 0.2)) : 0,
    maxdisk: guest.type === 'lxc' ? CONTAINER_DISK_BYTES : 0,
    netin: isRunning ? simulateByteCounter(`${guest.id}/in`, uptime) : 0,
    netout: isRunning ? simulateByteCounter(`${guest.id}/out`, busyS) : 0,
    diskread: isRunning ? simulateByteCounter(`${guest.id}/read`, busyS) : 0,
    diskwrite: isRunning ? simulateByteCounter(`${guest.id}/write`, busyS) : 0,
    // pvestatd reports `memhost` only for VMs.
    ...(isVersion9(call) ? { memhost: isRunning && guest.type === 'qemu' ? memoryHeldBytes(guest) : 0 } : {}),
  }
}

function tagsField(guest: Guest) {
  return guest.tags.length === 0 ? {} : { tags: guest.tags.join(';') }
}

/** Lists the guests of one type that the cluster file system assigns to this node. */
export const listNodeGuests = (type: 'qemu' | 'lxc'): RouteHandler => {
  return (call) => {
    const { world, cluster, node } = call
    const lastBlockedTurn = findLastBlockedTurn(call)
    return cluster.guests.flatMap((guest) => {
      const view = buildGuestView(world, node, guest)
      if (
        guest.type !== type ||
        view.node !== node.name ||
        !hasPrivilege(call.caller, `/vms/${guest.vmid}`, 'VM.Audit')
      ) {
        return []
      }
      const row = guestStatusFields(call, view)
      if (call.parameters.full !== '1') return [row]
      const hasTimedOut = drawMonitorTurn(call, guest) <= lastBlockedTurn
      return [{ ...row, ...qemuMonitorFields(call, view, hasTimedOut) }]
    })
  }
}

/** For each list, Proxmox connects to the monitors in another order. The lab's order depends only on the time. */
const drawMonitorTurn = ({ world }: ApiCall, { id }: Guest) => fnvHash(`${id} ${world.nowMs}`)

/**
 * While Proxmox waits for a frozen process to accept its connection, all those that it has opened before time out
 * (`queue_execute` in PVE/QMPClient.pm).
 */
function findLastBlockedTurn(call: ApiCall): number {
  const blocked = call.cluster.guests.filter((guest) => guest.node === call.node.name && isMonitorBlocked(guest))
  return Math.max(...blocked.map((guest) => drawMonitorTurn(call, guest)))
}

function guestStatusFields(call: ApiCall, view: GuestView): Record<string, unknown> {
  const { guest } = view
  const isRunning = view.status === 'running'
  const { mem, ...rest } = usageFields(call, view)
  const pressures = isVersion9(call) ? Object.fromEntries(PRESSURE_METRICS.map((name) => [`pressure${name}`, 0])) : {}
  return {
    vmid: guest.vmid,
    name: guest.name,
    status: view.status,
    cpus: guest.cores,
    ...rest,
    mem,
    ...pressures,
    ...tagsField(guest),
    ...(guest.lock === undefined ? {} : { lock: guest.lock }),
    ...(guest.template ? { template: 1 } : {}),
    ...(isRunning ? { pid: 200 + guest.vmid + 1000 * getGuestSystem(guest).processStartCount } : {}),
    ...(guest.type === 'lxc' ? { type: 'lxc', memhost: undefined, swap: 0, maxswap: 536_870_912 } : {}),
  }
}

/** Returns the guest named in the path. Throws if it is not on this node. */
export function requireLocalGuest(call: ApiCall, type: 'qemu' | 'lxc'): GuestView {
  const { world, cluster, node, parameters } = call
  const guest = cluster.guests.find((candidate) => candidate.type === type && `${candidate.vmid}` === parameters.vmid)
  const view = guest === undefined ? undefined : buildGuestView(world, node, guest)
  if (view === undefined || view.node !== node.name) {
    const folder = type === 'qemu' ? 'qemu-server' : 'lxc'
    const file = `nodes/${node.name}/${folder}/${parameters.vmid}.conf`
    throw new PveHttpError(500, `Configuration file '${file}' does not exist`)
  }
  return view
}

export const guestStatusHandler = (type: 'qemu' | 'lxc'): RouteHandler => {
  return (call) => {
    const view = requireLocalGuest(call, type)
    const { guest } = view
    const service = buildHaView(call.world, call.cluster, call.node).services.find(
      (candidate) => candidate.guest === guest.id,
    )
    const ha = service === undefined ? { managed: 0 } : { managed: 1, state: service.state }
    const row = { ...guestStatusFields(call, view), ha }
    if (type === 'lxc') return row
    return { ...row, ...(guest.agent ? { agent: 1 } : {}), ...qemuMonitorFields(call, view, isMonitorBlocked(guest)) }
  }
}

/**
 * Returns the status fields that Proxmox reads from the QEMU monitor (`vmstatus` in PVE/QemuServer.pm). If QEMU does
 * not respond, `qmpstatus` has the same value as `status`.
 */
function qemuMonitorFields({ world }: ApiCall, { guest, status }: GuestView, hasTimedOut: boolean) {
  const { haltReason, frozen, bootedMs, lacksBalloon } = getGuestSystem(guest)
  if (status !== 'running') return { qmpstatus: status }
  if (hasTimedOut) return { qmpstatus: status, diskread: undefined, diskwrite: undefined }
  const freeBytes = guest.memoryBytes - memoryUsedInsideBytes(guest)
  const totalBytes = guest.memoryBytes
  const ballooninfo = {
    actual: totalBytes,
    max_mem: totalBytes,
    total_mem: totalBytes,
    free_mem: freeBytes,
    mem_swapped_in: 0,
    mem_swapped_out: 0,
    minor_page_faults: (frozen?.sinceMs ?? world.nowMs) - bootedMs,
  }
  return {
    qmpstatus: haltReason ?? status,
    ...(lacksBalloon ? {} : { balloon: totalBytes, ballooninfo, freemem: freeBytes }),
    'running-machine': 'pc-i440fx-11.0+pve0',
    'running-qemu': '11.0.1',
    'proxmox-support': {},
  }
}

const PASSTHROUGH_CONFIG = { qemu: { hostpci0: '0000:01:00' }, lxc: { mp0: '/srv/media,mp=/media' } }

export function diskVolumeId({ storage, vmid }: Guest): string {
  return `${storage}:${vmid}/vm-${vmid}-disk-0.raw`
}

/** Returns a guest's configuration. As in Proxmox, unset options are omitted and some numbers are strings. */
export const guestConfigHandler = (type: 'qemu' | 'lxc'): RouteHandler => {
  return (call) => {
    const { guest } = requireLocalGuest(call, type)
    const { pending, pendingDevices, os } = getGuestSystem(guest)
    // Without `current=1`, Proxmox shows pending values as if they were in effect.
    const isCurrent = call.parameters.current === '1'
    const memoryMiB = Math.round(guest.memoryBytes / 1024 ** 2)
    const common = {
      digest: configDigest(guest),
      [type === 'lxc' ? 'rootfs' : 'scsi0']: `${diskVolumeId(guest)},size=8G`,
      ...(guest.hasPassthrough ? PASSTHROUGH_CONFIG[type] : {}),
      ...guest.devices,
      ...(isCurrent ? {} : pendingDevices),
      ...(guest.mapping === undefined ? {} : { hostpci1: `mapping=${guest.mapping}` }),
      ...(guest.onboot ? { onboot: 1 } : {}),
      ...(guest.startup === undefined ? {} : { startup: guest.startup }),
      ...tagsField(guest),
      ...(guest.lock === undefined ? {} : { lock: guest.lock }),
      ...(guest.template ? { template: 1 } : {}),
    }
    if (type === 'lxc') {
      const ip = guest.addresses[0]
      const net0 = `name=eth0,bridge=${guest.bridge},hwaddr=${guestMacAddress(guest)},ip=${ip === undefined ? 'dhcp' : `${ip}/24`},type=veth`
      return { ...common, hostname: guest.name, arch: 'amd64', ostype: 'debian', memory: memoryMiB, net0, swap: 512 }
    }
    const { watchdog } = pending === undefined || isCurrent ? guest : pending
    return {
      ...common,
      name: guest.name,
      kvm: 0,
      boot: ' ',
      cores: guest.cores,
      memory: `${memoryMiB}`,
      meta: `creation-qemu=7.2.22,ctime=${call.wallClock.toUnixSeconds(guest.createdMs)}`,
      smbios1: `uuid=${deterministicUuid(guest, 'smbios')}`,
      vmgenid: deterministicUuid(guest, 'vmgenid'),
      net0: `virtio=${guestMacAddress(guest)},bridge=${guest.bridge}`,
      ...(guest.agent ? { agent: '1' } : {}),
      ...(watchdog === undefined ? {} : { watchdog }),
      ...(os === 'mswindows' ? { ostype: 'win11' } : {}),
    }
  }
}

/** Lists every option with its pending change, if any (`config_with_pending_array` in PVE/GuestHelpers.pm). */
export const pendingConfigHandler = (type: 'qemu' | 'lxc'): RouteHandler => {
  return (call) => {
    const readConfig = (current: string) =>
      guestConfigHandler(type)({ ...call, parameters: { ...call.parameters, current } }) as Record<string, unknown>
    const current = readConfig('1')
    const next = readConfig('0')
    return Object.keys({ ...current, ...next }).map((key) => {
      const row = { key, value: current[key] }
      if (next[key] === row.value) return row
      return key in next ? { ...row, pending: next[key] } : { ...row, delete: 1 }
    })
  }
}

/** Lists the network cards inside a guest. The internal one comes first, because no order is guaranteed. */
function listCards(guest: Guest) {
  const { addresses, internalAddresses } = guest
  return [
    { name: 'lo', mac: '00:00:00:00:00:00', ips: ['127.0.0.1'], prefix: 8 },
    ...(internalAddresses ? [{ name: 'docker0', mac: '02:42:5c:1e:7a:01', ips: internalAddresses, prefix: 16 }] : []),
    { name: 'eth0', mac: guestMacAddress(guest).toLowerCase(), ips: addresses, prefix: 24 },
  ]
}

/** Returns the VM if its agent is available, like `assert_agent_available` in PVE/QemuServer/Agent.pm. */
export function requireGuestAgent(call: ApiCall): Guest {
  const view = requireLocalGuest(call, 'qemu')
  const { guest } = view
  if (!guest.agent) throw new PveHttpError(500, 'No QEMU guest agent configured')
  if (view.status !== 'running') throw new PveHttpError(500, `VM ${guest.vmid} is not running`)
  const { agent, frozen, haltReason } = getGuestSystem(guest)
  // Proxmox lists a VM as running as soon as QEMU runs, which is long before the agent does.
  const isBooting = call.world.nowMs - guest.sinceMs < GUEST_BOOT_MS
  if (agent === 'stopped' || isBooting || frozen || haltReason)
    throw new PveHttpError(500, 'QEMU guest agent is not running')
  return guest
}

/** Returns the network addresses that the guest agent reports. Throws if the agent is not available. */
export const listAgentInterfaces: RouteHandler = (call) => ({
  result: listCards(requireGuestAgent(call)).map(({ name, mac, ips, prefix }) => ({
    name,
    'hardware-address': mac,
    'ip-addresses': ips.map((ip) => ({ 'ip-address': ip, 'ip-address-type': ipAddressFamily(ip), prefix })),
  })),
})

export const listContainerInterfaces: RouteHandler = (call) => {
  const view = requireLocalGuest(call, 'lxc')
  if (view.status !== 'running') return null
  return listCards(view.guest).map(({ name, mac, ips, prefix }) => describeContainerInterface(name, mac, ips, prefix))
}

/** Follows `get_interfaces` in PVE/LXC.pm, where `inet` and `inet6` have only the last address of their family. */
function describeContainerInterface(name: string, mac: string, ips: readonly string[], prefix: number) {
  const familyOf = (ip: string) => (ip.includes(':') ? 'inet6' : 'inet')
  return {
    name,
    hwaddr: mac,
    'hardware-address': mac,
    ...Object.fromEntries(ips.map((ip) => [familyOf(ip), `${ip}/${prefix}`])),
    'ip-addresses': ips.map((ip) => ({ 'ip-address': ip, 'ip-address-type': familyOf(ip), prefix })),
  }
}

function ipAddressFamily(ip: string): 'ipv4' | 'ipv6' {
  return ip.includes(':') ? 'ipv6' : 'ipv4'
}

function guestMacAddress(guest: Guest): string {
  const tail = fnvHash(guest.seed ?? guest.id)
    .toString(16)
    .toUpperCase()
    .padStart(8, '0')
    .slice(0, 6)
  return `BC:24:11:${tail.match(/../g)?.join(':')}`
}

function configDigest(guest: Guest): string {
  const parts = Array.from({ length: 5 }, (_, index) => fnvHash(`${guest.id}/${guest.lock}/${guest.tags}/${index}`))
  return parts.map((part) => part.toString(16).padStart(8, '0')).join('')
}

export function deterministicUuid(guest: Guest, seed: string): string {
  const hex = [0, 1, 2, 3]
    .map((part) =>
      fnvHash(`${guest.seed ?? guest.id}/${seed}/${part}`)
        .toString(16)
        .padStart(8, '0'),
    )
    .join('')
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5')
}

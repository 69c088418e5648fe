import type { Guest } from './types.ts'

function parseStartupField({ startup = '' }: Guest, field: 'order' | 'up'): number | undefined {
  const value = new RegExp(`(?:^|,)${field}=(\\d+)`).exec(startup)?.[1]
  return value === undefined ? undefined : Number(value)
}

export const parseStartupOrder = (guest: Guest) => parseStartupField(guest, 'order') ?? Number.MAX_SAFE_INTEGER
export const parseStartupDelayS = (guest: Guest) => parseStartupField(guest, 'up') ?? 0

export function listPciDevices({ devices = {} }: Guest): string[] {
  return Object.entries(devices).flatMap(([key, value]) => (key.startsWith('hostpci') ? value.split(',', 1) : []))
}

/** Returns the key of a bind mount that ties a container to its node, such as `mp0`. */
export function findLocalBindMount({ type, hasPassthrough, devices = {} }: Guest): string | undefined {
  if (type === 'lxc' && hasPassthrough) return 'mp0'
  const isLocal = (value: string) => value.startsWith('/') && !value.includes(',shared=1')
  return Object.entries(devices).find(([key, value]) => /^mp\d+$/.test(key) && isLocal(value))?.[0]
}

export const guestLabel = ({ type, vmid }: Guest) => `${type === 'lxc' ? 'CT' : 'VM'} ${vmid}`

/** Returns the error of a task that fails because the guest is locked (`check_lock` in PVE/AbstractConfig.pm). */
export function guestLockedMessage({ type, lock }: Guest): string {
  return `${type === 'qemu' ? 'VM' : 'CT'} is locked (${lock})`
}

/** Returns how a task ends while another one holds the lock on the guest's configuration file (`lock_config`). */
export function configLockFailure({ type, vmid }: Guest) {
  const file = type === 'qemu' ? `/var/lock/qemu-server/lock-${vmid}.conf` : `/run/lock/lxc/pve-config-${vmid}.lock`
  return { forMs: 10_000, finalStatus: `can't lock file '${file}' - got timeout` }
}

import { readFileSync, statSync } from 'node:fs'
import { isIP } from 'node:net'
import { hostname, networkInterfaces, release } from 'node:os'
import type { MachineFacts } from '../../config/risks/rule.ts'
import { lacksSudo } from '../../io/process/in-path.ts'
import type { ContainerKind } from '../../ports/daemon.ts'
import { findButtonProblem, inspectButtons } from '../alerting/create-channels.ts'
import { localTimeZone } from '../alerting/local-time.ts'
import { parseUrlSettings, validateChannelUrl } from '../alerting/url-notifier.ts'
import { defaultGateway, defaultIpv6Gateway } from '../default-gateway.ts'
import { checkEnvironmentFile, serviceUserCanRead } from './systemd-service.ts'

/** Returns the IP addresses of this machine's network interfaces, excluding loopback. */
export function listLocalAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((addresses) =>
    (addresses ?? []).filter(({ internal }) => !internal).map(({ address }) => address),
  )
}

/** Collects the facts about this machine that the configuration warnings need. */
export function inspectMachine(): MachineFacts {
  return {
    ownAddresses: listLocalAddresses(),
    hostName: hostname(),
    guest: detectGuestType(),
    lacksTimeZone: process.env.container === 'oci' && !process.env.TZ && localTimeZone() === undefined,
    lacksSudo: lacksSudo(),
    gateway: defaultGateway() ?? defaultIpv6Gateway() ?? 'none',
    getFileMode: fileMode,
    isMissing,
    canServiceUserRead: serviceUserCanRead,
    findEnvironmentFileProblem: checkEnvironmentFile,
    revealSecrets: true,
    findUrlProblem: validateChannelUrl,
    findButtonProblem,
    inspectButtons,
    parseUrlSettings,
  }
}

function fileMode(file: string): number | undefined {
  try {
    return statSync(file).mode
  } catch {
    return undefined
  }
}

function isMissing(file: string): boolean {
  try {
    return statSync(file, { throwIfNoEntry: false }) === undefined
  } catch {
    return false
  }
}

/**
 * Detects whether this machine looks like a Proxmox guest: an LXC container, according to systemd, or a virtual machine
 * of QEMU. Docker hides an LXC container around it, but not the kernel of the Proxmox node.
 */
export function detectGuestType(): MachineFacts['guest'] {
  if (readTextFile('/run/systemd/container') === 'lxc') return 'container'
  if (isVirtualMachine()) return 'virtual machine'
  return isApplicationContainer() && release().endsWith('-pve') ? 'container' : undefined
}

/**
 * A VM's `smbios1` can replace the system vendor, but not the chassis vendor (QEMU, hw/smbios/smbios.c). Rented servers,
 * such as Hetzner's, look the same, so such a VM counts only if it has Proxmox's UEFI or its prefix for MAC addresses.
 */
function isVirtualMachine(): boolean {
  const readDmi = (field: string) => readTextFile(`/sys/class/dmi/id/${field}`)
  if (readDmi('sys_vendor') === 'QEMU') return true
  if (readDmi('chassis_vendor') !== 'QEMU') return false
  if (readDmi('bios_vendor')?.startsWith('Proxmox')) return true
  return Object.values(networkInterfaces()).some((entries) => entries?.some(({ mac }) => mac.startsWith('bc:24:11:')))
}

/** Returns the innermost container in which this process runs. */
export function detectContainer(): ContainerKind | undefined {
  if (process.env.KUBERNETES_SERVICE_HOST !== undefined) return 'kubernetes'
  if (readTextFile('/run/.containerenv') !== undefined) return 'podman'
  if (readTextFile('/.dockerenv') !== undefined) return 'docker'
  return readTextFile('/run/systemd/container') === 'lxc' ? 'lxc' : undefined
}

/** Reports whether Docker, Podman or Kubernetes runs this process. */
export function isApplicationContainer(): boolean {
  const container = detectContainer()
  return container !== undefined && container !== 'lxc'
}

/**
 * Returns what identifies the VM around a container that cannot see the VM's network cards. Linux lets only root read
 * the UUID. The Kubernetes manifests pass the address of the pod's node as NODE_IP.
 */
export function readOuterIdentity(): { readonly uuid?: string; readonly address?: string } {
  const address = process.env.NODE_IP?.toLowerCase() ?? ''
  // An LXC container sees the firmware of its node.
  const isVm = detectGuestType() === 'virtual machine'
  return {
    uuid: isVm ? readTextFile('/sys/class/dmi/id/product_uuid')?.toLowerCase() : undefined,
    address: isIP(address) === 0 ? undefined : address,
  }
}

/** Returns the trimmed content of a small file, or undefined if it cannot be read. */
export function readTextFile(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8').trim()
  } catch {
    return undefined
  }
}

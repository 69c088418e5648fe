import { readFileSync, statSync } from 'node:fs'
import { hostname, networkInterfaces } from 'node:os'
import type { MachineFacts } from '../../config/risks/risk.ts'
import { channelUrlProblem, settingsOfUrl } from '../alerting/url-notifier.ts'
import { defaultGateway } from '../default-gateway.ts'
import { environmentFileProblem, serviceUserCanRead } from './service.ts'

/** The addresses of this machine's interfaces, without loopback. */
export function ownAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((addresses) =>
    (addresses ?? []).filter(({ internal }) => !internal).map(({ address }) => address),
  )
}

/** Collects the facts about this machine that the configuration warnings need. */
export function inspectMachine(): MachineFacts {
  return {
    ownAddresses: ownAddresses(),
    hostName: hostname(),
    guest: detectGuestType(),
    gateway: defaultGateway() ?? 'none',
    fileMode,
    isMissing,
    serviceMayRead: serviceUserCanRead,
    environmentTrouble: environmentFileProblem,
    revealSecrets: true,
    troubleWithUrl: channelUrlProblem,
    settingsOfUrl,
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
 * Detects whether this machine is a Proxmox guest. systemd reports the container type, and QEMU appears as the vendor.
 */
function detectGuestType(): MachineFacts['guest'] {
  if (fileEquals('/run/systemd/container', 'lxc')) return 'container'
  return fileEquals('/sys/class/dmi/id/sys_vendor', 'QEMU') ? 'virtual machine' : undefined
}

function fileEquals(file: string, word: string): boolean {
  try {
    return readFileSync(file, 'utf8').trim() === word
  } catch {
    return false
  }
}

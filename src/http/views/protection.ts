import type { Protection } from '../../api/protection.ts'
import { formatRootCommand } from '../../core/format.ts'
import { assessHosts, assessPower } from '../../core/protection/hosts.ts'
import { assessApplications, assessGuests, assessServices } from '../../core/protection/proxmox.ts'
import type { Risk } from '../../core/risk-catalog/risk.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters, getCheckContext } from './cluster-models.ts'

const AREAS = {
  guests: assessGuests,
  applications: assessApplications,
  services: assessServices,
  hosts: assessHosts,
  power: assessPower,
}

export function listProtectionViews(daemon: Daemon, risks: readonly Risk[]): Protection[] {
  const clusters = currentClusters(daemon).map(({ model }) => getCheckContext(model))
  const inputs = { state: daemon.state(), now: daemon.now(), clusters, risks }
  return Object.entries(AREAS).map(([area, assess]) => {
    const { state, sentence, command } = assess(inputs)
    return { area, state, sentence, command: command && formatCommand(daemon, command) }
  })
}

function formatCommand(daemon: Daemon, command: string): string | undefined {
  // `setup` refuses to run if environment variables configure the watchdog.
  if (daemon.info.configuration === 'environment' && command.startsWith('setup')) return undefined
  return formatRootCommand(`proxmox-watchdog ${command}`, daemon.state().policy.lacksSudo)
}

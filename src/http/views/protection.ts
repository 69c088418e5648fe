import type { Protection } from '../../api/protection.ts'
import { formatRootCommand } from '../../core/format.ts'
import { assessHosts, assessPower } from '../../core/protection/hosts.ts'
import { assessApplications, assessGuests, assessServices } from '../../core/protection/proxmox.ts'
import type { Risk } from '../../core/risk-catalog/risk.ts'
import { fitRemedyToVariables } from '../../core/variable-advice.ts'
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
  const { variables, lacksSudo } = inputs.state.policy
  return Object.entries(AREAS).map(([area, assess]) => {
    const coverage = assess(inputs)
    const { remedy, command } = fitRemedyToVariables({ command: coverage.command }, variables)
    return {
      area,
      state: coverage.state,
      sentence: remedy === undefined ? coverage.sentence : `${coverage.sentence} ${remedy}`,
      command: command && formatRootCommand(`proxmox-watchdog ${command}`, lacksSudo),
    }
  })
}

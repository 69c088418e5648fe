import type { Protection } from '../../api/protection.ts'
import { formatRootCommand } from '../../core/format.ts'
import { type Coverage, UNREAD } from '../../core/protection/coverage.ts'
import { assessHosts, assessPower } from '../../core/protection/hosts.ts'
import { assessApplications, assessGuests, assessServices } from '../../core/protection/proxmox.ts'
import type { Risk } from '../../core/risk-catalog/risk.ts'
import { elapsedMs, MINUTE_MS } from '../../core/time.ts'
import { fitRemedyToVariables } from '../../core/variable-advice.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters, getCheckContext } from './cluster-models.ts'

const AREAS = [
  ['guests', assessGuests],
  ['applications', assessApplications],
  ['services', assessServices],
  ['hosts', assessHosts],
  ['power', assessPower],
] as const

const STARTING_MS = MINUTE_MS
const NOT_READ_YET = 'Waiting for the first data from Proxmox.'

export function listProtectionViews(daemon: Daemon, risks: readonly Risk[]): Protection[] {
  const clusters = currentClusters(daemon).map(({ model }) => getCheckContext(model))
  const inputs = { state: daemon.state(), now: daemon.now(), clusters, risks }
  const { variables, lacksSudo } = inputs.state.policy
  const isStarting = elapsedMs(daemon.info.startedAt, inputs.now) < STARTING_MS
  const fitToMachine = (advice: Pick<Coverage, 'sentence' | 'command'>) => {
    const { remedy, command } = fitRemedyToVariables({ command: advice.command }, variables)
    const sentence = isStarting ? advice.sentence.replace(UNREAD.sentence, NOT_READ_YET) : advice.sentence
    return {
      sentence: remedy === undefined ? sentence : `${sentence} ${remedy}`,
      command: command && formatRootCommand(`proxmox-watchdog ${command}`, lacksSudo),
    }
  }
  return AREAS.map(([area, assess]) => {
    const coverage = assess(inputs)
    const omission = coverage.omission && fitToMachine(coverage.omission)
    return { area, state: coverage.state, ...fitToMachine(coverage), omission }
  })
}

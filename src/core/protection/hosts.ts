import { runsWatchdog } from '../dependencies/queries.ts'
import { formatCount } from '../format.ts'
import { findTimerProof, getTimerCommand } from '../queries/hardware-timer.ts'
import { findUpsHostPolicy, isConfirmedOnMains, isHostOnBattery } from '../queries/supply.ts'
import type { RiskCode } from '../risk-catalog/catalog.ts'
import type { HostPolicy } from '../state/policy.ts'
import { addRepair, type Coverage, findHoldGap, type ProtectionInputs, summarizeCoverage } from './coverage.ts'

const SHUTDOWN_OBSTACLES: readonly RiskCode[] = ['no-access', 'no-way-down', 'login-failed', 'too-short']

export function assessHosts(inputs: ProtectionInputs): Coverage {
  const { state, risks } = inputs
  const offer = risks.find(({ code }) => code === 'no-reset' || code === 'no-power-device')
  const blocked = new Set(
    risks.flatMap(({ code, subjects }) => (code === 'unrecoverable-host' || code === 'runs-here' ? subjects : [])),
  )
  const findGap = ({ name, levels }: HostPolicy): Coverage | undefined => {
    if (levels.length === 0)
      return {
        state: 'off',
        sentence: 'Without an outlet or a timer, a hung host stays down.',
        command: offer?.command,
      }
    if (runsWatchdog(state, name) === 'yes') {
      const command = getTimerCommand(state, name)
      return { state: 'off', sentence: `${name} runs the watchdog, so it needs a hardware timer.`, command }
    }
    if (blocked.has(name) || state.hosts[name]?.lockout !== undefined)
      return { state: 'blocked', sentence: 'No host would be power-cycled now.', command: `what-if ${name}` }
    if ((state.liveHosts[name]?.verdict ?? 'unknown') === 'unknown')
      return { state: 'unknown', sentence: `The state of ${name} is unknown.` }
    return findHoldGap(inputs, 'switch-recovery', { host: name })
  }
  const hosts = state.policy.hosts
    .filter(({ name }) => findTimerProof(state, name) === undefined)
    .map((host) => ({ name: host.name, gap: findGap(host) }))
  const cycles = summarizeCoverage(hosts, 'host', 'power-cycled automatically after a hang')
  const timerCount = state.policy.hosts.length - hosts.length
  if (timerCount === 0) return cycles
  // A timer needs no watchdog, so neither a pause nor dry-run holds it back.
  const sentence = `A hardware timer resets ${formatCount(timerCount, 'host')} after a hang.`
  return hosts.length === 0 ? { state: 'on', sentence } : addRepair(cycles, sentence)
}

export function assessPower(inputs: ProtectionInputs): Coverage {
  const { state, now, risks } = inputs
  const { ups } = state.policy
  if (ups === undefined) return { state: 'off', sentence: 'No UPS is set up.', command: 'setup ups' }
  const staged = new Set(ups.stages.flatMap(({ hosts }) => hosts))
  if (staged.size === 0)
    return {
      state: 'watched',
      sentence: 'No host is shut down in a power failure.',
      command: 'setup ups --ups-hosts HOST,HOST',
    }
  const obstacles = risks.filter(({ code, severity }) => SHUTDOWN_OBSTACLES.includes(code) && severity === 'critical')
  const blocked = new Set(obstacles.flatMap(({ subjects }) => subjects))
  const holdGap = findHoldGap(inputs, 'power-stage', {})

  const findGap = ({ name, cluster }: HostPolicy): Coverage | undefined => {
    const plan = findUpsHostPolicy(ups, name)
    if (plan === undefined || !staged.has(name)) return { state: 'off', sentence: `${name} is not in the plan.` }
    if ([name, cluster, ...plan.units].some((subject) => blocked.has(subject)))
      return { state: 'blocked', sentence: 'The shutdown would not go as planned.', command: 'ups plan' }
    const isKnown = isConfirmedOnMains(state, name, now) || isHostOnBattery(state, ups, plan, now)
    return isKnown ? holdGap : { state: 'unknown', sentence: 'The state of the UPS is unknown.' }
  }
  const hosts = state.policy.hosts.map((host) => ({ name: host.name, gap: findGap(host) }))
  return summarizeCoverage(hosts, 'host', 'shut down cleanly in a power failure')
}

import type { AlertUpdate } from '../../src/core/alert-catalog/types.ts'
import { applyLabAction, findStrip } from '../../src/lab/world/index.ts'
import { healClusters, keptDown } from './cluster/heal-clusters.ts'
import type { Safety } from './safety.ts'
import { MINUTE, SECOND, type Setup } from './setup.ts'
import type { Simulation } from './simulation.ts'

const by = 'a person in the morning'

/** Ends every fault, does what the alerts ask of an operator, and checks that everything recovers. */
export function healAndDemand(sim: Simulation, setup: Setup, safety: Safety): void {
  sim.resume()
  healWorld(sim, setup)
  if (sim.stopping) sim.crash()
  if (!sim.running) sim.start()
  sim.reload(setup.policy)
  // Wait for a poll of each device, which shows the operator what is left to do.
  sim.runFor(2 * setup.policy.deviceCheckMs)
  restore(sim, setup, safety)
  const onBoundMs = setup.policy.offHoldMs + 5 * MINUTE
  if (!sim.runUntilTrue(() => outletsOff(sim).length === 0, onBoundMs)) {
    safety.fail(`${outletsOff(sim).join(', ')} still off ${onBoundMs / SECOND} s after everything was healed`)
  }
  // Let the operations in flight finish, so that the operator can clean up after them.
  sim.runFor(2 * MINUTE)
  restore(sim, setup, safety)
  const recoverMs = setup.policy.stormCanaryAfterMs + 8 * (setup.policy.offHoldMs + setup.policy.bootGraceMs)
  if (!sim.runUntilTrue(() => owed(sim).length === 0, recoverMs)) safety.fail(`in the end: ${owed(sim).join('; ')}`)
  sim.runFor(3 * MINUTE)
  if (owed(sim).length > 0) safety.fail(`it did not last: ${owed(sim).join('; ')}`)
  // An alert that flapped keeps firing until its condition has been absent for ten minutes.
  if (!sim.runUntilTrue(() => safety.alerts.firing.size === 0, 12 * MINUTE)) {
    safety.fail(`all is healthy, and still fires: ${[...safety.alerts.firing.values()].map(summaryOf).join('; ')}`)
  }
}

function healWorld(sim: Simulation, setup: Setup): void {
  sim.mishaps.clear()
  sim.lies.length = 0
  sim.peerLies.length = 0
  healClusters(sim.world)
  sim.diskFull = false
  sim.roundDelayMs = 300
  sim.pollDelayMs = 0
  sim.crashes.forget()
  for (const kind of ['gateway-up', 'rejoin-watcher', 'mains-on'] as const) sim.applyAction({ kind })
  for (const spec of setup.world.strips) {
    applyLabAction(sim.world, { kind: 'swap-identity', strip: spec.name, deviceId: spec.deviceId })
    applyLabAction(sim.world, { kind: 'strip-online', strip: spec.name })
    const strip = findStrip(sim.world, spec.name)
    for (const { strip: name, outlet, on, by: cause } of lastSwitchings(sim)) {
      // The watchdog must turn on what it turned off. A person turns on all other outlets.
      if (name === spec.name && !on && cause !== 'command' && strip !== undefined) {
        applyLabAction(sim.world, { kind: 'person-switches', strip: name, outlet, on: true })
      }
    }
  }
  const unresponsive = new Set<string>()
  for (const host of sim.world.hosts) {
    host.isNetworkDown = false
    host.remainingBootFailures = 0
    host.bootMs = Math.min(host.bootMs, 60_000)
    if (host.state === 'standby') applyLabAction(sim.world, { kind: 'press-power-button', host: host.name })
    if (host.state !== 'hung' && host.state !== 'wedged') continue
    const mapped = setup.policy.hosts.some(({ name, levels }) => name === host.name && levels.length > 0)
    const guarded = host.name === 'nas' || host.state === 'wedged' || keptDown(sim, host.name)
    // One host per cluster stays dead, so that it can be recovered without a storm.
    if (mapped && !guarded && !unresponsive.has(host.cluster)) unresponsive.add(host.cluster)
    else applyLabAction(sim.world, { kind: 'heal', host: host.name })
  }
}

/** The last switching of each outlet that was ever switched. */
function lastSwitchings(sim: Simulation) {
  const last = new Map<string, Simulation['world']['relayChanges'][number]>()
  for (const each of sim.world.relayChanges) last.set(`${each.strip}/${each.outlet}`, each)
  return last.values()
}

/** Acts as an operator who has read the alerts: ends every request and clears every lockout. */
function restore(sim: Simulation, setup: Setup, safety: Safety): void {
  sim.order({ by, order: 'resume', target: '*' })
  for (const { device, identityOk } of Object.values(sim.state.liveDevices)) {
    if (identityOk === false) sim.order({ by, order: 'accept-device', device })
  }
  for (const { name } of setup.policy.hosts) {
    sim.order({ by, order: 'resume', target: name })
    sim.order({ by, order: 'maintenance-end', host: name })
    sim.order({ by, order: 'clear-lockout', host: name })
  }
  for (const request of Object.values(sim.state.requests)) {
    if (request.goal !== 'off') continue
    const target = request.target.replace(/^outlet:/, '')
    sim.order({ by, order: 'switch', target, goal: 'on', reason: 'morning', protected: true })
  }
  for (const { key, manuallyOffSince } of Object.values(sim.state.outlets)) {
    if (manuallyOffSince === undefined || !safety.orderedOff.has(key)) continue
    const [strip = '', outlet] = key.split('/')
    applyLabAction(sim.world, { kind: 'person-switches', strip, outlet: Number(outlet), on: true })
  }
  for (const host of sim.world.hosts) {
    if (host.state === 'standby' && Object.keys(sim.state.operations).length === 0) {
      applyLabAction(sim.world, { kind: 'press-power-button', host: host.name })
    }
  }
}

function outletsOff(sim: Simulation): string[] {
  return sim.world.strips.flatMap(({ name, outlets }) =>
    outlets.filter(({ on }) => !on).map(({ index }) => `${name}/${index}`),
  )
}

function owed(sim: Simulation): string[] {
  const state = sim.state
  return [
    ...outletsOff(sim).map((outlet) => `outlet ${outlet} is off`),
    ...sim.world.hosts.filter(({ state: is }) => is !== 'up').map(({ name, state: is }) => `${name} is ${is}`),
    ...Object.values(state.operations).map(({ target, kind, phase }) => `the ${kind} of ${target} is ${phase}`),
    ...Object.keys(state.commands).map((id) => `command ${id} is left`),
    ...sim.crumbs.map(({ device, outlet }) => `a breadcrumb of ${device}/${outlet} is left`),
    ...Object.values(state.requests)
      .filter(({ goal }) => goal !== 'hands-off')
      .map(({ id, goal, target }) => `request ${id} (${goal} ${target}) is left`),
  ]
}

function summaryOf({ labels, annotations }: AlertUpdate): string {
  return `${labels.alertname} (${annotations.summary})`
}

import { expect, test } from 'vitest'
import { findComingSilence } from '../../../src/core/ups/silence.ts'
import { trouble } from './morning.ts'
import { HOUR, MINUTE, night, three } from './story.ts'

type Options = Parameters<typeof night>[0]

/** Returns a night in which the shutdown commands for `hosts` have had no effect so far, and get through from now on. */
function afterLostCommands(hosts: readonly string[], outcome: 'failed' | 'lost', options: Partial<Options> = {}) {
  let isBroken = true
  const site = night({
    world: three,
    ...options,
    fault: (action) => (isBroken && action.do === 'shutdown-node' && hosts.includes(action.host) ? outcome : 'none'),
  })
  site.world.mains(false)
  expect(site.until(() => hosts.every((host) => site.has('power-node-shutting-down', host)), HOUR)).toBe(true)
  site.run(2)
  const returnMains = () => {
    site.world.mains(true)
    expect(site.until(() => site.has('power-mains-back'), 10)).toBe(true)
    isBroken = false
  }
  const goesDown = (host: string) => site.until(() => site.world.hosts[host]?.state !== 'up', 30 * MINUTE)
  return { site, returnMains, goesDown }
}

test.each(['failed', 'lost'] as const)('a stage whose commands have all %s shuts nothing down on mains', (outcome) => {
  const { site, returnMains, goesDown } = afterLostCommands(['pve2', 'pve3'], outcome)
  returnMains()
  expect([goesDown('pve2'), site.world.hosts.pve3?.state]).toEqual([false, 'up'])
  expect(trouble(site)).toEqual([])
})

test('a host that is still stopping its guests is left running if the only command of its stage has failed', () => {
  const world = { ...three, guests: [{ id: 'qemu/101', host: 'pve2', stopS: 150, onboot: false }] }
  const { site, returnMains, goesDown } = afterLostCommands(['pve3'], 'failed', { world })
  returnMains()
  expect([goesDown('pve2'), site.has('power-node-shutting-down', 'pve2')]).toEqual([false, false])
  expect(trouble(site)).toEqual([])
})

test('the node of the watchdog is not shut down on mains, although the earlier stage is off', () => {
  const { site, returnMains, goesDown } = afterLostCommands(['pve1'], 'failed', { runsHere: 'pve1' })
  returnMains()
  expect(goesDown('pve1')).toBe(false)
  expect(trouble(site)).toEqual([])
})

test('a failed command is repeated on mains if its stage has shut another node down', () => {
  const { returnMains, goesDown } = afterLostCommands(['pve2'], 'failed')
  returnMains()
  expect(goesDown('pve2')).toBe(true)
})

test('a failed command is repeated on mains if the node would fence itself without those that have accepted theirs', () => {
  const world: Options['world'] = { ...three, haMethod: 'none', guests: [{ id: 'qemu/101', host: 'pve1', ha: true }] }
  const { site, returnMains, goesDown } = afterLostCommands(['pve1'], 'failed', { world, runsHere: 'pve1' })
  returnMains()
  expect([goesDown('pve1'), site.world.hosts.pve1?.state, site.world.broken]).toEqual([true, 'going-down', []])
})

test('a node whose response was lost counts as shut down if its journal says so', () => {
  const { site, returnMains, goesDown } = afterLostCommands(['pve2', 'pve3'], 'lost')
  const stop = { kind: 'shut-down', at: site.now(), isFromJournal: true } as const
  site.peersSay = () => ({ announcedStops: { pve3: stop } })
  returnMains()
  expect(goesDown('pve2')).toBe(true)
})

test.each(['mains fails again', 'the UPS orders a forced shutdown'])('a failed command is repeated if %s', (event) => {
  const { site, returnMains, goesDown } = afterLostCommands(['pve2', 'pve3'], 'failed')
  returnMains()
  site.run(MINUTE)
  if (event === 'mains fails again') site.world.mains(false)
  else for (const unit of Object.values(site.world.units)) unit.fsd = true
  expect(goesDown('pve2')).toBe(true)
})

test('the summary does not count a node as shut down whose commands have all failed', () => {
  const { site, returnMains } = afterLostCommands(['pve2', 'pve3'], 'failed')
  returnMains()
  expect(site.until(() => site.outage() === undefined, HOUR)).toBe(true)
  const sentenceOf = (code: string) => site.events.find((event) => event.code === code)?.sentence
  expect(sentenceOf('power-node-not-off')).toContain('Mains is back, so the command will not be repeated.')
  expect(sentenceOf('power-outage-over')).toContain('No node was shut down.')
})

const SHEDDING = [{ name: 'shed', afterMs: 60_000, shedTags: ['small'], hosts: [] }]

/** Returns a night in which mains has returned just after the first request to stop a shed guest has failed. */
function afterFailedShedding() {
  let stopCount = 0
  const site = night({
    world: { ...three, guests: [{ id: 'qemu/101', host: 'pve2', tags: ['small'] }] },
    ups: { stages: SHEDDING },
    fault: (action) => (action.do === 'stop-guest' && ++stopCount === 1 ? 'failed' : 'none'),
  })
  site.world.mains(false)
  expect(site.until(() => stopCount > 0, HOUR)).toBe(true)
  site.world.mains(true)
  return { site, readGuest: () => ({ stopCount, isRunning: site.world.guests['qemu/101']?.running }) }
}

test('a shed guest whose shutdown has failed is neither asked again nor forced off on mains', () => {
  const { site, readGuest } = afterFailedShedding()
  expect(site.until(() => site.outage() === undefined, HOUR)).toBe(true)
  expect(readGuest()).toEqual({ stopCount: 1, isRunning: true })
  expect(trouble(site)).toEqual([])
})

test('a shed guest whose shutdown has failed is asked again if mains fails again', () => {
  const { site, readGuest } = afterFailedShedding()
  site.run(4 * MINUTE)
  site.world.mains(false)
  site.run(2 * MINUTE)
  expect([readGuest(), site.has('power-guest-left')]).toEqual([{ stopCount: 2, isRunning: false }, false])
})

const findSummary = ({ events }: ReturnType<typeof night>) =>
  events.find(({ code }) => code === 'power-outage-over')?.sentence

test('the summary counts a node that has booted since its command, although it was never seen off', () => {
  const { site, returnMains } = afterLostCommands(['pve2', 'pve3'], 'lost')
  site.until(() => site.has('power-node-not-off', 'pve2'), HOUR)
  returnMains()
  Object.assign(site.world.hosts.pve2 ?? {}, { bootedAtS: site.world.nowS })
  site.until(() => site.outage() === undefined, HOUR)
  expect(findSummary(site)).toContain('pve2 began to shut down')
})

test('the watchdog does not expect to stop while its own command is unsent and mains is back', () => {
  const { site, returnMains } = afterLostCommands(['pve1'], 'failed', { runsHere: 'pve1' })
  returnMains()
  site.upgrade((outage) => {
    const hosts = Object.entries(outage.hosts).map(([name, host]) => [name, { ...host, attempt: { attempts: 0 } }])
    return { ...outage, hosts: Object.fromEntries(hosts) }
  })
  expect([site.outage()?.hosts.pve1?.step, findComingSilence(site.state, site.now())]).toEqual([
    'shutting-down',
    undefined,
  ])
})

/** Returns a night in which mains has returned just after a slow guest was shed. */
function whileShedGuestStops(stableMs: number) {
  const site = night({
    world: { ...three, guests: [{ id: 'qemu/101', host: 'pve2', tags: ['small'], stopS: 170 }] },
    ups: { stableMs, stages: SHEDDING },
  })
  site.world.mains(false)
  expect(site.until(() => site.actions.some((action) => action.do === 'stop-guest'), HOUR)).toBe(true)
  site.world.mains(true)
  site.run(10)
  return site
}

test.each([300_000, 60_000])('a shed guest that stops on mains is started again if the wait is %i ms', (stableMs) => {
  expect(trouble(whileShedGuestStops(stableMs))).toEqual([])
})

test('a shed guest that stops on mains is started again, even if the watchdog has restarted meanwhile', () => {
  const site = whileShedGuestStops(60_000)
  site.restart()
  expect(trouble(site)).toEqual([])
})

test('a node is not spared while the command of a node that its quorum needs is under way', () => {
  const guests = [
    { id: 'qemu/100', host: 'pve1', ha: true },
    { id: 'qemu/101', host: 'pve2', stopS: 45 },
  ]
  const site = night({ world: { ...three, haMethod: 'none', batteryS: 100, guests }, runsHere: 'pve1' })
  site.world.mains(false)
  expect(site.until(() => site.has('power-node-shutting-down', 'pve3'), HOUR)).toBe(true)
  site.run(3)
  site.world.mains(true)
  site.run(5 * MINUTE)
  expect(site.world.broken).toEqual([])
})

test('the summary counts a node that was shut down before mains failed again, although its second command has failed', () => {
  let failing = 'start-guest'
  const site = night({
    world: { ...three, guests: [{ id: 'qemu/101', host: 'pve2', onboot: false }] },
    ups: { stages: [{ name: 'only', afterMs: 300_000, shedTags: [], hosts: ['pve2'] }] },
    fault: (action) => (action.do === failing ? 'failed' : 'none'),
  })
  site.world.mains(false)
  site.until(() => site.has('power-node-off'), HOUR)
  site.world.mains(true)
  site.until(() => site.has('power-node-back'), HOUR)
  site.world.mains(false)
  site.until(() => site.has('power-relapsed'), HOUR)
  failing = 'shutdown-node'
  site.until(() => site.outage()?.hosts.pve2?.step === 'shutting-down', HOUR)
  site.world.mains(true)
  site.until(() => site.outage() === undefined, HOUR)
  expect(findSummary(site)).toContain('pve2 was down')
})

import { expect, test } from 'vitest'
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

test('a shed guest whose shutdown has failed is neither asked again nor forced off on mains', () => {
  let stopCount = 0
  const site = night({
    world: { ...three, guests: [{ id: 'qemu/101', host: 'pve2', tags: ['small'] }] },
    fault: (action) => (action.do === 'stop-guest' && ++stopCount === 1 ? 'failed' : 'none'),
  })
  const { ups } = site.policy
  const shed = { name: 'shed', afterMs: 60_000, shedTags: ['small'], hosts: [] }
  site.policy = { ...site.policy, ups: ups && { ...ups, stages: [shed, ...ups.stages] } }
  site.restart()
  site.world.mains(false)
  expect(site.until(() => stopCount > 0, HOUR)).toBe(true)
  site.world.mains(true)
  expect(site.until(() => site.outage() === undefined, HOUR)).toBe(true)
  expect([stopCount, site.world.guests['qemu/101']?.running]).toEqual([1, true])
  expect(trouble(site)).toEqual([])
})

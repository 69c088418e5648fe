import os from 'node:os'
import { describe, expect, onTestFinished, test } from 'vitest'
import { describeRisk } from '../../../src/core/risk-catalog/risk.ts'
import type { GuestSpec } from '../../../src/lab/world/index.ts'
import { Audience, settingsWith } from '../problems/audience.ts'
import { addressOf, GATEWAY, usualSurroundings } from '../together/layout.ts'
import { MINUTE_MS, Site } from '../together/site.ts'

const OWN_ADDRESS = '127.78.0.200'
const PRINTER = '127.78.0.100'
const ROUTER = 'qemu/102'

type Home = {
  readonly nodes?: 1 | 2 | 3
  /** Puts the nodes behind the router, while the strip stays in the watchdog's subnet. */
  readonly isRouted?: boolean
  /** Where the watchdog's container is: on the last node, or on a machine that is not one of the hosts. */
  readonly container?: 'here' | 'elsewhere'
  /** Adds an HA guest on the last node. */
  readonly hasHa?: boolean
  readonly sections?: object
}

/** A site whose router is a VM on pve1, guarded by the real daemon. */
function home({ nodes: count = 3, isRouted = false, container, hasHa, sections }: Home = {}) {
  const nodes = ['pve1', 'pve2', 'pve3'].slice(0, count)
  const layout = { nodes, version: '9.2', settings: settingsWith() } as const
  const usual = usualSurroundings(layout)
  const moveNodes = <T>(value: T): T =>
    JSON.parse(JSON.stringify(value).replace(/127\.78\.0\.(?=\d\b)/g, isRouted ? '127.78.1.' : '$&'))
  const guest = { onboot: true, storage: 'shared', agent: true }
  const guests: GuestSpec[] = [
    { ...guest, vmid: 102, name: 'router', node: 'pve1', addresses: [GATEWAY] },
    { ...guest, vmid: 103, name: 'printer', node: 'pve1', addresses: [PRINTER] },
  ]
  if (container === 'here')
    guests.push({ ...guest, vmid: 105, type: 'lxc', name: 'watchdog', node: `pve${count}`, addresses: [OWN_ADDRESS] })
  else if (count > 1) guests.push({ ...guest, vmid: 105, name: 'app', node: `pve${count}` })
  if (hasHa) guests.push({ ...guest, vmid: 106, name: 'db', node: `pve${count}`, ha: 'started' })
  const surroundings = {
    ...usual,
    world: moveNodes({
      ...usual.world,
      clusters: usual.world.clusters?.map((each) => ({ ...each, ceph: false, guests })),
    }),
    homes: [{ bootMs: 0, vmid: container && (container === 'here' ? 105 : 999) }],
    configure: () => moveNodes(usual.configure({ bootMs: 0 })),
  }
  const site = new Site({ ...layout, surroundings }, 1)
  const { watchdog, world, network } = site
  onTestFinished(() => watchdog.close())
  const audience = new Audience()
  audience.listen(site)
  site.fault = (sentence) => site.note(sentence)
  watchdog.sections = { ups: {}, guests: {}, updates: undefined, ...sections }
  site.sockets.files['/proc/net/route'] = 'Iface\tDestination\tGateway\neth0\t00000000\tFE004E7F\n'
  const eth0 = [{ address: OWN_ADDRESS, cidr: `${OWN_ADDRESS}/24`, internal: false }]
  watchdog.replace(os, 'networkInterfaces', () => ({ eth0 }) as never)
  /** The addresses that the watchdog cannot reach, although their machines run. */
  const unreachable = new Set<string>()
  const hasRoute = network.hasRoute.bind(network)
  network.hasRoute = (address) => !unreachable.has(address) && hasRoute(address)

  return {
    site,
    audience,
    unreachable,
    cuts: () => world.cuts.filter(({ by }) => by === 'command').map(({ host }) => host),
    hostOf: (name: string) => world.hosts.find((each) => each.name === name),
    wait: (minutes: number, isOver?: () => boolean) => site.pass(minutes * MINUTE_MS, isOver),
    refusals: (host: string) => watchdog.daemon?.state().liveHosts[host]?.refusals.map(({ code }) => code),
    gaps: () =>
      watchdog.daemon
        ?.risks()
        .map((risk) => `${risk.code}: ${describeRisk(risk)}`)
        .join('\n'),
  }
}

describe('a router that is a guest', () => {
  test.each([3, 2, 1] as const)('the hung node that carries the router is recovered in a site of %i', async (nodes) => {
    const { site, wait, cuts, hostOf, gaps } = home({ nodes })
    await wait(1.5)
    expect(gaps()).toContain(
      'no-alert-path: If pve1 fails, no alert can leave, because every channel needs guest router (102) on pve1.',
    )
    expect(gaps()).not.toContain('unrecoverable-host')
    site.act({ kind: 'hang', host: 'pve1' })
    await wait(10, () => cuts().length > 0 && hostOf('pve1')?.state === 'up')
    expect([cuts(), hostOf('pve1')?.state]).toEqual([['pve1'], 'up'])
  })

  test('the location of the router survives a restart while its node hangs', async () => {
    const { site, wait, cuts } = home()
    await wait(1.5)
    site.act({ kind: 'hang', host: 'pve1' })
    site.kill(5_000)
    await wait(8, () => cuts().length > 0)
    expect(cuts()).toEqual(['pve1'])
  })

  test.each([3, 1] as const)('a healthy host behind the crashed router is not cut in a site of %i', async (nodes) => {
    const { site, wait, cuts, refusals, gaps } = home({ nodes, isRouted: true })
    await wait(1.5)
    expect(gaps()).toContain('If pve1 hangs, it cannot be power-cycled, because the watchdog reaches it only through')
    site.act({ kind: 'guest-stop', guest: ROUTER })
    await wait(5)
    expect([cuts(), refusals('pve1')]).toEqual([[], expect.arrayContaining(['self-isolated'])])
  })

  test('a reference in the watchdog’s own subnet does not vouch for a host behind the crashed router', async () => {
    const references = [GATEWAY, PRINTER].map((address, index) => ({ name: `reference${index}`, address }))
    const { site, wait, cuts, refusals } = home({ nodes: 1, isRouted: true, sections: { references } })
    await wait(1.5)
    site.act({ kind: 'guest-stop', guest: ROUTER })
    await wait(4)
    expect(site.watchdog.daemon?.state().liveRound.now?.referencesAnswer).toBe(true)
    expect([cuts(), refusals('pve1')]).toEqual([[], ['self-isolated']])
  })

  test('nothing is cut if only the router crashes, and the alert names its guest', async () => {
    const { site, wait, cuts, audience } = home({ nodes: 1 })
    await wait(1.5)
    site.act({ kind: 'guest-stop', guest: ROUTER })
    await wait(3)
    expect(cuts()).toEqual([])
    expect(
      audience
        .on('webhook')
        .map(({ text }) => text)
        .join(),
    ).toContain('gateway is guest router (102) on pve1')
  })

  test('the node with the router is not cut if the watchdog has lost its own link', async () => {
    const { site, wait, cuts, refusals, unreachable } = home({ nodes: 1 })
    await wait(1.5)
    for (const address of [GATEWAY, addressOf('pve1')]) unreachable.add(address)
    site.act({ kind: 'strip-offline', strip: 'strip' })
    await wait(3)
    expect([cuts(), refusals('pve1')]).toEqual([[], expect.arrayContaining(['self-isolated'])])
  })

  test('a reply from the watchdog’s own node does not prove that the network works', async () => {
    const { site, wait, refusals, unreachable } = home({ nodes: 2, container: 'here' })
    await wait(1.5)
    for (const address of [GATEWAY, addressOf('pve1')]) unreachable.add(address)
    site.act({ kind: 'strip-offline', strip: 'strip' })
    await wait(3)
    expect(refusals('pve1')).toContain('self-isolated')
  })
})

test.each([
  ['does not block the recovery of the host that serves it', addressOf('pve2'), 'pve2'],
  ['blocks the recovery of another host that uses it', addressOf('pve1'), 'storage-hold'],
])('after a restart, a storage that is down %s', async (_, serverHost, outcome) => {
  const { site, wait, cuts, refusals } = home()
  const storage = site.cluster.storages.find(({ name }) => name === 'shared')
  Object.assign(storage as object, { serverHost })
  Object.assign(site.cluster.guests.find(({ name }) => name === 'app') as object, { node: 'pve2' })
  await wait(1.5)
  site.kill(2 * MINUTE_MS)
  site.act({ kind: 'hang', host: 'pve2' })
  Object.assign(storage as object, { unmountedAtMsByNode: { pve1: -1e6, pve3: -1e6 } })
  await wait(5, () => cuts().length > 0)
  expect([...cuts(), ...(cuts().length > 0 ? [] : (refusals('pve2') ?? []))]).toEqual([outcome])
})

describe('a watchdog that is a guest', () => {
  /** pve3 loses its address, but its guests keep running and keep their network. */
  function isolatePve3({ site, unreachable }: ReturnType<typeof home>) {
    unreachable.add(addressOf('pve3'))
    site.act({ kind: 'partition', host: 'pve3' })
  }

  test('it does not cut its own node after a restart', async () => {
    const night = home({ container: 'here' })
    await night.wait(1.5)
    isolatePve3(night)
    night.site.kill(5_000)
    await night.wait(5)
    expect([night.cuts(), night.refusals('pve3')]).toEqual([[], ['runs-here']])
  })

  test('it holds the cycle of a node that it has never ruled out, until runsIn settles it', async () => {
    const night = home({ container: 'elsewhere' })
    isolatePve3(night)
    await night.wait(5)
    expect([night.cuts(), night.refusals('pve3')]).toEqual([[], ['may-run-here']])
    expect(
      night.audience
        .on('slack')
        .map(({ text }) => text)
        .join(),
    ).toContain('set runsIn')
    Object.assign(night.site.watchdog.sections, { runsIn: 'none' })
    night.site.kill(5_000)
    await night.wait(5, () => night.cuts().length > 0)
    expect(night.cuts()).toEqual(['pve3'])
  })

  test('runsIn identifies its node although that node has never responded', async () => {
    const night = home({ container: 'here', sections: { runsIn: 105 } })
    isolatePve3(night)
    await night.wait(4)
    expect([night.cuts(), night.refusals('pve3')]).toEqual([[], ['runs-here']])
  })

  test('the owner is told that the power failure plan cannot finish if its guest does not start at boot', async () => {
    const { site, wait, gaps } = home({ container: 'here' })
    Object.assign(site.watchdog.guest as object, { onboot: false })
    Reflect.deleteProperty(site.watchdog.sections, 'ups')
    await wait(1.5)
    expect(gaps()).toMatch(/plan-cannot-finish: watchdog \(105\) runs this watchdog, but does not start at boot/)
    const answer = site.ask('what-if', (daemon) => daemon.whatIf({ host: 'pve3', fresh: true }))
    await wait(0.5)
    expect(JSON.stringify(await answer)).toMatch(
      /this watchdog needs guest watchdog \(105\) on pve3.*does not start at boot/,
    )
  })

  test('its own node is not called off when the watchdog returns with it after a power failure', async () => {
    const { site, wait } = home({ container: 'here' })
    Reflect.deleteProperty(site.watchdog.sections, 'ups')
    await wait(1.5)
    site.act({ kind: 'mains-off' })
    await wait(9)
    site.act({ kind: 'mains-on' })
    for (const host of site.layout.nodes) site.act({ kind: 'press-power-button', host })
    const lastStage = () => site.diary.find((line) => /power-stage-finished: Stage last/.test(line))
    await wait(5, () => lastStage() !== undefined)
    expect(lastStage()).toMatch(/has finished, and pve3 has started again/)
  })

  test('it turns no outlet off while its own node is about to fence itself', async () => {
    const sections = { rounds: { interval: '10s', failureThreshold: 2 } }
    const { site, wait, cuts, hostOf } = home({ nodes: 2, container: 'here', hasHa: true, sections })
    await wait(2)
    site.act({ kind: 'hang', host: 'pve1' })
    await wait(3, () => hostOf('pve2')?.state !== 'up')
    expect([cuts(), site.watchdog.isRunning]).toEqual([[], false])
    expect(site.diary.join()).toContain('pve2 has lost quorum and is about to reset itself')
  })

  test('it turns an outlet on early if its own node is about to fence itself during the off period', async () => {
    const { site, wait, cuts, hostOf } = home({ container: 'here', hasHa: true, sections: { recovery: {} } })
    await wait(3)
    site.act({ kind: 'hang', host: 'pve1' })
    expect(await wait(6, () => cuts().length > 0)).toBe(true)
    await wait(2)
    expect(hostOf('pve1')?.state).toBe('off')
    site.act({ kind: 'hang', host: 'pve2' })
    await wait(1.5)
    expect(site.diary.join()).toMatch(/cycle-cut-short: .*pve3 has lost quorum and is about to reset itself/)
    expect(site.world.relayChanges.map(({ on, by }) => `${on ? 'on' : 'off'} by ${by}`)).toEqual([
      'off by command',
      'on by command',
    ])
  })

  test('a node that was ruled out before a restart is still recovered', async () => {
    const night = home({ container: 'elsewhere' })
    await night.wait(1.5)
    night.site.act({ kind: 'hang', host: 'pve3' })
    night.site.kill(5_000)
    await night.wait(6, () => night.cuts().length > 0)
    expect(night.cuts()).toEqual(['pve3'])
  })
})

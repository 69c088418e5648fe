import os from 'node:os'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { runsWatchdog } from '../../../src/core/dependencies/queries.ts'
import { describeRisk } from '../../../src/core/risk-catalog/risk.ts'
import { deterministicUuid } from '../../../src/lab/servers/pve/guest-handlers.ts'
import type { Guest } from '../../../src/lab/world/index.ts'
import { Audience, settingsWith } from '../problems/audience.ts'
import { addressOf, STRIP, usualSurroundings } from '../together/layout.ts'
import { MINUTE_MS, Site } from '../together/site.ts'
import { Wires } from '../together/wires.ts'

const VM_ADDRESS = '127.78.0.200'

/** The real daemon in a pod without the host's network. Its Kubernetes node is VM 105 on pve3. */
function pod(sections: object = {}, hasTimer = true) {
  const layout = { nodes: ['pve1', 'pve2', 'pve3'], version: '9.2', settings: settingsWith() } as const
  const usual = usualSurroundings(layout)
  const guests = layout.nodes.map((node, index) => ({
    ...{ vmid: 103 + index, name: `k8s${index + 1}`, node, onboot: true, storage: 'shared', agent: true },
    addresses: node === 'pve3' ? [VM_ADDRESS] : [],
  }))
  const surroundings = {
    ...usual,
    world: { ...usual.world, clusters: usual.world.clusters?.map((each) => ({ ...each, ceph: false, guests })) },
    homes: [{ bootMs: 0, vmid: 105 }],
    devices: [{ ...STRIP, hasTimer }],
  }
  const site = new Site({ ...layout, surroundings }, 1)
  const { watchdog, world, network, sockets } = site
  onTestFinished(() => {
    watchdog.close()
    vi.unstubAllEnvs()
  })
  const audience = new Audience()
  audience.listen(site)
  site.fault = (sentence) => site.note(sentence)
  watchdog.sections = { ups: undefined, guests: {}, updates: undefined, ...sections }
  Object.assign(sockets.files, {
    '/run/systemd/container': '',
    '/sys/class/dmi/id/sys_vendor': 'QEMU',
    '/.dockerenv': '',
  })
  const eth0 = [{ address: '10.42.0.7', cidr: '10.42.0.7/24', mac: '02:00:00:00:00:07', internal: false }]
  watchdog.replace(os, 'networkInterfaces', () => ({ eth0 }) as never)
  const unreachable = new Set<string>()
  const hasRoute = network.hasRoute.bind(network)
  network.hasRoute = (address) => !unreachable.has(address) && hasRoute(address)
  return {
    site,
    unreachable,
    posts: () => audience.on('slack').map(({ text }) => text),
    relayChanges: () =>
      world.relayChanges.map(({ outlet, on, by }) => `pve${outlet + 1} ${on ? 'on' : 'off'} by ${by}`),
    wait: (minutes: number, isOver?: () => boolean) => site.pass(minutes * MINUTE_MS, isOver),
    refusals: (host: string) => watchdog.daemon?.state().liveHosts[host]?.refusals ?? [],
    gaps: () => watchdog.daemon?.risks().map((risk) => ({ code: risk.code, sentence: describeRisk(risk) })) ?? [],
    async whatIf(host: string) {
      const answer = site.ask('what-if', (daemon) => daemon.whatIf({ host, fresh: true }))
      await site.pass(MINUTE_MS / 2)
      return JSON.stringify(await answer)
    },
  }
}

describe('a pod with a Proxmox login', () => {
  test.each([
    ['the address of its node', () => vi.stubEnv('NODE_IP', VM_ADDRESS)],
    [
      'the UUID in its firmware',
      ({ sockets, watchdog }: Site) => {
        const uuid = deterministicUuid(watchdog.guest as Guest, 'smbios')
        sockets.files['/sys/class/dmi/id/product_uuid'] = `${uuid.toUpperCase()}\n`
      },
    ],
  ])(
    'it finds its VM by %s, and spares that node although the owner accepts a cut of its own power',
    async (_, reveal) => {
      const { site, wait, unreachable, relayChanges, refusals } = pod({ recovery: { acceptSelfCut: true } })
      reveal(site)
      await wait(2)
      unreachable.add(addressOf('pve3'))
      site.act({ kind: 'partition', host: 'pve3' })
      await wait(4)
      expect([relayChanges(), refusals('pve3').map(({ code }) => code)]).toEqual([[], ['runs-here']])
    },
  )

  test('if a running copy of its VM has the same address, both hosts are listed with the way out', async () => {
    const { site, wait, gaps } = pod()
    vi.stubEnv('NODE_IP', VM_ADDRESS)
    Object.assign(site.cluster.guests[0] as Guest, { addresses: [VM_ADDRESS] })
    await wait(3)
    expect(gaps().find(({ code }) => code === 'unrecoverable-host')?.sentence).toMatch(
      /If pve1 or pve3 hangs.*k8s1 \(103\) on pve1 and guest k8s3 \(105\) on pve3.*Set `runsIn`/,
    )
  })

  test('the MAC address that Calico uses on every node does not make another node look like the same machine', async () => {
    const { site, wait, unreachable } = pod()
    const interfaces = (mac: string) => () =>
      ({ eth0: [{ address: '10.42.0.7', mac }], cali1: [{ address: 'fe80::1', mac: 'ee:ee:ee:ee:ee:ee' }] }) as never
    vi.stubEnv('NODE_IP', VM_ADDRESS)
    site.watchdog.replace(os, 'networkInterfaces', interfaces('02:00:00:00:00:01'))
    await wait(2)
    const isOnPve3 = () => runsWatchdog(site.watchdog.daemon!.state(), 'pve3')
    expect(isOnPve3()).toBe('yes')
    // The pod moves with its volume, and the VM that it has left can no longer be read.
    unreachable.add(addressOf('pve3'))
    site.act({ kind: 'partition', host: 'pve3' })
    site.kill(5_000)
    vi.stubEnv('NODE_IP', '127.78.0.201')
    site.watchdog.replace(os, 'networkInterfaces', interfaces('02:00:00:00:00:02'))
    await wait(0.2)
    expect(isOnPve3()).not.toBe('yes')
  })

  test('a runsIn that matches no guest is named, and the daemon runs', async () => {
    const { wait, gaps } = pod({ runsIn: 'qemu/150' })
    await wait(1.5)
    expect(gaps().find(({ code }) => code === 'runs-in-unmatched')?.sentence).toContain(
      'is `150`, which matches no guest',
    )
  })
})

describe('a pod without a Proxmox login', () => {
  /** The watchdog takes hosts with loopback addresses for simulated ones, which cannot carry it, so these get others. */
  function podWithoutLogin(acceptSelfCut: boolean, hasTimer = true) {
    const hosts = [1, 2, 3].map((n) => ({
      ...{ name: `pve${n}`, address: `192.0.2.${n}`, probes: ['icmp'] },
      power: [{ device: 'strip', outlet: n - 1 }],
    }))
    const recovery = { offHold: '30s', bootGrace: '3m', startupGrace: '40s', heldAlertAfter: '2m', acceptSelfCut }
    const night = pod({ proxmox: [], hosts, recovery }, hasTimer)
    const createProbe = night.site.watchdog.replace(Wires.prototype, 'probe', function (this: Wires, kind) {
      const probe = createProbe.call(this, kind)
      const round: typeof probe.round = (targets, ...rest) =>
        probe.round(
          targets.map((target) => ({ ...target, address: target.address.replace('192.0.2.', '127.78.0.') })),
          ...rest,
        )
      return { ...probe, round }
    })
    return night
  }

  test('it recovers nothing, and says so beforehand', async () => {
    const { site, wait, relayChanges, gaps, whatIf } = podWithoutLogin(false)
    await wait(1.5)
    expect(JSON.stringify(gaps())).toMatch(/pve1.*not be power-cycled.*RUNS_IN.*ACCEPT_SELF_CUT/)
    expect(await whatIf('pve1')).toContain('"outcome":"blocked"')
    site.act({ kind: 'hang', host: 'pve1' })
    await wait(4)
    expect(relayChanges()).toEqual([])
  })

  test.each([
    ['the risk is not accepted', false, /RUNS_IN.*ACCEPT_SELF_CUT/s],
    ['its outlets have no timer', true, /not known to turn on again by itself.*outlets verify/s],
  ])('if %s, the owner is told once while all hosts are up', async (_, isAccepted, advice) => {
    const { wait, posts, gaps } = podWithoutLogin(isAccepted, false)
    await wait(10)
    expect(posts().filter((text) => text.includes('power-cycled'))).toEqual([expect.stringMatching(advice)])
    expect(gaps().find(({ code }) => code === 'unrecoverable-host')?.sentence).toMatch(advice)
  })

  test('it recovers a hung host once the owner has accepted the risk, as what-if predicts', async () => {
    const { site, wait, relayChanges, gaps, whatIf } = podWithoutLogin(true)
    await wait(1.5)
    expect(gaps().map(({ code }) => code)).not.toContain('unrecoverable-host')
    expect(await whatIf('pve1')).toContain('"outcome":"power-cycle"')
    site.act({ kind: 'hang', host: 'pve1' })
    await wait(4, () => relayChanges().length === 2)
    expect(relayChanges()).toEqual(['pve1 off by command', 'pve1 on by command'])
  })

  test('if it dies at its own OFF, the outlet comes back by itself, and the host is not cut again', async () => {
    const { site, wait, unreachable, relayChanges, refusals } = podWithoutLogin(true)
    await wait(1.5)
    unreachable.add(addressOf('pve3'))
    site.at('before-reply', () => site.kill(1_000))
    await wait(4, () => !site.watchdog.isRunning)
    expect([relayChanges(), site.watchdog.isRunning]).toEqual([['pve3 off by command'], false])
    // Without a process, nothing but these steps lets the site notice that the VM is back.
    for (let minute = 0; minute < 14; minute += 1) await wait(1)
    expect(relayChanges()).toEqual(['pve3 off by command', 'pve3 on by timer'])
    expect(refusals('pve3')).toEqual([{ code: 'may-run-here', sentence: expect.stringContaining('not seen it up') }])
    expect(site.diary.join()).toContain('so it was probably running on pve3')
  })
})

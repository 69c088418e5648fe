import { describe, expect, test } from 'vitest'
import type { WorldSpec } from '../../src/lab/world/index.ts'
import { openSite, smallLab } from './site/lab-site.ts'
import { metric, orderly, switchings } from './site/observations.ts'
import { PATIENCE_MS } from './site/until.ts'

describe.concurrent('the real program on real sockets', () => {
  test('in dry-run mode the daemon reports the cycle and switches nothing', async (context) => {
    const site = await openSite(context)
    site.configure((configuration) => ({ ...configuration, mode: 'dry-run' }))
    const daemon = await site.startWatching()
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    const { sentence } = await daemon.reports('cycle-would-begin')
    expect(sentence).toMatch(/DRY RUN: pve1 would be power-cycled now via outlet strip\/0/)
    expect(await metric(daemon, 'proxmox_watchdog_host_would_power_cycles_total{host="pve1",cluster="main"}')).toBe(1)
    await site.lab.applyAction({ kind: 'heal', host: 'pve1' })
    await daemon.reports('host-recovered')
    expect(switchings(site)).toEqual([])
    orderly(site)
  })

  test('a wedged host is reported, and cycled only if that is configured', async (context) => {
    const site = await openSite(context)
    site.configure((configuration) => ({
      ...configuration,
      hosts: configuration.hosts.map((host) => (host.name === 'pve3' ? { ...host, onWedged: 'cycle' } : host)),
    }))
    const daemon = await site.startWatching()
    await site.lab.applyAction({ kind: 'wedge', host: 'pve1' })
    await daemon.reports('refused', ({ host, guards }) => host === 'pve1' && guards?.includes('wedged') === true)
    await site.lab.applyAction({ kind: 'heal', host: 'pve1' })
    await daemon.reports('host-recovered', ({ host }) => host === 'pve1')
    expect(switchings(site)).toEqual([])
    await site.lab.applyAction({ kind: 'wedge', host: 'pve3' })
    await daemon.reports('cycle-done', ({ host }) => host === 'pve3')
    expect(site.lab.state().cuts).toMatchObject([{ host: 'pve3', previousHostState: 'wedged' }])
    await daemon.sees(({ hosts }) => hosts[2]?.verdict === 'up', 'pve3 up')
    orderly(site)
  })

  test('a host that does not come back is left alone after the last cycle, even across a restart', async (context) => {
    const site = await openSite(context)
    site.configure((configuration) => ({
      ...configuration,
      recovery: { ...configuration.recovery, offHold: '500ms', bootGrace: '1s', maxCyclesPerOutage: 1 },
    }))
    const daemon = await site.startWatching()
    await site.lab.applyAction({ kind: 'break-boot', host: 'pve1', bootCount: 9 })
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await daemon.reports('cycle-limit')
    expect(site.lab.state().cuts).toHaveLength(1)
    expect(await daemon.stop()).toMatchObject({ code: 0 })
    const next = site.start()
    const held = await next.reports('refused', ({ guards }) => guards?.join() === 'cycle-limit')
    expect(held.sentence).toMatch(/did not come back after 1 power cycle/)
    expect(site.lab.state().cuts).toHaveLength(1)
    expect(site.outlet(0)?.on).toBe(true)
    expect(await next.order({ by: 'test', order: 'clear-lockout', host: 'pve1' })).toMatchObject({ ok: true })
    await site.lab.waitUntil(({ cuts }) => cuts.length === 2, PATIENCE_MS)
    await site.lab.applyAction({ kind: 'heal', host: 'pve1' })
    await next.sees(({ operations, hosts }) => operations.length === 0 && hosts[0]?.verdict === 'up', 'pve1 up')
    expect(site.lab.state().cuts).toHaveLength(2)
    orderly(site)
  })

  test('both outlets of a host with two power supplies are turned off, verified, and turned on again', async (context) => {
    const small = smallLab()
    const twin = {
      name: 'twin',
      supplies: [
        { strip: 'strip', outlet: 2 },
        { strip: 'strip', outlet: 3 },
      ],
      bootMs: 300,
    }
    const spec: WorldSpec = { ...small, hosts: [...small.hosts.slice(0, 2), twin] }
    const site = await openSite(context, { spec })
    const daemon = await site.startWatching()
    await site.lab.applyAction({ kind: 'hang', host: 'twin' })
    await daemon.reports('cycle-done')
    const { cuts, relayChanges: moved } = site.lab.state()
    expect(cuts).toMatchObject([{ host: 'twin', by: 'command' }])
    expect(moved.map(({ on }) => on)).toEqual([false, false, true, true])
    expect(moved.map(({ outlet }) => outlet).sort()).toEqual([2, 2, 3, 3])
    await daemon.sees(({ operations, hosts }) => operations.length === 0 && hosts[2]?.verdict === 'up', 'twin up')
    orderly(site)
  })

  test('a host that comes back by itself during the hold is not cycled again, and a pause in mid-cycle leaves the outlet on', async (context) => {
    const site = await openSite(context)
    const daemon = await site.startWatching()
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await site.lab.waitUntil(({ strips }) => strips[0]?.outlets[0]?.on === false, PATIENCE_MS)
    const paused = await daemon.order({
      by: 'test',
      order: 'pause',
      target: 'pve1',
      forMs: 3_600_000,
      reason: 'a look',
    })
    expect(paused).toMatchObject({ ok: true })
    await daemon.sees(({ operations, hosts }) => operations.length === 0 && hosts[0]?.verdict === 'up', 'pve1 up')
    expect(site.outlet(0)?.on).toBe(true)
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await daemon.reports('refused', ({ guards }) => guards?.includes('paused') === true)
    expect(site.lab.state().cuts).toHaveLength(1)
    await site.lab.applyAction({ kind: 'heal', host: 'pve1' })
    await daemon.sees(({ hosts }) => hosts[0]?.verdict === 'up', 'pve1 up again')
    orderly(site)
  })
})

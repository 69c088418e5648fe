import { describe, expect, onTestFinished, test } from 'vitest'
import { describeRisk } from '../../../src/core/risk-catalog/risk.ts'
import { Audience } from '../problems/audience.ts'
import { BY } from '../together/episodes.ts'
import { MINUTE_MS, Site } from '../together/site.ts'
import { buildLayout } from '../together/sites/build.ts'
import { connectChannels, replaceMachine } from '../together/sites/outside.ts'
import type { SiteSpec } from '../together/sites/traits.ts'

/** Builds a site as `setup` configures it, apart from `sections`. */
function open(spec: SiteSpec, sections: object = {}) {
  const site = new Site(buildLayout(spec), 0)
  onTestFinished(() => {
    for (const watchdog of site.watchdogs) watchdog.close()
  })
  const audience = new Audience()
  site.observer = { inspect() {}, change() {} }
  replaceMachine(site, spec)
  connectChannels(site, audience)
  for (const watchdog of site.watchdogs) watchdog.sections = { ...sections }
  return {
    site,
    async wait(minutes: number) {
      await site.pass(minutes * MINUTE_MS)
      expect(site.faults).toEqual([])
    },
    posts: () =>
      audience
        .on('slack')
        .flatMap(({ message }) => message.alerts)
        .filter(({ labels }) => labels.alertname === 'ProxmoxHostUnprotected')
        .map(({ status, summary, description }) => `${status}: ${summary}. ${description}`),
    listed() {
      const { daemon } = site.watchdog
      const risks = daemon && site.watchdog.inProcess(() => daemon.risks())
      return risks?.filter(({ code, isAccepted }) => code === 'unrecoverable-host' && !isAccepted).map(describeRisk)
    },
  }
}

describe('hosts that would not be recovered', () => {
  test('a watchdog in a guest without a Proxmox login names all hosts in one message, and only in act mode', async () => {
    const { site, wait, posts, listed } = open({ watchdog: 'guest' }, { proxmox: [], updates: undefined })
    const sentence = /If pve1, pve2 or pve3 hangs, it cannot be power-cycled, because the watchdog may be .* `runsIn`/
    site.watchdog.configuredMode = 'dry-run'
    await wait(0.1)
    expect(listed()).toEqual([expect.stringMatching(sentence)])
    await wait(17)
    expect(posts()).toEqual([])

    site.watchdog.configuredMode = 'act'
    site.kill(1_000)
    await wait(17)
    expect(posts()).toEqual([expect.stringMatching(sentence)])
    expect(posts()[0]).toMatch(/^firing: pve1, pve2 and pve3 would not be recovered after a hang/)

    Object.assign(site.watchdog.sections, { runsIn: 'none' })
    site.kill(1_000)
    await wait(8)
    expect(posts().slice(1)).toEqual([expect.stringMatching(/^resolved: .* pve2 and pve3 is no longer blocked/)])
    expect(listed()).toEqual([])
  })

  test('a node whose loss makes the watchdog’s node reset itself is reported once, until the votes are back', async () => {
    const spec = { ha: 'yes', storage: 'nas', watchdog: 'guest', on: { watchdog: 'pve3' } } as const
    const { site, wait, posts } = open(spec, { alerts: { remindEvery: '5m' } })
    await wait(3)
    site.act({ kind: 'shutdown', host: 'pve2' })
    await wait(20)
    expect(posts()).toEqual([
      expect.stringContaining(
        'If pve1 hangs, it cannot be power-cycled, because this watchdog needs guest dogbox (120) on pve3, which would stop when pve3 loses quorum and resets itself. Bring back the nodes that are down',
      ),
    ])
    site.kill(1_000)
    await wait(18)
    expect(posts()).toHaveLength(1)

    site.act({ kind: 'press-power-button', host: 'pve2' })
    await wait(10)
    expect(posts().slice(1)).toEqual([expect.stringMatching(/^resolved: .* pve1 is no longer blocked/)])
  })

  test('the warning does not resolve while the cluster cannot be read', async () => {
    const { site, wait, posts } = open({ nodes: '2', ha: 'yes', watchdog: 'guest', on: { watchdog: 'pve2' } })
    await wait(18)
    expect(posts()).toEqual([expect.stringMatching(/^firing: pve1 would not .* pve2 loses quorum/)])
    const endpoints = [{ node: 'pve1', url: 'https://192.0.2.99:8006' }]
    const { proxmox } = site.surroundings.configure(site.watchdog.home) as { proxmox: object[] }
    site.watchdog.sections = { proxmox: proxmox.map((cluster) => ({ ...cluster, endpoints })) }
    site.kill(1_000)
    await wait(20)
    expect(posts().slice(1)).toEqual([expect.stringMatching(/^firing: pve1 .* other nodes cannot confirm/)])
  })

  test('a new leader does not repeat the warning', async () => {
    const { site, wait, posts } = open({ watchdog: 'pair', hub: 'guest', on: { hub: 'pve2' } })
    await wait(18)
    expect(posts()).toEqual([expect.stringContaining('its power device needs guest hass (113) on pve2. Use a device')])
    const findLeader = () => site.watchdogs.find(({ daemon }) => daemon && !daemon.pair?.getRefusalReason())
    const leader = findLeader()
    leader?.kill(3 * MINUTE_MS)
    await wait(18)
    expect([undefined, leader]).not.toContain(findLeader())
    expect(posts()).toHaveLength(1)
  })

  test('nothing is sent about the watchdog’s own node, a pause, or a node that is away for a limited time', async () => {
    const spec = { ha: 'yes', storage: 'nas', watchdog: 'guest', on: { watchdog: 'pve3' } } as const
    const { site, wait, posts, listed } = open(spec)
    await wait(3)
    const ownNode = [expect.stringMatching(/^If pve3 hangs, .* this watchdog needs guest dogbox \(120\) on pve3\. Run/)]
    expect(listed()).toEqual(ownNode)
    const common = { forMs: 60 * MINUTE_MS, reason: 'repair', by: BY }
    void site.ask('pause', (daemon) => daemon.order({ order: 'pause', target: 'pve1', ...common }))
    await wait(17)
    void site.ask('maintenance', (daemon) => daemon.order({ order: 'maintenance', host: 'pve2', ...common }))
    await wait(1)
    site.act({ kind: 'shutdown', host: 'pve2' })
    await wait(20)
    expect([posts(), listed()]).toEqual([[], [expect.stringMatching(/^If pve1 hangs, .* loses quorum/), ...ownNode]])
  })

  test('a power device that does not respond is listed, but its own alert is the only message', async () => {
    const { site, wait, posts, listed } = open({})
    await wait(3)
    expect(listed()).toEqual([])
    site.act({ kind: 'strip-offline', strip: 'strip' })
    await wait(20)
    expect([posts(), listed()]).toEqual([[], [expect.stringContaining('its power device is not responding')]])
  })
})

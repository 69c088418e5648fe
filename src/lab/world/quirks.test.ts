import { expect, test } from 'vitest'
import { type Action, advanceTo, applyLabAction, canBeWoken, createWorld, readOutlet, simulateProbe } from './index.ts'

function openWorld() {
  const guests = [
    { vmid: 100, name: 'database', node: 'pve1', shutdownMs: 100_000 },
    { vmid: 101, name: 'router', node: 'pve1', shutdownMs: 10_000, startup: 'order=1' },
    { vmid: 102, name: 'shop', node: 'pve1', shutdownMs: 30_000, ha: 'started' as const },
  ]
  const supplies = [{ strip: 'strip', outlet: 0 }]
  const world = createWorld({
    strips: [{ name: 'strip', deviceId: 'ID', meterIntervalMs: 300_000 }],
    hosts: [{ name: 'pve1', supplies, powerRestorePolicy: 'last', forgetsWakeOnLan: true }],
    clusters: [{ name: 'main', guests }],
  })
  const at = (seconds: number, ...kinds: Action['kind'][]) => {
    advanceTo(world, seconds * 1_000)
    for (const kind of kinds) {
      const action = kind.startsWith('mains') ? { kind } : { kind, host: 'pve1' }
      expect(applyLabAction(world, action as Action).ok).toBe(true)
    }
  }
  return { world, host: world.hosts[0], cluster: world.clusters[0], at }
}

test('a slow meter shows the old draw until its next measurement', () => {
  const { world, host, at } = openWorld()
  at(10, 'hang')
  at(299, 'hold-power-button')
  expect(readOutlet(world, host.supplies[0]).watts).toBe(60)
  at(301, 'press-power-button')
  expect(readOutlet(world, host.supplies[0]).watts).toBe(4)
})

test('a card forgets Wake-on-LAN without power, until its host has booted again', () => {
  const { host, at } = openWorld()
  at(0, 'hold-power-button')
  expect(canBeWoken(host)).toBe(true)
  at(10, 'mains-off', 'mains-on')
  expect([host.state, canBeWoken(host)]).toEqual(['standby', false])
  at(20, 'press-power-button')
  at(200, 'hold-power-button')
  expect(canBeWoken(host)).toBe(true)
})

test('a node that shuts down waits for its guests, which stop in reverse order, and then for those of HA', () => {
  const { world, host, cluster, at } = openWorld()
  at(0, 'shutdown')
  const steps = [99, 109, 139, 159, 160].map((seconds) => {
    at(seconds)
    const running = cluster.guests.filter((guest) => guest.running).map(({ name }) => name)
    return [host.state, simulateProbe(world, host, 'http').says, ...running]
  })
  expect(steps).toEqual([
    ['shutting-down', 'life', 'database', 'router', 'shop'],
    ['shutting-down', 'life', 'router', 'shop'],
    ['shutting-down', 'life', 'shop'],
    ['shutting-down', 'silence'],
    ['standby', 'silence'],
  ])
})

test('HA reports a slow guest as stopped only when it has shut down', () => {
  const { cluster, at } = openWorld()
  const [service] = cluster.ha.services
  service.requestedState = 'stopped'
  at(29)
  expect([service.state, cluster.guests[2].running]).toEqual(['request_stop', true])
  at(30)
  expect([service.state, cluster.guests[2].running]).toEqual(['stopped', false])
})

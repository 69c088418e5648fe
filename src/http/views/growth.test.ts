import { expect, it } from 'vitest'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { healthySiteState, hostNow, POLICY, stripNow } from '../../../test/faces/situation.ts'
import type { DevicePolicy, HostPolicy } from '../../core/state/policy.ts'
import type { State } from '../../core/state/types.ts'
import { createMetrics } from '../metrics/metrics.ts'
import { buildHostReport } from './hosts.ts'
import { buildStatusView } from './status.ts'

/**
 * Builds hosts with one strip each. `read` counts property accesses, because timing on a busy machine proves nothing.
 */
function siteOf(count: number) {
  let reads = 0
  const counted = <T extends object>(thing: T): T => {
    return new Proxy(thing, {
      get(target, key, receiver) {
        reads += 1
        return Reflect.get(target, key, receiver)
      },
    })
  }
  const [host] = POLICY.hosts as [HostPolicy]
  const [strip] = POLICY.devices as [DevicePolicy]
  const hosts = Array.from({ length: count }, (_, index) => {
    return counted({ ...host, name: `host-${index}`, levels: [[{ device: `strip-${index}`, outlet: '0' }]] })
  })
  const devices = hosts.map((_, index) => counted({ ...strip, name: `strip-${index}` }))
  const state: State = {
    ...healthySiteState(),
    policy: { ...POLICY, hosts, devices },
    liveHosts: Object.fromEntries(hosts.map(({ name }) => [name, hostNow(name, 'up')])),
    liveDevices: Object.fromEntries(devices.map(({ name }) => [name, { ...stripNow(), device: name }])),
  }
  return { daemon: new FakeDaemon(state), reads: () => reads }
}

it.each<[string, (daemon: FakeDaemon) => unknown]>([
  ['status', (daemon) => buildStatusView(daemon, [])],
  ['report of a host', (daemon) => buildHostReport(daemon, 'host-7')],
  ['scrape', (daemon) => createMetrics(daemon).scrape()],
])('the work for a %s grows linearly with the site, and not quadratically', async (_, answer) => {
  const workOf = async (count: number) => {
    const { daemon, reads } = siteOf(count)
    const before = reads()
    await answer(daemon)
    return reads() - before
  }
  expect(await workOf(400)).toBeLessThan(12 * (await workOf(40)))
})

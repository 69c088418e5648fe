import { assert, expect, test } from 'vitest'
import { estimateHostShutdown, estimateStayingHostsMs } from '../../../../src/core/ups/timing/budget.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { SiteSpec } from '../sites/traits.ts'

/** Opens two nodes without a QDevice, so that pve1 loses quorum when pve2 is off. */
async function openTwoNodes(spec: SiteSpec = {}) {
  const { site, wait, stateOf } = await openSite({ nodes: '2', upses: 'one', timing: 'clock', ...spec })
  const getState = () => site.watchdog.daemon.state()
  return {
    getState,
    estimateLastNode() {
      const { ups } = getState().policy
      return estimateHostShutdown(getState(), ups, ups.hosts[0])
    },
    async loseQuorumOnBattery() {
      site.act({ kind: 'mains-off' })
      assert(await wait(10, () => stateOf('pve2') === 'standby'))
      await wait(3)
      expect(Object.values(getState().powerSites)).toMatchObject([{ trusted: false }])
    },
    async restartWatchdog() {
      site.watchdog.kill(5_000)
      await wait(1)
    },
  }
}

test('the last node’s guests stay in its budget without quorum, also after a restart of the watchdog', async () => {
  const night = await openTwoNodes()
  const withQuorum = night.estimateLastNode()
  expect(withQuorum.guestsMs).toBeGreaterThan(0)
  await night.loseQuorumOnBattery()
  expect(night.estimateLastNode()).toEqual(withQuorum)
  await night.restartWatchdog()
  expect(night.estimateLastNode()).toEqual(withQuorum)
})

test.each<[string, SiteSpec, number]>([
  ['the guest that runs upsd', { upsd: 'guest' }, 45_000],
  ['the router that it keeps for the alerts', { router: 'guest' }, 45_000],
  ['no guest if only the watchdog’s container remains', {}, 0],
])('without a list of guests, a node that stays up reserves time for %s', async (_title, spec, guestsMs) => {
  const night = await openTwoNodes({ watchdog: 'guest', ...spec })
  const expectedMs = night.getState().policy.ups.nodeDownMs + guestsMs
  await night.loseQuorumOnBattery()
  expect(estimateStayingHostsMs(night.getState())).toBe(expectedMs)
  expect(estimateStayingHostsMs({ ...night.getState(), powerSites: {} })).toBe(expectedMs)
})

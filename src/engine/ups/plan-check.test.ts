import { expect, test } from 'vitest'
import type { PowerNight } from '../../../test/sim/power/power-night.ts'
import { night } from '../../../test/sim/power/story.ts'
import type { PowerPlanCluster } from '../../core/state/features/ups-observation.ts'
import type { UpsHostPolicy } from '../../core/state/ups-policy.ts'
import type { PlanCheckResult } from '../../ports/ups.ts'
import { checkPowerFailurePlan } from './plan-check.ts'

const MAC = 'bc:24:11:00:00:01'

async function rehearsed(site: PowerNight): Promise<readonly PlanCheckResult[]> {
  const clock = { now: () => site.now(), pace: 1, sleep: async () => {} }
  const none = () => []
  const refresh = async () => {}
  return checkPowerFailurePlan({
    clock,
    state: () => site.state,
    ups: () => undefined,
    watches: none,
    shells: none,
    refresh,
  })
}

/** Returns the rehearsal results for starting each host. `wakeable` says whether Proxmox knows the MAC address. */
async function waysBack(fed: Readonly<Record<string, Partial<UpsHostPolicy>>>, wakeable?: boolean): Promise<string[]> {
  const site = night({ fed })
  const main = site.state.powerSites.main as PowerPlanCluster
  const nodes = main.nodes.map((node) => (wakeable === undefined ? node : { ...node, wakeable }))
  site.deliver({ kind: 'power-site', site: { ...main, nodes } })
  const parts = await rehearsed(site)
  return parts
    .filter(({ sentence }) => /woken|wake it|Wake-on-LAN/.test(sentence))
    .map(({ about, result, sentence }) => `${about} ${result}: ${sentence}`)
}

const wake = { startBy: ['firmware', 'wake'] } as const

test('a rehearsal does not promise waking if no node will be running or no MAC address is known', async () => {
  expect(await waysBack({ pve1: wake }, true)).toEqual([
    expect.stringMatching(
      /^pve1 failed: .* pve1 cannot be started by Wake-on-LAN: no other node in its cluster would be running/,
    ),
  ])
  expect(await waysBack({ pve2: wake }, false)).toEqual([
    expect.stringMatching(
      /^pve2 failed: .* pve2 cannot be started by Wake-on-LAN: Proxmox does not know its MAC address/,
    ),
  ])
})

test('a rehearsal reports how a host is woken and what remains unverified', async () => {
  expect(await waysBack({ pve1: { ...wake, mac: MAC }, pve2: wake }, true)).toEqual([
    `pve1 ok: The watchdog will start this host by sending a Wake-on-LAN packet to ${MAC}; this can only be tested with a real shutdown.`,
    'pve2 ok: Another node in the cluster will start this host with Wake-on-LAN; this can only be tested with a real shutdown.',
  ])
  expect(await waysBack({ pve2: wake })).toEqual([
    'pve2 hint: Proxmox may not know this host’s MAC address for Wake-on-LAN. Set `mac` in the host’s configuration.',
  ])
})

test('a rehearsal fails for a UPS that would not supply power during a failure', async () => {
  const site = night()
  const reading = { ups: 'rack', at: site.now(), hearing: 'heard', connection: 1, status: ['BYPASS'] } as const
  site.deliver({ kind: 'ups-read', readings: [reading] })
  expect(await rehearsed(site)).toContainEqual({
    about: 'rack',
    result: 'failed',
    sentence: 'It is on bypass: its hosts would lose power immediately in a power failure.',
  })
})

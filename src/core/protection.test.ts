import { expect, test } from 'vitest'
import { healthySiteState } from '../../test/faces/situation.ts'
import { listProtectionGaps } from './protection.ts'
import { outletKey } from './state/features/power.ts'

const COMPLETE = { hasProxmox: true, channelCount: 1, heartbeatCount: 1, needsRestart: [] }

/** Returns a site in `act` mode whose outlets are all proven, except for those of the named hosts. */
function site(...unproven: string[]) {
  const state = healthySiteState()
  const records = state.policy.hosts.map(({ name, levels }) => [
    name,
    { ...state.hosts[name], provenOutlets: unproven.includes(name) ? ['former/0'] : levels.flat().map(outletKey) },
  ])
  return { ...state, policy: { ...state.policy, mode: 'act' }, hosts: Object.fromEntries(records) }
}

test('a complete set-up has an empty checklist', () => {
  expect(listProtectionGaps(site(), COMPLETE)).toEqual([])
})

test('a new installation lists every missing part with its command, and acting comes last', () => {
  const state = site()
  const hosts = state.policy.hosts.map((host) => ({ ...host, levels: [] }))
  const bare = { hasProxmox: false, channelCount: 0, heartbeatCount: 0, needsRestart: ['http.listen'] }
  const gaps = listProtectionGaps({ ...state, policy: { ...state.policy, mode: 'dry-run', hosts } }, bare)
  expect(gaps.map(({ code, command }) => `${code}: ${command}`)).toEqual([
    'restart-needed: sudo systemctl restart proxmox-watchdog',
    'no-proxmox: sudo proxmox-watchdog setup proxmox',
    'no-channel: sudo proxmox-watchdog setup notifications',
    'no-heartbeat: sudo proxmox-watchdog setup notifications',
    'no-power-device: sudo proxmox-watchdog setup power',
    'dry-run: sudo proxmox-watchdog setup act',
  ])
})

test('the proof of a former outlet does not count, and the host that runs the watchdog needs none', () => {
  const state = site('pve1', 'pve2', 'pve3')
  const hosts = state.policy.hosts.map((host) => ({ ...host, runsHere: host.name === 'pve1' }))
  expect(listProtectionGaps({ ...state, policy: { ...state.policy, hosts } }, COMPLETE)).toEqual([
    {
      code: 'outlet-unproven',
      sentence: 'The outlets of pve2 and pve3 have not been verified.',
      command: 'sudo proxmox-watchdog outlets verify pve2',
    },
  ])
})

import { expect, test } from 'vitest'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { outletKey } from '../state/features/power.ts'
import type { Obstacle } from '../what-if/obstacles.ts'
import { groupUnprotectedHosts } from '../what-if/unprotected-hosts.ts'
import { listRisks } from './list.ts'

const COMPLETE = { hasProxmox: true, channels: ['slack', 'mail'], heartbeats: ['outside'], needsRestart: [] }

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
  expect(listRisks(site(), COMPLETE)).toEqual([])
})

test('a new installation lists every missing part with its command, and acting comes last', () => {
  const state = site()
  const hosts = state.policy.hosts.map((host) => ({ ...host, levels: [] }))
  const bare = { hasProxmox: false, channels: [], heartbeats: [], needsRestart: ['http.listen'] }
  const gaps = listRisks({ ...state, policy: { ...state.policy, mode: 'dry-run', hosts } }, bare)
  expect(gaps.map(({ code, command }) => `${code}: ${command}`)).toEqual([
    'no-channel: setup notifications',
    'restart-needed: systemctl restart proxmox-watchdog',
    'no-proxmox: setup proxmox',
    'no-power-device: setup power',
    'nobody-outside: setup notifications',
    'dry-run: setup act',
  ])
})

test('the proof of a former outlet does not count, and the host that runs the watchdog needs none', () => {
  const state = site('pve1', 'pve2', 'pve3')
  const hosts = state.policy.hosts.map((host) => ({ ...host, runsHere: host.name === 'pve1' }))
  expect(listRisks({ ...state, policy: { ...state.policy, hosts } }, COMPLETE)).toMatchObject([
    {
      code: 'outlet-unproven',
      sentence: 'The outlets of pve2 and pve3 have not been verified.',
      remedy: 'The test cuts the power, so move or stop what runs on the host first.',
      command: 'outlets verify pve2',
    },
  ])
})

test('the gentlest outlet test is recommended, and after a load test only a limit remains', () => {
  const state = site('pve2')
  const gapsOf = (mode: 'act' | 'dry-run', changes: object = {}) => {
    const policy = { ...state.policy, mode, updates: { hosts: ['pve2'] } }
    return listRisks({ ...state, policy, ...changes } as never, COMPLETE)
      .filter(({ code }) => code === 'outlet-unproven')
      .map(({ command, isLimit }) => [command?.replace(/.* verify /, ''), isLimit])
  }
  const { mappingHash } = state.policy.hosts[1]!
  const tested = (loadTestedMapping: string) => ({ hosts: { ...state.hosts, pve2: { loadTestedMapping } } })
  expect(gapsOf('dry-run')).toEqual([['pve2 --by-load', undefined]])
  expect(gapsOf('dry-run', { liveDevices: {} })).toEqual([['pve2', undefined]])
  expect(gapsOf('act', { liveDevices: {} })).toEqual([['pve2 --drain', undefined]])
  expect(gapsOf('dry-run', tested(mappingHash))).toEqual([['pve2 --drain', true]])
  expect(gapsOf('dry-run', tested('other outlets'))).toEqual([['pve2 --by-load', undefined]])
})

test('the watchdog’s own node is a limit of the installation, and an unreachable strip is not', () => {
  const assess = (cause: Obstacle['cause']) => {
    const obstacles = [{ cause, reason: cause, remedy: '', isKnownToOwner: false }]
    return { obstacles, isComplete: true, maxAgeMs: 0 }
  }
  const found = groupUnprotectedHosts([
    ['pve1', assess('runs-here')],
    ['pve2', assess('power-device-unreachable')],
  ])
  const gaps = listRisks(site(), { ...COMPLETE, found })
  expect(gaps.map(({ isLimit }) => isLimit)).toEqual([true, undefined])
})

test('restarts and resets are offered until the owner decides, and only if a guest would benefit', () => {
  const listOffers = (guest: object, undecidedRepairs = ['restart', 'recover']) => {
    const clusters = [
      { cluster: 'main', nodes: [], guests: [{ id: 'qemu/100', running: true, agent: true, tags: [], ...guest }] },
    ]
    return listRisks(site(), { ...COMPLETE, clusters, undecidedRepairs })
      .filter(({ code, isAccepted }) => ['no-guest-restart', 'no-vm-reset'].includes(code) && !isAccepted)
      .map(({ command }) => command)
  }
  const restart = 'setup proxmox --restart-guests'
  const reset = 'setup proxmox --reset-hung-vms'
  expect(listOffers({})).toEqual([restart, reset])
  expect(listOffers({}, ['recover'])).toEqual([reset])
  expect(listOffers({}, [])).toEqual([])
  expect(listOffers({ agent: false })).toEqual([restart])
  expect(listOffers({ watchdog: 'model=i6300esb' })).toEqual([restart])
  expect(listOffers({ running: false })).toEqual([])
  expect(listOffers({ tags: ['no-recover'] })).toEqual([])
})

test('a heartbeat to a guest of the site leaves the risk that nobody is told, until another one goes outside', () => {
  const guest = { id: 'lxc/130', vmid: 130, name: 'kuma', storages: [] }
  const providers = [{ host: 'pve1', cluster: 'main', node: 'pve1', guest }]
  const services = [{ kind: 'heartbeat', name: 'kuma', addresses: [], providers, unknownHosts: [] }]
  const state = { ...site(), dependencies: { site: { services, subnets: [], hostAddresses: {} } } }
  expect(listRisks(state, { ...COMPLETE, heartbeats: ['kuma'] })).toMatchObject([
    { code: 'nobody-outside', sentence: expect.stringContaining('guest kuma (130) on pve1') },
  ])
  expect(listRisks(state, { ...COMPLETE, heartbeats: ['kuma', 'outside'] })).toEqual([])
})

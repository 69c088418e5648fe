import { expect, test } from 'vitest'
import { renderStatus } from '../../../../src/cli/render/status.ts'
import { assessHosts } from '../../../../src/core/protection/hosts.ts'
import { assessGuests, assessServices } from '../../../../src/core/protection/proxmox.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { buildClusterRow } from '../../../../src/http/page/rows.ts'
import { currentClusters, getCheckContext } from '../../../../src/http/views/cluster-models.ts'
import { buildStatusView } from '../../../../src/http/views/status.ts'
import { deepTest } from '../../../support/sampling.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { SiteSpec } from '../sites/traits.ts'

const LONE: SiteSpec = { nodes: '1', outlets: 'none' }

async function open(spec: SiteSpec, sections = {}) {
  const { site, wait } = await openSite(spec, ({ watchdog }) => Object.assign(watchdog, { sections }))
  const { daemon } = site.watchdog
  const status = () => buildStatusView(daemon, [])
  const headline = { tone: 'ok', sentence: 'All is well.' }
  const screen = () => renderStatus({ ...status(), headline }, { paint: (_, text) => text, columns: 0 })
  const line = () => /^Protection: (.*)/m.exec(screen())?.[1]
  return { site, wait, daemon, status, line, overview: createOverviewBuilder(daemon) }
}

deepTest('a lone node without an outlet is armed for its guests, until Proxmox stops responding', async () => {
  const { site, wait, line, overview } = await open(LONE)
  expect(line()).toMatch(/^guests on; .*services partial .*hosts off \(`.+`\); power off \(`setup ups`\)/)
  const { mode } = await overview()
  expect(mode).toMatchObject({ state: 'armed', sentence: expect.stringMatching(/^\d guests are restarted/) })
  expect(mode.sentence).not.toContain('power-cycle')
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(4)
  expect(line()).toMatch(/^guests, applications and services unknown/)
  expect((await overview()).clusters[0].isStandalone).toBe(true)
  expect((await overview()).hosts[0].next.sentence).toBe(
    'pve1 will not be power-cycled because it has no power device.',
  )
})

deepTest('an upgraded configuration gets the command for each repair, which the risks do not repeat', async () => {
  const { line, overview } = await open(LONE, { guests: {}, recovery: {}, applications: {} })
  expect(line()).toContain(
    'guests off (`setup proxmox --restart-guests`); applications off (`setup proxmox --watch-applications`); services off (`setup proxmox --start-failed-services`)',
  )
  expect((await overview()).protection[0].sentence).not.toContain('HA')
  const repeated = (await overview()).risks.filter(({ isRepeated }) => isRepeated)
  expect(repeated.map(({ id }) => id)).toEqual(['no-reset', 'no-guest-restart'])
})

const AGENT = { agent: true }
const RESETS = { guests: { restart: true, recover: true } }

test.for([
  [
    { guests: { restart: true } },
    AGENT,
    'does not reset hung VMs. You can turn that on',
    'setup proxmox --reset-hung-vms',
  ],
  [RESETS, AGENT, 'Hung VMs are reset.', undefined],
  [{ ...RESETS, mode: 'dry-run' }, AGENT, 'Hung VMs would be reset.', undefined],
  [RESETS, { agent: false }, 'needs the QEMU guest agent', undefined],
] as const)('with %j and VMs with %j, the row for guests says "%s"', async ([sections, traits, text, command]) => {
  const { site } = await openSite(LONE, ({ watchdog, cluster }) => {
    Object.assign(watchdog, { sections })
    for (const guest of cluster.guests) if (guest.id.startsWith('qemu/')) Object.assign(guest, traits)
  })
  const { protection, risks } = await createOverviewBuilder(site.watchdog.daemon)()
  const [{ sentence, omission }] = protection
  expect(omission?.sentence ?? sentence).toContain(text)
  expect(omission?.command?.replace(/.*proxmox-watchdog /, '')).toBe(command)
  expect(risks.filter(({ id, isRepeated }) => id === 'no-vm-reset' && !isRepeated)).toEqual([])
})

const STARTS = 'The watchdog restarts pvestatd, pvescheduler and qmeventd on 1 node.'
const API = 'pveproxy and the other API services'

deepTest.for([
  [{ nodes: undefined }, 'partial', `${STARTS} ${API} need the node package.`, 'setup ssh --ssh-for node-package'],
  [{ nodes: {} }, 'on', `${STARTS} The node package restarts ${API} on 1 node.`, undefined],
  [{ nodes: { retryServices: false } }, 'partial', `${STARTS} ${API} are not restarted.`, undefined],
  [{ nodes: {}, mode: 'dry-run' }, 'dry-run', `The node package would restart ${API}`, 'setup act'],
] as const)('with %j, the row for services promises only what is started', async ([sections, state, text, command]) => {
  const row = (await open({ ...LONE, rescue: 'installed' }, sections)).status().protection[2]
  expect(row).toMatchObject({ state, sentence: expect.stringContaining(text) })
  expect(row.command?.replace(/.*proxmox-watchdog /, '')).toBe(command)
})

test('a node package that is configured but missing starts no service', async () => {
  const { line } = await open(LONE, { nodes: {} })
  expect(line()).toContain('services partial (`nodes install --all`)')
})

deepTest('version 8 does not list qmeventd, so its start is not promised', async () => {
  const { status } = await open({ ...LONE, version: '8.4' })
  expect(status().protection[2].sentence).toContain('restarts pvestatd and pvescheduler on')
})

deepTest.for([
  ['1', 'timer'],
  ['3', 'updates,node-package'],
] as const)('for a timer on a site of %s nodes, the command names the features %s', async ([nodes, features]) => {
  const { status } = await open({ nodes, watchdog: 'guest' }, { updates: undefined })
  expect(status().protection[3].command).toMatch(new RegExp(`setup ssh --ssh-for ${features}$`))
})

test('dry-run promises no repair, except by a proved hardware timer', async () => {
  const { daemon, line, status } = await open({ nodes: '1', upses: 'one' }, { mode: 'dry-run' })
  expect(line()).toContain('guests, services, hosts and power dry-run (`setup act`)')
  expect(status().protection[0].sentence).toContain('would be restarted')
  expect(status().protection[2].sentence).toMatch(/^The watchdog would restart pvestatd, .* on 1 node\./)
  const state = { ...daemon.state(), hosts: { pve1: { timer: { state: 'active', proof: { atMs: 0 } } } } }
  expect(assessHosts({ state, now: daemon.now(), clusters: [], risks: [] }).state).toBe('on')
})

deepTest('a pause holds back the repairs of its hosts, but not the power failure plan', async () => {
  const { daemon, wait, line, status, overview } = await open({ upses: 'one', rescue: 'installed' })
  const pause = async (target) => {
    void daemon.order({ order: 'pause', target, by: 'anna', reason: '' })
    await wait(0.1)
  }
  expect((await overview()).clusters[0].isStandalone).toBe(false)
  expect(line()).toContain('guests, services, hosts and power on')
  await pause('pve3')
  expect(line()).toContain('guests, services and hosts partial')
  expect(status().protection[3].sentence).toMatch(/^2 hosts are .*but not pve3/)
  await pause('*')
  expect(line()).toMatch(/guests and hosts paused.*services partial.*power on/)
})

deepTest.for([
  [{ nodes: '1', watchdog: 'guest' }, 'hosts', 'off'],
  [{ ...LONE, upses: 'one', battery: 'too small', guestStop: 'slow' }, 'power', 'blocked'],
] as const)('on the site %j, the row for %s reads %s', async ([spec, area, state]) => {
  const { status } = await open(spec)
  expect(status().protection.find((row) => row.area === area)).toMatchObject({ state })
})

deepTest.for([
  [false, 'watched'],
  [true, 'on'],
] as const)('with `restart: %s`, the row for applications reads %s', async ([restart, state]) => {
  const { status } = await open({ ...LONE, application: { guest: 'postgres', restart } })
  expect(status().protection[1]).toMatchObject({ state })
})

test('missing or unread privileges protect nothing, and an unread cluster is not a standalone node', async () => {
  const { daemon } = await open(LONE)
  const [{ model }] = currentClusters(daemon)
  const context = getCheckContext(model)
  const listStates = (privileges) => {
    const clusters = [{ ...context, evidence: { ...context.evidence, privileges } }]
    const inputs = { state: daemon.state(), now: daemon.now(), clusters, risks: [] }
    return [assessGuests(inputs).state, assessServices(inputs).state]
  }
  expect(listStates({})).toEqual(['blocked', 'blocked'])
  expect(listStates(undefined)).toEqual(['unknown', 'unknown'])
  const unreachableEndpointErrors = { 'https://pve2': { code: 'timeout', sentence: 'No reply.' } }
  for (const doubt of [{ nodes: [] }, { ownName: 'home' }, { unreachableEndpointErrors }])
    expect(buildClusterRow({ ...model, ...doubt }, []).isStandalone).toBe(false)
})

deepTest.for(['yes', 'no'] as const)('a standalone node has an HA status only if it uses HA: %s', async (ha) => {
  const [cluster] = (await (await open({ ...LONE, ha })).overview()).clusters
  expect([cluster.isStandalone, cluster.ha !== undefined]).toEqual([true, ha === 'yes'])
})

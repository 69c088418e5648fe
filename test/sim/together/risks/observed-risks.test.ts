import { expect, test } from 'vitest'
import { getRiskId } from '../../../../src/core/risk-catalog/risk.ts'
import { summarizeReturn } from '../../../../src/core/ups/return-risks.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { Site } from '../site.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { startNut } from '../sites/upsmon.ts'

const IN_CONTAINER: SiteSpec = { nodes: '1', watchdog: 'guest', upses: 'one', primary: 'upsmon' }

async function open(spec: SiteSpec, prepare?: (site: Site) => void) {
  const opened = await openSite(spec, (site) => {
    startNut(site, spec)
    prepare?.(site)
  })
  const { site, wait } = opened
  const find = (id: string) => site.watchdog.daemon?.risks().find((risk) => getRiskId(risk) === id)
  const reconfigure = async (sections: object) => {
    site.watchdog.sections = sections
    void site.ask('reload', (daemon) => daemon.reload())
    await wait(1)
  }
  const setUps = async (variables: Record<string, string>) => {
    site.act({ kind: 'ups-says', ups: 'ups', variables })
    await wait(0.5)
  }
  const verifyOutlet = async (minutes: number) => {
    const order = { order: 'switch', target: 'pve1', goal: 'cycle', verify: true, protected: false } as const
    void site.ask('outlets verify', (daemon) => daemon.order({ ...order, reason: 'by hand', by: 'anna' }))
    await wait(minutes)
  }
  const verdict = () => summarizeReturn(site.watchdog.daemon!.state())?.sentences[0]
  return { ...opened, find, reconfigure, setUps, verifyOutlet, verdict }
}

test('a primary is untested at best, and its off delay and its version are listed until they are corrected', async () => {
  const { find, setUps, verdict } = await open(IN_CONTAINER)
  expect([find('no-nut-primary'), find('ups-off-untested')?.severity]).toEqual([undefined, 'info'])
  expect(verdict()).toContain('cannot test')
  await setUps({ 'ups.delay.shutdown': '20', 'driver.version': '2.8.0' })
  expect(find('off-delay-short')?.remedy).toContain('offdelay = 120')
  expect([find('upsmon-fault')?.severity, verdict()]).toEqual(['warning', expect.stringContaining('may stay off')])
  await setUps({ 'ups.delay.shutdown': '120', 'driver.version': '2.8.2' })
  expect([find('off-delay-short'), find('upsmon-fault')]).toEqual([undefined, undefined])
})

test('a short off delay is no risk if the primary runs on the watchdog’s node', async () => {
  const { find, setUps } = await open({ ...IN_CONTAINER, upsd: 'node' })
  await setUps({ 'ups.delay.shutdown': '20' })
  expect(find('off-delay-short')).toBeUndefined()
})

test('a watchdog outside needs no primary, but withdraws its promise once a host has failed its test', async () => {
  const { site, wait, find, verifyOutlet, verdict } = await open({
    nodes: '1',
    upses: 'one',
    firmware: 'stays off',
    wakeOnLan: 'forgotten',
  })
  expect(verdict()).toContain('comes back by itself')
  await verifyOutlet(13)
  site.act({ kind: 'press-power-button', host: 'pve1' })
  await wait(3)
  expect([find('start-failed')?.subjects, verdict()]).toEqual([['pve1'], expect.stringContaining('may stay off')])
})

test('a host that only Wake-on-LAN has started is listed while waking after a blackout is off', async () => {
  const { site, wait, find, reconfigure, verifyOutlet } = await open({ nodes: '1', firmware: 'stays off' })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(10)
  expect(find('boot-untested')).toBeUndefined()
  await reconfigure({ recovery: { wakeAfterBlackout: false, offHold: '1m', bootGrace: '10m' } })
  // The first cut was too short to prove anything about the firmware.
  expect(find('boot-untested')?.subjects).toEqual(['pve1'])
  await verifyOutlet(5)
  expect(find('firmware-stays-off.waking')?.subjects).toEqual(['pve1'])
  await reconfigure({ recovery: { wakeAfterBlackout: true } })
  expect(find('firmware-stays-off.waking')).toBeUndefined()
})

test('a short offHold leaves a slow host its time to boot, and is no risk', async () => {
  const { site, wait, find, reconfigure, cuts, stateOf } = await open({ nodes: '1', bootSeconds: '240' })
  await reconfigure({ recovery: { offHold: '1m' } })
  expect(find('boot-grace-short')).toBeUndefined()
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(10)
  expect([cuts(), stateOf('pve1')]).toEqual([['pve1'], 'up'])
})

test.each([
  ['wedge', 'no-wedged-cycle', { recovery: { onWedged: 'cycle' } }],
  ['hang-card', 'no-card-reset', { nodes: { networkCards: { reset: true } } }],
] as const)('after the failure %s, %s is listed until its remedy is on', async (kind, code, remedy) => {
  const { site, wait, find, reconfigure } = await open({ nodes: '1' })
  expect(find(code)).toBeUndefined()
  site.act({ kind, host: 'pve1' })
  await wait(8)
  expect(find(code)?.subjects).toEqual(['pve1'])
  await reconfigure(remedy)
  expect(find(code)).toBeUndefined()
})

test('a hung card stays listed if only another node would reset its card', async () => {
  const { site, wait, find, reconfigure } = await open({ nodes: '3' })
  site.act({ kind: 'hang-card', host: 'pve2' })
  await wait(12)
  await reconfigure({ nodes: { hosts: ['pve1'], networkCards: { reset: true } } })
  expect(find('no-card-reset')?.subjects).toEqual(['pve2'])
})

test('a node package that would not repair the network is listed in act mode', async () => {
  const { find, wait, reconfigure } = await open({ nodes: '1' })
  await reconfigure({ nodes: {} })
  await wait(1)
  expect(find('node-package-idle')?.subjects).toEqual(['pve1'])
  await reconfigure({ nodes: {}, mode: 'dry-run' })
  expect(find('node-package-idle')).toBeUndefined()
})

test('of the guests without "Start at boot", only the watchdog’s own is listed while restarts are on', async () => {
  const { site } = await open({ nodes: '1', watchdog: 'guest' }, ({ cluster }) => {
    for (const guest of cluster.guests) Object.assign(guest, { onboot: false, agent: true })
  })
  const risks = site.watchdog.daemon?.risks().filter(({ code }) => /guest-stays-down|token-root/.test(code))
  expect(risks?.map(({ sentence }) => sentence)).toEqual([expect.stringMatching(/dogbox.*runs the watchdog/)])
})

test('on version 8, the narrower role is offered unless another feature needs VM.Monitor', async () => {
  const { find, reconfigure } = await open({ nodes: '1', version: '8.4' }, ({ cluster }) => {
    for (const guest of cluster.guests) Object.assign(guest, { agent: true })
  })
  expect(find('token-root-in-vms')?.command).toBe('setup proxmox --no-agent-privileges')
  await reconfigure({ guests: { recover: true } })
  expect(find('token-root-in-vms')?.remedy).toContain('Upgrade')
})

test('the watchdog’s guest without "Start at boot" is one row although the plan needs it too', async () => {
  const { find } = await open(IN_CONTAINER, ({ watchdog }) => Object.assign(watchdog.guest!, { onboot: false }))
  expect([find('plan-cannot-finish.onboot')?.subjects[0], find('guest-stays-down')]).toEqual(['pve1', undefined])
})

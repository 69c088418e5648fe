import { expect, test } from 'vitest'
import { UpdatingDaemon } from '../../../test/faces/updating-daemon.ts'
import { findUpdateCause } from '../../core/problems/grouping/update.ts'
import { buildPendingUpdates, buildUpdatesSection } from './updates.ts'

function startUpdateThatHangs(onHungReboot: 'cycle' | 'alert') {
  const daemon = new UpdatingDaemon({ updates: { onHungReboot } })
  const { night } = daemon
  night.inside('pve1').newKernelHangs = true
  night.order('run', { only: ['pve1'] }).reaches('pve1', 'booting')
  const getRun = () => buildUpdatesSection(daemon, daemon.now())?.run
  const getCause = () => findUpdateCause({ state: daemon.state(), now: daemon.now() } as never)
  return { night, getRun, getCause }
}

test('a host whose reboot hangs is shown as power-cycled, then as booting, and then as back in service', () => {
  const { night, getRun, getCause } = startUpdateThatHangs('cycle')
  night.until('the cut', () => night.sim.has('cycle-begun'))
  expect.soft([getRun()?.hosts[0]?.text, getCause()?.doing]).toEqual(['power-cycling', 'Power-cycling it'])
  night.until('the power', () => night.sim.has('cycle-done'))
  expect.soft([getRun()?.hosts[0]?.text, getCause()?.doing]).toEqual(['booting', 'Waiting for it to boot'])
  night.stops('wrong-kernel')
  expect(getRun()?.hosts[0]).toMatchObject({ text: 'in service, not fully updated', tone: 'critical' })
  night.order('resume')
  expect(getRun()?.hosts[0]?.text).not.toContain('in service')
})

test('a host that an update has stopped waiting for is not shown as booting', () => {
  const { night, getRun } = startUpdateThatHangs('alert')
  night.stops('reboot-hung')
  expect(getRun()?.hosts[0]?.text).toBe('not back from its reboot')
})

test('a drain does not replace the report of an update that left a host on its old kernel', () => {
  const { night, getRun } = startUpdateThatHangs('cycle')
  night.stops('wrong-kernel').order('resume').finishes()
  const report = { state: 'finished', doneRatio: 0, sentences: [expect.stringContaining('Its reboot hung')] }
  expect(getRun()).toMatchObject(report)
  night.sim.runFor(600_000)
  expect(night.drain()).toMatchObject({ ok: true })
  expect(getRun()).toMatchObject(report)
})

test('a node of which only Proxmox’s own packages are known is not shown as up to date without saying so', () => {
  const nodes = [{ name: 'pve1', updates: { value: { pending: [], isPartial: true } } }]
  expect(buildPendingUpdates([{ cluster: 'home', nodes }] as never)).toEqual([
    { node: 'pve1', packages: 0, isPartial: true, needsReboot: false },
  ])
})

import { expect, test } from 'vitest'
import { computeAvailability } from '../../../../src/http/views/availability.ts'
import { MINUTE } from '../../setup.ts'
import { INSIDE, open } from '../guest-night.ts'

test('a blackout that stops the watchdog too counts once as downtime, and a clean reboot does not', async () => {
  const night = await open({ ...INSIDE, outlets: 'none' })
  const read = ({ daemon } = night.site.watchdog) => computeAvailability(daemon.archive.days('pve1'), daemon.now())
  await night.blackout(30)
  await night.wait(5)
  const { downMs } = read()
  expect(downMs / MINUTE).toBeGreaterThan(30)
  expect(downMs / MINUTE).toBeLessThan(35)
  night.act('reboot', { host: 'pve1' })
  await night.wait(5)
  expect(read()).toMatchObject({ downMs })
})

test('the boot after an outlet test is not downtime, but a later crash is', async () => {
  const night = await open({})
  const { daemon } = night.site.watchdog
  const getDownMs = () => computeAvailability(daemon.archive.days('pve1'), daemon.now()).downMs
  night.act('set-boot-time', { host: 'pve1', bootMs: 4 * MINUTE })
  void night.order({ order: 'switch', target: 'pve1', goal: 'cycle', verify: true, protected: false })
  await night.wait(6)
  expect(daemon.archive.days('pve1').some(({ plannedMs }) => plannedMs > 3 * MINUTE)).toBe(true)
  expect(getDownMs()).toBe(0)
  night.crash()
  await night.wait(3)
  expect(getDownMs()).toBeGreaterThan(MINUTE)
})

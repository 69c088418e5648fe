import { expect, test } from 'vitest'
import { MINUTE } from '../../setup.ts'
import { LONE, open } from '../guest-night.ts'

test('a kill under a mute does not count towards the third failure', async () => {
  const night = await open(LONE, { guests: { restart: true } })
  const kill = async () => {
    night.act('guest-oom', { guest: 'postgres' })
    expect(await night.comesBack('postgres', 12)).toBe(true)
    await night.wait(3)
  }
  const { alerting } = night.site.watchdog.daemon
  const { id } = alerting.createSilence({ matchers: ['guest="qemu/101"'], forMs: 60 * MINUTE, by: 'anna', comment: '' })
  await kill()
  alerting.endSilence(id, 'anna')
  await kill()
  await kill()
  expect(night.messages()).toContain('postgres')
  expect(night.messages()).not.toContain('CRITICAL')
})

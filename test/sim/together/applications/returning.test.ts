import { expect, test } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { open } from './night.ts'

test('the message about an application that has begun to respond does not give its reply as a failure', async () => {
  const audience = new Audience()
  const guests = [{ vmid: 103, checks: [{ port: 8096, name: 'Jellyfin' }], restart: true }]
  const { act, wait, posts } = await open({ guests }, { audience })
  const listTexts = () => audience.on('discord').map(({ text }) => text)
  act('application-die')
  await wait(9, () => posts().length > 0)
  await wait(1.5)
  expect(listTexts().at(-1)).toContain('The probes of')
  act('application-revive')
  await wait(0.6)
  act('guest-stop')
  await wait(4)
  expect(listTexts().join('\n')).not.toContain('HTTP 200')
})

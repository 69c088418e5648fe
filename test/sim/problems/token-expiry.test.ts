import { expect, test } from 'vitest'
import { DAY_MS } from '../../../src/core/time.ts'
import { ALL_PRIVILEGES, LAB_API_TOKEN } from '../../../src/lab/servers/pve/options.ts'
import { openSite } from '../together/open-faults/known-failure.ts'
import { Audience } from './audience.ts'

test('a token of 90 days is reported 14 days and two days before it expires, also across restarts', async () => {
  const audience = new Audience()
  const [user, name] = LAB_API_TOKEN.id.split('!')
  const token = { secret: LAB_API_TOKEN.secret, privsep: true, expire: 0 }
  const { site, wait } = await openSite(
    { nodes: '1' },
    ({ api, epochMs }) => {
      token.expire = Math.floor((epochMs + 90 * DAY_MS) / 1000)
      api.accessControl.users.set(user, { tokens: new Map([[name, token]]) })
      // A listed token has only the privileges that the ACL gives to both it and its user.
      api.accessControl.roles.set('Watchdog', ALL_PRIVILEGES)
      const grant = { path: '/', roleid: 'Watchdog', propagate: 1 }
      api.accessControl.acl.push({ ...grant, type: 'user', ugid: user })
      api.accessControl.acl.push({ ...grant, type: 'token', ugid: LAB_API_TOKEN.id })
    },
    audience,
  )
  const listPosts = () => audience.on('slack', 'post').flatMap(({ text }) => (text.includes('API token') ? text : []))
  const skipToDay = async (day: number) => {
    const { machine } = site.watchdog
    machine.pause(false)
    await site.pass(day * DAY_MS - site.time.nowMs)
    machine.resume()
    await wait(12)
  }
  expect(site.api.calls().filter(({ path }) => path === '/access/users')).toHaveLength(1)
  await skipToDay(75)
  site.kill(2_000)
  await wait(3)
  expect(listPosts()).toEqual([])
  await skipToDay(76)
  expect(listPosts()).toEqual([
    expect.stringMatching(/WARNING The API token .* expires soon.*To replace it, run `.*--replace-token`/s),
  ])
  await skipToDay(87)
  site.kill(2_000)
  await wait(3)
  expect(listPosts().slice(1)).toEqual([])
  await skipToDay(88)
  expect(listPosts().slice(1)).toEqual([expect.stringMatching(/WARNING.*expires within two days/s)])
  token.expire += (90 * DAY_MS) / 1000
  await skipToDay(89)
  expect(listPosts().slice(2)).toEqual([expect.stringMatching(/RESOLVED.*is valid until/s)])
})

import { expect, test, vi } from 'vitest'
import { createMetrics } from '../../../../src/http/metrics/metrics.ts'
import { buildApplicationList } from '../../../../src/http/page/application-rows.ts'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { listApplicationViews } from '../../../../src/http/views/applications.ts'
import { startPages } from '../../../../src/io/http-client/start-page.ts'
import { MINUTE } from '../../setup.ts'
import { ADDRESS, ask, open } from './night.ts'

const DNS = 53
const PIHOLE = { applications: [{ port: 8096 }, { port: DNS, protocol: 'dns' }] }
const GITEA = { port: 3000, title: 'Gitea: Git with a cup of tea' }

const listTitles = ({ daemon, guest }) =>
  listApplicationViews(daemon())
    .find((view) => view.guest === guest.id)
    .applications.map(({ title }) => title)
const listRequests = ({ site }) => site.titleRequests.filter((url) => url.includes(ADDRESS))

test('the first scan names each application by its title, or else by its port', async () => {
  const applications = [
    GITEA,
    { port: 8080, title: 'Login' },
    { port: 8096, title: 'Jellyfin minecraft' },
    { port: 8112, title: 'File Browser' },
    { port: 8123, title: 'Loading...' },
    { port: 9000, title: 'Secret', status: 401 },
  ]
  const night = await open({ discover: true }, { guest: { applications } })
  await night.wait(1)
  const titles = [
    'Gitea (port 3000)',
    'port 8080',
    'Jellyfin (port 8096)',
    'File Browser (port 8112)',
    'Home Assistant (port 8123)',
    'port 9000',
  ]
  expect(listTitles(night)).toEqual(titles)
  night.choose({ do: 'confirm', id: '9000' })
  await night.wait(70)
  expect(listRequests(night)).toEqual([3000, 8080, 8096, 8112, 8123].map((port) => `http://${ADDRESS}:${port}/`))
  night.site.watchdog.kill()
  await night.wait(5)
  expect(listTitles(night)).toEqual(titles)
})

test('a name changes an hour after an outage, unless it is the owner’s', async () => {
  const night = await open({ discover: true }, { guest: { applications: [GITEA, { port: 8112 }] } })
  night.choose({ do: 'rename', id: '8112', name: 'Deluge' })
  night.guest.applications = []
  await night.wait(3)
  night.guest.applications = [3000, 8112].map((port) => ({ port, title: 'Grafana' }))
  await night.wait(60)
  expect(listTitles(night)).toEqual(['Gitea (port 3000)', 'Deluge (port 8112)'])
  await night.wait(10)
  expect(listTitles(night)).toEqual(['Grafana (port 3000)', 'Deluge (port 8112)'])
})

test.each(['none', 'silence', 'ignore'])(
  'an open alert with the order %s stays the same alert when its name changes, and causes no post',
  async (order) => {
    // The second check fails all the time, while the first lets the title of their port be read.
    const checks = [{ port: 3000 }, { port: 3000, protocol: 'https', path: '/health' }]
    const night = await open({ guests: [{ vmid: 103, checks }] }, { guest: { applications: [GITEA] } })
    const listAlerts = () =>
      night
        .daemon()
        .alerting.list({ limit: 99 })
        .filter(({ labels }) => labels.application)
    await night.wait(20, () => night.guestPosts().length > 0)
    const [{ id, fingerprint }] = listAlerts()
    if (order === 'silence')
      night.daemon().alerting.silenceProblem(id, { forMs: 720 * MINUTE, by: 'anna', comment: '' })
    if (order === 'ignore') expect(night.daemon().alerting.ignore(id, 'anna', '').ok).toBe(true)
    await night.wait(1)
    const [posts, [{ muted }]] = [night.guestPosts(), listAlerts()]
    expect(muted?.by).toBe(order === 'none' ? undefined : 'silence')
    night.guest.applications = [{ port: 3000, title: 'Forgejo' }]
    night.site.watchdog.kill()
    await night.wait(70)
    expect(listTitles(night)).toEqual(['Forgejo (port 3000)', 'Forgejo (port 3000/health)'])
    expect(listAlerts()).toMatchObject([{ id, fingerprint, status: 'firing' }])
    expect(listAlerts()[0].muted).toEqual(muted)
    expect(night.guestPosts()).toEqual(posts)
  },
)

test('the owner’s name wins, and without it the title’s returns', async () => {
  const guests = [{ vmid: 103, checks: [{ port: 8080, name: 'Feeds' }] }]
  const applications = [GITEA, { port: 8080, title: 'Miniflux' }]
  const night = await open({ discover: true, guests }, { guest: { applications } })
  night.choose({ do: 'rename', id: '3000', name: 'Code' })
  expect(listTitles(night)).toEqual(['Code (port 3000)', 'Feeds (port 8080)'])
  night.choose({ do: 'rename', id: '3000' })
  expect([listTitles(night)[0], listRequests(night).length]).toEqual(['Gitea (port 3000)', 1])
})

test('an application that gets its name while its alert is open keeps its labels and metrics, and causes no post', async () => {
  const guests = [{ vmid: 103, checks: [{ port: 3000 }] }]
  const dead = { ...GITEA, fault: { how: 502, sinceMs: 0, survivesRestart: true } }
  const night = await open({ guests }, { guest: { applications: [dead] } })
  await night.wait(10)
  night.act('application-revive')
  await night.wait(60)
  const posts = night.guestPosts().filter((text) => text.includes('3000'))
  expect(posts).toEqual([expect.stringMatching(/CRITICAL The application/), expect.stringMatching(/RESOLVED.*Gitea/s)])
  const [{ labels }] = night
    .daemon()
    .alerting.list({ limit: 99 })
    .filter(({ labels }) => labels.application)
  expect(JSON.stringify(labels)).not.toContain('Gitea')
  const metrics = createMetrics(night.daemon())
  expect(await metrics.scrape()).toMatch(/application_up\{[^}]*application="3000"\} 1/)
  metrics.close()
})

test('a path that may lead to another application does not get the name of the start page', async () => {
  const checks = ['/api/healthz', '/grafana/api/health'].map((path) => ({ port: 3000, path }))
  const night = await open({ guests: [{ vmid: 103, checks }] }, { guest: { applications: [GITEA] } })
  expect(listTitles(night)).toEqual(['Gitea (port 3000/api/healthz)', 'port 3000/grafana/api/health'])
})

test('an application that is watched again keeps its name until it is named anew', async () => {
  const night = await open({ discover: true }, { guest: { applications: [GITEA] } })
  night.choose({ do: 'stop-watching', id: '3000' })
  night.guest.applications = [{ port: 3000, title: 'Grafana' }]
  await night.wait(3)
  night.choose({ do: 'watch', id: '3000' })
  expect(listTitles(night)).toEqual(['Gitea (port 3000)'])
  await night.wait(70)
  expect(listTitles(night)).toEqual(['Grafana (port 3000)'])
})

test('a start page that cannot be read is not asked for in every round', async () => {
  const read = vi.fn(async () => undefined)
  const prepare = (site) => site.sockets.replace(startPages, 'readTitle', read)
  const { wait } = await open({ guests: [{ vmid: 103, checks: [{ port: 8096 }] }] }, { prepare })
  await wait(10)
  expect(read).toHaveBeenCalledOnce()
})

test('the dialog says that an added check replaces the present one of its port', async () => {
  const night = await open({ discover: true }, { guest: { applications: [GITEA] } })
  const choice = { do: 'add', protocol: 'tcp', port: 3000 }
  const action = { order: 'choose-application', cluster: 'main', guest: night.guest.id, choice }
  const { against } = (await ask(night, (daemon) => buildPreview(daemon, action))).value
  expect(against).toEqual([expect.stringContaining('replaces the present check of Gitea')])
})

test('a Plex is asked for /identity, and its link leads to its start page', async () => {
  const night = await open({ discover: true }, { guest: { applications: [{ port: 32400 }] } })
  expect(night.probedAt(ADDRESS).filter((target) => target.includes('32400'))).toEqual([
    `http://${ADDRESS}:32400/identity`,
  ])
  const { guests } = await ask(night, buildApplicationList)
  expect(guests.find(({ guest }) => guest === night.guest.id).applications).toMatchObject([
    { id: '32400', url: `http://${ADDRESS}:32400/` },
  ])
})

test.each([
  [80, 301, ['reboot']],
  [80, 308, ['reboot']],
  [80, 302, []],
  [8080, 301, []],
])('if port %i answers with %i while port 443 is down, the guest gets %j', async (port, status, expected) => {
  const applications = [
    { port, status },
    { port: 443, protocol: 'https' },
  ]
  const night = await open({ discover: true, guests: [{ vmid: 103, restart: true }] }, { guest: { applications } })
  await night.wait(3)
  night.act('application-die', { port: 443, how: 502 })
  await night.wait(20)
  expect(night.requests()).toEqual(expected)
  expect(night.guestPosts().join().includes('Another application')).toBe(expected.length === 0)
})

test.each([
  [{ protocol: 'dns', port: DNS }, /^The check works: the name server responded\./],
  [{ protocol: 'tcp', port: 8096 }, /^The check works/],
  [{ protocol: 'https', port: 8096 }, /The check fails now/],
  [{ protocol: 'http', port: 7000 }, /The check fails now: connection refused\./],
])('the check %j is tried before it is added, and can be added either way', async (check, sentence) => {
  const night = await open({ guests: [] }, { guest: PIHOLE })
  const choice = { do: 'add', path: '/', ...check }
  const action = { order: 'choose-application', cluster: 'main', guest: night.guest.id, choice }
  const { will, against, refused } = (await ask(night, (daemon) => buildPreview(daemon, action))).value
  expect([...will, ...against].join(' ')).toMatch(sentence)
  expect([refused, night.daemon().state().guestApplications]).toEqual([undefined, {}])
  expect(night.choose(choice).ok).toBe(true)
})

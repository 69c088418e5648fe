import { expect, test } from 'vitest'
import { buildApplicationList } from '../../../../src/http/page/application-rows.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { listApplicationViews } from '../../../../src/http/views/applications.ts'
import { systemDns } from '../../../../src/io/dns/system.ts'
import { letDnsRing } from '../sites/dns-choice.ts'
import { SUBJECT } from '../sites/traits.ts'
import { dnsError } from '../sockets.ts'
import { ADDRESS, ask, CHECKED, open } from './night.ts'
import { DNS, openPihole, WEB } from './pihole.ts'

const DNS_ID = '53/udp'
const PIHOLE = { applications: [{ port: 8096 }, { port: DNS, protocol: 'dns' }] }
const ALLOW = { do: 'allow-restart', isAllowed: true }
const RESTARTED = { discover: true, guests: [{ vmid: 103, restart: true }] }

const listViews = ({ daemon, guest }) =>
  listApplicationViews(daemon()).find((view) => view.guest === guest.id).applications
const listSounds = ({ phone }) => phone.posts.filter(({ isSilent, status }) => !isSilent && status !== 'resolved')
/** Lists the open problems, each as the names of its alerts. */
async function listProblems({ daemon }) {
  const { problems } = await createOverviewBuilder(daemon())()
  const findName = (id) => daemon().alerting.getIncident(id).incident.labels.alertname
  const names = problems.map(({ alerts }) => alerts.map(findName))
  return names.filter((each) => each.some((name) => /Application|Dns/.test(name)))
}

test('the scan finds a name server, and serves it with the protocol dns', async () => {
  const night = await open({ discover: true }, { guest: PIHOLE })
  await night.wait(3)
  const all = listApplicationViews(night.daemon()).flatMap(({ applications }) => applications)
  expect(all.filter(({ protocol }) => protocol === 'dns')).toMatchObject([
    { id: DNS_ID, title: 'DNS (port 53/udp)', protocol: 'dns', state: 'up', detail: 'the name server responded' },
  ])
  expect(night.probedAt(ADDRESS).filter((target) => target.includes(':53/'))).toEqual([])
})

test('a TCP check of port 53 does not hide a name server that accepts connections but hangs', async () => {
  const guests = [{ vmid: 103, checks: [{ port: DNS, protocol: 'tcp' }] }]
  const night = await open({ discover: true, guests }, { guest: PIHOLE })
  await night.wait(3)
  night.act('application-die', { port: DNS, how: 'timeout' })
  await night.wait(8)
  expect(listViews(night).map(({ id, state }) => `${id} ${state}`)).toEqual(['53 up', '53/udp down', '8096 up'])
})

test.each([
  ['only its web page rings', 'WARNING', [{ do: 'confirm', id: '8096' }]],
  ['the owner has chosen "Let it ring"', 'CRITICAL', [{ do: 'confirm', id: DNS_ID }]],
  [
    'the owner has chosen "Only warn" and then "Let it ring"',
    'CRITICAL',
    [
      { do: 'unconfirm', id: DNS_ID },
      { do: 'confirm', id: DNS_ID },
    ],
  ],
])('if %s, a dead DNS is reported as %s', async (_, level, choices) => {
  const { wait, act, choose, levels } = await open({ discover: true }, { guest: PIHOLE })
  await wait(3)
  for (const choice of choices) expect(choose(choice).ok).toBe(true)
  act('application-die', { port: DNS })
  await wait(5)
  expect(levels()).toEqual([])
  await wait(5)
  expect(levels()).toEqual([level])
})

test.each([
  ['its DNS', DNS, /^DNS \(port 53\/udp\) in \S+ \(\d+\) is responding again/],
  ['its DNS and its web page', undefined, /The applications in \S+ \(\d+\) are no longer/],
])('a name server that loses %s rings once, and the watchdog’s own lookups add no sound', async (_, port, end) => {
  const night = await openPihole()
  const { wait, act, phone } = night
  act('application-die', { port, how: 'timeout' })
  await wait(40)
  expect(phone.rings.map(({ text }) => text)).toEqual([expect.stringContaining('DNS (port 53/udp)')])
  expect([listSounds(night).length, (await listProblems(night)).flat().includes('WatchdogDnsFailing')]).toEqual([
    1,
    false,
  ])
  const { length } = phone.posts
  act('application-revive')
  await wait(10)
  expect(phone.posts.slice(length)).toMatchObject([{ status: 'resolved', text: expect.stringMatching(end) }])
})

test.each([
  [DNS, WEB, 10, 1],
  [WEB, DNS, 2, 1],
  [WEB, DNS, 10, 1],
  [DNS, WEB, 30, 2],
])(
  'if port %i dies, and port %i after %i minutes, there are %i rings and problems',
  async (first, second, gap, count) => {
    const night = await openPihole()
    night.act('application-die', { port: first })
    await night.wait(gap)
    night.act('application-die', { port: second })
    await night.wait(10)
    expect([night.phone.rings.length, (await listProblems(night)).length]).toEqual([count, count])
  },
)

test('an application that dies soon after the DNS of its guest rings too, if others still answer', async () => {
  const guests = [{ vmid: 103, checks: [{ port: 8096 }, { port: 2283 }] }]
  const applications = [...PIHOLE.applications, { port: 2283 }]
  const { wait, act, choose, levels } = await open({ discover: true, guests }, { guest: { applications } })
  choose({ do: 'confirm', id: DNS_ID })
  act('application-die', { port: DNS })
  await wait(10)
  act('application-die', { port: 2283 })
  await wait(10)
  expect(levels()).toEqual(['CRITICAL', 'CRITICAL'])
})

test.each([
  ['only warns', 'unconfirm', 'PveApplicationMissing'],
  ['is not watched', 'stop-watching', 'WatchdogDnsFailing'],
])(
  'if the DNS of the watchdog’s name server %s, its death gives one warning after six minutes',
  async (_, choice, alert) => {
    const night = await openPihole()
    night.choose({ do: choice, id: DNS_ID })
    night.act('application-die', { port: DNS })
    await night.wait(5.5)
    expect(listSounds(night)).toEqual([])
    await night.wait(10)
    expect(listSounds(night)).toMatchObject([{ severity: 'warning' }])
    expect(await listProblems(night)).toEqual([[alert]])
  },
)

test('the warning about a dead name server gets no all-clear because its DNS is watched again', async () => {
  const { wait, act, choose, phone } = await openPihole()
  choose({ do: 'stop-watching', id: DNS_ID })
  act('application-die', { port: DNS })
  await wait(8)
  const { length } = phone.posts
  choose({ do: 'watch', id: DNS_ID })
  await wait(5)
  expect(phone.posts.slice(length).filter(({ status }) => status === 'resolved')).toEqual([])
})

test('the watchdog’s own lookups add nothing while the owner has shut its name server down', async () => {
  const night = await openPihole()
  night.act('guest-shutdown')
  await night.wait(9)
  expect((await listProblems(night)).flat()).not.toContain('WatchdogDnsFailing')
})

test('a name server without "Start at boot" that stops by itself is reported, although nothing in it rings', async () => {
  function prepare({ cluster, surroundings }) {
    cluster.guests.find(({ name }) => name === SUBJECT).onboot = false
    const { configure } = surroundings
    surroundings.configure = (home) => ({ ...configure(home), applications: { discover: true } })
  }
  const night = await openPihole({ prepare })
  night.choose({ do: 'unconfirm', id: DNS_ID })
  night.act('guest-stop')
  await night.wait(9)
  expect((await listProblems(night)).flat()).toContain('WatchdogDnsFailing')
})

test('a watched DNS does not hide another name server that is silent too', async () => {
  const night = await openPihole()
  const { sockets } = night.site
  const { query } = systemDns
  sockets.replace(systemDns, 'servers', () => ['192.0.2.254'])
  sockets.replace(systemDns, 'lookup', () => Promise.reject(dnsError('EAI_AGAIN')))
  sockets.replace(systemDns, 'query', (servers, name) =>
    servers[0] === '192.0.2.254' ? Promise.reject(dnsError('ETIMEOUT')) : query(servers, name),
  )
  night.act('application-die', { port: DNS })
  await night.wait(10)
  expect((await listProblems(night)).flat().sort()).toEqual(['PveApplicationDown', 'WatchdogDnsFailing'])
})

test('a channel without an address is reported at once, and does not excuse the DNS that has died', async () => {
  const { site, wait, act, phone } = await openPihole()
  const deny = () => Promise.reject(dnsError('ENOTFOUND'))
  const { lookup, query } = systemDns
  site.sockets.replace(systemDns, 'lookup', deny)
  site.sockets.replace(systemDns, 'query', deny)
  await wait(1.5)
  Object.assign(systemDns, { lookup, query })
  act('application-die', { port: DNS })
  await wait(1.5)
  expect(phone.rings).toMatchObject([{ text: expect.stringContaining('no address is known') }])
  await wait(7)
  expect(phone.rings.slice(1)).toMatchObject([{ text: expect.stringContaining('DNS (port 53/udp)') }])
})

test('a DNS that hangs rings, although the watchdog looks its channel up there', async () => {
  const { wait, act, phone } = await openPihole()
  act('application-die', { port: DNS, how: 'timeout' })
  await wait(9)
  expect(phone.rings).toMatchObject([{ text: expect.stringContaining('DNS (port 53/udp)') }])
})

test('a DNS does not share the time for which its web page may be off', async () => {
  const guests = [{ vmid: 103, checks: [{ port: 8096, downAfter: '1h' }] }]
  const { wait, act, levels } = await open({ discover: true, guests }, { guest: PIHOLE })
  act('application-die')
  await wait(10)
  expect(levels()).toEqual(['WARNING'])
})

test.each([
  [[], 8096, DNS, 8],
  [[], DNS, 8096, 2],
  [['provides-name-server'], 8096, DNS, 2],
])(
  'a guest with the tags %j that loses port %i, and then %i after %i minutes, is cured in silence',
  async (tags, first, second, gap) => {
    const guests = [{ ...CHECKED, restart: true }]
    const night = await open({ discover: true, guests }, { guest: { ...PIHOLE, tags } })
    const { wait, act, requests, levels } = night
    letDnsRing(night.site, night.guest.name)
    act('application-die', { port: first })
    await wait(gap)
    act('application-die', { port: second })
    await wait(25)
    expect([requests(), levels().includes('CRITICAL')]).toEqual([['reboot'], false])
  },
)

test('if only its DNS returns after a restart was announced, a name server’s web page rings at once', async () => {
  const { wait, act, phone, countReboots } = await openPihole({ restarts: true })
  act('application-die')
  await wait(7.5)
  act('application-revive', { port: DNS })
  await wait(3.5)
  expect([phone.rings.length, countReboots()]).toEqual([1, 0])
})

test('the watchdog’s own lookups do not cut short the time for which a DNS may be off', async () => {
  const night = await openPihole()
  night.choose({ do: 'set-down-after', id: DNS_ID, downAfterMs: 3_600_000 })
  night.act('application-die', { port: DNS })
  await night.wait(55)
  expect(listSounds(night)).toEqual([])
  await night.wait(15)
  expect([night.phone.rings.length, (await listProblems(night)).length]).toEqual([1, 1])
})

test('four minutes of an update give no message', async () => {
  const { wait, act, phone } = await openPihole({ restarts: true })
  const { length } = phone.posts
  act('application-die', { survivesRestart: true })
  await wait(4)
  act('application-revive')
  await wait(20)
  expect(phone.posts.slice(length)).toEqual([])
})

/** The essential DNS falls silent during half an hour without internet, which has just returned. */
async function loseDnsWithInternet() {
  const night = await openPihole({ restarts: true })
  night.choose({ do: 'mark-essential', id: DNS_ID, isEssential: true })
  night.site.network.isInternetDown = night.phone.isUnreachable = true
  await night.wait(3)
  night.act('application-die', { port: DNS, how: 'timeout', survivesRestart: true })
  await night.wait(27)
  night.site.network.isInternetDown = night.phone.isUnreachable = false
  return night
}

test('a DNS that returns three minutes after the internet neither rings nor is restarted', async () => {
  const night = await loseDnsWithInternet()
  await night.wait(3)
  night.act('application-revive')
  await night.wait(20)
  expect([night.phone.rings, night.countReboots(), await listProblems(night)]).toEqual([[], 0, []])
})

test('a DNS that stays dead after the internet has returned rings and is restarted', async () => {
  const night = await loseDnsWithInternet()
  await night.wait(4)
  expect(night.phone.rings).toEqual([])
  await night.wait(12)
  expect([night.phone.rings.length, night.countReboots()]).toEqual([1, 1])
})

test.each([
  ['only a DNS in another guest withholds no restart', DNS, ['reboot']],
  ['a DNS and a web page in another guest withholds a restart', undefined, []],
])('the loss of %s', async (_, port, expected) => {
  const prepare = ({ cluster }) =>
    cluster.guests.find(({ vmid }) => vmid === 101).applications.push({ port: DNS, protocol: 'dns' })
  const { wait, act, requests } = await open(RESTARTED, { prepare })
  await wait(3)
  act('application-die')
  act('application-die', { guest: 'postgres', port })
  await wait(15)
  expect(requests()).toEqual(expected)
})

test('a name server is not blamed for an hour without internet', async () => {
  const night = await openPihole({ restarts: true })
  night.site.network.isInternetDown = true
  await night.wait(60)
  expect([listViews(night).map(({ state }) => state), night.countReboots()]).toEqual([['up', 'up'], 0])
})

test('a name server whose web page and DNS are dead is restarted without a ring', async () => {
  const night = await openPihole({ restarts: true })
  night.act('application-die')
  await night.wait(8)
  expect(await listProblems(night)).toHaveLength(1)
  await night.wait(20)
  expect([night.countReboots(), night.phone.rings, await listProblems(night)]).toEqual([1, [], []])
})

test('a name server whose DNS answers is not restarted, and its ring says why', async () => {
  const { wait, act, phone, countReboots } = await openPihole({ restarts: true })
  act('application-die', { port: WEB })
  await wait(30)
  expect(countReboots()).toBe(0)
  expect(phone.rings.map(({ text }) => text)).toEqual([expect.stringContaining('It is the name server, and its DNS')])
})

test.each([
  [false, 0],
  [true, 1],
])('if "essential" is %s for a DNS that dies alone, there are %i restarts', async (isEssential, reboots) => {
  const { wait, act, choose, countReboots } = await openPihole({ restarts: true })
  if (isEssential) choose({ do: 'mark-essential', id: DNS_ID, isEssential })
  act('application-die', { port: DNS })
  await wait(30)
  expect(countReboots()).toBe(reboots)
})

test('a name server whose DNS is not watched is never restarted', async () => {
  const { wait, act, choose, countReboots } = await openPihole({ restarts: true })
  choose({ do: 'stop-watching', id: DNS_ID })
  act('application-die')
  await wait(30)
  expect(countReboots()).toBe(0)
})

test.each([
  [[], 8096, ['reboot']],
  [['provides-name-server'], 8096, []],
  [['provides-name-server'], undefined, ['reboot']],
  [['provides-name-server', 'provides-upsd'], undefined, []],
])('a guest with the tags %j whose dead port is %s gets %j', async (tags, port, expected) => {
  const { wait, act, requests } = await open(RESTARTED, { guest: { ...PIHOLE, tags } })
  await wait(3)
  act('application-die', { port })
  await wait(30)
  expect(requests()).toEqual(expected)
})

test('a router that is also the name server is not restarted', async () => {
  const guest = { ...PIHOLE, addresses: ['192.0.2.1'], tags: ['provides-name-server'] }
  const night = await open(RESTARTED, { guest })
  await night.wait(3)
  night.act('application-die')
  await night.wait(30)
  expect([night.requests(), listViews(night).map(({ state }) => state)]).toEqual([[], ['down', 'down']])
})

test('the page offers restarts for a name server, and explains them', async () => {
  const night = await open({ discover: true }, { guest: { ...PIHOLE, tags: ['provides-name-server'] } })
  await night.wait(3)
  const findRows = async () =>
    (await ask(night, buildApplicationList)).guests.find(({ guest }) => guest === night.guest.id)
  expect(await findRows()).toMatchObject({ isConsentOffered: true })
  const action = { order: 'choose-application', cluster: 'main', guest: night.guest.id, choice: ALLOW }
  const { will } = (await ask(night, (daemon) => buildPreview(daemon, action))).value
  expect(will.join(' ')).toMatch(/A DNS that responds does not count.*once its DNS is down too\.$/)
  night.choose(ALLOW)
  expect((await findRows()).applications.map(({ url, outlook }) => [url, outlook.label])).toEqual([
    [undefined, 'Only warns, restarts if all fail'],
    [`http://${ADDRESS}:8096/`, 'Only warns, restarts if all fail'],
  ])
})

test.each([
  ['one guest', (request) => ({ order: 'choose-application', ...request, choice: ALLOW })],
  ['several guests', (request) => ({ order: 'allow-restarts', guests: [request] })],
])('the dialog for %s names the mark with which a dead DNS is restarted despite its web page', async (_, toAction) => {
  const applications = [{ port: 80 }, { port: DNS, protocol: 'dns' }]
  const night = await open({ discover: true }, { guest: { applications } })
  await night.wait(3)
  const request = { cluster: 'main', guest: night.guest.id }
  const action = toAction(request)
  const { will } = (await ask(night, (daemon) => buildPreview(daemon, action))).value
  expect(will.at(-1)).toMatch(/minecraft \(103\) marks its DNS as essential.*"Mark as not essential"/)
  const reply = action.guests
    ? night.daemon().applicationChoices().allowRestarts([request], 'anna')
    : night.choose(ALLOW)
  expect(reply.sentence).toMatch(/marked the DNS .*as essential/)
  night.site.kill(5_000)
  await night.wait(2)
  night.act('application-die', { port: DNS })
  await night.wait(15)
  expect([night.requests(), night.levels().includes('CRITICAL')]).toEqual([['reboot'], false])
})

test.each([
  ['Jellyfin', {}, false],
  ['Pi-hole minecraft', {}, true],
  ['Jellyfin', { tags: ['provides-name-server'] }, true],
  ['Login', { name: 'adguardhome' }, true],
])(
  'behind a router that answers DNS, a guest with the page %s and %j has a DNS at the first scan: %s',
  async (title, fields, hasDns) => {
    const guest = { ...fields, addresses: ['198.51.100.30'], applications: [{ port: 80, title }] }
    const prepare = ({ network, surroundings }) => (network.dnsRedirectedTo = surroundings.gateway)
    const night = await open({ discover: true }, { guest, prepare })
    await night.wait(3)
    expect(listViews(night).map(({ id, state }) => `${id} ${state}`)).toEqual([
      ...(hasDns ? ['53/udp up'] : []),
      '80 up',
    ])
  },
)

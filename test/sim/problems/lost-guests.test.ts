import { expect, test } from 'vitest'
import { createOverviewBuilder } from '../../../src/http/page/overview.ts'
import { loadProblemReport } from '../../../src/http/page/problem-report.ts'
import { loadDryRunRecord } from '../../../src/http/views/dry-run-record.ts'
import { listProblemViews } from '../../../src/http/views/problems.ts'
import { deepTest } from '../../support/sampling.ts'
import { openSite } from '../together/open-faults/known-failure.ts'
import type { SiteSpec } from '../together/sites/traits.ts'
import { Audience } from './audience.ts'

// On these sites, minecraft (103) and wiki (102) run without "Start at boot".

const LONE: SiteSpec = { nodes: '1', watchdog: 'guest' }
const HA: SiteSpec = { watchdog: 'guest', storage: 'nas', nasPower: 'mains', ha: 'yes' }
const CRASH = { kind: 'panic', host: 'pve1', rebootsAfterMs: 10_000 } as const
const MISSING_DEVICE = { hasPassthrough: true, deviceNode: 'nowhere' }

const findGuest = (site, name) => site.cluster.guests.find((guest) => guest.name === name)

function withoutConsent(site) {
  const { configure } = site.surroundings
  site.surroundings.configure = (home) => ({ ...configure(home), guests: {} })
}

async function open(spec: SiteSpec, prepare = (_site) => {}) {
  const audience = new Audience()
  const prepareSite = (site) => {
    findGuest(site, 'wiki').onboot = false
    prepare(site)
  }
  const { site, wait } = await openSite(spec, prepareSite, audience)
  // The world has to advance while no watchdog runs, too.
  const tick = () => site.atThisMoment(() => site.time.after(5_000, tick))
  tick()
  async function ask(question) {
    const answers = []
    void question(site.watchdog.daemon).then((answer) => answers.push(answer))
    await wait(1, () => answers.length > 0)
    return answers[0]
  }
  return {
    ...{ site, wait, ask },
    posts: () => audience.on('slack').map(({ text }) => text),
    predict: async () => JSON.stringify(await ask((daemon) => daemon.whatIf({ host: 'pve1', fresh: false }))),
    async listButtons() {
      const { problems } = await ask((daemon) => createOverviewBuilder(daemon)())
      return problems
        .flatMap(({ remedy = [], guestActions = [] }) => [remedy, guestActions].flat())
        .map(({ name }) => name)
        .sort()
    },
  }
}

deepTest('guests that are brought back after a crash share one calm message, as predicted', async () => {
  const { site, wait, posts, predict } = await open(LONE)
  expect(await predict()).toMatch(/The watchdog would then start [^.]*minecraft/)
  site.act(CRASH)
  await wait(6)
  expect(posts()).toEqual([
    expect.stringMatching(/RESOLVED pve1 is back after rebooting.*has brought back \w+ \(\d+\) and /s),
  ])
})

deepTest('a guest whose first start fails is in the same message as the others', async () => {
  const { site, wait, posts } = await open(LONE)
  const minecraft = Object.assign(findGuest(site, 'minecraft'), MISSING_DEVICE)
  site.act(CRASH)
  expect(await wait(4, () => site.diary.some((line) => line.includes('guest-start-failed')))).toBe(true)
  minecraft.deviceNode = 'pve1'
  await wait(3)
  expect(posts()).toEqual([expect.stringMatching(/has brought back \w+ \(\d+\) and /)])
})

deepTest('the repair of a hung node’s guests is part of the message that the node is back', async () => {
  const { site, wait, posts } = await open({ nodes: '1' })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(18, () => posts().some((post) => post.includes('pve1 is back')))
  expect(posts().filter((post) => post.includes('minecraft'))).toEqual([
    expect.stringContaining('are down until the watchdog can start them'),
    expect.stringMatching(/RESOLVED pve1 is back.*has brought back/s),
  ])
})

deepTest('without consent, lost guests stay a problem with Start buttons until they run or are let go', async () => {
  const { site, wait, posts, listButtons } = await open(LONE, withoutConsent)
  site.act(CRASH)
  await wait(5)
  expect(posts()).toEqual([
    expect.stringContaining('but wiki (102) and minecraft (103) are still down'),
    expect.stringMatching(/2 guests are still down.*went down with pve1.*`guests.restart` is off.*no-alert/s),
  ])
  expect(await listButtons()).toEqual(['minecraft (103)', 'wiki (102)'])
  site.act({ kind: 'guest-start', guest: 'wiki' })
  await wait(1)
  expect(posts()).toHaveLength(2)
  site.act({ kind: 'guest-tags', guest: 'minecraft', tags: ['no-alert'] })
  await wait(1)
  expect(posts()[2]).toContain('RESOLVED')
})

deepTest('dry-run promises no start, and keeps score of the repairs', async () => {
  const { site, wait, posts, predict, ask } = await open(LONE, (site) => (site.watchdog.configuredMode = 'dry-run'))
  expect(await predict()).toMatch(/would stay down even after.*Dry-run mode is on/)
  site.act(CRASH)
  await wait(5)
  expect(posts().at(-1)).toContain('The watchdog will not start it. Dry-run mode is on.')
  expect((await ask(loadDryRunRecord)).summary).toContain('brought back a lost guest twice')
})

deepTest(
  'a tagged guest and one that fails to start are reported with their reasons, and have Start buttons',
  async () => {
    const { site, wait, posts, listButtons } = await open(LONE)
    site.act({ kind: 'guest-tags', guest: 'minecraft', tags: ['no-recover'] })
    Object.assign(findGuest(site, 'postgres'), MISSING_DEVICE)
    site.act(CRASH)
    await wait(17)
    expect(findGuest(site, 'wiki').running).toBe(true)
    expect(posts()).toContainEqual(expect.stringMatching(/minecraft \(103\) is still down.*tag no-recover/s))
    expect(posts()).toContainEqual(expect.stringMatching(/postgres.*did not start when pve1 booted.*PCI device/))
    expect(await listButtons()).toEqual(['minecraft (103)', 'postgres (101)'])
  },
)

deepTest('an HA error is reported only if it is not repaired, and then quotes Proxmox', async () => {
  const { site, wait, posts } = await open(HA)
  site.act({ kind: 'mains-off' })
  await wait(0.2)
  site.act({ kind: 'mains-on' })
  await wait(6)
  expect(posts().filter((post) => post.includes('webshop'))).toEqual([expect.stringContaining('has brought back')])
  Object.assign(findGuest(site, 'webshop'), MISSING_DEVICE)
  site.act({ kind: 'guest-stop', guest: 'webshop' })
  await wait(3)
  expect(posts().at(-1)).toMatch(/HA has given up on webshop.*PCI device.*will not start it/s)
})

test('the alerts about an HA guest end only when its late repair has made it run', async () => {
  const { site, wait } = await open(HA)
  site.act({ kind: 'hang', host: 'nas' })
  site.act({ kind: 'guest-stop', guest: 'webshop' })
  await wait(10)
  site.act({ kind: 'heal', host: 'nas' })
  expect(await wait(5, () => site.cluster.ha.services[0].requestedState === 'disabled')).toBe(true)
  site.kill(20_000)
  await wait(4)
  expect(site.diary.join('\n')).toContain('trouble-over: webshop (100) is running again.')
})

deepTest('a guest that a person stopped just before the hang is not missed when its node is back', async () => {
  const { site, wait, posts } = await open({ nodes: '1' })
  site.act({ kind: 'guest-shutdown', guest: 'minecraft' })
  await wait(1 / 60)
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(18, () => posts().some((post) => post.includes('pve1 is back')))
  expect(posts().at(-1)).toContain('RESOLVED pve1 is back')
})

deepTest('the symptoms that a closing message leaves out are on the screen of its problem', async () => {
  const { site, wait, posts, ask } = await open({})
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(10, () => posts().some((post) => post.includes('pve3 is back')))
  const { id } = site.watchdog.daemon.alerting
    .list({ limit: 50 })
    .find(({ labels }) => labels.alertname === 'ProxmoxHostDown')
  const { timeline } = await ask((daemon) => loadProblemReport(daemon, id))
  expect(posts().at(-1)).not.toContain('offline')
  expect(timeline.map(({ sentence }) => sentence)).toContain('Resolved: pve3 is offline')
})

deepTest('the alert about a lost guest follows what holds its start, and does not rule out a later one', async () => {
  const { site, wait } = await open(LONE)
  const readProblems = () => JSON.stringify(listProblemViews(site.watchdog.daemon))
  site.act({ kind: 'guest-tags', guest: 'minecraft', tags: ['no-recover'] })
  site.act(CRASH)
  await wait(5)
  expect(readProblems()).toContain('will not start it. It has the tag no-recover')
  findGuest(site, 'minecraft').lock = 'snapshot'
  site.act({ kind: 'guest-tags', guest: 'minecraft', tags: [] })
  await wait(3)
  expect(readProblems()).toContain('is not starting it for now. It is locked')
})

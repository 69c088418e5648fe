import { expect, test } from 'vitest'
import { loadGuestDetails } from '../../../src/http/page/guests.ts'
import { loadProblemReport } from '../../../src/http/page/problem-report.ts'
import { HA, INSIDE, LONE, open } from './guest-night.ts'

async function askPage(night, question) {
  let isAnswered = false
  const answer = night.site.ask('the page', question).finally(() => {
    isAnswered = true
  })
  await night.wait(1, () => isAnswered)
  return answer
}

async function readScreen(night, name = 'minecraft') {
  await night.wait(1)
  return (await askPage(night, (daemon) => loadGuestDetails(daemon, night.guest(name).id))).comeback
}

const tag = (guest) => (night) => night.act('guest-tags', { guest, tags: ['no-recover'] })
const inDryRun = { prepare: (site) => (site.watchdog.configuredMode = 'dry-run') }
const kill = (night, guest = 'minecraft') => night.act('guest-oom', { guest })

const CASES = [
  ['the proposed settings', 'minecraft', {}, undefined, ['yes', 'yes'], 'The watchdog starts it'],
  ['no consent', 'minecraft', { guests: { startMissed: true } }, undefined, ['no', 'no'], '`guests.restart` is off'],
  ['dry-run', 'minecraft', inDryRun, undefined, ['no', 'no'], 'Dry-run'],
  ['the tag no-recover', 'minecraft', {}, tag('minecraft'), ['no', 'no'], 'the tag no-recover'],
  [
    'a pause',
    'minecraft',
    {},
    (night) => void night.order({ order: 'pause', target: '*' }),
    ['held', 'held'],
    'paused',
  ],
  ['"Start at boot" and the tag', 'postgres', {}, tag('postgres'), ['yes', 'no'], 'Proxmox starts it'],
]

test.each(CASES)(
  'with %s, the screen predicts a kill and a crash',
  async (_, name, options, change, verdicts, text) => {
    for (const [index, fail] of [(night) => night.crash(), (night) => kill(night, name)].entries()) {
      const night = await open(LONE, options)
      change?.(night)
      const { cases } = await readScreen(night, name)
      expect(cases.map(({ verdict }) => verdict)).toEqual(verdicts)
      expect(cases[0].sentence).toContain(text)
      fail(night)
      expect(await night.comesBack(name)).toBe(verdicts[index] === 'yes')
    }
  },
)

test('the screen stops promising a restart once kills have used up the daily limit', async () => {
  const night = await open(LONE)
  for (const expected of ['yes', 'yes', 'yes', 'no']) {
    expect((await readScreen(night)).cases[1].verdict).toBe(expected)
    kill(night)
    expect(await night.comesBack('minecraft', 15)).toBe(expected === 'yes')
    await night.wait(2)
  }
  expect((await readScreen(night)).cases).toMatchObject([
    { verdict: 'no', sentence: expect.stringMatching(/killed.*3 times/) },
  ])
})

test('the screen stops promising a restart before the third crash of the node', async () => {
  const night = await open(LONE)
  for (const expected of ['yes', 'yes', 'held']) {
    expect((await readScreen(night)).cases[0].verdict).toBe(expected)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(expected === 'yes')
    await night.wait(5)
  }
})

test('without the journal, the screen promises nothing after a kill', async () => {
  const prepare = ({ surroundings }) => {
    const { configure } = surroundings
    surroundings.configure = (home) => {
      const configuration = configure(home)
      configuration.proxmox[0].journals = false
      return configuration
    }
  }
  const night = await open(LONE, { prepare })
  expect((await readScreen(night)).cases[1]).toMatchObject({
    verdict: 'no',
    sentence: expect.stringContaining('journal'),
  })
  kill(night)
  expect(await night.comesBack('minecraft')).toBe(false)
})

test('a watchdog whose own guest would stay down promises nothing', async () => {
  const prepare = (_, guest) => Object.assign(guest('dogbox'), { onboot: false })
  const night = await open(INSIDE, { prepare })
  expect((await readScreen(night, 'dogbox')).cases).toMatchObject([{ verdict: 'no' }, { verdict: 'no' }])
  expect((await readScreen(night)).cases).toMatchObject([{ verdict: 'no' }, { verdict: 'yes' }])
})

test('the screen promises nothing for a guest of HA, a stopped guest, or a node that does not report', async () => {
  const night = await open(HA)
  expect(await readScreen(night, 'webshop')).toMatchObject({
    cases: [{ verdict: 'ha' }],
    exemption: expect.stringContaining('remove it from HA'),
  })
  night.act('guest-shutdown', { guest: 'minecraft' })
  expect((await readScreen(night)).cases).toMatchObject([{ verdict: 'no' }])
  night.act('isolate-watcher')
  await night.wait(3)
  expect((await readScreen(night)).cases).toMatchObject([{ verdict: 'unknown' }])
})

test('after the crash of a single node, the link of the message shows the start of a guest and its evidence', async () => {
  const night = await open(INSIDE)
  night.crash()
  await night.wait(5)
  const report = await askPage(night, (daemon) => loadProblemReport(daemon, daemon.alerting.list({ limit: 1 })[0].id))
  expect(report.timeline.filter(({ sentence }) => sentence.startsWith('minecraft'))).toMatchObject([
    {
      sentence: expect.stringContaining('will start it now'),
      basis: expect.arrayContaining(['Storage: it is active.']),
    },
    { sentence: expect.stringContaining('has started it') },
  ])
})

import { expect, test } from 'vitest'
import { loadGuestDetails } from '../../../../src/http/page/guests.ts'
import { loadProblemReport } from '../../../../src/http/page/problem-report.ts'
import { MINUTE } from '../../setup.ts'
import { HA, INSIDE, LONE, NAS, open } from '../guest-night.ts'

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
    { verdict: 'held', sentence: expect.stringMatching(/killed.*3 times/) },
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

test.each([
  ['a standalone node', LONE, undefined, 'yes'],
  ['a node of a cluster', HA, undefined, 'yes'],
  ['the node of an exempt guest', LONE, tag('minecraft'), 'no'],
  ['the node of a stopped guest', LONE, (night) => night.act('guest-shutdown', { guest: 'minecraft' }), 'no'],
])('while %s is down, the screen says whether the guest will come back', async (_, spec, change, verdict) => {
  const night = await open(spec)
  const { node } = night.guest('minecraft')
  change?.(night)
  await night.wait(2)
  night.act('hang', { host: node })
  await night.wait(1)
  expect((await readScreen(night)).cases).toMatchObject([{ title: `While ${node} is down`, verdict }])
  expect(await night.comesBack('minecraft', 12)).toBe(verdict === 'yes')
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

test.each([
  ['the proposed settings', {}, undefined, true],
  ['no consent', { guests: { restart: false } }, undefined, false],
  ['only startMissed', { guests: { startMissed: true } }, undefined, true],
  ['the tag no-recover', {}, tag('postgres'), false],
])('with %s, the forecast says what follows if the NAS boots late', async (_, options, change, isRetried) => {
  const night = await open(NAS, options)
  change?.(night)
  const [{ sentence }] = (await readScreen(night, 'postgres')).cases
  expect(sentence).toContain(`if storage ${night.guest('postgres').storage} is up by then`)
  expect(sentence).toContain(isRetried ? 'the watchdog starts it' : 'the watchdog would not start it')
  night.act('set-boot-time', { host: 'nas', bootMs: 5 * MINUTE })
  await night.blackout()
  expect(await night.comesBack('postgres', 12)).toBe(isRetried)
})

test('the forecast promises no start at boot on a storage that is down', async () => {
  const night = await open(NAS)
  night.act('hang', { host: 'nas' })
  await night.wait(3)
  expect((await readScreen(night, 'postgres')).cases[0]).toMatchObject({
    verdict: 'held',
    sentence: expect.stringContaining('is not active on pve1'),
  })
})

test.each([
  ['a PCI device and starts first', { hostpci0: '01:00' }, 'order=1', 'held'],
  ['a PCI device and starts later', { hostpci0: '01:00' }, 'order=9', 'yes'],
  ['a USB device and starts first', { usb0: 'host=1a86:55d4' }, 'order=1', 'yes'],
])('the forecast considers a stopped guest that shares %s', async (_, devices, startup, verdict) => {
  const prepare = (_, guest) => {
    Object.assign(guest('postgres'), { devices, startup: 'order=5' })
    Object.assign(guest('minecraft'), { devices, startup, onboot: true, running: false })
  }
  const night = await open(LONE, { prepare })
  expect((await readScreen(night, 'postgres')).cases[0].verdict).toBe(verdict)
  night.crash()
  expect(await night.comesBack('postgres')).toBe(verdict === 'yes')
})

test.each([0, 1])('the forecast promises no start while pve-guests is masked, after %i other boots', async (boots) => {
  const night = await open(LONE)
  if (boots > 0) {
    night.act('reboot', { host: 'pve1' })
    await night.wait(6)
  }
  const crashMasked = () => {
    night.act('startall-mask', { host: 'pve1' })
    night.crash()
  }
  crashMasked()
  await night.wait(2)
  const names = ['minecraft', 'postgres']
  for (const guest of names) night.act('guest-start', { guest })
  await night.wait(2)
  for (const name of names)
    expect((await readScreen(night, name)).cases, name).toMatchObject([
      { verdict: 'held', sentence: expect.stringContaining('may be masked') },
      { verdict: 'yes' },
    ])
  expect((await readScreen(night, 'wiki')).cases[0].sentence).not.toContain('Proxmox starts it')
  await night.wait(1)
  const prediction = await askPage(night, (daemon) => daemon.whatIf({ host: 'pve1', fresh: false }))
  expect(JSON.stringify(prediction)).toContain('because the node started no guests at its last boot')
  crashMasked()
  expect(await night.comesBack('minecraft')).toBe(false)
  expect(night.runs('postgres')).toBe(false)
})

test('the forecast does not take a boot that is older than the task list for a masked one', async () => {
  const night = await open(LONE)
  night.site.kill(4 * MINUTE)
  night.act('reboot', { host: 'pve1' })
  await night.wait(3.5)
  night.pushTasksOutOfList()
  await night.wait(2)
  expect((await readScreen(night, 'postgres')).cases[0].verdict).toBe('yes')
})

test('the exemption names "Start at boot" only for a guest that has it', async () => {
  const night = await open(LONE)
  const namesIt = async (name) => (await readScreen(night, name)).exemption.includes('turn off "Start at boot"')
  expect([await namesIt('postgres'), await namesIt('minecraft')]).toEqual([true, false])
  for (const name of ['postgres', 'minecraft']) tag(name)(night)
  expect([await namesIt('postgres'), await namesIt('minecraft')]).toEqual([true, false])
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

test.each([
  ['"Start at boot"', undefined, 'yes'],
  ['"Start at boot" and a leftover lock', 'snapshot', 'held'],
])('while its node is down, the screen predicts the return of a guest with %s', async (_, lock, verdict) => {
  const night = await open(LONE)
  night.guest('postgres').lock = lock
  await night.wait(2)
  night.act('hang', { host: 'pve1' })
  await night.wait(1)
  expect((await readScreen(night, 'postgres')).cases).toMatchObject([{ title: 'While pve1 is down', verdict }])
  expect(await night.comesBack('postgres', 12)).toBe(verdict === 'yes')
})

test('while its node is down, the screen leaves an HA guest to HA', async () => {
  const night = await open(HA)
  const { node } = night.guest('webshop')
  night.act('hang', { host: node })
  await night.wait(0.5)
  expect((await readScreen(night, 'webshop')).cases).toMatchObject([{ title: `While ${node} is down`, verdict: 'ha' }])
})

test.each([
  ['a standalone node', LONE],
  ['a node of a cluster', {}],
])('while %s is down, the screen considers a rival and a masked pve-guests', async (_, spec) => {
  const prepare = (_, guest) => {
    const shared = { devices: { hostpci0: '01:00' }, node: 'pve1', onboot: true }
    Object.assign(guest('postgres'), shared, { startup: 'order=5' })
    Object.assign(guest('minecraft'), shared, { startup: 'order=1', running: false })
    guest('wiki').node = 'pve1'
  }
  const night = await open({ ...spec, outlets: 'none' }, { prepare })
  const read = async (name) => {
    const [{ title, sentence }] = (await readScreen(night, name)).cases
    expect(title).toBe('While pve1 is down')
    return sentence
  }
  night.act('hang', { host: 'pve1' })
  await night.wait(6)
  expect(await read('postgres')).toContain('take a PCI device')
  expect(await read('wiki')).toContain('Proxmox starts it')
  night.act('startall-mask', { host: 'pve1' })
  night.act('hold-power-button', { host: 'pve1' })
  night.act('press-power-button', { host: 'pve1' })
  await night.wait(4)
  night.act('hang', { host: 'pve1' })
  await night.wait(6)
  expect(await read('wiki')).toContain('may be masked')
})

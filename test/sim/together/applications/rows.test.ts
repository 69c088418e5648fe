import { expect, test, vi } from 'vitest'
import { answerApplications } from '../../../../src/engine/guests/applications/tracker.ts'
import { buildApplicationList } from '../../../../src/http/page/application-rows.ts'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { deepTest } from '../../../support/sampling.ts'
import { ask, CHECKED, OTHER_CHECKED, open } from './night.ts'

async function listOutlooks(night): Promise<string[]> {
  const { guests } = await buildApplicationList(night.daemon())
  return guests.flatMap(({ applications }) => applications.map(({ outlook }) => outlook.label))
}

deepTest('a row follows a confirmation, the consent to restarts, a pause and a silence at once', async () => {
  const night = await open({ discover: true })
  const silence = (...matchers) =>
    night.daemon().alerting.createSilence({ matchers, forMs: 60_000, by: 'anna', comment: '' })
  await night.wait(1)
  expect(await listOutlooks(night)).toEqual(['Only warns', 'Only warns'])
  expect(night.daemon().applicationChoices().confirmAll('anna').sentence).toBe('anna let 2 applications ring.')
  night.choose({ do: 'allow-restart', isAllowed: true })
  expect(await listOutlooks(night)).toEqual(['Rings', 'Restarts guest, then rings'])
  await night.daemon().order({ order: 'pause', target: '*', forMs: 60_000, by: 'anna', reason: 'work' })
  silence('vmid=101', 'application=80')
  expect(await listOutlooks(night)).toEqual(['Silent', 'Rings, no restart now'])
  await night.wait(2)
  night.choose({ do: 'add', protocol: 'http', port: 8096, path: '/web' })
  expect(await listOutlooks(night)).toContain('Rings, restarts if all fail')
  silence('alertname=PveApplicationRestart')
  expect(await listOutlooks(night)).toContain('Rings, no restart now')
})

deepTest('in dry-run, a row promises a ring and no restart, and that is what happens', async () => {
  const night = await open({ guests: [{ ...CHECKED, restart: true }] }, { sections: { mode: 'dry-run' } })
  await night.wait(3)
  expect(await listOutlooks(night)).toEqual(['Rings, no restart in dry-run'])
  night.act('application-die')
  await night.wait(10)
  expect(night.levels()).toEqual(['CRITICAL'])
})

test.each([
  ['PveApplicationDown', false],
  ['PveApplicationRestart', true],
])('deleting an application ends its %s, and the guest is not restarted', async (name, isAllowed) => {
  const night = await open({})
  const listFiring = () =>
    night
      .daemon()
      .alerting.list({ status: 'firing', limit: 50 })
      .map(({ labels }) => labels.alertname)
  night.choose({ do: 'add', protocol: 'http', port: 8096, path: '/' })
  night.choose({ do: 'allow-restart', isAllowed })
  await night.wait(3)
  night.act('application-die')
  await night.wait(9)
  expect(listFiring()).toContain(name)
  night.choose({ do: 'delete', id: '8096' })
  await night.wait(8)
  expect(listFiring()).not.toContain(name)
  expect(night.requests()).toEqual([])
})

deepTest('"Let them ring" is one write for all clusters, and is refused if that fails', () => {
  const targets = ['home', 'away'].map((change) => ({
    tracker: { save: () => true, get: () => ({}), toChange: () => change },
    guest: {},
    answers: [],
  }))
  const write = vi.fn(() => false)
  expect(answerApplications(targets, { journal: { write } }, 'anna')).toMatchObject({ code: 'store-unavailable' })
  expect(write.mock.calls).toEqual([[['home', 'away']]])
})

test.each(['delete', 'stop-watching'])(
  'after "%s" has ended an announced restart, the answers of another application are no all-clear',
  async (choice) => {
    const applications = [{ port: 8096 }, { port: 81 }]
    const { choose, wait, act, guestPosts } = await open({}, { guest: { applications } })
    for (const { port } of applications) choose({ do: 'add', protocol: 'http', port, path: '/' })
    choose({ do: 'mark-essential', id: '8096', isEssential: true })
    choose({ do: 'allow-restart', isAllowed: true })
    await wait(3)
    act('application-die', { port: 8096 })
    await wait(9)
    choose({ do: choice, id: '8096' })
    await wait(6)
    expect(guestPosts().at(-1)).toContain('is no longer watched')
  },
)

test('the row of an application that rings is not silent while its VM hangs', async () => {
  const night = await open({ guests: [CHECKED] })
  await night.wait(12)
  night.act('guest-hang')
  await night.wait(15)
  const { guests } = await ask(night, buildApplicationList)
  expect(guests.flatMap(({ applications }) => applications)).toMatchObject([
    { state: 'unknown', outlook: { label: 'Rings', sentence: expect.stringContaining('While the guest is hung') } },
  ])
})

test('the dialog of each choice says what the row says afterwards', async () => {
  const night = await open({ discover: true })
  const id = '8096'
  night.choose({ do: 'allow-restart', isAllowed: true })
  night.choose({ do: 'stop-watching', id })
  const sentences = new Set()
  for (const choice of [
    { do: 'watch', id },
    { do: 'unconfirm', id },
    { do: 'add', protocol: 'http', port: 8096, path: '/web' },
    { do: 'mark-essential', id, isEssential: true },
    { do: 'confirm', id },
  ]) {
    const action = { order: 'choose-application', cluster: 'main', guest: night.guest.id, choice }
    const { will } = (await ask(night, (daemon) => buildPreview(daemon, action))).value
    night.choose(choice)
    const { guests } = await ask(night, buildApplicationList)
    const rows = guests.flatMap(({ applications }) => applications)
    const { sentence } = rows.find((row) => row.id === (choice.id ?? '8096/web')).outlook
    expect(will.join(' ')).toContain(sentence)
    sentences.add(sentence)
  }
  expect(sentences.size).toBeGreaterThanOrEqual(3)
})

test('a choice says if it changes whether another application restarts the guest', async () => {
  const night = await open({}, { guest: { applications: [{ port: 8096 }, { port: 81 }] } })
  for (const port of [8096, 81]) night.choose({ do: 'add', protocol: 'http', port, path: '/' })
  await night.wait(2)
  expect(night.choose({ do: 'stop-watching', id: '81' }).sentence).not.toContain('As a result')
  night.choose({ do: 'allow-restart', isAllowed: true })
  expect(night.choose({ do: 'watch', id: '81' }).sentence).toMatch(
    /As a result, a failure of .*8096.* will restart the guest only if its other applications are down too\.$/,
  )
  const alone = /As a result, a failure of .*8096.* will be enough to restart the guest\.$/
  const deletion = {
    order: 'choose-application',
    cluster: 'main',
    guest: night.guest.id,
    choice: { do: 'delete', id: '81' },
  }
  expect((await ask(night, (daemon) => buildPreview(daemon, deletion))).value.will.at(-1)).toMatch(alone)
  expect(night.choose({ do: 'stop-watching', id: '81' }).sentence).toMatch(alone)
})

test.each([
  [
    { order: 'pause', target: '*', forMs: 3_600_000, reason: 'work' },
    { order: 'resume', target: '*' },
  ],
  [
    { order: 'pause', target: 'pve1', forMs: 3_600_000, reason: 'work' },
    { order: 'resume', target: 'pve1' },
  ],
])('the dialogs of %j and of its end name the restart that it holds back', async (order, ending) => {
  const night = await open({ guests: [{ ...CHECKED, restart: true }, OTHER_CHECKED] })
  const preview = async (action) => (await ask(night, (daemon) => buildPreview(daemon, action))).value.will
  await night.wait(3)
  night.act('application-die')
  await night.wait(8)
  expect((await preview(order)).slice(1)).toEqual([
    'The pause will also hold back the repairs of guests and services, updates and patching.',
    'Meanwhile, a dead application will not restart minecraft (103).',
    'That includes the restart that has been announced for minecraft (103).',
  ])
  await night.daemon().order({ ...order, by: 'anna' })
  await night.wait(8)
  expect(await preview(ending)).toContain('A dead application can then restart minecraft (103) again.')
  await night.daemon().order({ ...ending, by: 'anna' })
  expect(await listOutlooks(night)).toContain('Restarts guest, then rings')
})

test('the dialog of a maintenance says that it silences the applications on its node', async () => {
  const night = await open({ guests: [CHECKED] })
  const order = { order: 'maintenance', host: 'pve1', forMs: 3_600_000, reason: 'work' }
  const { will } = (await ask(night, (daemon) => buildPreview(daemon, order))).value
  expect(will.join(' ')).toContain('No application in its guests will be reported meanwhile.')
  await night.daemon().order({ ...order, by: 'anna' })
  await night.wait(2)
  expect(await listOutlooks(night)).toEqual(['Silent'])
})

test.each([0.5, 10])(
  'after %d min of maintenance, the dialog of its end names the restart that it releases',
  async (minutes) => {
    const night = await open({ guests: [{ ...CHECKED, restart: true }] })
    await night.wait(3)
    await night.daemon().order({ order: 'maintenance', host: 'pve1', forMs: 3_600_000, reason: 'work', by: 'anna' })
    await night.wait(minutes)
    const ending = { order: 'maintenance-end', host: 'pve1' }
    const { will } = (await ask(night, (daemon) => buildPreview(daemon, ending))).value
    expect(will).toContain('A dead application can then restart minecraft (103) again.')
  },
)

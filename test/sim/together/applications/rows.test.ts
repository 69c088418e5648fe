import { expect, test, vi } from 'vitest'
import { answerApplications } from '../../../../src/engine/guests/applications/tracker.ts'
import { buildApplicationList } from '../../../../src/http/page/application-rows.ts'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { deepTest } from '../../../support/sampling.ts'
import { ask, CHECKED, open } from './night.ts'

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

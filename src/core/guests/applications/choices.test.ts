import { expect, test } from 'vitest'
import { addPort, choose, GUEST, JELLYFIN } from '../../../../test/support/core/guest-applications.ts'
import { listConfirmableIds } from '../../checks/guests/application-results.ts'
import { APPLICATION_STATES, RING_CHOICES } from '../../state/features/applications.ts'
import { applyAnswers, applyChoice, followIdentity, isConsentOffered } from './choices.ts'
import { listUndiscovered, listWatched } from './health.ts'
import { chooseProtocol } from './protocols.ts'

const { id } = JELLYFIN
const DOWN = { ...GUEST, record: { ...GUEST.record, down: [{ id, sinceMs: 1, outageMs: 1 }] } }

test.each([22, 515, 3306, 5432, 9100, 9107])('an operator cannot add port %i', (port) => {
  expect(applyChoice(GUEST, addPort(port))).toMatchObject({ code: 'forbidden-port' })
})

test('added ports and paths are watched once each, beside the application that was found', () => {
  const guest = [addPort(9099), addPort(9108), addPort(9108), addPort(8096, '/health')].reduce(choose, GUEST)
  expect(listWatched(guest).map((each) => each.id)).toEqual([id, '9099', '9108', '8096/health'])
  expect(guest.record.chosenMs).toBe(GUEST.now.wallMs)
})

test.each([
  addPort(8096),
  { do: 'confirm', id },
  { do: 'stop-watching', id },
  { do: 'rename', id, name: 'Films' },
  { do: 'mark-essential', id, isEssential: true },
  { do: 'allow-restart', isAllowed: true },
])('the choice $do cannot change what the configuration sets', (choice) => {
  const policy = { discovers: true, mayRestart: false, checks: [{ ...JELLYFIN, origin: 'configured' }] }
  expect(applyChoice({ ...GUEST, policy }, choice)).toMatchObject({ code: 'configured' })
  expect(applyChoice(GUEST, choice).ok).toBe(true)
})

test('an application that the guest does not have cannot be confirmed', () => {
  expect(applyChoice(GUEST, { do: 'confirm', id: '80' })).toMatchObject({ code: 'not-found' })
})

test('"stop watching" ends the outage of an application, and its port is left alone until it is confirmed', () => {
  const stopped = choose(DOWN, { do: 'stop-watching', id })
  expect(stopped.record.down).toEqual([])
  expect([...listWatched(stopped), ...listUndiscovered(stopped)].map(({ port }) => port)).not.toContain(8096)
  expect(listWatched(choose(stopped, { do: 'confirm', id }))).toMatchObject([{ id, choice: 'ring' }])
})

const CHOSEN = {
  undecided: GUEST,
  ring: choose(GUEST, { do: 'confirm', id }),
  warn: choose(GUEST, { do: 'unconfirm', id }),
}

test.each(RING_CHOICES)('"Watch again" restores the choice %s', (choice) => {
  const guest = [
    { do: 'stop-watching', id },
    { do: 'watch', id },
  ].reduce(choose, CHOSEN[choice])
  expect(listWatched(guest)).toMatchObject([{ id, choice }])
})

test.each(RING_CHOICES)('setting and removing the mark "essential" leaves the choice %s alone', (choice) => {
  const marked = choose(CHOSEN[choice], { do: 'mark-essential', id, isEssential: true })
  const unmarked = choose(marked, { do: 'mark-essential', id, isEssential: false })
  expect([marked, unmarked].flatMap(listWatched)).toMatchObject([
    { choice, isEssential: true },
    { choice, isEssential: false },
  ])
})

test('marking an application as essential does not end its outage, and "Only warn" leaves the mark', () => {
  const choices = [
    { do: 'mark-essential', id, isEssential: true },
    { do: 'unconfirm', id },
  ]
  expect(choices.reduce(choose, DOWN).record).toMatchObject({ applications: [{ isEssential: true }], down: [{ id }] })
})

test('"Only warn" is refused if it would end the watching, and for an added application', () => {
  for (const guest of [{ ...CHOSEN.ring, policy: { discovers: false, checks: [] } }, choose(GUEST, addPort(8096))])
    expect(applyChoice(guest, { do: 'unconfirm', id })).toMatchObject({ code: 'not-applicable' })
})

test('deleting an added check brings back the found one that it has replaced, with its choices', () => {
  const choices = [{ ...addPort(8096), protocol: 'tcp' }, addPort(8096), { do: 'delete', id }]
  expect(listWatched(choices.reduce(choose, CHOSEN.warn))).toEqual(listWatched(CHOSEN.warn))
})

test('renaming neither confirms an application nor ends its outage, and no name brings back the usual one', () => {
  const renamed = choose(DOWN, { do: 'rename', id, name: 'Films' })
  expect(renamed.record).toMatchObject({ applications: [{ name: 'Films', choice: 'undecided' }], down: [{ id }] })
  expect(listWatched(choose(renamed, { do: 'rename', id }))).toMatchObject([{ name: 'Jellyfin or Emby' }])
})

test('only an added application can be deleted, and its outage ends with it', () => {
  expect(applyChoice(DOWN, { do: 'delete', id })).toMatchObject({ code: 'not-applicable' })
  expect([addPort(81), { do: 'delete', id: '81' }].reduce(choose, GUEST).record.applications).toEqual([JELLYFIN])
  expect([addPort(8096), { do: 'delete', id }].reduce(choose, DOWN).record).toMatchObject({
    applications: [JELLYFIN],
    down: [],
  })
})

test('"Let them ring" covers only the found applications that are watched and not down', () => {
  const applications = RING_CHOICES.flatMap((choice) =>
    APPLICATION_STATES.map((state) => ({ id: `${choice} ${state}`, choice, state })),
  )
  expect(listConfirmableIds({ applications })).toEqual(['undecided up', 'undecided failing'])
  expect(listConfirmableIds({ applications, notWatched: { code: 'duplicate' } })).toEqual([])
})

const LASTING = {
  applications: [JELLYFIN],
  mayRestart: true,
  chosenMs: 500,
  restarts: [GUEST.now],
  logins: { 9091: 'counted' },
  protocols: { 8000: 'https' },
  history: { [id]: [{ state: 'up', sinceMs: 1 }] },
}
const REMOVAL = { collection: 'guestApplications', key: 'main/lxc/100', value: undefined }
const to = { cluster: 'main', guest: 'lxc/200' }

function follow(change: object, otherRecords = {}) {
  const record = { ...DOWN.record, ...LASTING, address: '192.0.2.5', restart: { stage: 'sent' }, rebootRequestedS: 1 }
  const state = { guestApplications: { [REMOVAL.key]: record, ...otherRecords } }
  return followIdentity(state, { from: { cluster: 'main', guest: 'lxc/100' }, ...change })
}

test('a guest restored under another ID keeps its choices and past restarts, but not its address, outage or reboot', () => {
  const changes = [REMOVAL, { ...REMOVAL, key: 'main/lxc/200', value: { ...LASTING, down: [] } }]
  expect(follow({ to })).toEqual(changes)
  expect(follow({ to, movesRulesBeforeMs: 501 }, { 'main/lxc/200': GUEST.record })).toEqual(changes)
})

test.each([
  ['it was removed', {}, {}],
  ['they are too recent to move', { to, movesRulesBeforeMs: 500 }, {}],
  ['its new ID has choices of its own', { to }, { 'main/lxc/200': { ...GUEST.record, chosenMs: 1 } }],
])('the choices for a guest end if %s', (_, change, otherRecords) => {
  expect(follow(change, otherRecords)).toEqual([REMOVAL])
})

test('the removal of a node, or of the same ID in another cluster, leaves the choices for a guest alone', () => {
  expect(follow({ from: { cluster: 'main', node: 'pve1' } })).toEqual([])
  expect(follow({ from: { cluster: 'other', guest: 'lxc/100' } })).toEqual([])
})

test('"Let them ring" leaves the other applications of a guest as they are', () => {
  const { applications } = applyAnswers(choose(GUEST, addPort(81)), [{ id, rings: true }]).record
  expect(applications.map(({ origin, choice }) => `${origin} ${choice}`)).toEqual(['found ring', 'added ring'])
})

test('restarts are not offered for a guest that would never be restarted, or that has nothing watched', () => {
  const report = { applications: [{ state: 'up' }] }
  const offers = ['dry-run', 'needed', 'tag', 'privilege'].map((code) =>
    isConsentOffered({ ...report, restartHold: { code } }),
  )
  expect(offers).toEqual([true, false, false, false])
  expect(isConsentOffered({ applications: [{ state: 'ignored' }, { state: 'learning' }] })).toBe(false)
})

test('an application that is confirmed in bulk is spared requests after a 401, unlike one that is confirmed alone', () => {
  const guests = [applyAnswers(GUEST, [{ id, rings: true }]), choose(GUEST, { do: 'confirm', id })]
  const listProtocols = (logins) => guests.map(({ record }) => chooseProtocol({ logins }, record.applications[0]))
  expect(listProtocols({})).toEqual(['http', 'http'])
  expect(listProtocols({ [id]: 'asked' })).toEqual(['tcp', 'http'])
})

test('"Only warn" is an answer, whether or not the application rang before', () => {
  for (const guest of [GUEST, choose(GUEST, { do: 'confirm', id })]) {
    const [application] = choose(guest, { do: 'unconfirm', id }).record.applications
    expect(listConfirmableIds({ applications: [{ ...application, state: 'up' }] })).toEqual([])
  }
})

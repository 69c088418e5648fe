import { expect, test } from 'vitest'
import { convertRecord } from './records.ts'

const convert = (kind: string, key: string, value: unknown) => convertRecord(kind, key, value, () => undefined)

test.each([
  ['PveApplicationDown', 'Jellyfin (port 8096) in media (130) is down', '', ['Jellyfin']],
  ['PveApplicationMissing', 'The application on port 81 in media (130) has stopped answering', '', ['port 81']],
  ['PveApplicationRestart', '', 'The probes of 192.0.2.1 fail for Jellyfin (port 8096): no answer.', ['Jellyfin']],
  [
    'PveApplicationRestart',
    '',
    'Jellyfin (port 8096) in media (130) is down. The probes of 192.0.2.1 fail for port 8096: no answer.',
    ['Jellyfin'],
  ],
  ['PveApplicationRestart', '', 'In media (130), port 81 and Plex (port 32400) do not answer.', ['port 81', 'Plex']],
  ['PveGuestDown', 'A guest in media (130) is down', '', undefined],
])('an old problem gets the names of its applications from the text of %s: %s%s', (name, summary, detail, names) => {
  const problem = { cause: { kind: 'group', detail }, members: [{ id: 7 }], channels: {} }
  const findAlert = (id: number) => (id === 7 ? { name, summary } : undefined)
  expect(convertRecord('past-problem', '7', problem, findAlert).applicationNames).toEqual(names)
})

test('the key of a remedy from 0.9.0 has named nothing, and a later one keeps what it has named', () => {
  const named = [{ id: '81', title: 'App 81' }]
  const offers = [{ order: 'restart', target: {} }, { order: 'restart', target: {}, named }, { order: 'acknowledge' }]
  expect(offers.map((offer) => convert('button', 'hash', { offer }).offer.named)).toEqual([[], named, undefined])
})

test('a guest that 0.4.0 has identified is older than all later ones', () => {
  const identity = { ids: [] }
  const guests = { 'qemu/1': { identity }, 'qemu/2': { identity, listedSinceMs: 5 }, 'qemu/3': {} }
  expect(convert('reading', 'main/identities', { guests }).guests).toEqual({
    ...guests,
    'qemu/1': { identity, listedSinceMs: 0 },
  })
})

test('only a list of disks without their use is dated back', () => {
  const list = (disk: object) => ({ disks: [disk], removed: [], listedAt: { wallMs: 5 } })
  expect(convert('reading', 'main/disks/pve1', list({}))).toMatchObject({
    disks: [{ size: 0, used: 'unknown' }],
    listedAt: { wallMs: 0 },
  })
  expect(convert('reading', 'main/disks/pve1', list({ size: 9, used: '' }))).toEqual(list({ size: 9, used: '' }))
})

test('a pool that did not say whether its data is intact is not taken to be intact', () => {
  const pools = [{ details: {} }, { details: { isDataIntact: true } }, {}]
  expect(convert('reading', 'main/zfs/pve1', pools)).toEqual([{ details: { isDataIntact: false } }, ...pools.slice(1)])
})

test.each([null, 5, 'text', [], { cause: 1 }])('the malformed record %j stays as it is', (value) => {
  for (const [kind, key] of [
    ['problem', '1'],
    ['button', 'hash'],
    ['reading', 'main/identities'],
    ['reading', 'main/disks/pve1'],
  ])
    expect(convert(kind, key, value)).toBe(value)
})

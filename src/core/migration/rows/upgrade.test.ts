import { expect, test } from 'vitest'
import { listReleasedStates, query, unpackReleasedState } from '../../../../test/support/store/released-states.ts'
import { convertRow } from '../state.ts'
import { upgradeInput, upgradeRow } from './upgrade.ts'

const AT = { wallMs: 1_000, bootId: 'boot', monoMs: 1_000 }

/** Returns the converted rows of a sample database. */
function convertSample(folder: string, moment: string) {
  const rows = query(unpackReleasedState(folder, moment).file, 'select collection, key, value from entity')
  return rows.map(({ collection, key, value }) => ({
    key,
    ...convertRow(String(collection), JSON.parse(String(value))),
  }))
}

const listRows = (folder: string, moment: string, collection: string) =>
  convertSample(folder, moment).flatMap((row) => (row.collection === collection ? [row.value] : []))

/** Converts a row, and checks that a second conversion changes nothing. */
function upgrade(collection: string, row: object) {
  const upgraded = upgradeRow(collection, row)
  expect(upgradeRow(collection, upgraded)).toEqual(upgraded)
  return upgraded
}

test.each(listReleasedStates())('the rows of %s/%s keep no old field, and convert only once', (folder, moment) => {
  for (const { collection, value } of convertSample(folder, moment)) {
    expect(JSON.stringify(value)).not.toMatch(/"(?:isDns|isRingDeclined|isProof|occasion|recordsProvenOutlets)":/)
    expect(upgradeRow(collection, value)).toEqual(value)
  }
})

test('a DNS check of 0.10.0 gets the protocol dns, and keeps its ID and the owner’s choices', () => {
  const rows = listRows('schema-4-abb7c6a', 'problems', 'guestApplications')
  const dns = { protocol: 'dns', port: 53, id: '53/udp', origin: 'found', choice: 'ring', isEssential: true }
  expect(rows.flatMap(({ applications }) => applications)).toContainEqual(expect.objectContaining(dns))
})

test.each([
  [{ origin: 'found', name: 'Deluge' }, undefined],
  [{ origin: 'confirmed', name: 'Deluge' }, undefined],
  [{ origin: 'confirmed', name: 'Downloads' }, 'Downloads'],
  [{ origin: 'added', name: 'Deluge' }, 'Deluge'],
  [{ origin: 'found', name: 'Deluge', choice: 'ring' }, 'Deluge'],
])('an application on port 8112 that was stored with %j has the owner’s name %s', (old, name) => {
  const row = { applications: [{ id: '8112', protocol: 'http', port: 8112, ...old }], titleNames: { 3000: 'Gitea' } }
  const { applications, titleNames } = upgrade('guestApplications', row)
  expect([applications[0].name, titleNames]).toEqual([name, { 3000: 'Gitea' }])
})

test('the recorded evidence for the restart of a guest says which application is its DNS', () => {
  const applications = [{ isDown: true, isDns: true }, { isDown: false }]
  const upgraded = upgradeInput({ kind: 'noted', reset: { evidence: { applications } } })
  expect(upgraded.reset.evidence.applications).toEqual([
    { isDown: true, protocol: 'dns' },
    { isDown: false, protocol: 'tcp' },
  ])
  expect(upgradeInput(upgraded)).toEqual(upgraded)
})

test.each([
  ['confirmed', '/identity', { 80: 'asked' }],
  ['added', '/', { 80: 'asked', 32400: 'asked' }],
])('a Plex that was %s at / is probed at %s', (origin, path, logins) => {
  const plex = { id: '32400', protocol: 'http', port: 32400, path: '/', name: 'Films', origin }
  const row = { applications: [plex], logins: { 80: 'asked', 32400: 'asked' } }
  const applications = [{ ...plex, path, origin: expect.any(String), choice: 'ring' }]
  expect(upgrade('guestApplications', row)).toEqual({ applications, logins })
})

test.each([
  [{ origin: 'found' }, { origin: 'found', choice: 'undecided' }],
  [
    { origin: 'found', isRingDeclined: true },
    { origin: 'found', choice: 'warn' },
  ],
  [
    { origin: 'confirmed', isRingDeclined: true },
    { origin: 'found', choice: 'ring' },
  ],
  [
    { origin: 'confirmed', isIgnored: true },
    { origin: 'found', choice: 'ring', isIgnored: true },
  ],
  [{ origin: 'added' }, { origin: 'added', choice: 'ring' }],
])('an application that was stored with %j gets %j', (old, expected) => {
  const web = { id: '80', protocol: 'http' }
  const { applications } = upgrade('guestApplications', { applications: [{ ...web, ...old }] })
  expect(applications).toEqual([{ ...web, ...expected }])
})

test.each([
  ['schema-3-3772619', 'updating', 'update', '{"do":"reboot","host":"pve2"}'],
  ['schema-4-36d511f', 'proving', 'recovery-test', undefined],
  ['schema-4-80be8b0', 'timer-test', 'timer-test', expect.any(String)],
])('the run in %s/%s goes on with the kind %s', (folder, moment, kind, key) => {
  const run = listRows(folder, moment, 'updateRuns').find(({ ended }) => ended === undefined)
  expect([run.kind, run.lastAction?.key]).toEqual([kind, key])
})

test('a drain of 0.3.0 has neither packages to install nor a reboot', () => {
  const run = listRows('schema-4-80be8b0', 'drained', 'updateRuns').find(({ ended }) => ended === undefined)
  expect(run).toMatchObject({ kind: 'drain', drain: 'drained', hosts: [{ host: 'pve2' }] })
  expect([run.hosts[0].work, run.hosts[0].reboot]).toEqual([undefined, undefined])
})

test('the notes of an update say which guests were left to HA, and that its test was skipped', () => {
  const guests = [
    { guest: 'qemu/100', name: 'web' },
    { guest: 'qemu/101', name: 'app' },
  ]
  const notes = [
    'HA did not move web on request, so it chose the node itself.',
    'The recovery of pve1 was not tested. Its outlet has never been verified.',
  ]
  const hosts = [
    { host: 'pve1', guests, notes },
    { host: 'pve2', guests, notes: [] },
  ]
  expect(upgrade('updateRuns', { hosts }).hosts).toEqual([
    { ...hosts[0], leftToHa: ['qemu/100'], testSkipped: true },
    hosts[1],
  ])
})

test.each([
  [{ purpose: 'operator' }, 'operator'],
  [{ purpose: 'recovery' }, 'recovery'],
  [{ purpose: 'recovery', occasion: 'ups' }, 'ups'],
  [{ purpose: 'recovery', occasion: 'update' }, 'update'],
  [{ purpose: 'recovery', occasion: 'blackout' }, 'blackout'],
])('a start with %j has the purpose %s', (waking, purpose) => {
  expect(upgrade('hosts', { waking: { since: AT, ...waking } })).toEqual({ waking: { since: AT, purpose } })
})

test.each([
  [{ ceph: 'clear' }, undefined],
  [{ ceph: 'set', cephFlags: ['noout'] }, ['noout']],
  [{ ceph: 'setting' }, ['pause', 'nodown', 'nobackfill', 'norebalance', 'norecover', 'noout']],
])('a power failure with %j has to clear %j', (main, flags) => {
  expect(upgrade('powerOutages', { hosts: {}, clusters: { main } }).clusters.main.cephFlags).toEqual(flags)
})

test.each([
  [{ step: 'starting', attempt: { attempts: 1 } }, true],
  [{ step: 'starting', attempt: { attempts: 1 }, switchedOnAt: AT }, false],
  [{ step: 'starting', attempt: { attempts: 0 } }, false],
  [{ step: 'shutting-down', attempt: { attempts: 1 } }, false],
])('whether the start of a host with %j counts as in flight: %s', (pve1, isInFlight) => {
  const { attempt } = upgrade('powerOutages', { hosts: { pve1 }, clusters: {} }).hosts.pve1
  expect(attempt.actionId !== undefined).toBe(isInFlight)
})

test.each([
  [{ address: '172.17.0.1' }, false],
  [{ address: '192.0.2.100', isOwnAddress: true }, true],
  [{}, undefined],
])('whether the address in the signs of life %j is the guest’s own: %s', (signs, isOwn) => {
  expect(upgrade('guestRecords', { signs }).signs.isOwnAddress).toBe(isOwn)
})

test.each([
  [{ isStopped: false }, true],
  [{ isStopped: true }, false],
  [{ isStopped: true, hasRun: true }, true],
])('whether a provider with %j has run: %s', (guest, hasRun) => {
  const row = { services: [{ providers: [{ guest }, { host: 'nas' }] }] }
  expect(upgrade('dependencies', row).services[0].providers).toEqual([{ guest: { ...guest, hasRun } }, { host: 'nas' }])
})

test.each([
  [{ chargePercent: 80 }, ['charge']],
  [{ chargePercent: 0 }, undefined],
  [{ chargePercent: 80, tells: ['charge', 'volts'] }, ['charge', 'volts']],
])('a UPS with %j has the working sensors %j', (row, tells) => {
  expect(upgrade('upsUnits', row).tells).toEqual(tells)
})

import { expect, test } from 'vitest'
import { convertMatchers } from './alerts.ts'
import { convertRow } from './state.ts'

const convertAlert = (name: string, subject: string, raised: object) =>
  convertRow('alerts', { name, subject, raised: { holds: true, ...raised } }).value.raised

test.each([
  ['The last backup of web1 (100) failed.', 'home/qemu/100', 'web1 (100)'],
  ['An older version stored web1 (qemu/100) with its type.', 'home/qemu/100', 'web1 (100)'],
  ['db (1000) is stopped.', 'home/lxc/100', undefined],
  ['The task on pve1 (100) failed.', 'home/pve1/100', undefined],
])('the old sentence "%s" names %s as %s', (sentence, subject, guestTitle) => {
  expect(convertAlert('PveBackupFailed', subject, { sentence }).facts).toEqual({ guestTitle })
})

test('an old alert about a disk gets the serial number and the messages of smartd from its sentence', () => {
  const smartdMessages = ['2 Offline uncorrectable sectors', '8 Currently unreadable (pending) sectors']
  const sentence = `Disk sda on pve1 (Model, serial WX11): smartd reports "${smartdMessages.join('; ')}".`
  expect(convertAlert('PveDiskBadSectors', 'home/pve1/sda', { sentence }).facts).toEqual({
    serial: 'WX11',
    smartdMessages,
  })
})

test('the facts of an alert outrank its sentence, and an alert that never has facts gets none', () => {
  const raised = { sentence: 'Disk sda on pve1 (M, serial A)', facts: { serial: 'B' } }
  expect(convertAlert('PveDiskFailing', 'home/pve1/sda', raised).facts).toEqual({ serial: 'B' })
  expect(convertAlert('WatchdogDrillFailed', '', { sentence: 'It failed.' })).not.toHaveProperty('facts')
})

test('ignore rules and accepted risks get fields of their own, and a silence stays as it is', () => {
  const matchers = ['alertname="PveGuestDown"', 'guest="qemu/104"']
  const risk = { id: 'one-channel', severity: 'warning', subjects: [], alerts: [] }
  expect([matchers, ['ignored', ...matchers], ['ignored', JSON.stringify(risk)]].map(convertMatchers)).toEqual([
    { matchers },
    { matchers, isIgnoreRule: true },
    { matchers: [], isIgnoreRule: true, risk: { ...risk, title: 'one-channel' } },
  ])
})

test('the sentence of an old alert about an application is taken apart, and its title keeps the application', () => {
  const [whyNoRestart, details] = [' The guest is not being restarted.', 'The probes fail for port 80: refused.']
  const sentence = `Log in (port 80) in media (107) is down.${whyNoRestart} ${details}`
  const facts = { guestTitle: 'Log in (port 80) in media (107)', whyNoRestart, details, outageMs: 5 }
  const row = { name: 'PveApplicationDown', subject: 'home/107/tcp:80', fired: { summary: 'Down' } }
  const naming = { partTitle: 'Log in (port 80)', guestTitle: 'media (107)' }
  expect(convertRow('alerts', { ...row, raised: { holds: true, sentence, facts } }).value).toMatchObject({
    fired: { summary: 'Down', naming },
    raised: {
      sentence: ['Log in (port 80) in ', { guestTitle: 'media (107)' }, ' is down.'],
      facts: { ...naming, details, outageMs: 5 },
    },
  })
})

test('an old alert about a kill loses its lock, which is looked up now', () => {
  const kill = 'The OOM killer on pve1 killed db (101) because pve1 ran out of memory.'
  const sentence = `${kill} The guest is locked (snapshot). It has to be started by hand.`
  expect(convertAlert('PveGuestOomKilled', 'home/qemu/101', { sentence, facts: {} }).sentence).toBe(kill)
})

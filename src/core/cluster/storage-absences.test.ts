import { expect, test } from 'vitest'
import { HOUR_MS } from '../time.ts'
import { classifyAbsence, type StorageAbsences, updateStorageAbsences } from './storage-absences.ts'

const NAS = { storage: 'nas', type: 'nfs', shared: true, content: ['backup'] }
const STATES = {
  up: [true, true],
  away: [false, false],
  half: [true, false],
  unknown: [undefined, undefined],
  disabled: [],
}
const backup = (more = {}) => ({ upid: 'first', type: 'vzdump', node: 'pve1', ...more })

/** Plays the storage's states on two nodes at the given hours, each from the stored form of the one before. */
function play(steps, fields = {}): StorageAbsences {
  let absences = {}
  for (const [hours, state, tasks = []] of steps) {
    const storages = STATES[state].map((active, index) => ({ ...NAS, ...fields, node: `pve${index + 1}`, active }))
    const sections = { resources: { fresh: true }, tasks: { fresh: tasks !== 'unread' } }
    const model = { trusted: true, at: { wallMs: hours * HOUR_MS }, sections, storages, tasks }
    absences = JSON.parse(JSON.stringify(updateStorageAbsences(absences, model)))
  }
  return absences
}

/** Reads a history such as `0 away, 8 up`. */
const parse = (history: string) => history.split(', ').map((step) => [Number.parseFloat(step), step.split(' ')[1]])
const NIGHT = '0 away, 7 away, 8 up'

test.each([
  ['it has never been away', '0 up, 1 away', 'unusual'],
  ['it has slept last night', `${NIGHT}, 24 away`, 'usual'],
  ['its first sleep has only just ended', NIGHT, 'unusual'],
  ['it was away for less than an hour', '0 away, 0.9 away, 0.95 up, 24 away', 'unusual'],
  ['it has rebooted since its sleep', `${NIGHT}, 12 away, 12.1 up, 24 away`, 'usual'],
  ['its sleep ended almost a week ago', `${NIGHT}, 175 away, 190 away`, 'usual'],
  ['its sleep ended over a week ago', `${NIGHT}, 100 away, 100.1 up, 177 away`, 'unusual'],
  ['it returned while the watchdog was stopped', '0 away, 8 up, 24 away', 'unusual'],
  ['nothing was known of it for hours', '0 away, 7 unknown, 8 up, 24 away', 'unusual'],
  ['only one node had lost it', '0 half, 7 half, 8 up, 24 away', 'unusual'],
  ['it was disabled instead of returning', '0 away, 7 away, 8 disabled, 9 up, 24 away', 'unusual'],
  ['it was disabled for a while after its sleep', `${NIGHT}, 9 disabled, 10 up, 24 away`, 'usual'],
])('the absence of a NAS is classified correctly if %s', (_, history, kind) => {
  expect(classifyAbsence(play(parse(history)).nas)).toBe(kind)
})

test('an absence is forgotten a week after its end', () => {
  expect(Object.keys(play(parse(`${NIGHT}, 175 disabled`)))).toEqual(['nas'])
  expect(play(parse(`${NIGHT}, 177 disabled`))).toEqual({})
})

test('a storage without a server of its own has no absences', () => {
  expect(play(parse(NIGHT), { type: 'cephfs' })).toEqual({})
})

test.each([
  ['is written to it', [backup({ backupStorage: 'nas' })], [], true],
  ['names no storage', [backup()], [backup()], true],
  ['turns out to name another storage', [backup()], [backup({ backupStorage: 'local' })], false],
  ['only waits for one to another storage', [backup({ upid: 'next' }), backup({ backupStorage: 'local' })], [], false],
  ['then fails', [backup()], [backup({ endS: 1, status: 'job errors' })], true],
  ['then succeeds', [backup()], [backup({ endS: 1, status: 'OK' })], false],
  ['begins later', [], [backup()], false],
  ['is read only later', 'unread', [backup()], true],
])('whether a NAS went away in a backup is judged correctly if the backup %s', (_, first, later, isInBackup) => {
  const steps = [first, later].map((tasks, hours) => [hours, 'away', tasks])
  expect(classifyAbsence(play(steps).nas)).toBe(isInBackup ? 'in-backup' : 'unusual')
})

test('a share that holds no backups is not blamed for one', () => {
  expect(classifyAbsence(play([[0, 'away', [backup()]]], { content: ['iso'] }).nas)).toBe('unusual')
})

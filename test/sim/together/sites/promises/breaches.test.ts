import { describe, expect, test } from 'vitest'
import { MINUTE_MS } from '../../site.ts'
import { listBreaches } from './breaches.ts'

// Each case writes the record of a night by hand, in minutes, and lists what the judge must find in it.

const APPLICATION_DOWN = 'The application on port 8080 in photos (130) is down'
const GUEST_DOWN = 'photos (130) is down but should be running'
const ANSWERS = 'Port 8080 in photos (130) is responding again'
const RUNS = 'photos (130) is running again'

const ring = (minute, title = APPLICATION_DOWN, details = '') => ({ minute, title, details, loudness: 'ring' })
const quiet = (minute, title = APPLICATION_DOWN, details = '') => ({ minute, title, details, loudness: 'silent' })
const clear = (minute, title = ANSWERS) => ({ ...quiet(minute, title), isEnding: true })
const toPeriods = (pairs = []) => pairs.map(([from, to]) => ({ fromMs: from * MINUTE_MS, toMs: to * MINUTE_MS }))

/** Each of `phases` is a minute, a condition and, unless that is a fault, who caused it. The guest works before them. */
function judge({ phases, notes = [], starts = [], faces = [], end = 100, pauses, backupJobs, isUnderHa, ...periods }) {
  const all = [[-3, 'works'], ...phases]
  const guest = {
    ...{ name: 'photos', vmid: 130, isUnderHa },
    phases: all.map(([minute, condition, by = 'fault'], index) => ({
      ...{ condition, by },
      ...toPeriods([[minute, all[index + 1]?.[0] ?? end]])[0],
    })),
    starts: starts.map(([minute, by]) => ({ atMs: minute * MINUTE_MS, by })),
    ...Object.fromEntries(
      ['consoles', 'mutes', 'backups', 'acknowledgements'].map((key) => [key, toPeriods(periods[key])]),
    ),
  }
  const breaches = listBreaches({
    endMs: end * MINUTE_MS,
    guests: [guest],
    pauses: toPeriods(pauses),
    backupJobs: toPeriods(backupJobs),
    notes: notes.map(({ minute, ...note }, post) => ({ channel: 'ntfy', post, atMs: minute * MINUTE_MS, ...note })),
    faces,
  })
  return [...new Set(breaches.map(({ kind }) => kind))]
}

const check = (cases) => test.each(cases)('%s', (_, night, kinds) => expect(judge(night)).toEqual(kinds))
const DEAD = [[0, 'application down']]
const away = (minute) => [
  [minute, 'application down'],
  [minute + 8, 'works'],
]

describe('promise 2', () =>
  check([
    ['a ring may follow a return by a minute', { phases: away(0), notes: [ring(9), clear(10)] }, []],
    ['a ring must not follow it by three', { phases: away(0), notes: [ring(11), clear(12)] }, ['rang while working']],
  ]))

describe('promise 3', () => {
  const started = {
    phases: [
      [0, 'stopped', 'owner'],
      [5, 'stuck'],
    ],
    starts: [[5, 'owner']],
  }
  const held = quiet(6, APPLICATION_DOWN, 'Its console is open.')
  const AT_CONSOLE = ['rang at the console']
  check([
    [
      'the owner’s stop does not ring',
      { phases: [[0, 'stopped', 'owner']], notes: [ring(3, GUEST_DOWN)] },
      ['rang for a stop'],
    ],
    ['a crash rings', { phases: [[0, 'stopped']], notes: [ring(3, GUEST_DOWN)] }, []],
    ['the owner’s start has 15 minutes', { ...started, notes: [ring(19, GUEST_DOWN)] }, ['rang for a start']],
    ['the owner’s start rings after them', { ...started, notes: [ring(21, GUEST_DOWN)] }, []],
    [
      'a crash ends them',
      { ...started, phases: [...started.phases, [7, 'stopped']], notes: [ring(9, GUEST_DOWN)] },
      [],
    ],
    ['a console in the boot has 30', { ...started, consoles: [[6, 99]], notes: [ring(30, GUEST_DOWN)] }, AT_CONSOLE],
    ['a recent console holds a ring', { phases: DEAD, consoles: [[-50, 99]], notes: [ring(6)] }, AT_CONSOLE],
    ['a forgotten console does not', { phases: DEAD, consoles: [[-70, 99]], notes: [ring(6)] }, []],
    ['one that is opened after the failure does', { phases: DEAD, consoles: [[1, 99]], notes: [ring(6)] }, AT_CONSOLE],
    ['it does so for half an hour', { phases: DEAD, consoles: [[1, 99]], notes: [held, ring(30)] }, []],
    [
      'one that is opened after the ring does not',
      { phases: DEAD, consoles: [[7, 99]], starts: [[7, 'press']], notes: [ring(6), ring(17)] },
      [],
    ],
    [
      'a console late in a boot holds a ring',
      { ...started, consoles: [[22, 99]], notes: [ring(30, GUEST_DOWN)] },
      AT_CONSOLE,
    ],
    [
      'a frozen guest is not stopped',
      { phases: [[0, 'frozen']], consoles: [[-1, 99]], notes: [ring(2, GUEST_DOWN)] },
      AT_CONSOLE,
    ],
    [
      'a stopped guest rings at its console',
      { phases: [[0, 'stopped']], consoles: [[-5, 1]], notes: [ring(2, GUEST_DOWN)] },
      [],
    ],
    [
      'a closed console holds for two minutes',
      { phases: DEAD, consoles: [[-1, 9]], notes: [held, ring(10)] },
      AT_CONSOLE,
    ],
    ['it then releases the ring', { phases: DEAD, consoles: [[-1, 9]], notes: [held, ring(11.2)] }, []],
    [
      'a second console goes on holding it',
      {
        phases: DEAD,
        consoles: [
          [-1, 9],
          [10, 20],
        ],
        notes: [held, ring(15)],
      },
      AT_CONSOLE,
    ],
    [
      'a closed console holds nothing after three minutes',
      { phases: DEAD, consoles: [[-1, 9]], notes: [held, ring(30)] },
      ['held by a closed console'],
    ],
  ])
})

describe('promise 4', () => {
  const repaired = { phases: [...DEAD, [11, 'stopped', 'watchdog'], [13, 'works']], starts: [[11, 'watchdog']] }
  const thrice = [0, 15, 30].flatMap(away)
  const twice = [0, 15].flatMap((minute) => [quiet(minute + 6), clear(minute + 9)])
  check([
    ['a repair does not ring', { ...repaired, notes: [ring(6), clear(14)] }, ['rang for a repair']],
    ['one that a backup job has held does', { ...repaired, backupJobs: [[0, 7]], notes: [ring(6), clear(14)] }, []],
    [
      'so does one that the owner has pressed',
      { ...repaired, starts: [[11, 'press']], notes: [ring(6), clear(14)] },
      [],
    ],
    ['a third failure rings', { phases: thrice, notes: [...twice, ring(36), clear(70)] }, []],
    ['it is not only posted', { phases: thrice, notes: [...twice, quiet(36), clear(70)] }, ['third failure not rung']],
  ])

  const repairedThird = {
    phases: [...[0, 15].flatMap(away), [40, 'stopped'], [42, 'works']],
    starts: [[41, 'watchdog']],
    notes: [quiet(21), clear(24), ring(40.5, GUEST_DOWN), clear(43, RUNS)],
  }
  const unrung = { phases: thrice, notes: [...twice, quiet(36), clear(70)] }
  check([
    ['a third failure may ring although it is repaired', repairedThird, []],
    ['not if the first was under a mute', { ...repairedThird, mutes: [[-2, 12]] }, ['rang for a repair']],
    ['nor if it was behind a console', { ...repairedThird, consoles: [[-2, 12]] }, ['rang for a repair']],
    ['but if the first has outlasted its mute', { ...repairedThird, mutes: [[-2, 5]] }, []],
    ['a failure behind a console brings no ring nearer', { ...unrung, consoles: [[-2, 12]] }, []],
  ])
})

describe('promise 5', () => {
  const crashInBoot = {
    phases: [
      [0, 'stopped'],
      [6, 'stuck'],
      [8, 'stopped'],
    ],
    starts: [[6, 'owner']],
  }
  check([
    ['one failure does not ring twice', { phases: DEAD, notes: [ring(6), ring(60)] }, ['rang again']],
    ['the end of a mute rings', { phases: DEAD, mutes: [[10, 70]], notes: [ring(6), ring(70.2)] }, []],
    ['a reminder rings', { phases: DEAD, notes: [ring(6), ring(246)], end: 300 }, []],
    ['a repair that has not helped rings', { phases: DEAD, starts: [[7, 'press']], notes: [ring(6), ring(17)] }, []],
    ['it rings once', { phases: DEAD, starts: [[7, 'press']], notes: [ring(6), ring(17), ring(27)] }, ['rang again']],
    [
      'a start before the first ring allows no second',
      { ...crashInBoot, notes: [ring(8.5, GUEST_DOWN), ring(11, GUEST_DOWN)] },
      ['rang again'],
    ],
    ['a crash in a boot rings', { ...crashInBoot, notes: [ring(3, GUEST_DOWN), ring(10, GUEST_DOWN)] }, []],
    ['it is not left out', { ...crashInBoot, notes: [ring(3, GUEST_DOWN)] }, ['further failure not told']],
    [
      'unless the guest is known to keep failing',
      { ...crashInBoot, notes: [ring(3, GUEST_DOWN, 'It keeps failing.')] },
      [],
    ],
    ['or is muted', { ...crashInBoot, mutes: [[7, 99]], notes: [ring(3, GUEST_DOWN)] }, []],
  ])
})

describe('promise 6', () => {
  const killed = {
    phases: [
      [0, 'stopped'],
      [1, 'works'],
    ],
  }
  const leftOff = { phases: [...away(0), [20, 'stopped', 'owner']], notes: [ring(6), clear(9)] }
  const kill = quiet(0.3, 'photos (130) was killed because memory ran out')
  const stopped = 'photos (130) is stopped, so its applications are not checked'
  check([
    ['an all-clear is due in five minutes', { phases: away(0), notes: [ring(6), clear(14)] }, ['no all-clear']],
    ['an edit is an all-clear', { phases: away(0), notes: [ring(6), { ...clear(9), post: 0, isEdit: true }] }, []],
    ['it waits for a watchdog that is away', { phases: away(0), pauses: [[9, 12]], notes: [ring(6), clear(14)] }, []],
    ['a killed guest has ten minutes', { ...killed, notes: [kill, clear(11, RUNS)] }, []],
    ['it has no more', { ...killed, notes: [kill, clear(13, RUNS)] }, ['no all-clear']],
    ['a dead application is not called well', { phases: DEAD, notes: [ring(6), clear(20)] }, ['called well']],
    ['its guest may be', { phases: DEAD, notes: [ring(6), clear(20, RUNS)] }, []],
    [
      'a guest is not called removed',
      { phases: DEAD, notes: [ring(6), clear(9, 'Guest 130 was removed')] },
      ['called removed'],
    ],
    [
      'a guest that runs is not left as stopped',
      { phases: away(0), notes: [ring(6), clear(7, stopped)] },
      ['last word outdated'],
    ],
    ['an all-clear does not outlast its owner’s long stop', leftOff, ['last word outdated']],
    ['unless that stop has told HA not to run the guest', { ...leftOff, isUnderHa: true }, []],
    ['a muted guest is not named', { phases: DEAD, mutes: [[1, 99]], notes: [quiet(6)] }, ['named while muted']],
    [
      'its storage may name it',
      { phases: DEAD, mutes: [[1, 99]], notes: [quiet(6, 'Storage local is not active', 'photos (130)')] },
      [],
    ],
  ])
})

describe('promise 7', () => {
  const read = (
    minutes,
    {
      tile = 'running',
      application = 'up',
      titles = [],
      status = '1 of 2 guests and 0 of 1 applications are up.',
      row = 'running',
      history = [],
    },
  ) =>
    minutes.map((minute) => ({
      atMs: minute * MINUTE_MS,
      page: { tiles: [{ name: 'photos', state: tile, applications: [application] }], titles: ['', ...titles] },
      status,
      guests: [`qemu/130  photos  pve1  ${row}  1 h`],
      history,
    }))
  const [briefly, lastingly] = [
    [5, 6, 7],
    [5, 6.1, 7.2, 8.3],
  ]
  const hung = { tile: 'hung', application: 'unknown' }
  const history = [{ atMs: 0, sentence: 'Port 8080 in photos (130) was down for 4 min' }]
  check([
    ['the faces may differ for three minutes', { phases: DEAD, faces: read(briefly, hung) }, []],
    ['`guests` agrees with the tile', { phases: DEAD, faces: read(lastingly, hung) }, ['guests disagrees']],
    [
      'a running guest may lack its application',
      { phases: DEAD, faces: read(lastingly, { application: 'down', titles: [APPLICATION_DOWN] }) },
      [],
    ],
    [
      'a problem agrees with the tile',
      { phases: DEAD, faces: read(lastingly, { titles: [APPLICATION_DOWN] }) },
      ['problem disagrees'],
    ],
    [
      'so does `status`',
      { phases: DEAD, faces: read(lastingly, { status: `${GUEST_DOWN}. 1 host is up.` }) },
      ['problem disagrees'],
    ],
    [
      'a summary does not hide what is down',
      { phases: DEAD, faces: read(lastingly, { application: 'down', status: 'All 2 guests are up.' }) },
      ['summary disagrees'],
    ],
    [
      'the history does not end what lasts',
      { phases: DEAD, faces: read(lastingly, { application: 'down', history }) },
      ['history disagrees'],
    ],
  ])
})

import { describe, expect, test } from 'vitest'
import { evaluateCheck, runReadingWithResponses } from '../../../../test/support/core/checks/scenario.ts'
import { NOW, NOW_S } from '../../../../test/support/core/cluster/lab.ts'
import { addMs } from '../../time.ts'
import { type Datastore, datastores, serverDatastores } from './datastores.ts'
import { JOB_READINGS, type ServerJob, serverJobs } from './server-jobs.ts'
import { snapshots } from './snapshots.ts'

const DAY_S = 86_400
const TANK: Datastore = { name: 'tank', usedRatio: 0.4, isUnplugged: false }
const DONE = {
  id: 'a',
  store: 'tank',
  schedule: 'daily',
  'last-run-upid': 'U',
  'last-run-state': 'OK',
  'next-run': NOW_S + 60,
}
const RUNNING = { ...DONE, 'last-run-state': undefined }
const LATE = { ...DONE, 'next-run': NOW_S - DAY_S }
type Seen = readonly [minutesAgo: number, job: object | undefined]

function judgeJob(kind: ServerJob['kind'], seen: readonly Seen[], open?: string, store = TANK) {
  let jobs: readonly ServerJob[] | undefined
  for (const [minutesAgo, job] of seen) {
    const context = { previous: jobs, now: addMs(NOW, -minutesAgo * 60_000) }
    const responses = {
      [`/admin/${kind}`]: job ? [job] : [],
      '/access/permissions': { '/remote': { 'Remote.Audit': true } },
    }
    jobs = runReadingWithResponses(JOB_READINGS[kind], responses, context).value as ServerJob[]
  }
  const subject = `vault/${kind}/${kind === 'gc' ? 'tank' : 'a'}`
  return evaluateCheck(serverJobs, {
    readings: [
      [datastores, '', [store]],
      [JOB_READINGS[kind], '', jobs],
    ],
    open: open === undefined ? [] : [{ name: open, subject, firing: true }],
  })
}

test.each([
  ['prune', 'OK', false],
  ['prune', 'WARNINGS: 2', false],
  ['prune', 'WARNINGS: 3', true],
  ['sync', 'WARNINGS: 3', false],
  ['verify', 'WARNINGS: 3', false],
  ['gc', 'WARNINGS: 2', true],
  ['prune', 'unknown', true],
  ['prune', 'disk quota exceeded', true],
] as const)('a %s job that ended with "%s" counts as failed: %s', (kind, status, isFailed) => {
  expect(judgeJob(kind, [[0, { ...DONE, 'last-run-state': status }]]).failing).toHaveLength(Number(isFailed))
})

test.each([
  ['waits for the next poll of the snapshots', 9, false, false],
  ['is reported once the snapshots have been read', 2, true, true],
  ['is reported if the server was turned off before that poll', 13, false, true],
])('a failed verify job %s', (_, minutesAgo, areSnapshotsRead, isReported) => {
  const ageS = minutesAgo * 60
  const now = addMs(NOW, -ageS * 1000)
  const read = (job: object, previous?: unknown) =>
    runReadingWithResponses(JOB_READINGS.verify, { '/admin/verify': [job] }, { previous, now }).value
  const failed = { ...DONE, 'last-run-endtime': NOW_S - ageS, 'last-run-state': 'verification failed' }
  const jobs = read(failed, read(DONE))
  const { failing } = evaluateCheck(serverJobs, {
    mayBeOff: true,
    readings: [
      [datastores, '', [TANK], ageS],
      [JOB_READINGS.verify, '', jobs, ageS],
      [snapshots, '', { atS: areSnapshotsRead ? NOW_S : NOW_S - ageS - 30, guests: [{}], gaps: [] }],
    ],
  })
  expect(failing).toEqual(isReported ? ['PbsJobFailed vault/verify/a'] : [])
})

test('a push job that skipped a group has failed, also while it runs again', () => {
  const push = { ...DONE, 'sync-direction': 'push', 'last-run-state': 'WARNINGS: 1' }
  const { observations } = judgeJob('sync', [
    [5, push],
    [0, { ...push, ...RUNNING }],
  ])
  expect(observations[0]?.sentence).toContain('with 1 warning. Backups may be missing on the remote.')
})

describe('a prune job with one warning', () => {
  const run = (hoursAgo: number, more: object = { 'keep-daily': 7 }): Seen => [
    hoursAgo * 60,
    { ...DONE, 'last-run-state': 'WARNINGS: 1', 'last-run-endtime': NOW_S - hoursAgo * 3_600, ...more },
  ]

  test.each<[string, number, Seen[]]>([
    ['on two days in a row', 1, [run(24), run(0)]],
    ['for two hours', 0, [run(2), run(1), run(0)]],
    ['before and after a good run', 0, [run(48), run(24, DONE), run(0)]],
    ['that it has no retention options', 0, [run(24, {}), run(0, {})]],
  ])('a prune job that warns %s raises %i alerts', (_, alerts, seen) => {
    expect(judgeJob('prune', seen).failing).toHaveLength(alerts)
  })

  test('a restart does not end the alert about a prune job that still warns', () => {
    expect(judgeJob('prune', [run(0)], 'PbsJobFailed').resolved).toEqual([])
  })
})

test('a failure lasts while the job runs again, also after a restart, and ends with its success', () => {
  const failed: Seen = [5, { ...DONE, 'last-run-state': 'no space' }]
  expect(judgeJob('prune', [failed, [0, RUNNING]]).failing).toEqual(['PbsJobFailed vault/prune/a'])
  expect(judgeJob('prune', [[0, RUNNING]], 'PbsJobFailed').resolved).toEqual([])
  expect(judgeJob('prune', [failed, [0, DONE]], 'PbsJobFailed').resolved).toHaveLength(1)
})

test('a garbage collection that is not listed has ended only if its datastore is gone', () => {
  expect(judgeJob('gc', [[0, undefined]], 'PbsJobFailed').resolved).toEqual([])
  expect(judgeJob('gc', [[0, undefined]], 'PbsJobFailed', { ...TANK, name: 'other' }).resolved).toHaveLength(1)
})

test.each<[string, Seen[], number, Datastore?]>([
  [
    'is late in two readings',
    [
      [5, LATE],
      [0, LATE],
    ],
    1,
  ],
  [
    'is late on a server that has just been switched on',
    [
      [3_000, LATE],
      [0, LATE],
    ],
    0,
  ],
  [
    'is disabled',
    [
      [5, { ...LATE, disable: true }],
      [0, { ...LATE, disable: true }],
    ],
    0,
  ],
  [
    'is for a datastore that is unplugged',
    [
      [5, LATE],
      [0, LATE],
    ],
    0,
    { name: 'tank', isUnplugged: true },
  ],
])('a job that %s is judged accordingly', (_, seen, alerts, store) => {
  expect(judgeJob('prune', seen, undefined, store).failing).toHaveLength(alerts)
})

test('a garbage collection that never runs is overdue, although the server keeps moving its next run', () => {
  const never = (minutesAgo: number): Seen => [
    minutesAgo,
    { store: 'tank', schedule: 'daily', upid: null, 'next-run': NOW_S - minutesAgo * 60 + 600 },
  ]
  expect(judgeJob('gc', [never(2_000), never(5), never(0)]).observations[0]?.sentence).toContain(
    'it has never completed',
  )
})

test.each([
  [0.91, 0, 1],
  [0.7, NOW_S + 3 * DAY_S, 1],
  [0.7, NOW_S + 30 * DAY_S, 0],
  [0.7, NOW_S - DAY_S, 0],
  [0.2, NOW_S + 3 * DAY_S, 0],
])('a datastore that is %s full, with the estimate %s, raises %s alerts', (usedRatio, estimatedFullAtS, alerts) => {
  expect(
    evaluateCheck(serverDatastores, { readings: [[datastores, '', [{ ...TANK, usedRatio, estimatedFullAtS }]]] })
      .failing,
  ).toHaveLength(alerts)
})

describe('a garbage collection', () => {
  /** While one runs, the server omits the last result and calculates the next run from the current time. */
  const running = (minutesAgo: number, upid = 'U1'): Seen => [
    minutesAgo,
    { store: 'tank', schedule: 'hourly', upid, 'next-run': NOW_S - minutesAgo * 60 + 600 },
  ]
  /** Otherwise it calculates the next run from the end of the last one, even if the schedule has changed since. */
  const idle = (minutesAgo: number, schedule: string, dueInDays: number): Seen => [
    minutesAgo,
    {
      ...{ store: 'tank', schedule, upid: 'U1', 'last-run-state': 'OK', 'last-run-endtime': NOW_S - 6 * DAY_S },
      'next-run': NOW_S + dueInDays * DAY_S,
    },
  ]

  test('a garbage collection that hangs is overdue, also after a restart, until it has finished', () => {
    expect(judgeJob('gc', [running(800), running(5), running(0)]).observations[0]?.sentence).toContain(
      'its previous run has not finished',
    )
    expect(judgeJob('gc', [running(0)], 'PbsJobOverdue').resolved).toEqual([])
    expect(judgeJob('gc', [running(800), idle(0, 'hourly', 0.01)], 'PbsJobOverdue').resolved).toHaveLength(1)
  })

  test('garbage collections that follow each other without a pause are not overdue', () => {
    expect(judgeJob('gc', [running(800), running(5, 'U2'), running(0, 'U2')]).failing).toEqual([])
  })

  test('a garbage collection whose schedule was changed is overdue only once it has missed the new one', () => {
    const changed = (minutesAgo: number) =>
      judgeJob('gc', [idle(minutesAgo + 5, 'weekly', 1), ...[minutesAgo, 5, 0].map((ago) => idle(ago, 'daily', -5))])
    expect([changed(20 * 60).failing, changed(37 * 60).failing]).toEqual([[], ['PbsJobOverdue vault/gc/tank']])
  })
})

test('the alert about a full datastore has the share that is free', () => {
  const usage = [{ store: 'tank', used: 93, avail: 7 }]
  const { value } = runReadingWithResponses(datastores, { '/status/datastore-usage': usage })
  const { observations } = evaluateCheck(serverDatastores, { readings: [[datastores, '', value]] })
  expect(observations[0]?.facts).toEqual({ freeRatio: 0.07 })
})

test('the local cache of an S3 datastore is not taken for its size', () => {
  const usage = [{ store: 'cloud', 'backend-type': 's3', used: 99, avail: 1, 'estimated-full-date': NOW_S + 60 }]
  const { value } = runReadingWithResponses(datastores, { '/status/datastore-usage': usage })
  const open = [{ name: 'PbsDatastoreFull', subject: 'vault/cloud', firing: true }]
  expect(evaluateCheck(serverDatastores, { readings: [[datastores, '', value]], open })).toMatchObject({
    failing: [],
    observations: [{ holds: false, sentence: expect.stringContaining('is in S3') }],
    samples: { proxmox_watchdog_pbs_datastore_used_ratio: [] },
    result: { state: 'ok', rows: [{ state: 'ok', values: [{ text: 'not known for S3' }] }] },
  })
})

describe('a removable datastore', () => {
  const FAILED = { ...DONE, 'last-run-state': "datastore 'tank' is not mounted", 'last-run-endtime': NOW_S - 7_200 }
  const twice = (job: object): Seen[] => [
    [5, job],
    [0, job],
  ]
  /** Returns the datastore as it is read now, if it was last seen unplugged some minutes ago. */
  function pluggedIn(minutesAgo: number): Datastore {
    const read = (status: string, agoMs: number, previous?: Datastore[]) =>
      runReadingWithResponses(
        datastores,
        { '/status/datastore-usage': [{ store: 'tank', 'mount-status': status }] },
        { previous, now: addMs(NOW, -agoMs) },
      ).value as Datastore[]
    return read(minutesAgo === 0 ? 'notmounted' : 'mounted', 0, read('notmounted', minutesAgo * 60_000))[0] as Datastore
  }

  test('a late job is overdue only once its datastore has been plugged in for a while', () => {
    expect([0, 3, 30].map((ago) => judgeJob('prune', twice(LATE), undefined, pluggedIn(ago)).failing.length)).toEqual([
      0, 0, 1,
    ])
  })

  test('a job that failed is reported only if its datastore was plugged in at the time', () => {
    expect(
      [0, 60, 180].map((ago) => judgeJob('prune', twice(FAILED), undefined, pluggedIn(ago)).failing.length),
    ).toEqual([0, 0, 1])
  })

  test('unplugging a datastore does not end the alerts of its jobs', () => {
    expect(judgeJob('prune', twice(LATE), 'PbsJobOverdue', pluggedIn(0)).resolved).toEqual([])
    expect(judgeJob('prune', twice(FAILED), 'PbsJobFailed', pluggedIn(0)).resolved).toEqual([])
  })
})

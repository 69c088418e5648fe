import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import {
  type CheckScenario,
  evaluateCheck,
  FailedRequest,
  runCheckScenario,
  runReadingWithResponses,
} from '../../../../test/support/core/checks/scenario.ts'
import {
  buildClusterViews,
  buildGuestConfig,
  guest,
  NOW,
  NOW_S,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import { parseTaskList, parseTaskLog, parseTaskLogLines } from '../../cluster/task-log.ts'
import type { BackupJob, Task } from '../../cluster/types.ts'
import type { ClusterContext } from '../frame/check.ts'
import { runChecks } from '../frame/evaluate.ts'
import { backupDuration } from './backup-duration.ts'
import { backupResults } from './backup-results.ts'
import { backupSchedules } from './backup-schedules.ts'
import { type JobMembers, jobMembers } from './jobs.ts'
import { buildBackupReport } from './report.ts'
import { type BackupHistory, backupHistory } from './runs.ts'

const HOUR_S = 3_600
const DAY_S = 24 * HOUR_S
/** It is Friday, 15 January 2027, 08:00 UTC. This returns 01:00 of an earlier day. */
const night = (daysAgo: number) => NOW_S - 7 * HOUR_S - daysAgo * DAY_S
const NIGHTLY: BackupJob = { id: 'nightly', enabled: true, schedule: '01:00', storage: 'nas' }
const OFFSITE: BackupJob = { ...NIGHTLY, id: 'offsite', storage: 'far' }
const POOL_JOB: BackupJob = { ...NIGHTLY, pool: 'prod' }
const GUESTS = [100, 101].map((vmid) => guest(vmid, 'pve1'))
const NODES = ['pve1', 'pve2', 'pve3']

function run(startS: number, more: { options?: string; vmids?: number[]; node?: string; error?: string } = {}): Task {
  const { options = '--all 1 --quiet 1 --storage nas', vmids = [100, 101], node = 'pve1', error } = more
  const results = vmids.map((id) =>
    error ? `ERROR: Backup of VM ${id} failed - ${error}` : `INFO: Finished Backup of VM ${id} (1)`,
  )
  const log = parseTaskLog([`INFO: starting new backup job: vzdump ${options}`, ...results], true)
  const id = vmids.length === 1 ? `${vmids[0]}` : ''
  return task('vzdump', node, id, { startS, endS: startS + 60, status: error ? 'job errors' : 'OK', log })
}

type Situation = Omit<CheckScenario, 'cluster'> &
  TestClusterSpec & {
    jobs?: BackupJob[]
    runs?: Task[]
    history?: Partial<BackupHistory>
    members?: JobMembers
    notBackedUp?: typeof GUESTS
  }

const clusterOf = ({ jobs = [NIGHTLY], notBackedUp = [], ...spec }: Situation): TestClusterSpec => ({
  ...{ guests: GUESTS, ...spec },
  view: { backups: timedReading({ jobs, notBackedUp }, 5, spec.now) },
})
const modelOf = (situation: Situation) => buildClusterModel(buildClusterViews(clusterOf(situation)), NOW)

function membersAt(atS: number, situation: Situation, previous?: JobMembers) {
  const context = { clusters: [modelOf(situation)], now: { ...NOW, wallMs: atS * 1000 }, previous }
  return runReadingWithResponses(jobMembers, {}, context).value as JobMembers
}

/** Unless `members` says otherwise, the watchdog has just started. `runs` are only in the nodes' archives. */
function sceneOf(situation: Situation): CheckScenario {
  const { runs = [], history, members = membersAt(NOW_S - 60, situation), readings = [] } = situation
  const histories = NODES.map((node) => {
    return [
      backupHistory,
      node,
      { runs: runs.filter((each) => each.node === node), fromSeconds: 0, utcOffsetSeconds: 0, ...history },
    ] as const
  })
  return {
    ...situation,
    cluster: clusterOf(situation),
    readings: [...histories, [jobMembers, '', members], ...readings],
  }
}

const schedules = (situation: Situation) => evaluateCheck(backupSchedules, sceneOf(situation))
const sentenceOf = (situation: Situation) => schedules(situation).observations[0]?.sentence
const OVERDUE = 'PveBackupJobOverdue home/nightly/pve1'
const firing = (key: string) => [{ name: key.split(' ')[0] ?? '', subject: key.split(' ')[1] ?? '', firing: true }]
const LONG_UP = GUESTS.map((each) => ({ ...each, uptimeS: 30 * DAY_S }))

const POOL_SITE = { jobs: [POOL_JOB], guests: GUESTS.map((each) => ({ ...each, pool: 'prod' })) }
const POOL_RUN = { options: '--pool prod --quiet 1 --storage nas' }

describe('a missing backup', () => {
  test('a job that has stopped running is reported with its last run, its due time and its guests', () => {
    const { failing, observations, samples } = schedules({ runs: [run(night(8))] })
    expect(failing).toEqual([OVERDUE])
    expect(observations[0]?.sentence).toMatch(
      /^Backup job nightly \(01:00, to nas\) has not run on pve1 since 2027-01-07 01:00\. It was last due at 2027-01-15 01:00.* Not backed up: g100 .* and g101 /,
    )
    expect(samples.proxmox_watchdog_cluster_backup_missing_guests).toEqual([
      { labels: { backup_job: 'nightly', node: 'pve1' }, value: 2 },
    ])
  })

  test('a job that has never run is reported once it has been due', () => {
    expect(sentenceOf({ members: membersAt(night(1), {}) })).toContain('has no recorded runs on pve1')
  })

  test.each<[string, Situation, string]>([
    ['one night is missing', { runs: [run(night(1))] }, OVERDUE],
    ['the time zone is unknown', { runs: [run(night(1))], history: { utcOffsetSeconds: undefined } }, OVERDUE],
    ['a weekly job missed its day', { jobs: [{ ...NIGHTLY, schedule: 'wed 01:00' }], runs: [run(night(9))] }, OVERDUE],
    [
      'only the job of another storage ran',
      { jobs: [NIGHTLY, OFFSITE], runs: [run(night(0)), run(night(1), { options: '--all 1 --storage far' })] },
      'PveBackupJobOverdue home/offsite/pve1',
    ],
    [
      'the job ran only on another node',
      { guests: [...GUESTS, guest(102, 'pve2', { uptimeS: DAY_S })], runs: [run(night(0))] },
      'PveBackupJobOverdue home/nightly/pve2',
    ],
    [
      'the job leaves out an old guest',
      { guests: LONG_UP, runs: [run(night(0), { vmids: [100] })] },
      'PveBackupOverdue home/qemu/101',
    ],
    [
      'the guest has come from a node that missed the job',
      { runs: [run(night(0), { vmids: [100] }), run(night(1), { vmids: [101], node: 'pve2' })] },
      'PveBackupOverdue home/qemu/101',
    ],
    [
      'the only job is that of a pool that the token cannot see',
      { jobs: [POOL_JOB], runs: [run(night(1), { options: '--pool prod --storage nas' })] },
      OVERDUE,
    ],
    [
      'the job of a pool leaves out a guest that has been in the pool for days',
      { ...POOL_SITE, members: membersAt(night(3), POOL_SITE), runs: [run(night(0), { ...POOL_RUN, vmids: [100] })] },
      'PveBackupOverdue home/qemu/101',
    ],
  ])('a backup is overdue if %s', (_, situation, alert) => {
    expect(schedules(situation).failing).toEqual([alert])
  })

  const watched = (before: Situation, after: Situation) => ({
    ...after,
    members: membersAt(NOW_S - HOUR_S, after, membersAt(night(3), before)),
  })
  const aborted = task('vzdump', 'pve1', '', {
    startS: night(0),
    endS: night(0),
    status: "could not activate storage 'nas'",
    log: parseTaskLog([], true),
  })

  test.each<[string, Situation]>([
    ['the job ran last night', { runs: [run(night(0))] }],
    ['the run is only in the cluster’s task list', { tasks: [run(night(0))] }],
    ['the job was due an hour ago', { jobs: [{ ...NIGHTLY, schedule: '07:00' }], runs: [run(night(1) + 6 * HOUR_S)] }],
    ['a weekly job ran on its day', { jobs: [{ ...NIGHTLY, schedule: 'sat 01:00' }], runs: [run(night(6))] }],
    ['a monthly job ran on its day', { jobs: [{ ...NIGHTLY, schedule: '*-20 01:00' }], runs: [run(night(26))] }],
    ['the node is far east', { runs: [run(night(0) - 10 * HOUR_S)], history: { utcOffsetSeconds: 10 * HOUR_S } }],
    ['the clocks have gone back since the run', { runs: [run(night(0) - HOUR_S)] }],
    [
      'the zone is unknown and the last run is within the interval',
      { runs: [run(NOW_S - 25 * HOUR_S)], history: { utcOffsetSeconds: undefined } },
    ],
    ['the job is disabled', { jobs: [{ ...NIGHTLY, enabled: false }] }],
    ['the job is limited to another node', { jobs: [{ ...NIGHTLY, node: 'pve2' }] }],
    ['the job is not due before next year', { jobs: [{ ...NIGHTLY, schedule: '2028-01-01' }] }],
    ['the job has never run, and the watchdog has just seen it for the first time', { guests: LONG_UP }],
    [
      'a container is new on a node where the job had nothing to do',
      {
        ...{ jobs: [POOL_JOB], runs: [run(night(0), POOL_RUN)] },
        guests: [...GUESTS, guest(200, 'pve2', { type: 'lxc' })],
      },
    ],
    [
      'a container is new, and has the number of one that was deleted',
      {
        guests: [guest(100, 'pve1'), guest(101, 'pve1', { type: 'lxc' })],
        runs: [run(night(0), { vmids: [100] }), run(night(1))],
        tasks: [task('vzcreate', 'pve1', '101', { startS: NOW_S - 300, endS: NOW_S - 290, status: 'OK' })],
      },
    ],
    ['the job is new', watched({ jobs: [] }, {})],
    ['the job is new, and the watchdog has restarted since', JSON.parse(JSON.stringify(watched({ jobs: [] }, {})))],
    [
      'a guest without a job has joined the pool of one',
      watched(
        { jobs: [POOL_JOB], notBackedUp: GUESTS },
        { jobs: [POOL_JOB], guests: GUESTS.map((each) => ({ ...each, pool: 'prod' })) },
      ),
    ],
    ['the job was enabled today', watched({ jobs: [{ ...NIGHTLY, enabled: false }] }, { runs: [run(night(9))] })],
    [
      'the schedule was changed today',
      watched({}, { jobs: [{ ...NIGHTLY, schedule: '05:00' }], runs: [run(night(0))] }),
    ],
    ['a guest is new', { runs: [run(night(0), { vmids: [100] })] }],
    [
      'an old guest was added to the list of the job',
      {
        guests: [...GUESTS, guest(102, 'pve2')],
        jobs: [{ ...NIGHTLY, vmids: [100, 101, 102] }],
        runs: [run(night(0), { options: '100 101 --quiet 1 --storage nas' })],
      },
    ],
    [
      'an old guest is no longer excluded',
      { guests: LONG_UP, runs: [run(night(0), { options: '--exclude 101 --all 1 --storage nas', vmids: [100] })] },
    ],
    ['the guests have moved since their backup', { runs: [run(night(0), { node: 'pve2' })] }],
    ['the backups failed, which has its own alert', { runs: [run(night(0), { error: 'no space' })] }],
    ['the job was aborted, which has its own alert', { runs: [aborted, run(night(1))] }],
    ['the job is still running', { tasks: [task('vzdump', 'pve1', '', { startS: night(0) })], runs: [run(night(1))] }],
    [
      'the node is offline',
      { specs: { pve1: { noReply: true }, pve2: { sees: ['pve2', 'pve3'] }, pve3: { sees: ['pve2', 'pve3'] } } },
    ],
    ['the archive does not reach back to the due time', { history: { fromSeconds: NOW_S - HOUR_S } }],
    [
      'the threshold is longer',
      { runs: [run(night(1))], settings: { thresholds: { backupOverdue: 8 * HOUR_S * 1000 } } },
    ],
  ])('no backup is overdue if %s', (_, situation) => {
    expect(schedules(situation).failing).toEqual([])
  })

  test.each<[string, Situation]>([
    ['a schedule that is not understood', { jobs: [{ ...NIGHTLY, schedule: 'at dawn' }] }],
    ['a log that cannot be read', { runs: [{ ...run(night(0)), log: 'unread' }] }],
    ['an archive that cannot be read', { readings: [[backupHistory, 'pve2', new FailedRequest('server-error')]] }],
  ])('%s is reported as unwatched, and ends no alert', (_, situation) => {
    const { failing, resolved } = schedules({ ...situation, open: firing(OVERDUE) })
    expect([failing, resolved]).toEqual([[expect.stringMatching(/^PveUnwatched /)], []])
  })

  test.each<[string, Situation]>([
    [
      'one of its guests is backed up by hand',
      { runs: [run(NOW_S - 600, { options: '100 --storage nas', vmids: [100] })] },
    ],
    ['all are backed up to another storage', { runs: [run(NOW_S - 600, { options: '--all 1 --storage local' })] }],
    ['a run begins', { tasks: [task('vzdump', 'pve1')] }],
    ['its schedule is edited', watched({}, { jobs: [{ ...NIGHTLY, schedule: '02:00' }] })],
  ])('the alert of a job does not end if %s', (_, situation) => {
    expect(schedules({ ...situation, open: firing(OVERDUE) }).resolved).toEqual([])
  })

  test.each<[Situation, string]>([
    [{ runs: [run(NOW_S - 600)] }, 'is up to date on pve1'],
    [{ runs: [run(NOW_S - 600, { error: 'x' })] }, 'but it failed'],
    [{ jobs: [] }, 'was removed'],
  ])('the alert of a job says how it ended (%#)', (situation, words) => {
    expect(schedules({ ...situation, open: firing(OVERDUE) }).observations).toMatchObject([
      { holds: false, sentence: expect.stringContaining(words) },
    ])
  })
})

describe('a backup that the watchdog made Proxmox skip', () => {
  const offAt = (atS: number) => ({
    explainWatchdogOutage: (node: string, wallMs: number) =>
      wallMs === atS * 1000 ? `the watchdog was power-cycling ${node}` : undefined,
  })

  test('one skipped night is a note that names the cause', () => {
    const situation = { runs: [run(night(1))], evidence: offAt(night(0)) }
    expect(schedules(situation).failing).toEqual(['PveBackupSkipped home/nightly/pve1'])
    expect(sentenceOf(situation)).toContain('due at 2027-01-15 01:00, when the watchdog was power-cycling pve1.')
  })

  test.each<[string, Situation]>([
    ['the night before is missing too', { runs: [run(night(2))], evidence: offAt(night(0)) }],
    [
      'the job is weekly',
      { jobs: [{ ...NIGHTLY, schedule: 'wed 01:00' }], runs: [run(night(9))], evidence: offAt(night(2)) },
    ],
  ])('a skipped backup is overdue if %s, and the cause is still named', (_, situation) => {
    expect(schedules(situation).failing).toEqual([OVERDUE])
    expect(sentenceOf(situation)).toContain('power-cycling')
  })
})

test.each([
  [5, true, 'PveBackupSkipped home/nightly/pve1'],
  [20, true, OVERDUE],
  [5, false, OVERDUE],
])('a node that was off for %s nights, with mayBeOff: %s, raises %s when it is back', (nights, mayBeOff, alert) => {
  const scene = sceneOf({ runs: [run(night(nights))], evidence: { mayBeOff: () => mayBeOff } })
  const context = runCheckScenario([backupSchedules], scene).context as ClusterContext
  const boots = { pve1: { ...context.boots.pve1, bootedAtS: NOW_S - 900 } }
  const { alerts } = runChecks('cluster', [backupSchedules], { ...context, boots } as ClusterContext)
  expect(alerts.flatMap(({ name, findings }) => findings.map(({ subject }) => `${name} home/${subject}`))).toEqual([
    alert,
  ])
})

describe('failures with several storages', () => {
  const FAILED = 'PveBackupFailed home/qemu/100'
  const toFar = (startS: number, error?: string) => run(startS, { options: '--all 1 --storage far', error })
  const results = (situation: Situation) =>
    evaluateCheck(backupResults, sceneOf({ jobs: [NIGHTLY, OFFSITE], open: firing(FAILED), ...situation }))

  test('a failure stays while only another storage succeeds, even if it has left the task list', () => {
    const { failing, observations } = results({ runs: [toFar(night(2), 'no space')], tasks: [run(night(0))] })
    expect(failing).toContain(FAILED)
    expect(observations[0]?.sentence).toContain('on pve1 (to far, 2027-01-13 01:00) failed: no space')
  })

  test('a failure does not end after a restart before the archive is read', () => {
    expect(
      results({ tasks: [run(night(0))], readings: [[backupHistory, 'pve1', new FailedRequest('timeout')]] }).resolved,
    ).toEqual([])
  })

  test.each<[string, Situation]>([
    ['its storage works again', { runs: [toFar(night(0)), toFar(night(1), 'x')] }],
    ['no job has used its storage for a day', { jobs: [NIGHTLY], runs: [run(night(0)), toFar(night(1), 'x')] }],
  ])('a failure ends if %s', (_, situation) => {
    expect(results(situation).resolved).toEqual([FAILED])
  })

  test('a job whose storage was missing is not made up for by the job of another storage', () => {
    const status = "could not activate storage 'far': no route"
    const aborted = task('vzdump', 'pve1', '', {
      startS: night(1),
      endS: night(1),
      status,
      log: parseTaskLog([], true),
    })
    expect(results({ runs: [run(night(0)), aborted] }).failing).toEqual(['PveBackupFailed home/pve1'])
    expect(results({ runs: [toFar(night(0)), aborted] }).failing).toEqual([])
  })
})

describe('a job that was aborted before it logged anything', () => {
  const recorded = (name: string) =>
    readFileSync(new URL(`../../../../test/fixtures/pve/backup-aborted/${name}`, import.meta.url), 'utf8').trim()
  const logs = recorded('logs.jsonl')
    .split('\n')
    .map((line) => JSON.parse(line))
  const tasks = (parseTaskList(JSON.parse(recorded('tasks.json')).data) ?? []).map((each) => ({
    ...each,
    log: parseTaskLog(parseTaskLogLines(logs.find(({ upid }) => upid === each.upid).log.data) ?? [], true),
  }))
  const jobs = [
    { id: 'pooljob', enabled: true, schedule: '*/3', storage: 'backup', pool: 'prod' },
    { id: 'restjob', enabled: true, schedule: '1/3', storage: 'backup', node: 'pve1', exclude: [100] },
  ]
  const guests = [100, 102, 105].map((vmid) => guest(vmid, 'pve1'))
  const NODE = 'PveBackupFailed home/pve1'
  const ownRun = (error?: string) =>
    run(NOW_S - 600, { options: '--all 1 --exclude 100 --storage backup', vmids: [102, 105], error })
  const results = (runs: Task[], more: Situation = {}) =>
    evaluateCheck(backupResults, sceneOf({ jobs, guests, runs, open: firing(NODE), ...more }))

  test.each<[string, Task[]]>([
    ['another job fails', tasks.slice(1)],
    ['another job succeeds', tasks],
    ['its next run fails for each guest', [ownRun('no space'), ...tasks]],
    [
      'a run for all guests fails',
      [run(NOW_S - 600, { options: '--all 1', vmids: [100, 102, 105], error: 'x' }), ...tasks],
    ],
  ])('the alert of an aborted job does not end if %s', (_, runs) => {
    expect(results(runs).failing).toContain(NODE)
    expect(results(runs, { history: { utcOffsetSeconds: undefined } }).failing).toContain(NODE)
  })

  test('the alert of an aborted job ends when its own guests have been backed up, whatever the other job does', () => {
    expect(results([ownRun(), ...tasks.slice(1)]).observations).toContainEqual(
      expect.objectContaining({ holds: false, sentence: 'The backup jobs on pve1 are no longer failing.' }),
    )
  })

  test('the alert of an aborted job does not claim a success when the job is disabled', () => {
    const { observations } = results(tasks, { jobs: jobs.map((job) => ({ ...job, enabled: false })) })
    expect(observations.find(({ subject }) => subject === 'home/pve1')?.sentence).toContain('no enabled job will')
  })

  test('an aborted backup that another program started is reported for a day', () => {
    const failing = (agoS: number) => {
      const aborted = task('vzdump', 'pve1', '', { startS: NOW_S - agoS, endS: NOW_S - agoS, status: 'x' })
      return results([aborted], { jobs: [], notBackedUp: guests }).failing.includes(NODE)
    }
    expect([failing(HOUR_S), failing(25 * HOUR_S)]).toEqual([true, false])
  })
})

describe('whether a guest is backed up at all', () => {
  const [ALL, ONE] = ['PveGuestNotBackedUp home', 'PveGuestNotBackedUp home/qemu/101']
  const nights = (days: number[], more: Parameters<typeof run>[1]) => days.map((day) => run(night(day), more))
  const BY_PROGRAM = { options: '--all 1 --storage nas' }
  const noJobs = (runs: Task[]): Situation => ({ jobs: [], notBackedUp: GUESTS, runs })
  const replaced = (more: Situation): Situation => ({
    jobs: [{ ...NIGHTLY, id: 'old', enabled: false }, POOL_JOB],
    runs: [run(night(0), { ...POOL_RUN, vmids: [100] }), run(night(21))],
    ...more,
  })
  const visible = [guest(100, 'pve1', { pool: 'prod' }), guest(101, 'pve1')].map((row) => ({
    ...row,
    visiblePools: ['prod'],
  }))

  test.each<[string, Situation, string[]]>([
    ['another program backs it up every night', noJobs(nights([0, 1, 2], BY_PROGRAM)), []],
    ['cron backs it up every night', noJobs(nights([0, 1], {})), []],
    ['another program backs it up every week', noJobs(nights([6, 13], BY_PROGRAM)), []],
    ['another program has stopped', noJobs(nights([1, 2, 3], BY_PROGRAM)), [ALL]],
    ['another program leaves it out', noJobs(nights([0, 1], { ...BY_PROGRAM, vmids: [100] })), [ONE]],
    ['it was backed up by hand, once', noJobs(nights([0], BY_PROGRAM)), [ALL]],
    ['it was backed up by hand, months apart', noJobs(nights([20, 200], BY_PROGRAM)), [ALL]],
    ['its job was disabled today', { jobs: [{ ...NIGHTLY, enabled: false }], runs: nights([0, 1], {}) }, [ALL]],
    [
      'another program runs its disabled job',
      { jobs: [{ ...NIGHTLY, enabled: false }], runs: nights([0, 1], BY_PROGRAM) },
      [],
    ],
    ['it is in no pool, and only a pool has an enabled job', replaced({ guests: visible }), [ONE]],
    ['the token cannot see pools, and the job of the pool leaves it out', replaced({}), [ONE]],
    ['the token cannot see pools, and the job of the pool includes it', replaced({ runs: nights([0], POOL_RUN) }), []],
  ])('a guest is judged by its backups if %s', (_, situation, alerts) => {
    expect(evaluateCheck(backupResults, sceneOf(situation)).failing).toEqual(alerts)
  })

  /** Guest 101 has no job, and guest 100 has the nightly one. */
  function unscheduled(status: 'running' | 'stopped' | 'unknown', onboot: boolean | undefined): Situation {
    const row = guest(101, 'pve1', { status })
    const configs: Situation['configs'] = onboot === undefined ? {} : { [row.id]: buildGuestConfig({ onboot }) }
    return { guests: [guest(100, 'pve1'), row], notBackedUp: [row], configs }
  }
  const stopped = unscheduled('stopped', false)
  const onlyStopped = { ...stopped, guests: stopped.notBackedUp, jobs: [] }

  test.each<[string, Situation, string[]]>([
    ['does not begin for a stopped guest that should not run', stopped, []],
    ['does not begin for a cluster that has only such guests', onlyStopped, []],
    ['begins for a stopped guest that should run', unscheduled('stopped', true), [ONE]],
    ['begins for a stopped guest whose settings are unknown', unscheduled('stopped', undefined), [ONE]],
    ['begins for a running guest without "Start at boot"', unscheduled('running', false), [ONE]],
    ['begins for a guest whose status is unknown', unscheduled('unknown', false), [ONE]],
    ['begins for a cluster in which another guest runs', { ...stopped, ...noJobs([]) }, [ALL]],
  ])('the warning about a missing backup job %s', (_, situation, alerts) => {
    expect(evaluateCheck(backupResults, sceneOf(situation)).failing).toEqual(alerts)
  })

  test.each<[string, Situation, string]>([
    ['a guest', stopped, ONE],
    ['a guest whose cluster then loses its last job', onlyStopped, ONE],
    ['the cluster', onlyStopped, ALL],
  ])('stopping a guest does not end the warning that has fired for %s', (_, situation, alert) => {
    const { resolved, result } = evaluateCheck(backupResults, sceneOf({ ...situation, open: firing(alert) }))
    expect(resolved).toEqual([])
    expect(result.state).toBe('failing')
  })

  test('a guest without a pool is not in the job of a visible pool, and is unknown if the pool is hidden', () => {
    const backedUp = (situation: Situation) => modelOf(situation).guests.map((each) => each.backedUp)
    expect(backedUp(replaced({ guests: visible }))).toEqual([true, false])
    expect(backedUp(replaced({}))).toEqual([undefined, undefined])
  })

  test('a guest that another program backs up is shown as backed up, and its alert ends for that reason', () => {
    const scene = sceneOf({ ...noJobs(nights([0, 1], BY_PROGRAM)), open: [...firing(ALL), ...firing(ONE)] })
    const { context } = runCheckScenario([backupResults], scene)
    expect(buildBackupReport(context as ClusterContext).guests).toMatchObject([{ state: 'ok' }, { state: 'ok' }])
    expect(evaluateCheck(backupResults, scene).observations.map(({ sentence }) => sentence)).toEqual([
      expect.stringContaining('Backups are being made'),
      'g101 (101) has a recent backup.',
    ])
  })
})

test.each<[string, number, Situation, boolean]>([
  ['five hours', 5, {}, false],
  ['seven hours', 7, {}, true],
  ['seven hours where five are usual', 7, { runs: [{ ...run(night(1)), endS: night(1) + 5 * HOUR_S }] }, false],
  [
    'seven hours with a higher limit for its node',
    7,
    { settings: { overrides: [{ node: 'pve1', thresholds: { backupDuration: DAY_S * 1000 } }] } },
    false,
  ],
])('a backup that has run for %s is judged by the limit and by past runs', (_, hours, situation, isLong) => {
  const tasks = [task('vzdump', 'pve1', '', { startS: NOW_S - hours * HOUR_S })]
  expect(evaluateCheck(backupDuration, sceneOf({ ...situation, tasks })).failing).toEqual(
    isLong ? ['PveBackupRunningLong home/pve1'] : [],
  )
})

describe('the history of a node', () => {
  const rowOf = (startS: number, type = 'vzdump') => ({
    upid: `u${startS}`,
    node: 'pve1',
    type,
    id: '',
    starttime: startS,
    endtime: startS + 9,
    status: 'OK',
  })
  const log = [{ t: "INFO: starting new backup job: vzdump --notes-template 'x --storage y' --storage nas --all 1" }]
  const answersOf = (rows: ReturnType<typeof rowOf>[]) => ({
    '/nodes/pve1/tasks': rows,
    '/nodes/pve1/time': { time: NOW_S, localtime: NOW_S + 19_801 },
    ...Object.fromEntries(rows.map(({ upid }) => [`/nodes/pve1/tasks/${upid}/log`, log])),
  })

  test('each log is read once, and a later reading costs two requests', () => {
    const answers = answersOf([rowOf(night(0)), rowOf(night(0) - 9, 'qmstart'), rowOf(night(1))])
    const first = runReadingWithResponses(backupHistory, answers)
    const previous = first.value as BackupHistory
    expect(first.asked).toHaveLength(4)
    expect(previous).toMatchObject({
      fromSeconds: 0,
      utcOffsetSeconds: 19_800,
      runs: Array(2).fill({ log: { command: { storage: 'nas', isAll: true } } }),
    })
    expect(runReadingWithResponses(backupHistory, answers, { previous }).asked).toHaveLength(2)
  })

  test('logs that cannot be read do not hold up the older ones', () => {
    const rows = Array.from({ length: 40 }, (_, index) => rowOf(NOW_S - 60 * index))
    const answers = { ...answersOf(rows.slice(-1)), '/nodes/pve1/tasks': rows }
    let previous: BackupHistory | undefined
    for (let poll = 0; poll < 3; poll += 1)
      previous = runReadingWithResponses(backupHistory, answers, { previous }).value as BackupHistory
    expect(previous?.runs.at(-1)?.log).toMatchObject({ whole: true })
  })

  test('a long archive may have lost its older tasks', () => {
    const rows = Array.from({ length: 500 }, (_, index) => rowOf(NOW_S - index, 'qmstart'))
    expect(runReadingWithResponses(backupHistory, answersOf(rows)).value).toMatchObject({ fromSeconds: NOW_S - 499 })
  })
})

test('the report gives each guest the worst state of its jobs', () => {
  const jobs = [NIGHTLY, { ...OFFSITE, vmids: [101] }]
  const members = membersAt(night(1), { jobs })
  const { context } = runCheckScenario([backupSchedules], sceneOf({ jobs, members, runs: [run(night(0))] }))
  expect(buildBackupReport(context as ClusterContext)).toMatchObject({
    guests: [
      { state: 'ok', sentences: [] },
      { state: 'overdue', sentences: [expect.stringContaining('job offsite')] },
    ],
    jobs: [
      { state: 'ok', guests: 2, lastRunS: night(0) },
      { state: 'overdue', guests: 1, lastRunS: undefined },
    ],
  })
})

describe('the state of a job in the report', () => {
  const jobs = [NIGHTLY, { ...NIGHTLY, id: 'weekly', schedule: 'wed 03:00' }]
  const weeklyRun = run(night(2) + 2 * HOUR_S)
  const error = 'no space left on device'
  const reportOf = (situation: Situation) =>
    buildBackupReport(runCheckScenario([backupSchedules], sceneOf({ jobs, ...situation })).context as ClusterContext)

  test('a failed task fails its own job, and no other that writes to the same storage', () => {
    expect(reportOf({ runs: [run(night(0), { error }), weeklyRun] }).jobs).toMatchObject([
      { state: 'failed', lastRunS: night(0) },
      { state: 'ok', lastRunS: weeklyRun.startS },
    ])
  })

  test('a failed manual backup fails its guest, and no job', () => {
    const manual = run(night(0) + HOUR_S, { error, vmids: [100], options: '100 --storage nas' })
    expect(reportOf({ runs: [manual, run(night(0)), weeklyRun] })).toMatchObject({
      guests: [{ state: 'failed' }, { state: 'ok' }],
      jobs: [{ state: 'ok' }, { state: 'ok' }],
    })
  })

  test('a job whose run has failed stays failed after its selection of guests is edited', () => {
    const listed = run(night(0), { error, options: '100 101 --quiet 1 --storage nas' })
    expect(reportOf({ runs: [listed, weeklyRun] }).jobs).toMatchObject([{ state: 'failed' }, { state: 'ok' }])
  })

  test('a job whose run was aborted is failed, although a manual backup has failed since', () => {
    const aborted = { ...run(night(0), { vmids: [] }), status: 'interrupted by signal' }
    const manual = run(night(0) + HOUR_S, { error, options: '100 101 --storage nas' })
    expect(reportOf({ runs: [manual, aborted, run(night(1)), weeklyRun] }).jobs[0]).toMatchObject({ state: 'failed' })
  })

  test('a job has failed if only the backup of a template has', () => {
    const guests = [guest(100, 'pve1'), guest(101, 'pve1', { template: true })]
    const lines = [
      'INFO: starting new backup job: vzdump --all 1 --quiet 1 --storage nas',
      'INFO: Finished Backup of VM 100 (1)',
      `ERROR: Backup of VM 101 failed - ${error}`,
    ]
    const failed = { ...run(night(0), { error }), log: parseTaskLog(lines, true) }
    expect(reportOf({ guests, runs: [failed, weeklyRun] }).jobs).toMatchObject([{ state: 'failed' }, { state: 'ok' }])
  })
})

test('a month with migrations, new guests, restarts and a power failure at backup time raises no warning', () => {
  const jobs = [NIGHTLY, { ...OFFSITE, schedule: 'sat 03:00', vmids: [100] }]
  const runs: Task[] = []
  const seen = new Set<string>()
  let members: JobMembers | undefined
  for (let hour = 0; hour < 32 * 24; hour += 1) {
    // The month begins at 01:00 on a Saturday.
    const atS = night(6) + hour * HOUR_S
    const day = Math.floor(hour / 24)
    const vmids = [100, 101, ...(hour > 9 * 24 + 5 ? [102] : [])]
    const guests = vmids.map((vmid) => guest(vmid, NODES[(vmid + Math.floor((hour + 10) / 100)) % 3] ?? ''))
    for (const node of NODES) {
      const own = guests.flatMap((each) => (each.node === node ? each.vmid : []))
      if (hour % 24 === 0 && day !== 17) runs.unshift(run(atS, { node, vmids: own }))
      if (hour % 168 === 2 && own.includes(100))
        runs.unshift(run(atS, { node, vmids: [100], options: '100 --quiet 1 --storage far' }))
    }
    if (hour % 3 !== 0 || hour < 3) continue
    const now = { ...NOW, wallMs: (atS + 600) * 1000 }
    const clusters = [buildClusterModel(buildClusterViews(clusterOf({ jobs, guests, now })), now)]
    members = runReadingWithResponses(
      jobMembers,
      {},
      { clusters, now, previous: hour % 120 === 111 ? undefined : members },
    ).value as JobMembers
    const evidence = {
      explainWatchdogOutage: (_: string, wallMs: number) =>
        wallMs === night(6 - 17) * 1000 ? 'it was off' : undefined,
    }
    const { alerts } = runCheckScenario(
      [backupSchedules, backupResults, backupDuration],
      sceneOf({ jobs, guests, runs, members, now, evidence }),
    )
    for (const { name, findings } of alerts) if (findings.length > 0) seen.add(`${name} on day ${day}`)
  }
  expect([...seen]).toEqual(['PveBackupSkipped on day 17'])
})

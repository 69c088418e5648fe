import { describe, expect, test } from 'vitest'
import { evaluateCheck, FailedRequest, runReadingWithResponses } from '../../../../test/support/core/checks/scenario.ts'
import {
  buildClusterViews,
  guest,
  NOW,
  NOW_S,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import { parseTaskLog } from '../../cluster/task-log.ts'
import { addMs } from '../../time.ts'
import { type Snapshots, serverSnapshots, snapshots } from './snapshots.ts'

const HOUR_S = 3_600
const GROUPS = '/admin/datastore/tank/groups?ns=home'
const LIST = '/admin/datastore/tank/snapshots'
const OVERDUE = 'PbsSnapshotOverdue vault/home/far/100'

type Situation = TestClusterSpec & { schedule?: string; previous?: Snapshots; hoursAgo?: number; isDisabled?: boolean }

function look(
  answers: Record<string, unknown>,
  { schedule = '03:00', previous, hoursAgo = 0, isDisabled, ...spec }: Situation = {},
) {
  const serverStorages = [{ storage: 'far', server: 'PBS.lan', datastore: 'tank', namespace: 'home', isDisabled }]
  const backups = timedReading({
    jobs: [{ id: 'a', enabled: true, schedule, storage: 'far' }],
    notBackedUp: [],
    serverStorages,
  })
  const clusters = [
    buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1')], view: { backups }, ...spec }), NOW),
  ]
  const context = { clusters, previous, server: { host: 'pbs.lan' }, now: addMs(NOW, -hoursAgo * HOUR_S * 1000) }
  const { value, asked } = runReadingWithResponses(snapshots, answers, context)
  const open = ['PbsSnapshotOverdue', 'PbsVerificationFailed'].map((name) => ({
    name,
    subject: 'vault/home/far/100',
    firing: true,
  }))
  return {
    value: value as Snapshots,
    asked,
    ...evaluateCheck(serverSnapshots, { readings: [[snapshots, '', value]], open }),
  }
}

/** The answers for one group. The newest snapshot comes last, and one without a size is unfinished. */
function groupOf(list: { hours: number; size?: number; verification?: object }[], type = 'vm') {
  const rows = list.map(({ hours, ...more }) => ({ 'backup-time': NOW_S - hours * HOUR_S, size: 1, ...more }))
  const last = rows.at(-1)
  const files = last?.size === undefined ? [] : ['index.json.blob']
  const group = {
    'backup-type': type,
    'backup-id': '100',
    'backup-count': rows.length,
    'last-backup': last?.['backup-time'],
    files,
  }
  return { [GROUPS]: [group], [LIST]: rows }
}

test.each<[string, Record<string, unknown>, Situation, string[]]>([
  ['is from last night', groupOf([{ hours: 5 }]), {}, []],
  ['is from the night before', groupOf([{ hours: 50 }]), {}, []],
  ['is three days old', groupOf([{ hours: 72 }]), {}, [OVERDUE]],
  ['is three days old and the job is weekly', groupOf([{ hours: 72 }]), { schedule: 'sat 03:00' }, []],
  ['is old and only an unfinished one is new', groupOf([{ hours: 72 }, { hours: 1, size: undefined }]), {}, [OVERDUE]],
  [
    'is old and the guest is tagged no-alert',
    groupOf([{ hours: 72 }]),
    { guests: [guest(100, 'pve1', { tags: ['no-alert'] })] },
    [],
  ],
  ['is old and belongs to a container with the same number', groupOf([{ hours: 72 }], 'ct'), {}, []],
])('a guest whose newest snapshot %s is judged by its job', (_, answers, situation, alerts) => {
  expect(look(answers, situation).failing).toEqual(alerts)
})

test('a guest without a snapshot gets time for its first backup, unless Proxmox VE says that it was made', () => {
  const none = { [GROUPS]: [] }
  expect(look(none)).toMatchObject({ failing: [], resolved: ['PbsVerificationFailed vault/home/far/100'] })
  expect(look(none, { previous: look(none, { hoursAgo: 60 }).value }).failing).toEqual([OVERDUE])
  const log = parseTaskLog(['INFO: starting new backup job: vzdump 100 --storage far'], true)
  const tasks = [task('vzdump', 'pve1', '100', { endS: NOW_S - 9, status: 'OK', log })]
  expect(look(none, { tasks }).observations[0]?.sentence).toContain('although Proxmox VE reported a successful backup')
})

test('a guest with old snapshots that joins a job again gets time for its next backup', () => {
  const answers = groupOf([{ hours: 2_000 }])
  const joined = (hoursAgo: number) => {
    const previous = look(answers, { hoursAgo: hoursAgo + 1, schedule: '' }).value
    return look(answers, { previous: look(answers, { hoursAgo, previous }).value })
  }
  expect([joined(5).failing, joined(60).failing]).toEqual([[], [OVERDUE]])
  expect(joined(5).resolved).not.toContain(OVERDUE)
})

test('a guest whose weekly job becomes daily gets time for its next backup', () => {
  const answers = groupOf([{ hours: 120 }])
  const changed = (hoursAgo: number) => {
    const previous = look(answers, { hoursAgo: hoursAgo + 1, schedule: 'sat 03:00' }).value
    return look(answers, { previous: look(answers, { hoursAgo, previous }).value })
  }
  expect([changed(5).failing, changed(60).failing]).toEqual([[], [OVERDUE]])
})

test('a damaged snapshot is reported although a newer one is good', () => {
  const answers = groupOf([
    { hours: 29, verification: { state: 'failed' } },
    { hours: 5, verification: { state: 'ok' } },
  ])
  expect(look(answers).failing).toEqual(['PbsVerificationFailed vault/home/far/100'])
})

test('no alert ends while the datastore, the snapshots or the cluster cannot be read', () => {
  expect(look({ [GROUPS]: new FailedRequest('rejected') })).toMatchObject({
    failing: ['PbsUnwatched vault'],
    resolved: [],
  })
  expect(look({ ...groupOf([{ hours: 5 }]), [LIST]: new FailedRequest('rejected') }).resolved).toEqual([OVERDUE])
  expect(look({}, { view: {} })).toMatchObject({ failing: [], resolved: [] })
})

test('the snapshots of a guest are listed again only after a backup or a verify job, or after three hours', () => {
  const answers = groupOf([{ hours: 5 }])
  const requestsAfter = (hoursAgo: number, now = answers) =>
    look(now, { previous: look(answers, { hoursAgo }).value }).asked.length
  expect(requestsAfter(1, { ...answers, ...{ '/admin/verify': [{ 'last-run-endtime': NOW_S }] } })).toBe(3)
  expect([requestsAfter(0.1), requestsAfter(1), requestsAfter(1, groupOf([{ hours: 0 }])), requestsAfter(4)]).toEqual([
    0, 2, 3, 3,
  ])
})

describe('a site with more guests than one poll lists', () => {
  const guests = Array.from({ length: 100 }, (_, index) => guest(100 + index, 'pve1'))
  const healthy = groupOf([{ hours: 5 }])
  const listOf = (vmid: number) => `${LIST}?ns=home&backup-type=vm&backup-id=${vmid}`
  const damaged = (vmid: number) => ({
    [listOf(vmid)]: groupOf([{ hours: 5, verification: { state: 'failed' } }])[LIST],
  })

  /** Polls once for each set of answers, and a verify job ends before each poll. */
  function poll(minutesApart: number, ...polls: Record<string, unknown>[]) {
    let result: ReturnType<typeof look> | undefined
    for (const [index, more] of polls.entries()) {
      const groups = guests.map(({ vmid }) => ({ ...healthy[GROUPS][0], 'backup-id': `${vmid}` }))
      const answers = { ...healthy, [GROUPS]: groups, '/admin/verify': [{ 'last-run-endtime': index + 1 }], ...more }
      const hoursAgo = ((polls.length - 1 - index) * minutesApart) / 60
      result = look(answers, { guests, previous: result?.value, hoursAgo })
    }
    return result?.failing
  }

  test('the guests whose snapshots have not been listed are reported, and are all listed within minutes', () => {
    expect(poll(1, damaged(199))).toEqual(['PbsUnwatched vault'])
    expect(poll(1, ...Array(3).fill(damaged(199)))).toEqual(['PbsVerificationFailed vault/home/far/199'])
  })

  test.each([100, 150, 199])('a damaged backup of guest %s is found however often a verify job runs', (vmid) => {
    expect(poll(10, {}, {}, {}, ...Array(3).fill(damaged(vmid)))).toEqual([
      `PbsVerificationFailed vault/home/far/${vmid}`,
    ])
  })

  test.each([
    ['rejected', 50],
    ['timeout', 1],
  ] as const)('listings that fail as %s are reported, and do not hold up the others', (code, count) => {
    const failures = guests.slice(0, count).map(({ vmid }) => [listOf(vmid), new FailedRequest(code)])
    expect(poll(10, ...Array(4).fill({ ...Object.fromEntries(failures), ...damaged(199) }))).toEqual([
      'PbsVerificationFailed vault/home/far/199',
      'PbsUnwatched vault',
    ])
  })
})

test('a disabled storage keeps its alerts, and raises none if its datastore is gone', () => {
  expect(look(groupOf([{ hours: 72 }]), { isDisabled: true }).failing).toEqual([OVERDUE])
  expect(look({ [GROUPS]: new FailedRequest('rejected') }, { isDisabled: true }).observations).toEqual([])
})

test('the guest of a node that has been off gets time for its next backup, and its alert does not end', () => {
  const answers = groupOf([{ hours: 500 }])
  const specs = { pve1: { noReply: true }, pve2: { sees: ['pve2', 'pve3'] }, pve3: { sees: ['pve2', 'pve3'] } }
  const off = (hoursAgo: number) => look(answers, { specs, hoursAgo })
  const back = (hoursAgo: number) => look(answers, { previous: off(hoursAgo).value })
  expect([off(0).failing, back(5).failing, back(60).failing]).toEqual([[], [], [OVERDUE]])
  expect([...off(0).resolved, ...back(5).resolved]).not.toContain(OVERDUE)
})

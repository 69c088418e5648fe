import { describe, expect, onTestFinished, test } from 'vitest'
import { toProblemAlert } from '../../src/core/problems/grouping/alerts.ts'
import { listPastProblems } from '../../src/core/problems/past/list.ts'
import { describePastProblem } from '../../src/core/problems/past/wording.ts'
import { isLive, listKeys } from '../../src/engine/alerting/buttons/keys.ts'
import { readRecords } from '../../src/engine/alerting/problems/records.ts'
import { openBreadcrumbFolder } from '../../src/store/breadcrumbs.ts'
import { listReleasedStates, unpackReleasedState } from '../support/store/released-states.ts'
import { openOrFail } from '../support/store/samples.ts'

function open(folder: string, moment: string) {
  const { directory } = unpackReleasedState(folder, moment)
  const store = openOrFail(directory)
  onTestFinished(() => store.close())
  const read = (work) => store.alerts.transact(work).value
  return { directory, store, read, state: store.load() }
}

/** Describes a migrated state in short phrases. */
function listFacts({ directory, store, read, state }: ReturnType<typeof open>): string[] {
  const each = (rows: object, describeRow) => Object.entries(rows).flatMap(([key, row]) => describeRow(row, key) || [])
  return [
    ...each(state.operations, ({ purpose, target, outlets }) => `${purpose} cycle of ${target}: ${outlets[0].step}`),
    ...each(openBreadcrumbFolder(directory).list().breadcrumbs, ({ target }) => `breadcrumb for ${target}`),
    ...each(state.requests, ({ purpose, target }) => purpose === 'maintenance' && `${target} in maintenance`),
    ...each(state.updateRuns, ({ kind, hosts }) => hosts.map(({ host, step }) => `${kind} of ${host}: ${step}`)),
    ...each(state.powerOutages, ({ phase, hosts }) => each(hosts, ({ host, step }) => `${phase}, ${host}: ${step}`)),
    ...each(state.hosts, ({ host, stop }) => stop?.by === 'owner' && `${host} shut down by its owner`),
    ...each(state.hosts, ({ host, rebootingSince }) => rebootingSince && `${host} rebooting`),
    ...each(state.disarms, ({ goal }) => `HA ${goal}`),
    ...each(state.guestApplications, ({ down }, guest) => down.map(({ id }) => `${id} of ${guest} down`)),
    ...each(state.guestApplications, ({ restart }, guest) => restart && `restart of ${guest} ${restart.stage}`),
    ...each(
      read((rows) => rows.silences(0)),
      ({ risk, isIgnoreRule, matchers }) =>
        risk ? `${risk.id} accepted` : `${/\w+(?="?$)/.exec(matchers[0])} ${isIgnoreRule ? 'ignored' : 'silenced'}`,
    ),
    ...each(store.alerts.listIncidents({ status: 'firing', limit: 100 }), ({ labels, acknowledged }) =>
      acknowledged ? `${labels.alertname} acknowledged` : `${labels.alertname} firing`,
    ),
  ]
}

const CYCLING = ['recovery cycle of pve3: off', 'ProxmoxHostDown firing', 'breadcrumb for pve3']
const UPDATING = ['update of pve1: finished', 'update of pve2: booting']
const LEFT_OFF = ['pve4 shut down by its owner']
const NAS = ['nas in maintenance']
const BACKUPS = ['PveBackupFailed silenced', 'PveBackupFailed firing']
const RETURNING = ['returning, pve2: starting', 'returning, pve3: starting', ...LEFT_OFF]
const OF_0_10 = [
  ...['nobody-outside accepted', 'PveUpdatesPending silenced', 'PveGuestDown ignored', 'PveStorageFull acknowledged'],
  ...['PveStorageFull firing', 'PveApplicationDown firing', '53/udp of main/lxc/150 down'],
]

/** The facts that each sample must still show. */
const MEANINGS: Record<string, Record<string, string[]>> = {
  'schema-3': {
    cycling: ['ups cycle of pve3: on', 'returning, pve1: starting'],
    'power-failure': ['UpsLowBattery firing', 'on-battery, pve1: off', 'on-battery, pve4: off'],
  },
  'schema-3-3772619': {
    cycling: CYCLING,
    disarmed: ['HA disarmed'],
    updating: UPDATING,
    'power-failure': ['on-battery, pve4: off', 'on-battery, pve3: shutting-down', 'UpdateStopped firing', ...NAS],
  },
  'schema-4-36d511f': {
    cycling: CYCLING,
    updating: UPDATING,
    proving: ['recovery-test of pve4: booting', 'update cycle of pve4: turning-off', 'breadcrumb for pve4'],
    problems: ['HA disarmed', 'PveZfsErrors acknowledged', 'PveGuestFrozen firing', ...BACKUPS],
    'power-failure': ['on-battery, pve3: shutting-down', 'on-battery, pve4: shutting-down', ...NAS, ...BACKUPS],
  },
  'schema-4-80be8b0': {
    cycling: CYCLING,
    updating: UPDATING,
    drained: ['drain of pve2: starting-guests', 'pve2 in maintenance'],
    'timer-test': ['timer-test of pve4: booting'],
    proving: ['recovery-test of pve3: booting', 'update cycle of pve3: off', 'breadcrumb for pve3'],
    problems: ['HA disarmed', 'PveGuestDown ignored', 'PveZfsPoolDegraded acknowledged', ...LEFT_OFF, ...BACKUPS],
    'power-failure': ['on-battery, pve3: off', 'on-battery, pve2: stopping-guests', ...LEFT_OFF, ...NAS],
    'next-day': ['PveUpdatesPending firing'],
  },
  'schema-4-3271dc6': {
    cycling: CYCLING,
    updating: UPDATING,
    proving: ['recovery-test of pve3: booting', 'update cycle of pve3: off', 'breadcrumb for pve3'],
    problems: ['PveGuestDown ignored', 'PveDiskFailing acknowledged', ...LEFT_OFF, ...NAS, ...BACKUPS],
    'power-failure': ['on-battery, pve1: running', 'on-battery, pve2: off', 'on-battery, pve3: off', ...LEFT_OFF],
    'power-returning': ['ups cycle of pve2: planned', ...RETURNING],
  },
  'schema-4-19f03a5': {
    cycling: CYCLING,
    updating: UPDATING,
    problems: ['one-channel accepted', 'PveGuestNotBackedUp ignored', 'PveZfsPoolDegraded acknowledged', ...NAS],
    'power-failure': ['on-battery, pve2: shutting-down', 'on-battery, pve3: shutting-down', ...LEFT_OFF],
    'power-returning': ['ups cycle of pve2: planned', ...RETURNING],
  },
  'schema-4-ccb64a9': {
    cycling: [...CYCLING, 'one-channel accepted'],
    'restart-announced': ['2283 of main/lxc/103 down', 'restart of main/lxc/103 announced'],
    'restart-sent': ['restart of main/lxc/103 sent'],
    updating: ['update of pve4: booting'],
    problems: ['7000/health of main/lxc/103 down', '8123 of main/qemu/100 down', 'PveDiskFailing firing', ...LEFT_OFF],
    'power-failure': ['on-battery, pve3: off', 'on-battery, pve2: shutting-down', ...LEFT_OFF],
    'power-returning': ['ups cycle of pve2: turning-on', ...RETURNING],
  },
  'schema-4-c6ecbc5': {
    cycling: [...CYCLING, 'one-channel accepted'],
    problems: ['8096 of main/lxc/107 down', 'PveApplicationDown firing'],
    'power-failure': ['on-battery, pve3: shutting-down', 'on-battery, pve1: stopping-guests'],
  },
  'schema-4-40b3091': {
    problems: ['restart of main/lxc/150 sent', 'PveApplicationStalled firing', 'PowerDeviceUnreachable firing'],
    rebooting: ['pve1 rebooting', 'no-vm-reset accepted', 'PveDiskHot firing'],
    'power-failure': ['on-battery, pve1: running', 'no-vm-reset accepted'],
  },
  'schema-4-dd55414': {
    problems: ['8096 of main/lxc/150 down', 'PveApplicationDown acknowledged', 'ProxmoxGuestHung firing'],
  },
  'schema-4-abb7c6a': {
    cycling: [...CYCLING, 'nobody-outside accepted'],
    problems: [...OF_0_10, 'pve2 in maintenance'],
    'power-failure': [...OF_0_10, 'on-battery, pve2: shutting-down', 'on-battery, pve3: shutting-down'],
  },
  'schema-4-abb7c6a-full-disk': { cycling: ['recovery cycle of pve1: off', 'breadcrumb for pve1'] },
}

test.each(listReleasedStates())('%s/%s means what it meant', (folder, moment) => {
  expect(listFacts(open(folder, moment))).toEqual(expect.arrayContaining(MEANINGS[folder][moment]))
})

test.each([
  ['schema-4-80be8b0', 'next-day', [/^pve3 stopped responding/]],
  ['schema-4-c6ecbc5', 'problems', [/^Wiki in guest 107 was down for 10 min/, /^pve3 stopped responding/]],
  ['schema-4-abb7c6a', 'problems', [/^Jellyfin in films \(151\) was down for/, /^pve3 stopped responding/]],
])('%s/%s keeps its past problems', (folder, moment, lines) => {
  const { store, read } = open(folder, moment)
  const records = read((rows) => [...readRecords(rows, 'past-problem'), ...readRecords(rows)])
  const incidents = store.alerts.listIncidents({ limit: 100 }).toReversed()
  const alerts = incidents.map((incident) => toProblemAlert(incident, undefined))
  const past = listPastProblems(records, alerts, []).map(describePastProblem)
  expect(past).toEqual(expect.arrayContaining(lines.map((line) => expect.stringMatching(line))))
})

test('the seven buttons of 0.9.0 are still live, and two have acted', () => {
  const keys = open('schema-4-dd55414', 'problems').read((rows) =>
    listKeys({ rows }).filter((key) => isLive({ rows }, key)),
  )
  expect([keys.length, keys.filter(({ usedMs }) => usedMs !== undefined).length]).toEqual([7, 2])
})

describe('the state of 0.10.0', () => {
  test('has counted the cycle whose outlet must be turned on', () => {
    const { hosts, operations } = open('schema-4-abb7c6a', 'cycling').state
    expect(hosts.pve3.cycleTimes).toHaveLength(1)
    expect(Object.values(operations)).toMatchObject([
      { mustBeOnBy: {}, outlets: [{ ref: { device: 'strip', outlet: '2' } }] },
    ])
  })

  test('keeps the ring about its DNS, with live buttons', () => {
    const { read } = open('schema-4-abb7c6a', 'problems')
    const problem = read(readRecords).find(({ applicationNames, ending }) => applicationNames && !ending)
    expect(problem.channels.ntfy.rings).not.toEqual([])
    const keys = read((rows) => listKeys({ rows }).filter((key) => isLive({ rows }, key)))
    const offers = keys.map(({ offer }) => offer).filter(({ incidents }) => incidents.includes(problem.members[0].id))
    expect(offers.map(({ order }) => order).sort()).toEqual(['acknowledge', 'restart'])
  })

  test.each(['cycling', 'problems', 'power-failure'])('keeps the owner’s choices in "%s"', (moment) => {
    expect(open('schema-4-abb7c6a', moment).state.guestApplications).toMatchObject({
      'main/lxc/150': {
        applications: [
          { id: '53/udp', protocol: 'dns', choice: 'ring', isEssential: true },
          { id: '80', choice: 'warn' },
        ],
      },
      'main/lxc/151': { mayRestart: true, applications: [{ id: '8096', origin: 'found', choice: 'ring' }] },
      'main/lxc/152': {
        applications: [
          { id: '3000', downAfterMs: 3_600_000 },
          { id: '8080', isIgnored: true },
          { id: '7000/health', name: 'Wiki', origin: 'added', choice: 'ring' },
        ],
      },
    })
  })
})

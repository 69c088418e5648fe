import { describe, expect, test } from 'vitest'
import { createSilenceReplicator } from '../../src/app/pair/shared-silences.ts'
import { decideWithMultipleInstances } from '../../src/core/pair/decide.ts'
import { HEAD_KEY, LEADER_KEY, MEMBERS_KEY_PREFIX } from '../../src/core/pair/records.ts'
import { failure } from '../../src/core/result.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../src/core/state/initial.ts'
import { elapsedMs } from '../../src/core/time.ts'
import type { PairDeps, ReplicationPosition } from '../../src/engine/pair/deps.ts'
import { Election } from '../../src/engine/pair/election.ts'
import type { SharedStore } from '../../src/ports/pair.ts'
import { removeOldSecrets } from '../../src/store/migration/secrets.ts'
import { rowValidationError } from '../../src/store/rows.ts'
import { EtcdModel, LEASE_MS } from '../sim/pair/etcd-model.ts'
import { applyChanges } from '../support/core/apply-changes.ts'
import { buildManyOldRows, readRecordedEtcd } from '../support/core/recorded-etcd.ts'
import { MemoryAlertStore } from '../support/engine/alert-store.ts'
import { FakeBreadcrumbs, POLICY } from '../support/engine/fakes.ts'
import { ManualClock } from '../support/engine/manual-clock.ts'

const DISARMED = 'schema-3-3772619/etcd-disarmed.json'
const CYCLING = 'schema-4-abb7c6a/etcd-cycling.json'
const PROBLEMS = 'schema-4-abb7c6a/etcd-problems.json'
const ACCEPTED_RISK = { matchers: [], isIgnoreRule: true, risk: { id: 'nobody-outside' } }

/** An etcd with the keys that a release has left after all its instances have gone, and many more rows. */
function restoreEtcd(file: string, moreKeys: Record<string, string> = {}): EtcdModel {
  const etcd = new EtcdModel(() => 0)
  for (const entry of [...readRecordedEtcd(file).lasting, ...buildManyOldRows(), ...Object.entries(moreKeys)])
    etcd.write({ expect: {}, put: [entry] })
  return etcd
}

const readKeys = (etcd: EtcdModel, prefix: string) => etcd.read([prefix]).entries
const readHead = (etcd: EtcdModel) => JSON.parse(readKeys(etcd, HEAD_KEY).get(HEAD_KEY) ?? '')

type InstanceOptions = {
  /** The instance dies after this many writes. */
  readonly maxWrites?: number
  /** The write with this number is applied, but its response is lost. */
  readonly unansweredWrite?: number
  readonly position?: ReplicationPosition
}

/**
 * Runs the real election on an empty disk, at the time of the recording, until nothing is left to write. The core makes
 * no decisions, so the state is what was inherited.
 */
async function runInstance(etcd: EtcdModel, { maxWrites = Infinity, unansweredWrite, position }: InstanceOptions = {}) {
  const now = { wallMs: readHead(etcd).wallMs, bootId: 'new', monoMs: 1e9 }
  const clock = Object.assign(new ManualClock(), { now: () => now })
  const alerts = new MemoryAlertStore()
  const uncertainties: string[] = []
  let state = initialState(EMPTY_SNAPSHOT, POLICY, now)
  let writes = 0
  const store: SharedStore = {
    grant: async () => etcd.grant(),
    renew: async (lease) => etcd.renew(lease),
    revoke: async (lease) => etcd.revoke(lease),
    read: async (folders) => etcd.read(folders),
    async write(write) {
      if (writes === maxWrites) return failure('timeout', 'The instance is dead.')
      writes += 1
      const result = etcd.write(write)
      return writes === unansweredWrite ? failure('timeout', 'No answer.') : result
    },
    close: () => {},
  }
  const deps: PairDeps = {
    settings: { name: 'new', observer: false, leaseMs: LEASE_MS, witnesses: 1, aloneForMs: 0, whenAlone: 'hold' },
    clock,
    store,
    breadcrumbs: new FakeBreadcrumbs([]),
    queues: { run: () => expect.unreachable() },
    state: () => state,
    dispatch(input) {
      if (input.kind !== 'pair') return
      state = applyChanges(state, input.rows ?? [])
      if (input.uncertaintyReason !== undefined) uncertainties.push(input.uncertaintyReason)
    },
    validateRow: rowValidationError,
    removeOldSecrets,
    replicatedSilences: createSilenceReplicator(alerts, clock, () => {}),
    position: { load: () => position, save: () => {} },
    describeInstance: () => ({ version: '0.11.0', settings: {} }),
    measureReachability: () => ({ loss: 0 }),
    onChange: () => {},
  }
  const election = new Election(deps)
  for (let tick = 0; tick < 4; tick += 1) {
    await election.tick()
    await clock.settle()
  }
  await election.leave()
  const stored = alerts.transact((rows) => rows.silences(now.wallMs))
  const silences = (stored.ok ? stored.value : []).map(({ id, ...silence }) => silence)
  const inherited = { state, uncertainties, silences: silences.sort((a, b) => a.comment.localeCompare(b.comment)) }
  return { ...inherited, inherited, now, writes, election }
}

describe('what an instance with an empty disk inherits', () => {
  test('the power cycle of 0.10.0 is inherited with its outlet off, its count and its deadline', async () => {
    const etcd = restoreEtcd(CYCLING)
    const { pairMs } = readHead(etcd)
    const { state, silences, now } = await runInstance(etcd)
    expect(state.operations['plan-3']).toMatchObject({
      target: 'pve3',
      phase: 'holding',
      request: { id: 'claim-2' },
      outlets: [{ ref: { device: 'strip', outlet: '2' }, step: 'off' }],
    })
    expect(elapsedMs(now, state.operations['plan-3']?.mustBeOnBy ?? now)).toBe(1_800_004_602_250 - pairMs)
    expect(state.requests['claim-2']).toMatchObject({ target: 'pve3', goal: 'cycle' })
    expect(state.hosts.pve3?.cycleTimes).toHaveLength(1)
    expect(state.alerts['ProxmoxHostDown/pve3']?.state).toBe('firing')
    expect(silences).toMatchObject([ACCEPTED_RISK])
    expect(silences[0]?.endsMs).toBeGreaterThan(now.wallMs + 1e13)
  })

  test('the alerts, the maintenance, the mute, the rules and the choices of 0.10.0 are inherited', async () => {
    const { state, silences } = await runInstance(restoreEtcd(PROBLEMS))
    for (const key of ['PveApplicationDown/main/150/53/udp', 'PveStorageFull/main/pve3/local'])
      expect(state.alerts[key]?.state).toBe('firing')
    expect(Object.values(state.requests)).toMatchObject([{ target: 'pve2', purpose: 'maintenance' }])
    expect(silences).toMatchObject([
      { matchers: ['alertname="PveGuestDown"', 'cluster="main"', 'guest="lxc/153"'], isIgnoreRule: true },
      ACCEPTED_RISK,
      { matchers: ['alertname=PveUpdatesPending', 'node=~"pve.*"'], endsMs: 1_800_095_569_550 },
    ])
    expect(silences[2]?.isIgnoreRule).toBeUndefined()
    const find = (guest: string, id: string) =>
      state.guestApplications[`main/lxc/${guest}`]?.applications.find((application) => application.id === id)
    expect(find('150', '53/udp')).toMatchObject({ protocol: 'dns', port: 53 })
    expect(state.guestApplications['main/lxc/151']?.mayRestart).toBe(true)
    expect(find('152', '3000')?.downAfterMs).toBe(3_600_000)
    expect(find('152', '7000/health')?.name).toBe('Wiki')
    expect(Object.keys(state.guestRecords)).toContain('main/lxc/153')
  })

  test('the disarm deadline and the reset budget of 0.1.0 are inherited on the own clock', async () => {
    const etcd = restoreEtcd(DISARMED)
    const [oldRow = ''] = readKeys(etcd, 'rows/node-watchdog/main/pve1').values()
    const leftMs = JSON.parse(oldRow).rearmAt.$pairMs - readHead(etcd).pairMs
    const { state, now } = await runInstance(etcd)
    const disarm = state.disarms['main/pve1']
    expect(leftMs).toBeGreaterThan(0)
    expect(elapsedMs(now, disarm?.rearmAt ?? now)).toBe(leftMs)
    expect(disarm).toMatchObject({ permanent: false, mustRearmHa: true, muxModified: false })
    expect(state.guestRecords['main/qemu/102']).toMatchObject({ outageResets: 1, resets: [{}] })
  })
})

describe.each([DISARMED, CYCLING, PROBLEMS])('the conversion of %s', (file) => {
  test('no row is lost or changed if the first leader dies after any write', async () => {
    const undisturbed = restoreEtcd(file)
    const oldRows = readKeys(undisturbed, 'rows/')
    const { inherited, writes } = await runInstance(undisturbed)
    const newRows = readKeys(undisturbed, 'state/')
    expect([inherited.uncertainties, newRows.size, readKeys(undisturbed, 'rows/').size]).toEqual([[], oldRows.size, 0])
    expect(writes).toBeGreaterThan(6)
    for (let maxWrites = 0; maxWrites <= writes; maxWrites += 1) {
      const etcd = restoreEtcd(file)
      await runInstance(etcd, { maxWrites })
      // The rows that the head names are complete, so an older version can still take over or knows that it cannot.
      const { format, whole } = readHead(etcd)
      expect([whole, readKeys(etcd, format === 1 ? 'rows/' : 'state/')]).toEqual([
        true,
        format === 1 ? oldRows : newRows,
      ])
      expect((await runInstance(etcd)).inherited).toEqual(inherited)
      expect([readHead(etcd).format, readKeys(etcd, 'state/'), readKeys(etcd, 'rows/').size]).toEqual([2, newRows, 0])
    }
  })

  test('no row is lost or changed if the response to any write is lost', async () => {
    const undisturbed = restoreEtcd(file)
    const { writes } = await runInstance(undisturbed)
    for (let unansweredWrite = 1; unansweredWrite <= writes; unansweredWrite += 1) {
      const etcd = restoreEtcd(file)
      await runInstance(etcd, { unansweredWrite })
      expect([readHead(etcd).format, readKeys(etcd, 'rows/').size]).toEqual([2, 0])
      expect(readKeys(etcd, 'state/')).toEqual(readKeys(undisturbed, 'state/'))
    }
  })
})

test('a row that an old leader deletes or changes after an interrupted conversion does not come back', async () => {
  const etcd = restoreEtcd(PROBLEMS)
  await runInstance(etcd, { maxWrites: 2 })
  expect([readHead(etcd).format, readKeys(etcd, 'state/requests/').size]).toEqual([1, 1])
  const deletions = [...readKeys(etcd, 'rows/claims/').keys(), ...readKeys(etcd, 'rows/silences/').keys()]
  const outlet = { key: 'strip/0', lastState: 'off' }
  etcd.write({ expect: {}, put: deletions.map((key) => [key, undefined]) })
  etcd.write({ expect: {}, put: [['rows/outlets/strip/0', JSON.stringify(outlet)]] })
  for (const { state, silences } of [await runInstance(etcd), await runInstance(etcd)])
    expect([state.requests, silences, state.outlets['strip/0']]).toEqual([{}, [], outlet])
})

test('a row that a new leader deletes does not come back from the old rows that are left', async () => {
  const etcd = restoreEtcd(PROBLEMS)
  await runInstance(etcd, { maxWrites: 5 })
  expect([readHead(etcd).format, readKeys(etcd, 'rows/claims/').size]).toEqual([2, 1])
  etcd.write({ expect: {}, put: [['state/requests/claim-12', undefined]] })
  expect((await runInstance(etcd)).state.requests).toEqual({})
})

test('the position in a migrated database is valid for the old rows, unless etcd has lost changes', async () => {
  const run = async (aheadBy: number) => {
    const etcd = restoreEtcd(PROBLEMS)
    const { count, pairMs, wallMs } = readHead(etcd)
    const anchor = { pairMs, at: { wallMs, bootId: 'new', monoMs: 1e9 }, isGuess: false }
    const { state, uncertainties } = await runInstance(etcd, { position: { count: count + aheadBy, anchor } })
    expect([readHead(etcd).format, readKeys(etcd, 'rows/').size]).toEqual([2, 0])
    return [Object.keys(state.requests), [...readKeys(etcd, 'state/requests/').keys()], uncertainties]
  }
  expect(await run(0)).toEqual([['claim-12'], ['state/requests/claim-12'], []])
  expect(await run(1)).toEqual([[], [], [expect.stringContaining('restored from a backup')]])
})

test('unknown and unreadable rows are kept by the conversion, and the secrets of old device IDs are not', async () => {
  const pin = { device: 'pdu', deviceId: 'command ["outlet","--password","hunter2"]', model: '', at: { $pairMs: 1 } }
  const etcd = restoreEtcd(PROBLEMS, {
    'rows/later/x': '{}',
    'rows/hosts/pve1': '{"host":',
    'rows/pins/pdu': JSON.stringify({ ...pin, aliases: {} }),
  })
  const { state, uncertainties } = await runInstance(etcd)
  const keys = readKeys(etcd, '')
  expect([keys.get('state/later/x'), keys.get('state/hosts/pve1')]).toEqual(['{}', '{"host":'])
  expect(uncertainties).toEqual([expect.stringContaining('state/hosts/pve1 is unreadable')])
  expect(state.pins.pdu).toBeDefined()
  expect(JSON.stringify([...keys, state])).not.toContain('hunter2')
})

test('a follower copies the rows of an old leader, writes none, and accepts no changes from its own services', async () => {
  const member = { name: 'wd1', version: '0.1.0', observer: false, intervalMs: 1, problems: [], settings: {} }
  const etcd = restoreEtcd(DISARMED, {
    [LEADER_KEY]: JSON.stringify({ name: 'wd1', lease: 'old' }),
    [`${MEMBERS_KEY_PREFIX}old`]: JSON.stringify(member),
  })
  const before = readKeys(etcd, '')
  const { state, now, election } = await runInstance(etcd)
  expect(readKeys(etcd, '')).toEqual(before)
  expect(election.roster.others()).toEqual([{ ...member, format: 1, places: [] }])
  const changes = [{ collection: 'disarms', key: 'main/pve1', value: undefined }] as const
  const decision = decideWithMultipleInstances(state, { kind: 'service-changes', changes }, now)
  expect(decision.state.disarms).toHaveProperty(['main/pve1'])
})

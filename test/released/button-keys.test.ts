import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { KeyRecord } from '../../src/core/buttons/keys.ts'
import { toIdentity } from '../../src/core/buttons/offers.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../src/core/state/initial.ts'
import type { Press } from '../../src/ports/buttons.ts'
import { AlertHarness } from '../support/engine/alert-harness.ts'
import { alertUpdate, channelPolicy, MINUTE } from '../support/engine/alert-samples.ts'
import { POLICY } from '../support/engine/fakes.ts'
import { missingRelease, unpackRelease } from './unpack.ts'

/** This is the release 0.9.0. */
const RELEASE = 'dd55414'
const GUEST = { id: 'lxc/130', vmid: 130, name: 'docker', node: 'pve1' }
const TARGET = { cluster: 'home', guest: GUEST.id, node: GUEST.node, identity: toIdentity({}) }

const folder = mkdtempSync(join(tmpdir(), 'button-keys-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** Starts an alert path whose channel has buttons. */
async function open(Harness: typeof AlertHarness, options = {}) {
  const bench = new Harness({ policy: { channels: [{ ...channelPolicy('chat'), buttons: 'repair' }] }, ...options })
  const waiting: Press[] = []
  const answers: string[] = []
  const read = async () => ({ ok: true, presses: waiting.splice(0) })
  Object.assign(bench.channel('chat'), {
    presses: { minIntervalMs: 5_000, read, checkPrivacy: async () => ({ ok: true }) },
  })
  async function press(id: string, key: string) {
    const answer = async (text: string) => ({ ok: answers.push(text) > 0 }) as { ok: true }
    waiting.push({ id, key, ageMs: 0, answer, confirmReceipt: async () => {} })
    await bench.advance(MINUTE)
  }
  await bench.start()
  return { bench, answers, press }
}

async function ring() {
  const today = await open(AlertHarness)
  await today.bench.submitAlerts(alertUpdate('HostDown'))
  return { ...today, key: today.bench.channel('chat').requests[0]?.buttons?.[0]?.key ?? '' }
}

/** Replaces today's alert path with that of the release, whose page has `warnings` for a restart of the guest. */
async function downgrade(today: AlertHarness, warnings: readonly string[] = [], store = today.store) {
  await today.stop()
  const { clock } = today
  const { AlertHarness: Released } = await import(join(folder, 'test/support/engine/alert-harness.ts'))
  const { GuestRemedyService } = await import(join(folder, 'src/engine/guests/remedies.ts'))
  const restart = vi.fn(async (_guest, _by, gate) => gate() ?? { ok: true, sentence: 'It is being restarted.' })
  const monitor = {
    restarts: { isAnswering: () => false, listWarnings: () => warnings, runOrder: restart },
    deps: {
      clock,
      state: () => initialState(EMPTY_SNAPSHOT, POLICY, clock.now()),
      model: () => ({ guests: [GUEST] }),
      toHoldTarget: () => ({}),
      watch: { refresh: async () => {}, inspectGuest: async () => ({ ok: true, value: { config: {} } }) },
    },
  }
  const remedies = new GuestRemedyService(undefined, () => monitor)
  const released = await open(Released, { store, clock, remedies: () => remedies })
  onTestFinished(() => released.bench.stop())
  return { ...released, restart }
}

/** Turns the ring's key into that of a restart which has named an application, and whose press is waiting. */
function storeRestart({ store }: AlertHarness): void {
  store.transact((rows) => {
    const key = rows.listRecords('button')[0]?.[1] as KeyRecord
    const named = [{ id: 'gitea', title: 'Gitea' }]
    const offer = { incidents: key.offer.incidents, order: 'restart', target: TARGET, named } as const
    rows.putRecord('button', key.hash, { ...key, offer, waitingPressId: 'a' } satisfies KeyRecord)
  })
}

describe.skipIf(missingRelease(RELEASE) !== undefined)('the keys of buttons', () => {
  beforeAll(async () => {
    unpackRelease(RELEASE, folder, ['src', 'test/support'])
    await import(join(folder, 'test/support/engine/alert-harness.ts'))
  }, 60_000)

  test('0.9.0 refuses a restart that has a warning, although its key has named that', async () => {
    const { bench, key } = await ring()
    storeRestart(bench)
    const { press, answers, restart } = await downgrade(bench, ['Gitea still answers.'])
    await press('a', key)
    expect(answers).toEqual([expect.stringContaining('Nothing was done. Gitea still answers.')])
    expect(restart).not.toHaveBeenCalled()
  })

  test('0.9.0 carries out a waiting press once if its restart has no warning', async () => {
    const { bench, key } = await ring()
    storeRestart(bench)
    const { press, answers, restart } = await downgrade(bench)
    for (const id of 'aab') await press(id, key)
    expect(answers).toEqual(['It is being restarted.', expect.stringContaining('already been used')])
    expect(restart).toHaveBeenCalledTimes(1)
  })

  test('0.9.0 deletes a key that has ended, and does not apply it to the next incident of its alert', async () => {
    const { bench, key } = await ring()
    await bench.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
    await bench.advance(MINUTE)
    await bench.submitAlerts(alertUpdate('HostDown', { startsMs: bench.wallMs }))
    const readKeys = () => JSON.stringify(bench.store.transact((rows) => rows.listRecords('button')))
    expect(readKeys()).toContain('endedMs')
    const { press, answers } = await downgrade(bench)
    await press('a', key)
    expect(readKeys()).not.toContain('endedMs')
    const { status, acknowledged } = bench.incident('HostDown')
    expect([status, acknowledged, answers]).toEqual(['firing', undefined, []])
  })

  test('0.9.0 ignores the key of a former leader, because each instance has its own alert store', async () => {
    const { bench, key } = await ring()
    storeRestart(bench)
    const leader = await downgrade(bench, [], new AlertHarness().store)
    await leader.bench.submitAlerts(alertUpdate('HostDown'))
    await leader.press('a', key)
    expect([leader.answers, leader.restart.mock.calls]).toEqual([[], []])
    await leader.press('b', leader.bench.channel('chat').requests[0]?.buttons?.[0]?.key ?? '')
    expect(leader.answers).toEqual([expect.stringContaining('Acknowledged')])
  })
})

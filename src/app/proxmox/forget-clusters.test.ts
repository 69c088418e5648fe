import { expect, test } from 'vitest'
import { POLICY } from '../../../test/faces/situation.ts'
import { INITIAL_GUEST_MONITOR_STATE } from '../../core/state/features/guests.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../core/state/initial.ts'
import type { Input } from '../../core/state/types.ts'
import { addMs, DAY_MS } from '../../core/time.ts'
import { MemoryJournalTailStore } from '../../store/tails/memory-tails.ts'
import { forgetOtherClusters } from './forget-clusters.ts'

const now = { wallMs: 10 * DAY_MS, bootId: 'boot', monoMs: 10 * DAY_MS }
const resetAgo = (ms: number) => ({ ...INITIAL_GUEST_MONITOR_STATE.record, resets: [addMs(now, -ms)] })

test('the guests of a cluster that is no longer configured are forgotten, except for the resets of the last day', () => {
  const guestRecords = {
    'home/qemu/100': resetAgo(2 * DAY_MS),
    'home2/qemu/100': resetAgo(2 * DAY_MS),
    'home2/qemu/101': resetAgo(1_000),
  }
  const keys = ['guest:home/qemu/100', 'guest:home2/qemu/100', 'node:pve1']
  const learnedTimes = Object.fromEntries(keys.map((key) => [key, { key, tookMs: [1] }]))
  const inputs: Input[] = []
  forgetOtherClusters(['home'], {
    store: { transact: () => ({ ok: false, code: 'store-unavailable', sentence: 'The disk is full.' }) },
    journalTails: new MemoryJournalTailStore(),
    state: initialState({ ...EMPTY_SNAPSHOT, guestRecords, learnedTimes }, POLICY, now),
    now,
    dispatch: (input) => inputs.push(input),
  })
  const changes = [
    { collection: 'learnedTimes', key: 'guest:home2/qemu/100' },
    { collection: 'guestRecords', key: 'home2/qemu/100' },
  ]
  expect(inputs).toEqual([{ kind: 'service-changes', changes }])
})

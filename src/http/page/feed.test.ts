import { Writable } from 'node:stream'
import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { powerCyclingState } from '../../../test/faces/situation.ts'
import { applyUpdate, type Overview, type OverviewUpdate, STREAM_HEARTBEAT_MS } from '../../api/page.ts'
import { MAX_STALL_MS, OverviewFeed } from './feed.ts'
import { createOverviewBuilder } from './overview.ts'
import { OverviewTracker } from './overview-tracker.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms)

function site() {
  const daemon = new FakeDaemon()
  const overview = vi.fn(createOverviewBuilder(daemon))
  const onInternalError = vi.fn()
  const dispatch = new OverviewFeed({ overview, wallMs: Date.now, onInternalError })
  const open = (stalls = false) => {
    const updates: OverviewUpdate[] = []
    const out = new Writable({
      highWaterMark: 1,
      write(chunk, _, done) {
        updates.push(JSON.parse(String(chunk).slice('data: '.length)))
        if (!stalls) done()
      },
    })
    dispatch.follow(out, undefined, () => true)
    return { out, updates }
  }
  return { daemon, overview, onInternalError, dispatch, open }
}

test('a change is computed once and reaches fifty pages within a second, as only the changed rows', async () => {
  const { daemon, overview, open } = site()
  const pages = Array.from({ length: 50 }, () => open())
  await pass(1)
  daemon.current = powerCyclingState()
  await pass(900)
  for (const { updates } of pages) expect(updates.map(({ tables }) => tables?.hosts?.rows.length)).toEqual([5, 1])
  expect(overview).toHaveBeenCalledTimes(2)
})

test('an idle stream sends only the time, and the feed stops when the last page closes', async () => {
  const { overview, open } = site()
  const { out, updates } = open()
  await pass(STREAM_HEARTBEAT_MS)
  expect(updates[1]).toEqual({ version: updates[0]?.version, now: expect.any(Number) })
  out.destroy()
  overview.mockClear()
  await pass(60_000)
  expect(overview).not.toHaveBeenCalled()
  expect(vi.getTimerCount()).toBe(0)
})

test('no data is buffered for a stalled client, and it is eventually disconnected', async () => {
  const { daemon, open } = site()
  const [stalled, healthy] = [open(true), open()]
  await pass(1)
  const waiting = stalled.out.writableLength
  daemon.current = powerCyclingState()
  await pass(MAX_STALL_MS - 1_000)
  expect([stalled.out.writableLength, stalled.out.destroyed]).toEqual([waiting, false])
  await pass(2_000)
  expect([stalled.out.destroyed, healthy.out.destroyed]).toEqual([true, false])
})

test('an internal error ends the streams instead of leaving them looking healthy, and a new stream works', async () => {
  const { overview, onInternalError, open } = site()
  const { out } = open()
  overview.mockRejectedValueOnce(new Error('broken'))
  await pass(1_000)
  expect([out.writableEnded, onInternalError.mock.calls.length]).toEqual([true, 1])
  const { updates } = open()
  await pass(1)
  expect(updates[0]?.sections?.headline?.tone).toBe('ok')
})

test('a page ends up with the newest overview whichever updates and restarts it has missed', async () => {
  const base = await createOverviewBuilder(new FakeDaemon())()
  const step = fc.record({
    hosts: fc.shuffledSubarray([...base.hosts]),
    firing: fc.nat(1),
    asks: fc.boolean(),
    restart: fc.nat(5),
  })
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      let changes = new OverviewTracker()
      let page: Overview | undefined
      let version: string | undefined
      for (const { hosts, firing, asks, restart } of steps) {
        if (restart === 0) changes = new OverviewTracker()
        const overview = {
          ...base,
          firing,
          hosts: hosts.map((host, index) => ({ ...host, watts: index === firing ? 1 : undefined })),
        }
        changes.update(overview)
        if (!asks) continue
        const update: OverviewUpdate = JSON.parse(JSON.stringify(changes.changesSince(version)))
        page = applyUpdate(page, update)
        version = update.version
        expect(page).toEqual(overview)
      }
    }),
  )
})

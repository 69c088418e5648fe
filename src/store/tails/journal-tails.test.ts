import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import {
  createStoreTempDirectory,
  openOrFail,
  removeDirectory,
  sampleHostChange,
} from '../../../test/support/store/samples.ts'
import type { JournalTailStore, NodeObservation, RebootRecord } from '../../ports/journal-tails.ts'
import type { Store } from '../store.ts'
import { createUnavailableStore } from '../unavailable.ts'
import { trimToNewestLines } from './limits.ts'
import { MemoryJournalTailStore } from './memory-tails.ts'

let directory: string
let store: Store
beforeEach(() => {
  directory = createStoreTempDirectory()
  store = openOrFail(directory)
})
afterEach(() => {
  store.close()
  removeDirectory(directory)
})

const PVE1 = { cluster: 'home', node: 'pve1' }
const PVE2 = { cluster: 'home', node: 'pve2' }
const lines = (from: number, to: number) => Array.from({ length: to - from }, (_, index) => `line ${from + index}`)
const seen = (more: Partial<NodeObservation> = {}): NodeObservation => ({
  ...PVE1,
  bootedMs: 1,
  seenMs: 2,
  uptimeS: 3,
  ...more,
})
const reboot = (atMs: number, more: Partial<RebootRecord> = {}): RebootRecord => ({
  ...PVE1,
  atMs,
  verdict: { cause: 'panic', confidence: 'certain', sentence: `at ${atMs}`, lines: [], missing: [], couldBe: [] },
  ...more,
})
function reopen(): JournalTailStore {
  store.close()
  store = openOrFail(directory)
  return store.journalTails
}
function flushAll(tails: JournalTailStore): void {
  for (let outcome = tails.flush(); outcome.ok && outcome.hasMore === true; outcome = tails.flush());
}

describe('journal tails', () => {
  test('a node or host that is forgotten loses its written and its pending data, and the others keep theirs', () => {
    const { journalTails } = store
    const fill = () => {
      for (const key of [PVE1, PVE2]) {
        journalTails.add(key, 'a', ['line'])
        journalTails.recordObservation(seen(key))
        journalTails.addReboot(reboot(5, key))
        journalTails.addKernelLine(key.node, { atMs: 7, text: 'words' })
      }
    }
    fill()
    flushAll(journalTails)
    fill()
    expect(journalTails.forget({ node: ({ node }) => node === 'pve1', host: (name) => name === 'pve2' }).ok).toBe(true)
    flushAll(journalTails)
    const again = reopen()
    const count = (key: typeof PVE1) => [
      ...[again.tail(key, 'a'), again.listReboots(key, 9), again.kernelLines(key.node, 0)].map((rows) => rows?.length),
      again.getObservation(key)?.seenMs,
    ]
    expect([count(PVE1), count(PVE2)]).toEqual([
      [0, 0, 2, undefined],
      [2, 2, undefined, 2],
    ])
  })

  test('journal tails are readable at once and after a restart', () => {
    const { journalTails } = store
    journalTails.add(PVE1, 'a', lines(0, 3))
    expect(journalTails.tail(PVE1, 'a')).toEqual(lines(0, 3))
    expect(journalTails.flush()).toEqual({ ok: true, hasMore: false })
    journalTails.add(PVE1, 'a', lines(3, 5))
    journalTails.add(PVE2, 'a', ['another'])
    expect(journalTails.tail(PVE1, 'a')).toEqual(lines(0, 5))
    journalTails.recordObservation(seen({ cursor: 's=1' }))
    journalTails.addReboot(reboot(5, { bootId: 'b' }))
    journalTails.addKernelLine('pve1', { atMs: 7, text: 'last\nwords' })
    const again = reopen()
    expect(again.tail(PVE1, 'a')).toEqual(lines(0, 5))
    expect(again.tail(PVE2, 'a')).toEqual(['another'])
    expect(again.tail(PVE2, 'b')).toEqual([])
    expect(again.getObservation(PVE1)).toEqual(seen({ cursor: 's=1' }))
    expect(again.getObservation(PVE2)).toBeUndefined()
    expect(again.listReboots(PVE1, 9)).toEqual([{ ...reboot(5, { bootId: 'b' }), id: 1 }])
    expect(again.kernelLines('pve1', 0)).toEqual([{ atMs: 7, text: 'last words' }])
    expect(again.kernelLines('pve1', 8)).toEqual([])
    expect(again.kernelLines('pve2', 0)).toBeUndefined()
  })

  test('journal tails are limited in lines, characters, boots, kernel lines and reboots', () => {
    const { journalTails } = store
    for (let from = 0; from < 6_000; from += 50) {
      journalTails.add(PVE1, 'long', lines(from, from + 50))
      if (from % 500 === 0) flushAll(journalTails)
    }
    flushAll(journalTails)
    const kept = journalTails.tail(PVE1, 'long')
    expect(kept.at(-1)).toBe('line 5999')
    expect(kept.length).toBeGreaterThan(1_400)
    expect(kept.length).toBeLessThanOrEqual(2_000)
    for (let each = 0; each < 40; each += 1) {
      journalTails.add(PVE2, 'wide', ['x'.repeat(32 * 1024)])
      flushAll(journalTails)
    }
    expect(journalTails.tail(PVE2, 'wide').join('').length).toBeLessThanOrEqual(512 * 1024)
    for (const boot of ['a', 'b', 'c', 'd']) {
      journalTails.add(PVE2, boot, [boot])
      flushAll(journalTails)
    }
    expect(['wide', 'a', 'b', 'c', 'd'].map((boot) => journalTails.tail(PVE2, boot))).toEqual([
      [],
      [],
      ['b'],
      ['c'],
      ['d'],
    ])
    for (let atMs = 0; atMs < 2_500; atMs += 1) journalTails.addKernelLine('pve1', { atMs, text: `k ${atMs}` })
    flushAll(journalTails)
    journalTails.addKernelLine('pve1', { atMs: 2_500, text: 'k 2500' })
    flushAll(journalTails)
    expect(journalTails.kernelLines('pve1', 0)?.map(({ atMs }) => atMs)).toEqual(
      Array.from({ length: 1_000 }, (_, i) => 1_501 + i),
    )
    for (let atMs = 0; atMs < 70; atMs += 1) journalTails.addReboot(reboot(atMs))
    flushAll(journalTails)
    journalTails.addReboot(reboot(70))
    flushAll(journalTails)
    expect(journalTails.listReboots(PVE1, 99).map(({ atMs }) => atMs)).toEqual(
      Array.from({ length: 50 }, (_, i) => 70 - i),
    )
    store.close()
    const database = new DatabaseSync(store.file, { readOnly: true })
    const size = database.prepare('select sum(characters) as size from journal_piece').get()?.size as number
    database.close()
    expect(size).toBeLessThan(3 * 512 * 1024)
  })

  test('tails of unused names are evicted, however many there were', () => {
    const { journalTails } = store
    for (let each = 0; each < 300; each += 1) {
      const node = { cluster: 'home', node: `n${each}` }
      journalTails.add(node, 'a', ['x'])
      journalTails.recordObservation(seen({ ...node, seenMs: each }))
      journalTails.addKernelLine(`h${each}`, { atMs: 1, text: 'x' })
      flushAll(journalTails)
    }
    expect(journalTails.getObservation({ cluster: 'home', node: 'n299' })).toBeDefined()
    expect(journalTails.getObservation({ cluster: 'home', node: 'n0' })).toBeUndefined()
    store.close()
    const database = new DatabaseSync(store.file, { readOnly: true })
    const count = (table: string) => database.prepare(`select count(*) as n from ${table}`).get()?.n
    expect(['journal_piece', 'seen_node', 'kernel_line'].map(count)).toEqual([128, 128, 256])
    database.close()
  })

  test('journal tails are written in batches, so that other commits do not wait long', () => {
    const { journalTails } = store
    for (let each = 0; each < 10; each += 1)
      journalTails.add({ cluster: 'home', node: `n${each}` }, 'a', ['x'.repeat(100_000)])
    const outcomes: unknown[] = []
    for (let each = 0; each < 5; each += 1) outcomes.push(journalTails.flush())
    expect(outcomes).toEqual([
      { ok: true, hasMore: true },
      { ok: true, hasMore: true },
      { ok: true, hasMore: true },
      { ok: true, hasMore: false },
      { ok: true, hasMore: false },
    ])
    expect(store.commit([sampleHostChange('pve1')], [])).toEqual({ ok: true })
  })

  test('journal tails are buffered in order while the disk is not writable', () => {
    const { journalTails } = store
    journalTails.add(PVE1, 'a', lines(0, 2))
    journalTails.recordObservation(seen({ seenMs: 1 }))
    journalTails.addReboot(reboot(1))
    journalTails.addKernelLine('pve1', { atMs: 1, text: 'one' })
    const elsewhere = join(directory, 'elsewhere')
    renameSync(store.file, elsewhere)
    expect(journalTails.flush()).toMatchObject({ ok: false, code: 'io' })
    journalTails.add(PVE1, 'a', lines(2, 4))
    journalTails.recordObservation(seen({ seenMs: 2 }))
    journalTails.addReboot(reboot(2))
    journalTails.addKernelLine('pve1', { atMs: 2, text: 'two' })
    expect(journalTails.flush()).toMatchObject({ ok: false, code: 'io' })
    renameSync(elsewhere, store.file)
    expect(journalTails.flush()).toMatchObject({ ok: true })
    const again = reopen()
    expect(again.tail(PVE1, 'a')).toEqual(lines(0, 4))
    expect(again.getObservation(PVE1)?.seenMs).toBe(2)
    expect(again.listReboots(PVE1, 9).map(({ atMs }) => atMs)).toEqual([2, 1])
    expect(again.kernelLines('pve1', 0)?.map(({ text }) => text)).toEqual(['one', 'two'])
  })

  test('journal tails keep working with a damaged row and after the store is closed', () => {
    const { journalTails } = store
    journalTails.addReboot(reboot(1))
    journalTails.addReboot(reboot(2))
    journalTails.recordObservation(seen())
    flushAll(journalTails)
    store.close()
    const database = new DatabaseSync(store.file)
    database.exec(`update judged_reboot set value = '{"atMs":1,"verdict":{"cause":"toString"}}' where id = 1`)
    database.exec(`update seen_node set value = 'x'`)
    database.close()
    expect(journalTails.listReboots(PVE1, 9)).toEqual([])
    expect(journalTails.flush()).toEqual({ ok: true, hasMore: false })
    journalTails.recordObservation(seen())
    expect(journalTails.flush()).toMatchObject({ ok: false, code: 'closed' })
    store = openOrFail(directory)
    expect(store.journalTails.listReboots(PVE1, 9).map(({ atMs }) => atMs)).toEqual([2])
    expect(store.journalTails.getObservation(PVE1)).toBeUndefined()
  })

  test('journal tails are kept in memory if there is no store', () => {
    const { journalTails } = createUnavailableStore('x', { ok: false, code: 'full', sentence: 'The disk is full.' })
    journalTails.add(PVE1, 'a', ['x'])
    expect(journalTails.tail(PVE1, 'a')).toEqual(['x'])
    expect(journalTails.flush()).toMatchObject({ ok: false, code: 'full' })
    journalTails.addReboot(reboot(1))
    expect(journalTails.listReboots(PVE1, 1)).toHaveLength(1)
    expect(journalTails.listReboots(PVE1, 0)).toEqual([])
  })
})

test('the tails on disk and in memory agree regardless of when they are flushed', async () => {
  const node = fc.constantFrom(PVE1, PVE2)
  const step = fc.oneof(
    fc.record({ do: fc.constant('add' as const), node, boot: fc.constantFrom('a', 'b'), n: fc.nat(3) }),
    fc.record({ do: fc.constant('kernel' as const), node, n: fc.nat(9) }),
    fc.record({ do: fc.constant('judge' as const), node, n: fc.nat(9) }),
    fc.record({ do: fc.constant('see' as const), node, n: fc.nat(9) }),
    fc.record({ do: fc.constant('flush' as const) }),
  )
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const own = createStoreTempDirectory()
      const opened = openOrFail(own)
      const memory = new MemoryJournalTailStore()
      for (const each of steps) {
        for (const tails of [opened.journalTails, memory]) {
          if (each.do === 'add') tails.add(each.node, each.boot, lines(0, each.n))
          else if (each.do === 'kernel') tails.addKernelLine(each.node.node, { atMs: each.n, text: `${each.n}` })
          else if (each.do === 'judge') tails.addReboot(reboot(each.n, each.node))
          else if (each.do === 'see') tails.recordObservation(seen({ ...each.node, seenMs: each.n }))
          else tails.flush()
        }
      }
      const shown = (tails: JournalTailStore) =>
        [PVE1, PVE2].map((one) => ({
          journalTails: ['a', 'b'].map((boot) => tails.tail(one, boot)),
          kernel: tails.kernelLines(one.node, 3),
          judged: tails.listReboots(one, 5).map(({ atMs }) => atMs),
          seen: tails.getObservation(one),
        }))
      expect(shown(opened.journalTails)).toEqual(shown(memory))
      opened.close()
      removeDirectory(own)
    }),
    { numRuns: 40 },
  )
})

test('trimming keeps the newest lines that fit', () => {
  expect(trimToNewestLines(['a', 'bb', 'ccc'], { lines: 9, characters: 5 })).toEqual(['bb', 'ccc'])
  expect(trimToNewestLines(['a', 'bb', 'ccc'], { lines: 1, characters: 5 })).toEqual(['ccc'])
  expect(trimToNewestLines(['aaaa'], { lines: 1, characters: 3 })).toEqual([])
  expect(trimToNewestLines([], { lines: 1, characters: 3 })).toEqual([])
})

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createStoreTempDirectory, removeDirectory, sampleBreadcrumb } from '../../test/support/store/samples.ts'
import type { Input, State } from '../core/state/types.ts'
import type { Clock } from '../ports/clock.ts'
import { formatBreadcrumb, openBreadcrumbFolder } from '../store/breadcrumbs.ts'
import { BreadcrumbRecovery } from './breadcrumb-recovery.ts'

let directory: string
beforeEach(() => {
  directory = createStoreTempDirectory()
  mkdirSync(join(directory, 'breadcrumbs'))
})
afterEach(() => removeDirectory(directory))

/** Writes breadcrumbs directly, without the fsync that real ones use. */
function leave(count: number, part: (index: number) => object): void {
  for (let index = 0; index < count; index++) {
    const left = sampleBreadcrumb({ operation: `cycle-${index}`, outlet: `${index}`, ...part(index) })
    writeFileSync(join(directory, 'breadcrumbs', `i-cycle-${index}.x.json`), formatBreadcrumb(left))
  }
}

type Found = Extract<Input, { kind: 'marks-found' }>

/** Simulates power operations that either finish or hang, on a clock that never waits. */
function opened({ payable = () => true }: { payable?: (outlet: string) => boolean } = {}) {
  const operations: Record<string, object> = {}
  const devices = [{ name: 'strip', outlets: [{ outlet: '7' }, { outlet: '3' }] }]
  const state = { policy: { devices }, operations } as unknown as State
  const events: Found[] = []
  const notes: string[] = []
  let sleeps = 0
  let highest = 0
  const owed = new BreadcrumbRecovery({
    breadcrumbs: openBreadcrumbFolder(directory),
    clock: {
      sleep: async () => {
        sleeps++
      },
    } as unknown as Clock,
    state: () => state,
    reportEvent: (_code, sentence) => notes.push(sentence),
    dispatch(input) {
      events.push(input as Found)
      for (const { operation, outlet } of (input as Found).breadcrumbs) {
        if (!payable(outlet)) operations[operation] = { request: { id: `breadcrumb:${operation}` } }
      }
      highest = Math.max(highest, Object.keys(operations).length)
    },
  })
  const paid = () => events.flatMap(({ breadcrumbs }) => breadcrumbs.map(({ outlet }) => outlet))
  return { owed, events, notes, paid, sleeps: () => sleeps, highest: () => highest }
}

test('a few breadcrumbs are processed at startup, oldest first, and unreadable ones are reported once', async () => {
  leave(3, (index) => ({ device: 'strip', offAtWallMs: 100 - index }))
  writeFileSync(join(directory, 'breadcrumbs', 'odd.json'), '')
  const { owed, events, notes } = opened()
  const begun = owed.begin()
  expect(begun.breadcrumbs.map(({ outlet }) => outlet)).toEqual(['2', '1', '0'])
  expect(begun.unreadBreadcrumbs).toBeUndefined()
  expect(owed.hasPendingOutlets('strip')).toBe(false)
  await owed.run()
  expect(events).toEqual([])
  expect(notes).toEqual([
    expect.stringMatching(/^1 outlet recovery file cannot be read: odd\.json\. An outlet .* Check that/),
  ])
})

test('thousands of breadcrumbs are processed in batches after startup, configured outlets first and then by age', async () => {
  leave(4_000, (index) => ({ device: index % 3 === 2 ? `gone${index}` : 'strip', offAtWallMs: 10_000 - index }))
  for (let index = 0; index < 200; index++) writeFileSync(join(directory, 'breadcrumbs', `odd${index}.json`), '{')
  const { owed, events, notes, paid, sleeps } = opened()
  expect(owed.begin()).toEqual({ breadcrumbs: [], unreadBreadcrumbs: { lastId: 3_999 } })
  // The affected devices are unknown until all breadcrumbs have been read.
  expect(owed.hasPendingOutlets('another')).toBe(true)
  await owed.run()
  expect(owed.hasPendingOutlets('another')).toBe(false)
  expect(owed.pendingCount).toBe(0)
  const expected = Array.from({ length: 4_000 }, (_, index) => 3_999 - index).filter((index) => index % 3 !== 2)
  expect(paid()).toEqual(['7', '3', ...expected.filter((index) => index !== 7 && index !== 3).map(String)])
  expect(events[0]?.breadcrumbs).toEqual([])
  expect(Math.max(...events.map(({ breadcrumbs }) => breadcrumbs.length))).toBeLessThanOrEqual(20)
  expect(sleeps()).toBeGreaterThan(100)
  expect(notes).toHaveLength(1)
  expect(notes[0]).toMatch(
    /^200 outlet recovery files .* and 192 more\. .* 1333 outlets on power devices that are no longer configured: .* and 1325 more\./,
  )
  expect(notes[0]?.length).toBeLessThan(1_500)
})

test('unresponsive outlets delay the next batch of breadcrumbs only for a limited time', async () => {
  leave(400, (index) => ({ device: 'strip', offAtWallMs: index }))
  const { owed, paid, sleeps, highest } = opened({ payable: (outlet) => Number(outlet) >= 200 })
  owed.begin()
  await owed.run()
  expect(paid()).toHaveLength(400)
  expect(highest()).toBe(200)
  expect(sleeps()).toBeGreaterThan(500)
})

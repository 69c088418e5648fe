import { expect, it } from 'vitest'
import type { InboxRow } from '../../../ports/alert-store.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { InboxProcessor } from './inbox.ts'

it.each([0.1, 1, 10])('inbox rows are read about as often as they are processed when a row takes %d ms', (rowMs) => {
  const clock = { now: () => ({ wallMs: 0, bootId: 'boot', monoMs }) } as Clock
  let monoMs = 0
  let read = 0
  let waiting = Array.from({ length: 1_000 }, (_, id): InboxRow => {
    return { id, receivedAtMs: 0, incoming: [{ kind: 'note', code: 'x', sentence: 'x', atMs: 0 }] }
  })
  const rows = {
    inbox(limit: number) {
      const page = waiting.slice(0, limit)
      read += page.length
      return page
    },
    findWatchdogIncidents: () => [],
    removeInboxRows(ids: readonly number[]) {
      waiting = waiting.filter(({ id }) => !ids.includes(id))
      monoMs += rowMs
    },
  }
  const slice = new InboxProcessor(clock)
  while (
    slice.processBatch({ rows, nowMs: 0, afterCommit: (effect: () => void) => effect() } as unknown as AlertTransaction)
  ) {}
  expect(waiting).toEqual([])
  expect(read).toBeLessThanOrEqual(2_000)
})

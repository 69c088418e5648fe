import { copyFileSync, existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { createStoreTempDirectory, openOrFail, removeDirectory, sampleEvent } from '../../test/support/store/samples.ts'
import { REQUEST_PURPOSES } from '../core/state/features/power.ts'
import type { Change, Event, Snapshot } from '../core/state/types.ts'

const number = fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0)
const at = fc.record({ wallMs: number, bootId: fc.string(), monoMs: number })
const optional = <T>(of: fc.Arbitrary<T>) => fc.option(of, { nil: undefined })
const ref = fc.record({ device: fc.string({ unit: 'binary' }), outlet: fc.string() })

const host = fc.record({
  host: fc.string({ unit: 'binary' }),
  cycleTimes: fc.array(at, { maxLength: 3 }),
  lockout: optional(fc.record({ at, sentence: fc.string({ unit: 'binary' }) })),
  bootGraceUntil: optional(at),
})
const request = fc.record({
  id: fc.string(),
  revision: fc.nat(),
  target: fc.string(),
  purpose: fc.constantFrom(...REQUEST_PURPOSES),
  by: fc.string(),
  reason: fc.string({ unit: 'binary' }),
  goal: fc.constantFrom('on' as const, 'off' as const, 'cycle' as const, 'hands-off' as const),
  blocks: fc.uniqueArray(fc.constantFrom(...REQUEST_PURPOSES)),
  until: fc.oneof(fc.record({ at }), fc.record({ renewedAt: at, ttlMs: number }), fc.constant('release' as const)),
  madeAt: at,
})
const command = fc.record({
  id: fc.string(),
  operation: fc.string(),
  outletIndex: fc.nat(),
  ref,
  op: fc.constantFrom('identify' as const, 'read' as const, 'arm' as const, 'off' as const, 'on' as const),
  attempt: fc.nat(),
  epoch: fc.nat(),
  sendBefore: at,
})
const pin = fc.record({
  device: fc.string(),
  deviceId: fc.string(),
  model: fc.string(),
  at,
  aliases: fc.dictionary(fc.string(), fc.string(), { maxKeys: 3 }),
})

const key = fc.constantFrom('a', 'b', '__proto__', 'strip/0', 'ünï🦫')
const put = <C extends Change['collection']>(collection: C, value: fc.Arbitrary<unknown>) =>
  fc.record({ collection: fc.constant(collection), key, value: optional(value) }) as unknown as fc.Arbitrary<Change>
const change = fc.oneof(put('hosts', host), put('requests', request), put('commands', command), put('pins', pin))

type Step = {
  readonly changes: Change[]
  readonly events: number
  readonly next: 'go on' | 'restart' | 'crash' | 'fail'
}
const step: fc.Arbitrary<Step> = fc.record({
  changes: fc.array(change, { maxLength: 6 }),
  events: fc.nat(3),
  next: fc.constantFrom('go on' as const, 'go on' as const, 'restart' as const, 'crash' as const, 'fail' as const),
})

/** A reference model that applies the same changes in memory. */
class Model {
  readonly collections = new Map<string, Map<string, unknown>>()
  sentences: string[] = []

  apply(changes: readonly Change[], happenings: readonly Event[]): void {
    for (const { collection, key: name, value } of changes) {
      const rows = this.collections.get(collection) ?? new Map()
      this.collections.set(collection, rows)
      if (value === undefined) rows.delete(name)
      // JSON cannot represent undefined fields or -0.
      else rows.set(name, JSON.parse(JSON.stringify(value)))
    }
    this.sentences = [...happenings.map(({ sentence }) => sentence).toReversed(), ...this.sentences]
  }

  linePattern(snapshot: Snapshot): void {
    for (const [collection, rows] of Object.entries(snapshot)) {
      expect(new Map(Object.entries(rows))).toEqual(this.collections.get(collection) ?? new Map())
    }
  }
}

/** Copies the files as a kill would leave them, without the checkpoint of a clean close. */
function copyOf(directory: string, to: string): string {
  mkdirSync(to)
  for (const name of ['state.sqlite', 'state.sqlite-wal']) {
    if (existsSync(join(directory, name))) copyFileSync(join(directory, name), join(to, name))
  }
  return to
}

test('the loaded state equals the committed state across restarts, crashes and failed commits', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 12 }), (steps) => {
      const root = createStoreTempDirectory()
      let directory = join(root, '0')
      let store = openOrFail(directory)
      const model = new Model()
      try {
        for (const [index, { changes, events: count, next }] of steps.entries()) {
          const happenings = Array.from({ length: count }, (_, nth) => sampleEvent(`${index}.${nth}`))
          if (next === 'fail') {
            const bad = sampleEvent('never', { at: { wallMs: Number.NaN, bootId: 'b', monoMs: 0 } })
            expect(store.commit(changes, [...happenings, bad]).ok).toBe(false)
          } else {
            expect(store.commit(changes, happenings)).toEqual({ ok: true })
            model.apply(changes, happenings)
          }
          if (next === 'crash') {
            const copy = copyOf(directory, join(root, `${index + 1}`))
            store.close()
            directory = copy
            store = openOrFail(directory)
          } else if (next === 'restart') {
            store.close()
            store = openOrFail(directory)
          }
          model.linePattern(store.load())
          const events = store.events({ limit: 1_000 })
          expect(events.ok && events.events.map(({ sentence }) => sentence)).toEqual(model.sentences)
        }
      } finally {
        store.close()
        removeDirectory(root)
      }
    }),
    { numRuns: 150 },
  )
})

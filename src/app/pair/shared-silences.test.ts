import { expect, test, vi } from 'vitest'
import { SkewableClock } from '../../../test/support/engine/alert-harness.ts'
import { MemoryAlertStore } from '../../../test/support/engine/alert-store.ts'
import { buildIgnoreRule, NEVER_MS } from '../../core/alerts/routing/ignoring.ts'
import { decodeRow, encodeRow } from '../../core/pair/shared-clock.ts'
import { createSilenceReplicator } from './shared-silences.ts'

function instance(wallClockOffsetMs: number) {
  const clock = Object.assign(new SkewableClock(), { wallClockOffsetMs })
  const [store, changed, now] = [new MemoryAlertStore(), vi.fn(), clock.now()]
  const silence = (host: string) =>
    store.transact((rows) =>
      rows.insertSilence({
        matchers: [`host=${host}`],
        by: 'anna',
        comment: '',
        startsMs: 0,
        endsMs: now.wallMs + 60_000,
      }),
    )
  return {
    store,
    changed,
    now,
    silence,
    side: createSilenceReplicator(store, clock, changed),
    anchor: { pairMs: 0, at: now, isGuess: false },
  }
}

test('shared silences replace those of a follower whose clock is a day ahead, and its other records are kept', () => {
  const [leader, follower] = [instance(0), instance(86_400_000)]
  leader.silence('pve1')
  follower.silence('pve2')
  follower.store.transact((rows) => rows.putRecord('drill', 'last', {}))
  const copy = (row: unknown) => decodeRow(encodeRow(row, leader.anchor, leader.now), follower.anchor, follower.now)
  const copied = new Map([...(leader.side.read() ?? [])].map(([path, row]) => [path, copy(row)]))
  follower.side.replace(copied)
  follower.side.replace(copied)

  const read = (query) => follower.store.transact(query).value
  expect(read((rows) => rows.silences(follower.now.wallMs + 1))).toMatchObject([
    { matchers: ['host=pve1'], endsMs: follower.now.wallMs + 60_000 },
  ])
  expect(read((rows) => rows.listRecords('drill'))).toHaveLength(1)
  expect(follower.changed).toHaveBeenCalledOnce()
})

test('an ignore rule reaches a follower as it is', () => {
  const [leader, follower] = [instance(0), instance(0)]
  const built = buildIgnoreRule({ source: 'own', labels: { alertname: 'PveGuestDown', guest: 'qemu/104' } }, [])
  if (!built.ok) throw new Error(built.sentence)
  const rule = { ...built.rule, by: 'anna', comment: 'a test VM' }
  leader.store.transact((rows) => rows.insertSilence({ ...rule, startsMs: 0 }))
  const copy = (row: unknown) => decodeRow(encodeRow(row, leader.anchor, leader.now), follower.anchor, follower.now)
  follower.side.replace(new Map([...(leader.side.read() ?? [])].map(([path, row]) => [path, copy(row)])))
  expect(follower.store.transact((rows) => rows.silences(follower.now.wallMs))).toMatchObject({ value: [rule] })
})

test('two risks that one person has accepted without a comment both reach a follower', () => {
  const [leader, follower] = [instance(0), instance(0)]
  const rules = ['one-channel', 'nobody-outside'].map((id) => {
    const risk = { id, title: id, severity: 'warning', subjects: [], alerts: [] } as const
    return { matchers: [], isIgnoreRule: true, risk, by: 'anna', comment: '', endsMs: NEVER_MS } as const
  })
  for (const rule of rules) leader.store.transact((rows) => rows.insertSilence({ ...rule, startsMs: 0 }))
  const copy = (row: unknown) => decodeRow(encodeRow(row, leader.anchor, leader.now), follower.anchor, follower.now)
  follower.side.replace(new Map([...(leader.side.read() ?? [])].map(([path, row]) => [path, copy(row)])))
  const stored = follower.store.transact((rows) => rows.silences(follower.now.wallMs)).value
  expect(stored.map(({ risk }) => risk.id).sort()).toEqual(['nobody-outside', 'one-channel'])
})

test('a silence on a problem reaches a follower with what it covers', () => {
  const [leader, follower] = [instance(0), instance(0)]
  const covered = { subjects: ['a1'], consequences: ['b2'], announcedGuests: [], host: 'pve2' }
  const problem = { title: 'pve2 is down', causeId: 'host/pve2', severity: 'critical', ...covered } as const
  const silence = { matchers: [], problem, by: 'anna', comment: '', startsMs: 0, endsMs: leader.now.wallMs + 60_000 }
  leader.store.transact((rows) => rows.insertSilence(silence))
  follower.side.replace(leader.side.read() ?? new Map())
  expect(follower.store.transact((rows) => rows.silences(follower.now.wallMs)).value).toMatchObject([{ problem }])
})

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, it, onTestFinished } from 'vitest'
import { ahead } from '../../test/faces/clock.ts'
import { MAX_SESSIONS_PER_USER, SqliteAccountStore } from '../store/accounts.ts'
import { MAX_UNSAVED_SESSIONS, SESSION_LIFETIME_MS, Sessions } from './sessions.ts'

function rig() {
  const directory = mkdtempSync(join(tmpdir(), 'watchdog-sessions-'))
  const store = new SqliteAccountStore(directory, 0)
  const other = new DatabaseSync(join(directory, 'accounts.sqlite'))
  onTestFinished(() => {
    store.close()
    other.close()
    rmSync(directory, { recursive: true })
  })
  const clock = { ms: 0, pace: 1, now: () => ahead(clock.ms), sleep: async () => {} }
  const sessions = new Sessions(store, clock)
  const open = (name = 'anna', via: 'password' | 'openid' = 'password') =>
    sessions.open({ name, via, basis: '' }).session
  const isValid = (session: string) => {
    const found = sessions.find(session)
    return found.ok && found.value !== undefined
  }
  return { store, other, clock, open, isValid }
}

it.each(['password', 'openid'] as const)('a session opened by %s expires after its lifetime', (via) => {
  const { clock, open, isValid } = rig()
  const session = open('anna', via)
  clock.ms = SESSION_LIFETIME_MS[via] - 1
  expect(isValid(session)).toBe(true)
  clock.ms += 1
  expect(isValid(session)).toBe(false)
})

it('exceeding the session limit ends the oldest session of that user only', () => {
  const { open, isValid } = rig()
  const all = [open('other'), ...Array.from({ length: MAX_SESSIONS_PER_USER + 1 }, () => open())]
  expect(all.filter((session) => !isValid(session))).toEqual([all[1]])
})

it('while the file cannot be written, a bounded number of sessions is kept in memory', () => {
  const { other, open, isValid } = rig()
  open()
  other.exec('begin immediate')
  const all = Array.from({ length: MAX_UNSAVED_SESSIONS + 1 }, () => open())
  expect(all.filter((session) => !isValid(session))).toEqual([all[0]])
})

it('an account store written by a newer version is not used', () => {
  const { store, other, open } = rig()
  open()
  store.close()
  other.exec('pragma user_version = 99')
  expect(store.list('user')).toMatchObject({ code: 'newer-schema' })
})

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { createStoreTempDirectory, removeDirectory } from '../../test/support/store/samples.ts'
import { acquireLock, acquireReadOnlyLock } from './lock.ts'

let directory: string
beforeEach(() => {
  directory = createStoreTempDirectory()
})
afterEach(() => removeDirectory(directory))

describe('the lock of a state directory', () => {
  test('the lock is exclusive, names its holder, and can be taken again after release', () => {
    const first = acquireLock(directory)
    if (!first.ok) throw new Error(first.sentence)
    const second = acquireLock(directory)
    expect(second).toMatchObject({ ok: false, code: 'in-use', pid: process.pid })
    expect(second).toHaveProperty(
      'sentence',
      expect.stringContaining(`(pid ${process.pid}) is already using the state directory`),
    )
    expect(acquireLock(directory).ok).toBe(false)
    first.lock.release()
    first.lock.release()
    const third = acquireLock(directory)
    expect(third.ok).toBe(true)
    if (third.ok) third.lock.release()
    expect(readdirSync(directory)).toEqual(['lock.sqlite'])
  })

  test('the read-only lock is exclusive without a lock file, and can be taken again after release', () => {
    for (const _turn of [1, 2]) {
      const first = acquireReadOnlyLock(directory)
      expect([first, acquireReadOnlyLock(directory)]).toMatchObject([{ ok: true }, { code: 'in-use' }])
      if (first.ok) first.lock.release()
    }
    expect(readdirSync(directory)).toEqual([])
  })

  test('a damaged lock file and a missing flock do not prevent a read-only start', () => {
    writeFileSync(join(directory, 'lock.sqlite'), 'garbage '.repeat(1_000))
    vi.stubEnv('PATH', directory)
    onTestFinished(() => void vi.unstubAllEnvs())
    expect(acquireReadOnlyLock(directory).ok).toBe(true)
  })

  test('different directories have independent locks', () => {
    const locks = ['a', 'b'].map((name) => acquireLock(join(directory, name)))
    for (const one of locks) {
      expect(one.ok).toBe(true)
      if (one.ok) one.lock.release()
    }
  })

  test('a pid file from a dead instance is ignored and replaced', () => {
    writeFileSync(join(directory, 'lock.pid'), '1\n')
    const first = acquireLock(directory)
    expect(readFileSync(join(directory, 'lock.pid'), 'utf8')).toBe(`${process.pid}\n`)
    if (first.ok) first.lock.release()
  })

  test('the lock error omits the pid if it cannot be read', () => {
    const first = acquireLock(directory)
    writeFileSync(join(directory, 'lock.pid'), 'nonsense')
    expect(acquireLock(directory)).toMatchObject({ ok: false, pid: undefined })
    if (first.ok) first.lock.release()
  })

  test('the lock works even if the pid file cannot be written', () => {
    mkdirSync(join(directory, 'lock.pid'))
    const first = acquireLock(directory)
    expect(first.ok).toBe(true)
    expect(acquireLock(directory)).toMatchObject({ ok: false, code: 'in-use' })
    if (first.ok) first.lock.release()
    const again = acquireLock(directory)
    expect(again.ok).toBe(true)
    if (again.ok) again.lock.release()
  })

  test('locking fails if the lock file holds garbage or the directory is a file', () => {
    writeFileSync(join(directory, 'lock.sqlite'), 'garbage '.repeat(1_000))
    expect(acquireLock(directory)).toMatchObject({ ok: false, code: 'corrupt' })
    writeFileSync(join(directory, 'file'), '')
    expect(acquireLock(join(directory, 'file'))).toMatchObject({ ok: false, code: 'not-a-directory' })
  })
})

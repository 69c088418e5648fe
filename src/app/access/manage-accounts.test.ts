import { chownSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { addToken, addUser, listAccounts, removeAccount, setPassword } from './manage-accounts.ts'

let directory: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'watchdog-accounts-'))
})
afterEach(() => rmSync(directory, { recursive: true }))

it('names and passwords are accepted up to their limits, and nothing is overwritten', async () => {
  const add = (name: string, password: string) => addUser(directory, { name, password, role: 'viewer' })
  for (const password of ['x'.repeat(7), 'x'.repeat(1025), 'two\nlines'])
    expect(await add('anna', password)).toMatchObject({ code: 'invalid' })
  for (const name of ['', 'cli:root', 'x'.repeat(49)])
    expect(addToken(directory, { name, role: 'viewer' })).toMatchObject({ code: 'invalid' })
  expect((await add('x'.repeat(48), 'x'.repeat(1024))).ok).toBe(true)
  expect(await add('X'.repeat(48), 'x'.repeat(8))).toMatchObject({ code: 'exists' })
  expect(await setPassword(directory, 'anna', 'x'.repeat(8))).toMatchObject({ code: 'missing' })
  expect(removeAccount(directory, 'token', 'x'.repeat(48))).toMatchObject({ code: 'missing' })
  expect(listAccounts(directory, 'user')).toMatchObject({ value: [{ name: 'x'.repeat(48) }] })
})

it('accounts that root adds belong to the user of the watchdog', (test) => {
  try {
    chownSync(directory, 1234, 1235)
  } catch {
    test.skip('only root can give a directory away')
  }
  expect(addToken(directory, { name: 'script', role: 'viewer' }).ok).toBe(true)
  expect(statSync(join(directory, 'accounts.sqlite'))).toMatchObject({ uid: 1234, gid: 1235 })
  expect(process.geteuid?.()).toBe(0)
})

import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync, type SQLInputValue } from 'node:sqlite'
import { gunzipSync } from 'node:zlib'
import { onTestFinished } from 'vitest'
import { stateFilePath } from '../../../src/store/state-directory.ts'
import { createStoreTempDirectory, removeDirectory } from './samples.ts'

/** The folder of the files that released versions have written. Its README describes them. */
export const RELEASED_STATES = join(import.meta.dirname, '../../fixtures/state')

/** Lists each sample database by its folder and its moment, such as `schema-4-abb7c6a` and `cycling`. */
export function listReleasedStates(): [folder: string, moment: string][] {
  return readdirSync(RELEASED_STATES, { recursive: true, encoding: 'utf8' })
    .sort()
    .flatMap((path) => {
      const [, folder, moment] = /^(.+)\/state-(.+)\.db\.gz$/.exec(path) ?? []
      return folder && moment ? [[folder, moment] as [string, string]] : []
    })
}

/** Unpacks a sample, with its breadcrumbs, into a state directory. By default that is removed when the test ends. */
export function unpackReleasedState(folder: string, moment: string, directory = createTestDirectory()) {
  const file = stateFilePath(directory)
  writeFileSync(file, gunzipSync(readFileSync(join(RELEASED_STATES, folder, `state-${moment}.db.gz`))))
  const breadcrumbs = join(RELEASED_STATES, folder, `breadcrumbs-${moment}`)
  if (existsSync(breadcrumbs)) cpSync(breadcrumbs, join(directory, 'breadcrumbs'), { recursive: true })
  return { directory, file }
}

export function createTestDirectory(): string {
  const directory = createStoreTempDirectory()
  onTestFinished(() => removeDirectory(directory))
  return directory
}

/** Runs one statement on a database that is not open, and returns its rows. */
export function query(file: string, sql: string, ...values: SQLInputValue[]) {
  using database = new DatabaseSync(file)
  return database.prepare(sql).all(...values)
}

import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'

// The last successful test ring of each channel is kept outside the database, because `setup` rings before there is one.

/** Wall-clock times by channel. */
const testRingsSchema = z.record(z.string(), z.number())
type TestRings = Readonly<z.output<typeof testRingsSchema>>

const getFile = (stateDirectory: string) => join(stateDirectory, 'test-rings.json')

export function readTestRings(stateDirectory: string): TestRings {
  try {
    return testRingsSchema.parse(JSON.parse(readFileSync(getFile(stateDirectory), 'utf8')))
  } catch {
    return {}
  }
}

export function recordTestRing(stateDirectory: string, channel: string, atMs: number): void {
  const file = getFile(stateDirectory)
  const text = JSON.stringify({ ...readTestRings(stateDirectory), [channel]: atMs })
  try {
    // `setup` runs as root, so it must not follow a link in the service's directory. The service must be able to read the file.
    rmSync(`${file}.new`, { force: true })
    writeFileSync(`${file}.new`, text, { flag: 'wx', mode: 0o644 })
    renameSync(`${file}.new`, file)
  } catch {
    // The audit then asks for a test that has been done already, which does no harm.
  }
}

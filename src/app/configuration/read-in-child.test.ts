import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { deserialize, serialize } from 'node:v8'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { loadConfiguration } from './load.ts'
import { decodeReply, encodeReply, readInChildProcess, summarizeProblems } from './read-in-child.ts'

let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'watchdog-apart-'))
})
afterAll(() => rmSync(folder, { recursive: true }))

const never = new AbortController().signal
/** vitest sets MODE for its own use. */
const env = () => {
  const { MODE: _, ...rest } = process.env
  return rest
}

test('every example configuration arrives unchanged from the child process, with secrets as references', () => {
  const files = readdirSync('examples').filter((name) => name.endsWith('.yaml'))
  for (const file of files.map((name) => join('examples', name))) {
    const loaded = loadConfiguration({ file, env: {} })
    if (!loaded.ok) throw new Error(summarizeProblems(loaded.problems))
    const answer = deserialize(serialize(encodeReply(loaded, new Set(), {})))
    expect(decodeReply(answer), file).toStrictEqual({ ok: true, configuration: loaded.configuration })
  }
})

describe('a configuration that is read in a process of its own', () => {
  test('the child process returns the same configuration as a direct load, or an error of limited length', async () => {
    const good = join('examples', 'two-supplies-and-bmc.yaml')
    const wrong = join(folder, 'wrong.yaml')
    // The file has more problems than a function call can take as arguments.
    writeFileSync(wrong, `hosts: []\n${Array.from({ length: 130_000 }, (_, i) => `unknown${i}: 1\n`).join('')}`)
    const [read, refused] = await Promise.all([
      readInChildProcess(good, env(), never),
      readInChildProcess(wrong, env(), never),
    ])
    const loaded = loadConfiguration({ file: good, env: env() })
    expect(read).toStrictEqual({ ok: true, configuration: loaded.ok && loaded.configuration })
    expect(refused).toMatchObject({ ok: false, sentence: expect.stringMatching(/`unknown0` is not a known key/) })
    expect(refused.ok ? '' : refused.sentence).toMatch(
      /And \d+ more; `proxmox-watchdog config check` lists them all\.$/,
    )
    expect(refused.ok ? '' : refused.sentence.length).toBeLessThan(4_000)
  })

  test('reading in a child process does not block the daemon, and is cancelled when it stops', async () => {
    const pipe = join(folder, 'pipe')
    execFileSync('mkfifo', [pipe])
    const stop = new AbortController()
    const reading = readInChildProcess(pipe, env(), stop.signal)
    stop.abort()
    expect(await reading).toEqual({ ok: false, sentence: 'the watchdog is stopping.' })
  })
})

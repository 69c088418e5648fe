import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { classifyReboot } from '../../../src/core/reboots/classify.ts'
import {
  type BootRecord,
  type ExternalEvidence,
  REBOOT_CAUSES,
  type RebootVerdict,
} from '../../../src/core/reboots/types.ts'

/**
 * Each folder describes one reboot. `prev.txt` and `cur.txt` are the journals, `copy.txt` is the watchdog's copy of the
 * end of the previous one, and `also.json` holds evidence from other sources. The result is compared with
 * `verdict.txt`, which `UPDATE_GOLDEN=1` rewrites.
 */
const folder = import.meta.dirname
const cases = readdirSync(folder, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name)

type Also = ExternalEvidence & { readonly endMissing?: boolean; readonly copyEndMissing?: boolean }

function record(name: string, file: string, endMissing: boolean): BootRecord | undefined {
  const path = join(folder, name, file)
  if (!existsSync(path)) return undefined
  return {
    lines: readFileSync(path, 'utf8')
      .split('\n')
      .filter((line) => line !== ''),
    endMissing,
  }
}

function verdictOf(name: string): RebootVerdict {
  const file = join(folder, name, 'also.json')
  const {
    endMissing = false,
    copyEndMissing = false,
    ...external
  } = (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}) as Also
  const previous = record(name, 'prev.txt', endMissing)
  const currentBoot = record(name, 'cur.txt', false)
  const copy = record(name, 'copy.txt', copyEndMissing)
  return classifyReboot({
    node: 'pve1',
    previous,
    currentBoot,
    copy,
    external,
  })
}

function text(verdict: RebootVerdict): string {
  const lines = [`cause: ${verdict.cause}`, `confidence: ${verdict.confidence}`, verdict.sentence]
  for (const line of verdict.lines) lines.push(`shown by ${line.source}: ${line.text}`)
  for (const missing of verdict.missing) lines.push(`missing: ${missing}`)
  return `${lines.join('\n')}\n`
}

describe('reboot classification', () => {
  it('every reboot cause has a golden case', () => {
    const causes = new Set(cases.map((name) => verdictOf(name).cause))
    expect([...causes].sort()).toEqual(Object.keys(REBOOT_CAUSES).sort())
  })

  it('the classifier never reads more into a log line than it proves', () => {
    const lookalikes = cases.filter((name) => name.startsWith('lookalike-'))
    expect(lookalikes.length).toBeGreaterThan(12)
    for (const name of lookalikes) {
      expect(['abrupt-undetermined', 'cannot-tell'], name).toContain(verdictOf(name).cause)
    }
  })

  it.each(cases)('the verdict for %s matches its golden file', (name) => {
    const actual = text(verdictOf(name))
    const expectedFile = join(folder, name, 'verdict.txt')
    if (process.env.UPDATE_GOLDEN === '1') writeFileSync(expectedFile, actual)
    expect(actual).toBe(readFileSync(expectedFile, 'utf8'))
  })
})

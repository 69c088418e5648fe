import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { AuditFinding } from '../../../src/api/audit.ts'
import { audit, worstSeverity } from '../../../src/core/audit/audit.ts'
import { RISKS } from '../../../src/core/risk-catalog/catalog.ts'
import { toAuditJson } from '../../../src/core/risk-catalog/outputs.ts'
import { inputOf, type Situation } from './situation.ts'

const FOLDER = new URL('.', import.meta.url)
const names = readdirSync(FOLDER)
  .filter((file) => file.endsWith('.json'))
  .map((file) => file.slice(0, -'.json'.length))
const read = (name: string): Situation => JSON.parse(readFileSync(new URL(`${name}.json`, FOLDER), 'utf8'))

const shown = ({ severity, code, cluster, node, sentence, remedy }: AuditFinding) =>
  `${severity} ${code}${node === undefined ? '' : ` ${cluster}/${node}`}\n  ${sentence}\n  ${remedy}\n`

describe('audit', () => {
  it.each(names)('the audit of %s matches its golden file', async (name) => {
    const situation = read(name)
    const findings = audit(inputOf(situation))
    const text = `${situation.about}\nThe worst: ${worstSeverity(findings) ?? 'nothing'}\n\n${findings.map(toAuditJson).map(shown).join('\n')}`
    await expect(text).toMatchFileSnapshot(new URL(`${name}.txt`, FOLDER).pathname)
  })

  it('every audit code appears in at least one golden case', () => {
    const found = new Set(names.flatMap((name) => audit(inputOf(read(name))).map(({ code }) => code)))
    const never = Object.entries(RISKS).filter(([code, { impact }]) => impact !== undefined && !found.has(code))
    expect(never).toEqual([])
  })
})

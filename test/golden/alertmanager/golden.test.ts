import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { parseAlertmanagerYaml } from '../../../src/cli/read-alertmanager.ts'
import { renderAlertmanagerReport } from '../../../src/cli/render/alertmanager.ts'
import { createPainter } from '../../../src/cli/text/paint.ts'
import { checkAlertmanager } from '../../../src/clients/alertmanager/check.ts'
import { FINDING_CODES } from '../../../src/clients/alertmanager/finding.ts'
import { formatRelayReceiverYaml } from '../../../src/clients/alertmanager/receiver-snippet.ts'

/**
 * Each `CASE.yml` is checked, and the output is compared with `CASE.txt`. The lines `# relay-a: URL`, `# relay-b: URL`
 * and `# dead-man: NAME` set the options. `UPDATE_GOLDEN=1` rewrites the expected output.
 */
const folder = import.meta.dirname
const cases = readdirSync(folder)
  .filter((name) => name.endsWith('.yml'))
  .map((name) => basename(name, '.yml'))

function answer(text: string): string {
  const option = (name: string) => new RegExp(`^# ${name}: (.*)$`, 'm').exec(text)?.[1]
  const [a, b, deadMan = 'Watchdog'] = [option('relay-a'), option('relay-b'), option('dead-man')]
  const read = parseAlertmanagerYaml(text, 'alertmanager.yml')
  if (!read.ok) return `unreadable\n${read.sentence}\n`
  const relays = [a, b].filter((relay) => relay !== undefined)
  const { findings, deadMan: watched, critical } = checkAlertmanager(read.source, { deadMan, relays })
  const receiver = relays.length === 0 ? {} : { receiver: formatRelayReceiverYaml({ a, b }, deadMan) }
  const checked = { file: 'alertmanager.yml', findings, deadMan: watched, critical, ...receiver }
  return `${renderAlertmanagerReport(checked, deadMan, { paint: createPainter(false), columns: 0 })}\n`
}

describe('golden configurations of Alertmanager', () => {
  it('there are at least 40 golden configurations', () => expect(cases.length).toBeGreaterThanOrEqual(40))

  it.each(cases)('the findings for %s match the golden file', (name) => {
    const actual = answer(readFileSync(join(folder, `${name}.yml`), 'utf8'))
    const expectedFile = join(folder, `${name}.txt`)
    if (process.env.UPDATE_GOLDEN === '1') writeFileSync(expectedFile, actual)
    expect(actual).toBe(readFileSync(expectedFile, 'utf8'))
    expect(actual).not.toContain('hunter2')
  })

  it('the golden files cover every finding code', () => {
    const all = cases.map((name) => readFileSync(join(folder, `${name}.txt`), 'utf8')).join('')
    // Only probing can produce these two findings.
    const asked = ['url-redirects', 'url-unreachable']
    expect(FINDING_CODES.filter((code) => !asked.includes(code) && !all.includes(` ${code}: `))).toEqual([])
  })
})

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { parseStateSnapshot } from '../../../src/api/state-snapshot.ts'
import { renderPlan } from '../../../src/cli/render/plan.ts'
import { createPainter } from '../../../src/cli/text/paint.ts'
import { previewNextDecision } from '../../../src/core/plan/plan.ts'
import { createStateSnapshot, toExportedSnapshot } from '../../../src/core/plan/snapshot.ts'
import { EMPTY_SNAPSHOT } from '../../../src/core/state/initial.ts'
import { NOON, SITUATIONS } from './situations.ts'

const here = (name: string) => fileURLToPath(new URL(name, import.meta.url))
const update = process.env.UPDATE_GOLDEN === '1'

/** The golden files use UTC, regardless of the local time zone. */
process.env.TZ = 'UTC'

/** The one situation whose export is stored. It pins the format of the file, which all of them share. */
const STORED_SITUATION = 'storm-of-two'

const exportSituation = (name: string) => `${JSON.stringify(toExportedSnapshot(SITUATIONS[name], NOON), null, 1)}\n`

/** Returns what `plan FILE` prints for an exported state. */
function renderExport(json: string): string {
  const parsed = parseStateSnapshot(JSON.parse(json))
  if (!parsed.ok) throw new TypeError(parsed.messages.join('; '))
  return `${renderPlan(previewNextDecision(parsed.snapshot), { paint: createPainter(false), columns: 110 })}\n`
}

describe('plans', () => {
  it.each(Object.keys(SITUATIONS))('%s: the plan for the exported situation matches the golden file', (name) => {
    const expected = here(`./${name}.txt`)
    const text = renderExport(exportSituation(name))
    if (update) writeFileSync(expected, text)
    expect(text).toBe(readFileSync(expected, 'utf8'))
  })

  it('the stored export is current, and gives the plan of its situation', () => {
    const file = here(`./${STORED_SITUATION}.json`)
    const json = exportSituation(STORED_SITUATION)
    if (update) writeFileSync(file, json)
    const storedJson = readFileSync(file, 'utf8')
    const [stored, built] = [JSON.parse(storedJson), JSON.parse(json)]
    // The policy may have gained keys since the file was written, as can happen with users' exported files.
    expect(built.state.policy).toMatchObject(stored.state.policy)
    // The state may have gained collections too. Those that the file lacks are empty.
    const filled = { ...stored, state: { ...EMPTY_SNAPSHOT, ...stored.state } }
    expect({ ...built, state: { ...built.state, policy: stored.state.policy } }).toEqual(filled)
    expect(renderExport(storedJson)).toBe(renderExport(json))
  })

  it('every golden file belongs to a situation, and only one export is stored', () => {
    const files = readdirSync(here('.')).filter((file) => /\.(json|txt)$/.test(file))
    const texts = Object.keys(SITUATIONS).map((name) => `${name}.txt`)
    expect(new Set(files)).toEqual(new Set([...texts, `${STORED_SITUATION}.json`]))
  })

  it('a file that is not a valid situation is refused with the location of the error', () => {
    expect(parseStateSnapshot({ format: 'something else' })).toMatchObject({ ok: false })
    const damaged = { ...createStateSnapshot(SITUATIONS['dead-host'] as never, NOON), state: { policy: {} } }
    const parsed = parseStateSnapshot(JSON.parse(JSON.stringify(damaged)))
    expect(parsed.ok ? [] : parsed.messages.join('\n')).toContain('state.policy.mode')
  })

  it('planning does not modify the situation, so it gives the same plan twice', () => {
    const situation = createStateSnapshot(SITUATIONS['dead-host'] as never, NOON)
    expect(previewNextDecision(situation)).toEqual(previewNextDecision(situation))
  })
})

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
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

describe('plans', () => {
  for (const [name, state] of Object.entries(SITUATIONS)) {
    const file = here(`./${name}.json`)
    const expected = here(`./${name}.txt`)

    it(`${name}: the stored situation is current, and its plan matches the golden file`, () => {
      const json = `${JSON.stringify(toExportedSnapshot(state, NOON), null, 1)}\n`
      if (update) writeFileSync(file, json)
      expect(existsSync(file), `${file} is missing: UPDATE_GOLDEN=1`).toBe(true)
      const [stored, built] = [JSON.parse(readFileSync(file, 'utf8')), JSON.parse(json)]
      // The policy may have gained keys since the file was written, as can happen with users' exported files.
      expect(built.state.policy).toMatchObject(stored.state.policy)
      // The state may have gained collections too. Those that the file lacks are empty.
      const filled = { ...stored, state: { ...EMPTY_SNAPSHOT, ...stored.state } }
      expect({ ...built, state: { ...built.state, policy: stored.state.policy } }).toEqual(filled)
      const parsed = parseStateSnapshot(JSON.parse(readFileSync(file, 'utf8')))
      if (!parsed.ok) throw new TypeError(parsed.messages.join('; '))
      const text = `${renderPlan(previewNextDecision(parsed.snapshot), { paint: createPainter(false), columns: 110 })}\n`
      if (update) writeFileSync(expected, text)
      expect(text).toBe(readFileSync(expected, 'utf8'))
    })
  }

  it('every golden file belongs to a situation', () => {
    const names = readdirSync(here('.'))
      .filter((file) => /\.(json|txt)$/.test(file))
      .map((file) => file.replace(/\.\w+$/, ''))
    expect(new Set(names)).toEqual(new Set(Object.keys(SITUATIONS)))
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

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseSupportFile } from '../src/api/support-file.ts'
import { formatSupportFile } from '../src/cli/support-night.ts'
import { replayDecision } from '../src/core/support/replay.ts'

const FOLDER = new URL('fixtures/nights/', import.meta.url)

test.each(readdirSync(FOLDER))('the decisions in %s are made again', (name) => {
  const json = JSON.parse(readFileSync(new URL(name, FOLDER), 'utf8'))
  const parsed = parseSupportFile(json)
  if (!parsed.ok) throw new Error(parsed.sentence)
  const decisions = parsed.file.decisions.map(replayDecision)
  const replayable = decisions.filter(({ isReplayable }) => isReplayable !== false)
  expect(replayable, 'the file has no decision to test').not.toEqual([])
  expect(decisions.flatMap(({ error }) => error ?? [])).toEqual([])
  if (process.env.UPDATE_GOLDEN === undefined) return expect(replayable.filter(({ isSame }) => !isSame)).toEqual([])
  for (const [index, { isSame, isReplayable, replayed }] of decisions.entries())
    if (!isSame && isReplayable !== false) json.decisions[index].outcomes = replayed
  writeFileSync(new URL(name, FOLDER), formatSupportFile(json))
})

import { readFileSync, writeFileSync } from 'node:fs'
import { beforeAll, expect, test } from 'vitest'
import { HOUR_MS } from '../../../../../src/core/time.ts'
import { describeFinding } from '../findings.ts'
import { onEveryCore } from '../player.ts'
import { describeStory } from '../story.ts'
import { EVENT_NAMES, type EventName } from './events.ts'
import type { GuestStory } from './stories.ts'
import { formatRow, formatTable, listBrokenKinds, parseTable } from './table.ts'

const { EVENT, STORY, UPDATE_GOLDEN } = process.env

/** `EVENT=hangs,mute` selects the stories that have all of these events, and `STORY=NAME` selects one story. */
function select(stories: readonly GuestStory[]): readonly GuestStory[] {
  const wanted = (EVENT ? EVENT.split(',') : []) as EventName[]
  const unknown = wanted.find((name) => !EVENT_NAMES.includes(name))
  if (unknown !== undefined) throw new Error(`EVENT has "${unknown}"; expected one of ${EVENT_NAMES.join(', ')}.`)
  const chosen = stories.filter(
    ({ name, events }) => name === (STORY || name) && wanted.every((each) => events.includes(each)),
  )
  if (chosen.length === 0) throw new Error('No story of this table matches EVENT and STORY.')
  return chosen
}

type Table = {
  readonly file: URL
  /** The path that selects the table's test. */
  readonly testPath: string
  readonly stories: readonly GuestStory[]
  /** The stories of this run, if it does not play them all. */
  readonly part: readonly GuestStory[]
}

/** Declares the tests that play the stories of a table, and compare each with its line. */
export function checkTable({ file, testPath, stories, part }: Table): void {
  const chosen = select(part)
  const committed = parseTable(readFileSync(file, 'utf8'))
  const rows = new Map(committed)
  const findings = new Map<string, string[]>()

  beforeAll(async () => {
    await onEveryCore(chosen, async ({ name, story }, { play }) => {
      const night = await play(story)
      rows.set(name, formatRow(night))
      findings.set(name, night.findings.map(describeFinding))
      if (STORY) process.stdout.write(`${[describeStory(story), '', ...night.diary].join('\n')}\n`)
      // A long run shows each change at once, because its tests report only after the last story.
      if (rows.get(name) === committed.get(name)) return
      process.stdout.write(`${name}\n  - ${committed.get(name) ?? '(new)'}\n  + ${rows.get(name)}\n`)
      if (UPDATE_GOLDEN === '1') writeFileSync(file, formatTable(stories, rows))
    })
    if (UPDATE_GOLDEN === '1') writeFileSync(file, formatTable(stories, rows))
  }, 4 * HOUR_MS)

  for (const { name } of chosen) {
    test(`the story "${name}" ends as its table says`, () => {
      const command = `STORY='${name}' npm test -- ${testPath}`
      const details = [...(findings.get(name) ?? []), `To see its diary, run ${command}`].join('\n')
      // Rewriting the table must not make a new failure known without a word.
      const known = listBrokenKinds(committed.get(name))
      expect(
        listBrokenKinds(rows.get(name)).filter((kind) => !known.includes(kind)),
        details,
      ).toEqual([])
      if (UPDATE_GOLDEN === '1') return
      expect(rows.get(name), `If this is intended, run UPDATE_GOLDEN=1 ${command}`).toBe(committed.get(name))
    })
  }

  test('the table has one line for each story, and a heading that follows from them', () => {
    const text = readFileSync(file, 'utf8')
    expect([...parseTable(text).keys()]).toEqual(stories.map(({ name }) => name))
    expect(text).toBe(formatTable(stories, parseTable(text)))
  })
}

import { readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { EVERY_ALERT, RINGING_WARNINGS } from './every-alert.ts'
import { playOnAllFaces } from './scene.ts'
import { STORIES } from './stories.ts'

const FILE = new URL('advice.txt', import.meta.url)
const TIMEOUT_MS = 600_000
const HEADING = `# The advice of every alert on every face

Each line begins with the faces that show its text. "+page" marks a site with \`http.url\`, and "¶" a new line.
The phone is ntfy with buttons. The page has the overview, the problem screen, the alert screen and the checks.
"This was found." stands for a check's own sentence. To rewrite this file, run UPDATE_GOLDEN=1 npm test -- golden/advice`

test('every face gives the advice that the table has', { timeout: TIMEOUT_MS }, async () => {
  const entries: string[] = []
  for (const script of [EVERY_ALERT, ...RINGING_WARNINGS, ...STORIES]) entries.push(...(await playOnAllFaces(script)))
  const actual = `${[HEADING, ...entries].join('\n\n')}\n`
  if (process.env.UPDATE_GOLDEN === '1') writeFileSync(FILE, actual)
  expect(actual).toBe(readFileSync(FILE, 'utf8'))
})

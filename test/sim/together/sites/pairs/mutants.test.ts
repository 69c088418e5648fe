import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { edit } from '../../../mutant.ts'
import { Player } from '../player.ts'
import { listPairs } from './stories.ts'
import { listBrokenKinds, parseTable } from './table.ts'

// Each test plants a fault, and expects a story of the table to break a promise that it otherwise keeps.

const APPLICATIONS = 'checks/guests/applications.ts'
const rows = parseTable(readFileSync(new URL('pairs.txt', import.meta.url), 'utf8'))

test.each([
  {
    fault: 'every outage of an application rings again after an hour',
    edits: [
      ...edit(APPLICATIONS, ' && since !== undefined && down.sinceMs > since.wallMs', ''),
      ...edit('problems/loudness/facts.ts', ' && !hasRelapseRung(alert)', ''),
    ],
    name: 'vm: app-broken',
    kind: 'rang again',
  },
  {
    fault: 'a closed console still holds a ring',
    edits: edit('assessment/console.ts', 'toWallMs(model, node, endS)', 'Infinity'),
    name: 'vm: console @0.5 app-broken',
    kind: 'held by a closed console',
  },
  {
    fault: 'an all-clear is sent while a probe fails',
    edits: [
      ...edit(APPLICATIONS, 'filter((failure) => select(', 'filter((failure) => !reported.excuse && select('),
      ...edit(APPLICATIONS, 'reported !== undefined && !isInDoubt', 'reported !== undefined'),
      ...edit(APPLICATIONS, 'if (!application.isAnswering)', 'if (!guest.running)'),
    ],
    name: 'vm: app-dies @22.2 backup',
    kind: 'called well',
  },
])('the table notices that $fault', async ({ edits, name, kind }) => {
  expect(listBrokenKinds(rows.get(name))).not.toContain(kind)
  using player = new Player(edits)
  const { findings } = await player.play(listPairs().find((each) => each.name === name).story)
  expect(findings.map((finding) => finding.kind)).toContain(kind)
})

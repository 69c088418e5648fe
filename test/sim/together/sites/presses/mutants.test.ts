import { expect, test } from 'vitest'
import { edit } from '../../../mutant.ts'
import { Player } from '../player.ts'
import { parseSeeds } from '../seeds.ts'
import { USUAL_SEEDS } from './seeds.ts'

// Each test plants a fault, and expects one of the seeds of CI to notice it. The seed `first` only saves time.

const SEEDS = parseSeeds('USUAL_SEEDS', USUAL_SEEDS)
const TIMEOUT_MS = SEEDS.length * 120_000

test.each([
  {
    fault: 'a row promises a ring for an application that only warns',
    edits: edit(
      'guests/applications/outlook.ts',
      "const ringsNow = readChoice(application, report) === 'ring'",
      'const ringsNow = true',
    ),
    kind: 'promised message missing',
    first: 11,
  },
  {
    fault: 'a row promises a restart whose announcement is muted',
    edits: edit('guests/applications/outlook.ts', '? undefined : UNANNOUNCED)', '? undefined : undefined)'),
    kind: 'promised repair missing',
    first: 16,
  },
  {
    fault: 'the dialog of a pause leaves out the restarts that it holds back',
    edits: edit('../http/page/preview-order.ts', '...describeRestartHolds(clusters, draft.state),', ''),
    kind: 'outlook not named',
    first: 4,
  },
  {
    fault: 'the reply to a choice leaves out its effect on another application',
    edits: edit('../engine/guests/applications/tracker.ts', ', ...sideEffects]', ']'),
    kind: 'outlook not named',
    first: 94,
  },
  {
    fault: 'a dialog counts several alerts, but names only the first',
    edits: edit('alerts/incidents/reach.ts', 'const quotes = alerts.map(', 'const quotes = alerts.slice(0, 1).map('),
    kind: 'alert not named',
    first: 3,
  },
  {
    fault: 'the countdown to a restart ignores a hold',
    edits: edit('guests/applications/restart.ts', 'wait: hold === undefined ? { dueMs', 'wait: true ? { dueMs'),
    kind: 'time passed without action',
    first: 4,
  },
  {
    fault: 'an order about alerts leaves no event',
    edits: edit('../engine/alerting/operator-commands.ts', 'if (deed !== undefined) {', 'if (false) {'),
    kind: 'no event',
    first: 11,
  },
])(
  'the presses notice that $fault',
  async ({ edits, kind, first }) => {
    using player = new Player(edits)
    const kinds: string[] = []
    for (const seed of SEEDS.toSorted((a, b) => Number(b === first) - Number(a === first))) {
      const { findings } = await player.press(seed)
      kinds.push(...findings.map((finding) => finding.kind))
      if (kinds.includes(kind)) break
    }
    expect(kinds).toContain(kind)
  },
  TIMEOUT_MS,
)

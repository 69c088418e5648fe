import { AssertionError } from 'node:assert'
import { expect, test } from 'vitest'
import { edit, type Mutant, NO_BUG } from '../mutant.ts'
import { likelyFirst, mutateModule } from '../mutate.ts'
import { POWER_STORIES } from './power-stories.ts'
import { type Program, type Story, tell } from './site.ts'
import { STATE_STORIES } from './state-stories.ts'
import { UPGRADE_STORIES } from './upgrade-stories.ts'

const STORIES = Object.entries<Story>({ ...POWER_STORIES, ...STATE_STORIES, ...UPGRADE_STORIES }).map(
  ([name, story]) => ({ name, story }),
)

const engine = (file: string, from: string, to: string) => edit(`../engine/${file}`, from, to)
const without = (guard: string) =>
  edit(
    'guards/evaluate.ts',
    'return applicableHolds.filter((hold, index) => ',
    `return applicableHolds.filter((hold, index) => hold.code !== '${guard}' && `,
  )

const MUTANTS: readonly Mutant[] = [
  {
    name: 'the age of the lease is judged by the clock',
    edits: engine('pair/pair.ts', 'const permit = await this.permit()', 'const permit = { ok: true }'),
    first: 'a machine that was paused before its OFF',
  },
  {
    name: 'a transaction does not check who owns the leader key',
    edits: engine('pair/term.ts', '[LEADER_KEY]: this.key,', ''),
    first: 'a leader whose lease was revoked',
  },
  {
    name: 'a transaction does not check the last head',
    edits: engine('pair/term.ts', ', [HEAD_KEY]: this.#head', ''),
    first: 'an abandoned transaction cannot be applied',
  },
  {
    name: 'an ON does not ask etcd',
    edits: engine('pair/pair.ts', 'return this.#permitPowerOn()', 'return { ok: true }'),
    first: 'a machine that was paused before its ON',
  },
  {
    name: 'a request is acknowledged before it is replicated',
    edits: engine('engine.ts', 'response.ok && leadership', 'false && leadership'),
    first: 'an acknowledged request outlives two',
  },
  {
    name: 'followers decide as the leader does',
    edits: edit('pair/decide.ts', ".pair?.role !== 'leader'", '.pair === undefined'),
    first: 'only the leader',
  },
  {
    name: 'instants are copied as they are',
    edits: edit('pair/shared-clock.ts', 'if (!isInstant(value)) return value', 'return value'),
    first: 'a successor ends the hold',
  },
  {
    name: 'the successor forgets that an OFF may still leave',
    edits: edit('pair/decide.ts', 'extendOffCommandDeadlines(draftAfter)', 'void 0'),
    first: 'an OFF that lands after',
  },
  {
    name: 'the successor repeats an OFF that it cannot see',
    edits: without('former-leader'),
    first: 'a cycle that ended while etcd was gone',
  },
  {
    name: 'the successor does not wait for the former leader’s ON',
    edits: edit('pair/takeover.ts', 'addMs(draft.now, remainingMs)', 'draft.now'),
    first: 'an isolated leader sends its pending ON',
  },
  {
    name: 'a former leader sends its pending ON immediately',
    edits: edit('pair/breadcrumbs.ts', 'isInOffPhase &&', 'false &&'),
    first: 'an isolated leader sends its pending ON',
  },
  {
    name: 'a former leader sends its pending ON again after a restart',
    edits: engine(
      'pair/pending-power-ons.ts',
      'this.offMayBeInFlight.delete(operation)\n    this.#deps.breadcrumbs.remove(operation)',
      'this.offMayBeInFlight.delete(operation)',
    ),
    first: 'an isolated leader sends its pending ON',
  },
  {
    name: 'inherited pending ONs get no breadcrumbs',
    edits: engine('pair/election.ts', 'this.pendingPowerOns.adoptInheritedOperations()', ''),
    first: 'a successor that is isolated in',
  },
  {
    name: 'a late OFF is mistaken for a manual one',
    edits: edit('pair/breadcrumbs.ts', 'leadership.offMayBeInFlight ||', ''),
    first: 'an OFF that cannot be',
  },
  {
    name: 'rows are merged',
    edits: edit('pair/rows.ts', '!entries.has(path)', 'false'),
    first: 'changes that a leader could not',
  },
  {
    name: 'all rows go into one transaction',
    edits: edit('pair/rows.ts', 'batch.length === MAX_BATCH_ROWS', 'false'),
    first: 'all rows are replicated even',
  },
  {
    name: 'a restored etcd is trusted',
    edits: engine('pair/replica.ts', '&& head.count >= this.#transactionCount', ''),
    first: 'a restored etcd',
  },
  { name: 'the guard not-leader is missing', edits: without('not-leader'), first: 'without etcd nothing is cut' },
  {
    name: 'the guard seen-elsewhere is missing',
    edits: without('seen-elsewhere'),
    first: 'a host that answers another',
  },
  { name: 'the guard alone is missing', edits: without('alone'), first: 'without a witness' },
  { name: 'the guard older-instance is missing', edits: without('older-instance'), first: 'nothing is cut until' },
  {
    name: 'a new instance does not let an older one lead',
    edits: engine('pair/election.ts', 'shouldOlderMemberLead(self, others, this.head)', 'false'),
    first: 'an older instance gets the time',
  },
  {
    name: 'the first transaction of a conversion names the new format',
    edits: engine('pair/term.ts', 'isLastBatch ? ETCD_FORMAT_VERSION : this.#format', 'ETCD_FORMAT_VERSION'),
    first: 'an outlet that 0.10.0 left off is turned on if',
  },
]

async function run(mutant: Mutant): Promise<void> {
  const program = await mutateModule<Program>(mutant, 'pair/program.ts')
  for (const { story } of likelyFirst(STORIES, mutant).slice(0, 1)) await tell(story, program)
}

test('an unmodified copy of the program passes a story', () => run({ ...NO_BUG, first: 'a successor ends the hold' }))

test.each(MUTANTS)('a story detects the mutant: $name', (mutant) => expect(run(mutant)).rejects.toThrow(AssertionError))

import { expect, test } from 'vitest'
import { edit, type Mutant } from '../mutant.ts'
import { failureOf, mutate } from '../mutate.ts'
import { STORIES } from './stories.ts'
import { UpdateNight } from './update-night.ts'

const MUTANTS: readonly (Mutant & { readonly first: string })[] = [
  {
    name: 'the cluster is checked only before a host is begun',
    edits: edit('updates/step.ts', 'clusterBlockers(editor.draft.state, context, editor.draft.now)', '[]'),
    first: 'a backup that begins late',
  },
  {
    name: 'guests are not counted again before the reboot',
    edits: edit('updates/steps/reboot.ts', '!isDrained(editor, context)', 'false'),
    first: 'a guest that arrives',
  },
  {
    name: 'the boot id is not compared',
    edits: edit('updates/steps/reboot.ts', 'inspected.facts.bootId === rebootProgress.bootId', 'false'),
    first: 'a reboot that is swallowed',
  },
  {
    name: 'maintenance is not stored with the action that begins it',
    edits: edit('updates/steps/drain.ts', '{ maintenance: true }', '{}'),
    first: 'aborted after any action',
  },
  {
    name: 'recovery is not kept from a hung reboot',
    edits: edit('updates/step.ts', "blocks: ['recovery']", 'blocks: []'),
    first: 'a hung reboot calls a person',
  },
  {
    name: 'a power failure does not wait for dpkg',
    edits: edit('ups/hosts/shutdown.ts', 'if (isWaitingForUpgrade(editor, host)) return', ''),
    first: 'a power failure lets dpkg finish',
  },
  {
    name: 'an outdated observation is used for a decision',
    edits: edit('updates/step.ts', 'input.turn === run.turn', 'true'),
    first: 'an observation that is stale',
  },
]

test.each(MUTANTS)('a story detects the mutant: $name', async (mutant) => {
  const core = await mutate(mutant)
  const [, story] = Object.entries(STORIES).find(([name]) => name.startsWith(mutant.first)) ?? []
  expect(failureOf(() => story?.((options) => new UpdateNight(core, options)))).toMatch(/^AssertionError/)
})

import { expect, test } from 'vitest'
import { edit } from '../mutant.ts'
import { failureOf, mutate } from '../mutate.ts'
import { ProofNight } from './proof-night.ts'
import { STORIES } from './stories.ts'

/** Each row removes one safety rule, and names the story that must then fail. */
const MUTANTS: readonly (readonly [name: string, file: string, from: string, to: string, story: string])[] = [
  [
    'an unproved outlet needs no evidence',
    'updates/proof/plan.ts',
    'acceptRisk !== true',
    'false',
    'an unproved outlet without',
  ],
  [
    'an outlet that contradicts the load is cut',
    'updates/proof/cut.ts',
    "says === 'contradicts'",
    'false',
    'the load finds',
  ],
  [
    'an unclear load test counts as evidence',
    'updates/proof/cut.ts',
    "says === 'unclear' && !acceptsRisk",
    'false',
    'an unclear load',
  ],
  [
    'guests are not counted again before the cut',
    'updates/proof/cut.ts',
    '!isDrained(edit, context)',
    'false',
    'a guest that arrives',
  ],
  [
    'HA need not let go',
    'updates/proof/cut.ts',
    'site.ha.holding.includes(node.node)',
    'false',
    'the cut waits until HA',
  ],
  ['noout is not set', 'updates/proof/cut.ts', '!setNoout(edit, context)', 'false', 'a host is emptied'],
  [
    'the file systems are not synced',
    'updates/proof/cut.ts',
    "edit.send({ do: 'sync' })\n  return false",
    'return true',
    'a host is emptied',
  ],
  ['a lost storage is ignored', 'updates/proof/cut.ts', 'lost.length > 0', 'false', 'nothing is cut if a storage'],
  [
    'a changed outlet is not noticed',
    'updates/proof/cut.ts',
    'host?.mappingHash !== mappingHash',
    'host === undefined',
    'nothing is cut if the outlet',
  ],
  [
    'the holds are not consulted',
    'updates/proof/plan.ts',
    "holdsOn(state, 'proof-order', { host: host.name }, now)",
    '[]',
    'a test is refused in dry-run',
  ],
  [
    'the checks of an update are skipped',
    'updates/proof/plan.ts',
    'drainBlockers(question, context) : []',
    '[] : []',
    'a test is refused for whatever',
  ],
  [
    'an old observation is accepted',
    'updates/orders.ts',
    'elapsedMs(observation.at, now) >= MAX_OBSERVATION_AGE_MS',
    'false',
    'a test is refused if its',
  ],
  [
    'two nodes are tested without a QDevice',
    'updates/proof/checks.ts',
    'site.nodes.length === 2',
    'false',
    'two nodes without',
  ],
  ['a storage server is tested', 'updates/proof/checks.ts', 'served.length > 0', 'false', 'a host that serves'],
  [
    'a new kernel is booted by the cut',
    'updates/proof/checks.ts',
    'pending.length > 0',
    'false',
    'the host of the watchdog',
  ],
  [
    'the guards are not asked beforehand',
    'updates/proof/checks.ts',
    '...guards.map(',
    '...[].map(',
    'the host of the watchdog',
  ],
  [
    'the watchdog’s guest is ignored once it has moved',
    'updates/proof/checks.ts',
    'stopIf(runsWatchdog,',
    'stopIf(false,',
    'an update never tests',
  ],
  [
    'the node of the QDevice is tested',
    'updates/proof/checks.ts',
    'site.qdeviceNode === node.node',
    'false',
    'a node that runs the QDevice',
  ],
  ['a waiting cut is never withdrawn', 'updates/proof/boot.ts', 'hold === undefined', 'true', 'a cut that waits'],
  [
    'a late boot is a proof',
    'updates/proof/boot.ts',
    '!hasBootedInTime(edit, observation)',
    'false',
    'a host that a person',
  ],
  ['a replaced device is proved', 'updates/proof/boot.ts', 'isNewDoubt || ', '', 'an outlet is not proved if'],
  [
    'a contradicted proof is kept',
    'recovery/verification.ts',
    'kept.length < provenOutlets.length',
    'false',
    'an old proof',
  ],
  ['a paused test cuts', 'guards/orders.ts', 'run.paused !== undefined || ', '', 'a pause, dry-run or an abort'],
  ['an aborted test cuts', 'guards/orders.ts', ' || run.abortedBy !== undefined', '', 'a pause, dry-run or an abort'],
  [
    'a cut outlasts a restart',
    'guards/orders.ts',
    'proof.cut?.epoch !== metaOf(state).epoch',
    'false',
    'a restart between',
  ],
  [
    'a cut may be delayed for ever',
    'guards/orders.ts',
    'return checkRequestAge(context)',
    'return undefined',
    'a cut that is delayed',
  ],
  [
    'a suspected outlet still counts as proved',
    'guards/orders.ts',
    '!arePrimaryOutletsProven(state, host)',
    'false',
    'nothing is cut if the outlet',
  ],
  [
    'a test falls back to another device',
    'operations/checking.ts',
    '|| isProofCut(operation)',
    '',
    'a test never falls back',
  ],
  [
    'other hosts are probed late',
    'operations/holding.ts',
    'isProofCut(operation) ?',
    'false ?',
    'if another host stops',
  ],
  [
    'the host that lost power is not protected',
    'operations/mapping.ts',
    'if (isProofCut(operation))',
    'if (false)',
    'if another host stops',
  ],
  [
    'the boot ID is not compared',
    'updates/proof/boot.ts',
    'edit.isProving && !hasBooted',
    'false',
    'a host that was not seen',
  ],
  [
    'a host that had to be woken is proved',
    'updates/proof/boot.ts',
    'if (wokenAt !== undefined) {',
    'if (false) {',
    'a host that only Proxmox',
  ],
  [
    'a host is proved before its storage is back',
    'updates/proof/boot.ts',
    '!hasRejoined(edit, observation)',
    'false',
    'a host whose storage',
  ],
  [
    'a power failure does not end the cut',
    'updates/step.ts',
    '.filter(isProofCut))',
    '.filter(() => false))',
    'a power failure turns',
  ],
  [
    'an update tests an unproved outlet',
    'updates/proof/monthly.ts',
    '!arePrimaryOutletsProven(state, host)',
    'false',
    'an update never tests',
  ],
  [
    'an update tests a host that is not empty',
    'updates/proof/monthly.ts',
    'started.length === 0',
    'true',
    'an update never tests',
  ],
  [
    'an update tests a host that it has not rebooted',
    'updates/proof/monthly.ts',
    '!isConfirmed',
    'false',
    'an update tests nothing',
  ],
  [
    'an update goes on testing after a failure',
    'updates/proof/monthly.ts',
    'proof?.outcome?.ok === false',
    'false',
    'one failed test',
  ],
  [
    'an update tests regardless of the age',
    'updates/proof/monthly.ts',
    'elapsedMs(last.at, now) >= policy.proveRecoveryAfterMs',
    'true',
    'an update tests the hosts',
  ],
]

const chosen = process.env.PROOFS_DEEP === '1' ? MUTANTS : MUTANTS.slice(0, 2)

test.for(chosen)('a story detects the mutant: %s', { timeout: 120_000 }, async ([name, file, from, to, first]) => {
  const core = await mutate({ name, edits: edit(file, from, to) })
  const [, story] = Object.entries(STORIES).find(([title]) => title.startsWith(first)) ?? []
  expect(failureOf(() => story?.((options) => new ProofNight(core, options)))).toMatch(/^AssertionError/)
})

import { expect, test } from 'vitest'
import { HOLD_RULES_BY_PURPOSE } from '../../../../src/core/actions/holds.ts'
import { ActionRunner } from '../../../../src/engine/actions/runner.ts'
import type { Action } from '../../../../src/ports/actions.ts'
import { play } from '../night.ts'
import type { Site } from '../site.ts'
import { STORIES } from '../stories.ts'

type Mutant = {
  readonly name: string
  readonly story: keyof typeof STORIES
  readonly mutate: (site: Site) => void
  readonly fault: RegExp
}

/** Empties one cell of the table of holds. */
const without =
  (row: object, reason: string) =>
  ({ watchdog }: Site) =>
    watchdog.replace(row as Record<string, readonly unknown[]>, reason, [])

/** Makes the runner perform other actions in place of each one. */
const instead =
  (others: (action: Action) => readonly Action[]) =>
  ({ watchdog }: Site) => {
    const real: ActionRunner['perform'] = watchdog.replace(
      ActionRunner.prototype,
      'perform',
      async function (this: ActionRunner, action, signal) {
        const results = await Promise.all(others(action).map((other) => real.call(this, other, signal)))
        return results[0] ?? { outcome: 'done', code: 'done', sentence: 'It is done.' }
      },
    )
  }

const also = (after: Action['request']['do'], request: Action['request']) =>
  instead((action) => (action.request.do === after ? [action, { ...action, purpose: 'order', request }] : [action]))

/** The plan would disarm HA again in time, so that request is dropped. */
function armInShutdown(site: Site): void {
  let isArmed = false
  instead((action) => {
    if (action.request.do !== 'shutdown-node') return isArmed && action.request.do === 'quiet-ha' ? [] : [action]
    isArmed = true
    return [action, { ...action, purpose: 'order', request: { do: 'arm-ha', method: 'disarm' } }]
  })(site)
}

const MUTANTS: readonly Mutant[] = [
  {
    name: 'HA is armed in the middle of the shutdown',
    story: 'HA stays disarmed if a timed disarm expires in the middle of the shutdown',
    mutate: armInShutdown,
    fault: /^pve1 fenced itself/,
  },
  {
    name: 'missed guests are started in dry-run',
    story: 'a missed guest is started only after dry-run has ended',
    mutate: without(HOLD_RULES_BY_PURPOSE['missed-start'], 'dry-run'),
    fault: /^changed in dry-run: POST \S+104\/status\/start/,
  },
  {
    name: 'a hung VM is reset during a pause',
    story: 'a hung VM is reset only after the pause has ended',
    mutate: without(HOLD_RULES_BY_PURPOSE['guest-recovery'], 'pause'),
    fault: /^changed during pause/,
  },
  {
    name: 'HA is never armed again',
    story: 'noout that a person has set outlasts a power failure',
    mutate: instead((action) => (action.request.do === 'arm-ha' ? [] : [action])),
    fault: /^not restored: HA disarmed/,
  },
  {
    name: 'noout is cleared no matter who set it',
    story: 'noout that a person has set outlasts a power failure',
    mutate: also('arm-ha', { do: 'ceph-flags', set: false, flags: ['noout'] }),
    fault: /^undid what a person set: noout/,
  },
]

test.each(MUTANTS)('a story detects the mutant: $name', ({ story, mutate, fault }) =>
  expect(play({ ...STORIES[story], morningMinutes: 6 }, mutate)).rejects.toThrow(fault),
)

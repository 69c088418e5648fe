import type { GuardCode } from '../../src/core/codes.ts'
import { SINGLE_INSTANCE_CODES } from '../../src/core/guards/evaluate.ts'
import { ALERT_MUTANTS } from './alert-mutants.ts'
import { CLUSTER_MUTANTS } from './cluster-mutants.ts'
import { edit, type Mutant } from './mutant.ts'

const ON = 'operations/turning-on.ts'
const OFF = 'operations/turning-off.ts'

/**
 * Each of these mutants must be detected by a story or a random night. A mutant that no longer applies fails the test
 * too.
 */
const KEPT: readonly Mutant[] = [
  { name: 'a command is sent before the commit', flaws: { sendsBeforeCommit: true }, first: 'a hung host' },
  { name: 'ON needs a commit', flaws: { onNeedsCommit: true }, first: 'on a full disk no' },
  {
    name: 'a timeout counts as a failure',
    edits: edit(
      'operations/results.ts',
      "const sent = result.outcome !== 'not-sent' && result.outcome !== 'failed'",
      "const sent = result.outcome === 'ok'",
    ),
    first: 'an OFF that lands after',
  },
  {
    name: 'no settling',
    edits: edit(
      ON,
      "{ step: 'settling', nextAt: readAt, onSentAt: draft.now }",
      "{ step: 'on', attempts: 0, onSentAt: draft.now }",
    ),
    first: 'a hung host',
  },
  {
    name: 'the outlet is not read at a restart',
    edits: edit(
      'restart.ts',
      'const offMayTakeEffect = isInFlight && progress.offCommittedAt !== undefined',
      'const offMayTakeEffect = isInFlight && false',
    ),
    first: 'after a crash between an',
  },
  {
    name: 'the cycle counter is kept only in memory',
    edits: edit('state/initial.ts', '...snapshot,', '...snapshot, hosts: {},'),
    first: 'budgets survive',
  },
  {
    name: 'mustBeOnBy is kept only in memory',
    edits: edit('operations/prechecks.ts', '? { mustBeOnBy', '&& false ? { mustBeOnBy'),
    first: 'a hung host',
  },
  {
    name: 'guards block ON',
    edits: [
      { file: ON, from: 'import { tryFallbackDevice,', to: 'import { blockingGuards, tryFallbackDevice,' },
      {
        file: ON,
        from: '  const since = operation.turningOnSince ?? draft.now\n',
        to: '  if (blockingGuards(draft, operation).length > 0) return\n  const since = operation.turningOnSince ?? draft.now\n',
      },
    ],
    first: 'a pause lets',
  },
  {
    name: 'expiry abandons a cycle',
    edits: [
      { file: 'power/requests.ts', from: ' || hasRunningCycle(draft.state, request.id)', to: '' },
      {
        file: 'power/arbiter.ts',
        from: "abortOperation(\n    draft,\n    operation,\n    'claim-ended',",
        to: "draft.put('operations', operation.id, undefined) || String(",
      },
    ],
    first: 'the outlet is turned on',
  },
  {
    name: 'stale evidence is accepted',
    edits: edit(
      'evidence/observe.ts',
      'return evidence.every(isFresh) ? evidence : evidence.filter(isFresh)',
      'return evidence',
    ),
    first: 'a probe round that began',
  },
  {
    name: 'the final probe is skipped',
    edits: edit(
      'power/arbiter.ts',
      '(isAutomatic || request.verifiesMapping === true || appearsDead(draft, request.target))',
      'request.verifiesMapping === true',
    ),
    first: 'a hung host',
  },
  {
    name: 'an OFF is sent on a stale probe',
    edits: edit('operations/turning-off.ts', ' || !ensureFreshFinalProbe(draft, operation)) return', ') return'),
    first: 'after the device refuses an OFF',
  },
  {
    name: 'the host is not probed while a slow OFF runs',
    edits: edit(OFF, '  else keepProbingDuringPowerOff(draft, current)\n', ''),
    first: 'a host that comes back while its slow OFF runs',
  },
  {
    name: 'a host that came back is cut on an earlier request',
    edits: edit('power/arbiter.ts', ' || appearsDead(draft, request.target))', ')'),
    first: 'a dead host keeps its power if',
  },
  {
    name: 'peers without quorum are trusted',
    edits: edit('guards/cluster.ts', 'return votes < neededVotes ? undefined', 'return votes < 9 ? undefined'),
    first: 'cluster: one of two nodes is not cut',
  },
  {
    name: 'hosts in an unknown state do not count towards a storm',
    edits: edit(
      'power/presence/replies.ts',
      "=> liveState?.verdict === 'up' && liveState.failures === 0",
      "=> liveState?.verdict === 'unknown' || (liveState?.verdict === 'up' && liveState.failures === 0)",
    ),
    first: 'storm: hosts in an unknown',
  },
  {
    name: 'the identity is not checked at an ON',
    edits: edit(ON, "  if (outlet.identityOk !== true) return issueCommand(draft, operation, index, 'identify')\n", ''),
    first: 'a hung host',
  },
  {
    name: 'the identity is not checked at an OFF after a restart',
    edits: edit(
      OFF,
      "  if (outlet.identityOk !== true) return issueCommand(draft, operation, index, 'identify')\n",
      '',
    ),
    first: 'an operator’s cycle that restarts',
  },
  {
    name: 'superseded result advances a step',
    edits: [
      {
        file: 'operations/results.ts',
        from: ' || progress?.command !== id || command.epoch !== getMeta(draft.state).epoch',
        to: ' || progress === undefined',
      },
      { file: 'restart.ts', from: "draft.put('commands', id, undefined)", to: 'void id' },
    ],
    first: 'the result of a command from before',
  },
  {
    name: 'the second supply is left on',
    edits: edit(
      OFF,
      "if (current.outlets.every(({ step, command }) => step === 'off'",
      "if (current.outlets.some(({ step, command }) => step === 'off'",
    ),
    first: 'two supplies are both verified',
  },
  {
    name: 'the second supply is left off',
    edits: edit(ON, 'if (current.outlets.every(isOutletRestored))', 'if (current.outlets.some(isOutletRestored))'),
    first: 'if one of two supplies',
  },
  {
    name: 'the timer stays armed during a lasting OFF',
    edits: [
      {
        file: 'operations/off-period.ts',
        from: "if (outlet.timerArmed !== 'yes') continue",
        to: 'if (index >= 0) continue',
      },
      {
        file: 'operations/off-period.ts',
        from: "timerArmed === 'yes' || command",
        to: 'timerArmed === undefined && command',
      },
    ],
    first: 'an operator’s OFF during',
  },
  {
    name: 'the off hold uses the wall clock',
    edits: edit(
      'operations/off-period.ts',
      'if (allOffAt.bootId === draft.now.bootId) return scheduledEnd',
      "if (allOffAt.bootId === draft.now.bootId) return { ...scheduledEnd, bootId: 'wall' }",
    ),
    first: 'a wall clock that jumps ahead in the hold',
  },
  {
    name: 'an acknowledgement counts as success',
    edits: [
      {
        file: 'operations/results.ts',
        from: "result.outcome === 'ok' && result.reading?.state === 'off'",
        to: "result.outcome === 'ok'",
      },
      {
        file: 'operations/results.ts',
        from: "result.outcome === 'ok' && result.reading?.state === 'on'",
        to: "result.outcome === 'ok'",
      },
    ],
    first: 'an acknowledged OFF',
  },
  {
    name: 'cycles are serialized only per strip',
    edits: edit('guards/power.ts', 'if (isPowerOffPhaseComplete(operation) && !sharesDevice', 'if (!sharesDevice'),
    first: 'two hosts on two strips',
  },
  {
    name: 'one good probe clears the lockout',
    edits: edit(
      'recovery/recover.ts',
      '  if (healthyMs < requiredMs) return draft.scheduleWakeIn(requiredMs - healthyMs)\n',
      '',
    ),
    first: 'five cycles',
  },
  {
    name: 'reload retargets a leg',
    edits: edit(
      'decide.ts',
      '  const names = new Set(',
      `  for (const operation of Object.values(draft.state.operations)) {
    const levels = draft.state.policy.hosts.find(({ name }) => name === operation.target)?.levels ?? []
    const legs = operation.outlets.map((leg, index) => ({ ...leg, ref: levels[operation.level]?.[index] ?? leg.ref }))
    draft.put('operations', operation.id, { ...operation, outlets: legs })
  }
  const names = new Set(`,
    ),
    first: 'a reload can neither retarget',
  },
  {
    name: 'a suspend counts as failures',
    edits: edit('evidence/observe.ts', 'if (isStale) {', 'if (draft === undefined) {'),
    first: 'a suspended process discards its',
  },
  // The following bugs really occurred, or nearly did.
  {
    name: 'the last cycle of the budget is refused half way',
    edits: edit(
      'guards/power.ts',
      "  if (ownOperation !== undefined && ownOperation.phase !== 'checking') return undefined\n  if (record.lockout",
      '  if (record.lockout',
    ),
    first: 'five cycles',
  },
  {
    name: 'one cycle too many',
    edits: edit('guards/power.ts', 'cycles >= maxCyclesPerOutage', 'cycles > maxCyclesPerOutage'),
    first: 'five cycles',
  },
  {
    name: 'a confirmed OFF cannot land again',
    edits: edit(
      OFF,
      'offMayLandUntil: addMs(draft.now, getSlowestCommandMs(draft, operation.outlets[index] as OutletProgress)),',
      'offMayLandUntil: undefined,',
    ),
    first: 'a duplicated OFF that lands',
  },
  {
    name: 'an OFF in flight is forgotten if the operation was rolled back before a restart',
    edits: edit(
      'restart.ts',
      "const isInFlight = progress.step === 'turning-off' || progress.command !== undefined",
      "const isInFlight = progress.step === 'turning-off'",
    ),
    first: 'the outlet ends up on after',
  },
  {
    name: 'breadcrumbs are ignored',
    edits: edit('restart.ts', '    else restoreFromBreadcrumb(draft, breadcrumb)\n', ''),
    first: 'after the database is lost',
  },
  {
    name: 'a breadcrumb overrides a manual OFF',
    edits: edit(
      'restart.ts',
      'if (record?.offOnPurpose !== undefined || record?.manuallyOffSince !== undefined) return true',
      '',
    ),
    first: 'a breadcrumb whose outlet a person',
  },
  {
    name: 'a reply from before the ON ends the boot grace',
    edits: edit('recovery/recover.ts', '    hasRepliedSincePowerOn(host, record.bootGraceUntil, liveState) &&\n', ''),
    first: 'an operator’s cycle with a short hold',
  },
  {
    name: 'there is no startup grace after a suspension',
    edits: edit('evidence/observe.ts', '      graceFrom: draft.now,\n', ''),
    first: 'a suspended process discards its',
  },
  {
    name: 'a manual ON is undone',
    edits: edit('power/outlets.ts', '    endRequest(draft, before.offOnPurpose.request)\n', ''),
    first: 'a manual ON ends an operator’s',
  },
  {
    name: 'a stale poll overrules a command’s reading',
    edits: edit(
      'power/outlets.ts',
      'identityOk === false ? {} : dropStaleReadings(before.readings, polledReadings)',
      'identityOk === false ? {} : polledReadings',
    ),
    first: 'a poll that is older',
  },
  {
    name: 'an order that ended with a clock in 1970 lasts for ever',
    edits: edit('power/requests.ts', ' && !hasUptimeExceededRequestDuration(draft, request, end)', ''),
    first: 'an operator’s OFF for two hours lasts',
  },
  {
    name: 'a hold in 1970 lasts for ever',
    edits: edit(
      'operations/off-period.ts',
      'return endByWallClock.monoMs < endAfterRestart.monoMs ? endByWallClock : endAfterRestart',
      'return scheduledEnd',
    ),
    first: 'after a reboot into 1970',
  },
  {
    name: 'an abandoned power operation is retried immediately',
    edits: edit('recovery/recover.ts', '    if (remainingMs > 0) return draft.scheduleWakeIn(remainingMs)\n', ''),
    first: 'a power operation that is abandoned repeatedly',
  },
  {
    name: 'a hold is reported only the first time',
    edits: edit('operations/prechecks.ts', '      holdReported: undefined,\n', ''),
    first: 'paused: a second hold',
  },
  {
    name: 'a taken-over cycle comes back',
    edits: edit(
      'power/arbiter.ts',
      "  if (draft.state.requests[operation.request.id]?.goal === 'cycle') endRequest(draft, operation.request.id)\n",
      '',
    ),
    first: 'a cycle does not resume after',
  },
  {
    name: 'an untouched outlet is turned on with the others',
    edits: edit(OFF, "outlet.offCommittedAt === undefined ? 'on' : 'turning-on'", "'turning-on'"),
    first: 'two supplies: a person turns one',
  },
  {
    name: 'an untouched outlet whose device is another one is turned on',
    edits: edit('operations/results.ts', " && progress.step !== 'on') {", ') {'),
    first: 'two supplies: nothing is turned on',
  },
  {
    name: 'the canary of the last storm goes on',
    edits: edit('evidence/observe.ts', '      stormCanary: undefined,\n', ''),
    first: 'storm: a new storm does',
  },
]

/** The stories of the guards whose story names do not start with the guard's code. */
const STORY_OF: Partial<Record<GuardCode, string>> = {
  'cycle-limit': 'five cycles',
  'protected-outlet': 'a protected outlet',
  'mapping-suspect': 'if a host responds while its outlet is off',
  'store-unavailable': 'on a full disk no cycle starts',
}

/**
 * One mutant per guard, in which that guard never refuses. This ensures that every guard has a story. The guards about
 * other instances are covered in pair/.
 */
const GUARDLESS: readonly Mutant[] = SINGLE_INSTANCE_CODES.map((code) => ({
  name: `no guard ${code}`,
  edits: edit(
    'guards/evaluate.ts',
    'return applicableHolds.filter((hold, index) => ',
    `return applicableHolds.filter((hold, index) => hold.code !== '${code}' && `,
  ),
  first: STORY_OF[code] ?? code,
}))

export const MUTANTS: readonly Mutant[] = [...KEPT, ...ALERT_MUTANTS, ...CLUSTER_MUTANTS, ...GUARDLESS]

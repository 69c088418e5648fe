import { edit, type Mutant } from './mutant.ts'

const OWN = 'alerts/own/'

/** Bugs that make the alert path miss alerts or raise false ones. */
export const ALERT_MUTANTS: readonly Mutant[] = [
  {
    name: 'an alert is stored after the commit instead of with it',
    flaws: { announcesAfterCommit: true },
    first: 'alerts: a crash right after',
  },
  {
    name: 'a cycle is not announced',
    edits: edit(
      `${OWN}triggers.ts`,
      'return isNew && isFullPowerCycle(operation) && hasCommittedPowerOff(operation)',
      'return isNew && operation === undefined',
    ),
    first: 'alerts: an outage',
  },
  {
    name: 'a cycle is announced only after the outlet is off',
    edits: edit(
      `${OWN}operation-progress.ts`,
      'for (const { offCommittedAt } of outlets) if (offCommittedAt !== undefined)',
      'for (const { offConfirmedAt } of outlets) if (offConfirmedAt !== undefined)',
    ),
    first: 'alerts: an outage',
  },
  {
    name: 'cycles are damped like any alert',
    edits: edit(`${OWN}operation-conditions.ts`, '    everyTime: true,\n', ''),
    first: 'alerts: every cycle is reported',
  },
  {
    name: 'an OFF on request is not announced',
    edits: edit(
      `${OWN}host-notices.ts`,
      "operation !== undefined && operation.kind === 'off' &&",
      'operation !== undefined && false &&',
    ),
    first: 'alerts: a host that is off',
  },
  {
    name: 'a host that is off on request raises an alert',
    edits: edit(
      'power/managed-elsewhere.ts',
      '(managedTargets !== undefined && isHostTargeted(host, managedTargets)) ||',
      'false &&',
    ),
    first: 'alerts: a host that is off',
  },
  {
    name: 'a host that is booting raises an alert',
    edits: edit(
      `${OWN}condition.ts`,
      'return this.#isBooting(host) || this.#hasActivePowerOperation(host)',
      'return false',
    ),
    first: 'alerts: a host that is off',
  },
  {
    name: 'a host may boot for ever',
    edits: edit(
      `${OWN}condition.ts`,
      'getPresence(this.state, host, this.now).bootsUntil',
      'this.state.hosts[host.name]?.bootGraceUntil',
    ),
    first: 'alerts: a host that is off',
  },
  {
    name: 'pending alerts are forgotten at a restart',
    edits: edit(
      'state/initial.ts',
      '...snapshot,',
      "...snapshot, alerts: Object.fromEntries(Object.entries(snapshot.alerts).filter(([, { state }]) => state !== 'pending')),",
    ),
    first: 'alerts: a pending alert survives',
  },
  {
    name: 'firing alerts are forgotten at a restart',
    edits: edit('state/initial.ts', '...snapshot,', '...snapshot, alerts: {},'),
    first: 'alerts: a restart neither',
  },
  {
    name: 'an alert resolves when its condition is unknown',
    edits: edit(
      `${OWN}host-conditions.ts`,
      "if (now?.verdict !== 'down') return 'unsure'",
      "if (now?.verdict !== 'down') return 'over'",
    ),
    first: 'alerts: a restart neither',
  },
  {
    name: 'a hold ends with the process that measured it',
    edits: edit(
      `${OWN}host-conditions.ts`,
      "return now.holdReported === true ? 'holds' : 'unsure'",
      "return now.holdReported === true ? 'holds' : 'over'",
    ),
    first: 'alerts: a hold',
  },
  {
    name: 'flap damping is off',
    edits: edit(
      `${OWN}lifecycle.ts`,
      'registered.alert.everyTime !== true && isAlertFlapping(context, registered.alert, record)',
      'false',
    ),
    first: 'alerts: a flapping alert keeps',
  },
  {
    name: 'flap damping never ends',
    edits: edit(`${OWN}lifecycle.ts`, 'context.elapsedMs(at) < FLAP_WINDOW_MS', 'at !== undefined'),
    first: 'alerts: a flapping alert keeps',
  },
  {
    name: 'disabled ignored',
    edits: edit(`${OWN}build-update.ts`, 'return state.policy.disabledAlerts?.includes(name) === true', 'return false'),
    first: 'alerts: a disabled alert is',
  },
  {
    name: 'a failing ON raises no urgent alert',
    edits: edit(
      `${OWN}operation-progress.ts`,
      "  if (operation.onFailureReported === true || operation.phase === 'stuck') return true\n",
      '',
    ),
    first: 'alerts: an ON that fails',
  },
  {
    name: 'an overdue ON raises no urgent alert',
    edits: edit(`${OWN}operation-progress.ts`, 'return remainingMs <= 0', 'return false'),
    first: 'alerts: an outlet that is off',
  },
  {
    name: 'a problem reported to an earlier process is resolved by the restart',
    edits: edit(`${OWN}lifecycle.ts`, '.cooldownMs : registered.alert.keepFiringMs', '.cooldownMs : 0'),
    first: 'alerts: a breadcrumb that cannot',
  },
  {
    name: 'the alert about an orphaned pending ON never resolves',
    edits: edit(
      `${OWN}update-alerts.ts`,
      "if (input.kind === 'started') clearPreviousProcessAlerts(context)",
      'void clearPreviousProcessAlerts',
    ),
    first: 'alerts: a breadcrumb',
  },
  {
    name: 'a removed host fires for ever',
    edits: edit(
      `${OWN}host-conditions.ts`,
      "    if (host === undefined) return 'ended'\n    const isAwaited",
      "    if (host === undefined) return 'unsure'\n    const isAwaited",
    ),
    first: 'alerts: the alerts of a host',
  },
  {
    name: 'noted after its end',
    edits: edit(
      `${OWN}update-alerts.ts`,
      '  if (notes !== undefined) append(incoming, notes)\n  if (transitions !== undefined) append(incoming, transitions.ended)\n',
      '  if (transitions !== undefined) append(incoming, transitions.ended)\n  if (notes !== undefined) append(incoming, notes)\n',
    ),
    first: 'alerts: an outage',
  },
  {
    name: 'a steady alert is never evaluated again',
    edits: edit(
      `${OWN}lifecycle.ts`,
      'return isUnchanged && !condition.hasInputChanged(previousState, state, record.subject)',
      'return isUnchanged && condition !== undefined',
    ),
    first: 'alerts: an outage',
  },
]

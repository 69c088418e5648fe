import { edit, type Mutant } from './mutant.ts'

const OWN = 'alerts/own/'

/** Bugs of an alert path that misses alerts, or cries wolf. */
export const ALERT_MUTANTS: readonly Mutant[] = [
  {
    name: 'alert after the commit',
    flaws: { announcesAfterCommit: true },
    first: 'alerts: a crash right after',
  },
  {
    name: 'no announcement of a cycle',
    edits: edit(
      `${OWN}discover.ts`,
      'if (isNew && isCycle(operation) && hasCut(operation))',
      'if (isNew && operation === undefined)',
    ),
    first: 'alerts: an outage',
  },
  {
    name: 'a cycle is announced when it is off already',
    edits: edit(
      `${OWN}operation-conditions.ts`,
      'for (const { offCommittedAt } of legs) if (offCommittedAt !== undefined)',
      'for (const { offConfirmedAt } of legs) if (offConfirmedAt !== undefined)',
    ),
    first: 'alerts: an outage',
  },
  {
    name: 'cycles are damped like any alert',
    edits: edit(
      'alert-catalog/table.ts',
      '    everyTime: true,\n  },\n  ProxmoxPowerCycleFailed',
      '  },\n  ProxmoxPowerCycleFailed',
    ),
    first: 'alerts: cycles are reported',
  },
  {
    name: 'an OFF on request is not announced',
    edits: edit(
      `${OWN}notices.ts`,
      "operation !== undefined && operation.kind === 'off' &&",
      'operation !== undefined && false &&',
    ),
    first: 'alerts: what is off on request',
  },
  {
    name: 'what is off on request alarms',
    edits: edit(
      'power/in-hands.ts',
      'return (takenBy !== undefined && isTakenOver(host, takenBy)) ||',
      'return false &&',
    ),
    first: 'alerts: what is off on request',
  },
  {
    name: 'a host that boots alarms',
    edits: edit(`${OWN}condition.ts`, 'return this.#isBooting(host) || this.#isSwitched(host)', 'return false'),
    first: 'alerts: what is off on request',
  },
  {
    name: 'a host may boot for ever',
    edits: edit(
      `${OWN}condition.ts`,
      'if (until === undefined || reached(until, this.now))',
      'if (until === undefined)',
    ),
    first: 'alerts: what is off on request',
  },
  {
    name: 'pending forgotten at restart',
    edits: edit(
      'state/initial.ts',
      '...snapshot,',
      "...snapshot, alerts: Object.fromEntries(Object.entries(snapshot.alerts).filter(([, { state }]) => state !== 'pending')),",
    ),
    first: 'alerts: one that waits',
  },
  {
    name: 'firing forgotten at restart',
    edits: edit('state/initial.ts', '...snapshot,', '...snapshot, alerts: {},'),
    first: 'alerts: a restart neither',
  },
  {
    name: 'resolves on unknown',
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
      "return now.heldTold === true ? 'holds' : 'unsure'",
      "return now.heldTold === true ? 'holds' : 'over'",
    ),
    first: 'alerts: a hold',
  },
  {
    name: 'flap damping off',
    edits: edit(`${OWN}lifecycle.ts`, 'known.alert.everyTime !== true && flaps(sight, record)', 'false'),
    first: 'alerts: what comes and goes',
  },
  {
    name: 'flap damping for ever',
    edits: edit(`${OWN}lifecycle.ts`, 'sight.sinceMs(at) < FLAPS_WITHIN_MS', 'at !== undefined'),
    first: 'alerts: what comes and goes',
  },
  {
    name: 'disabled ignored',
    edits: edit(`${OWN}update.ts`, 'return state.policy.disabledAlerts?.includes(name) === true', 'return false'),
    first: 'alerts: one that is disabled',
  },
  {
    name: 'a failing ON calls nobody',
    edits: edit(
      `${OWN}operation-conditions.ts`,
      "  if (operation.onFailedTold === true || operation.barrier === 'stuck') return true\n",
      '',
    ),
    first: 'alerts: an ON that fails',
  },
  {
    name: 'an overdue ON calls nobody',
    edits: edit(`${OWN}operation-conditions.ts`, 'return leftMs <= 0', 'return false'),
    first: 'alerts: an outlet that is off',
  },
  {
    name: 'what was reported to an earlier process ends with it',
    edits: edit(`${OWN}lifecycle.ts`, 'QUIET_AFTER_FLAPS_MS : known.alert.keepFiringMs', 'QUIET_AFTER_FLAPS_MS : 0'),
    first: 'alerts: a breadcrumb that cannot',
  },
  {
    name: 'what is owed an ON by nobody never ends',
    edits: edit(`${OWN}announce.ts`, "if (input.kind === 'started') forgetProcess(sight)", 'void forgetProcess'),
    first: 'alerts: a breadcrumb',
  },
  {
    name: 'a removed host fires for ever',
    edits: edit(
      `${OWN}host-conditions.ts`,
      "    if (host === undefined) return 'ended'\n    return sight",
      "    if (host === undefined) return 'unsure'\n    return sight",
    ),
    first: 'alerts: a host that a reload',
  },
  {
    name: 'noted after its end',
    edits: edit(
      `${OWN}announce.ts`,
      '  if (notes !== undefined) append(incoming, notes)\n  if (steps !== undefined) append(incoming, steps.ended)\n',
      '  if (steps !== undefined) append(incoming, steps.ended)\n  if (notes !== undefined) append(incoming, notes)\n',
    ),
    first: 'alerts: an outage',
  },
  {
    name: 'what is steady is never judged again',
    edits: edit(
      `${OWN}lifecycle.ts`,
      'return isSame && !condition.isTouched(before, state, record.subject)',
      'return isSame && condition !== undefined',
    ),
    first: 'alerts: an outage',
  },
]

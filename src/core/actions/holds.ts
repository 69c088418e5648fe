import type { GuardCode, Hold } from '../codes.ts'
import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'
import {
  blockingRequestRule,
  configuredDryRunRule,
  dryRunRule,
  guestPatchingRule,
  guestPowerFailureRule,
  type HoldRule,
  type HoldTarget,
  haMustStayDisarmedRule,
  hostOnBatteryRule,
  hostPowerFailureRule,
  hostUpsUnknownRule,
  installingPackagesRule,
  notLeaderRule,
  outageDryRunRule,
  pausedUnlessOffRule,
  powerCutBlockedRule,
  powerFailureRule,
  storeUnavailableRule,
  updateInProgressRule,
  upsUnknownRule,
} from './hold-rules.ts'

/**
 * The reasons why an action can be blocked, in reporting order. `work` means that another watchdog feature is using the
 * action's target.
 */
export const HOLD_REASONS = ['leadership', 'store', 'pause', 'maintenance', 'work', 'battery', 'dry-run'] as const
export type HoldReason = (typeof HOLD_REASONS)[number]

/**
 * The rules that can block one kind of action, grouped by `HoldReason`. All keys are required, so that a new action
 * cannot omit a reason by accident. An empty list means that the reason never blocks the action.
 */
type HoldRuleSet<Code extends string = string> = { readonly description: string } & Readonly<
  Record<HoldReason, readonly HoldRule<Code>[]>
>

const OPERATOR_HOLD_RULES = {
  leadership: [notLeaderRule],
  store: [],
  pause: [],
  maintenance: [],
  work: [],
  battery: [],
  'dry-run': [],
} as const

const POWER_SWITCH_HOLD_RULES = {
  leadership: [notLeaderRule],
  store: [storeUnavailableRule('The watchdog cannot save its state, so a power cycle could not be tracked safely.')],
  pause: [powerCutBlockedRule('paused', 'operator', 'recovery')],
  maintenance: [powerCutBlockedRule('maintenance', 'maintenance', 'recovery')],
  battery: [hostPowerFailureRule, upsUnknownRule],
  'dry-run': [
    dryRunRule('The watchdog is in dry-run mode, so it only reports actions and does not switch any outlets.'),
  ],
} as const

/**
 * The rules that can prevent an outlet from being turned off, keyed by the purpose of the action. The rules use the
 * same codes as the safety guards (`GuardCode` in codes.ts). Turning an outlet on is never blocked.
 */
const SWITCH_RULES_BY_PURPOSE = {
  'switch-recovery': {
    description: 'Power-cycle a dead host',
    ...POWER_SWITCH_HOLD_RULES,
    work: [installingPackagesRule('always'), powerCutBlockedRule('updating', 'update', 'recovery')],
    battery: [hostPowerFailureRule, hostUpsUnknownRule],
  },
  'switch-update': {
    description:
      'Power-cycle a host that hangs while rebooting after an update, or a drained host during a recovery test',
    ...POWER_SWITCH_HOLD_RULES,
    pause: [powerCutBlockedRule('paused', 'operator', 'update')],
    maintenance: [powerCutBlockedRule('maintenance', 'maintenance', 'update')],
    work: [],
  },
  'switch-ups': {
    description: 'Power-cycle a host to start it after a power failure',
    ...POWER_SWITCH_HOLD_RULES,
    pause: [pausedUnlessOffRule],
    work: [],
    battery: [hostOnBatteryRule],
  },
  'switch-operator': {
    description: 'Cut power to a host at an operator’s request',
    ...OPERATOR_HOLD_RULES,
    store: POWER_SWITCH_HOLD_RULES.store,
    work: [installingPackagesRule('unless-paused')],
  },
} satisfies Record<string, HoldRuleSet<GuardCode>>

const UPDATE_HOLD_RULES = {
  leadership: [notLeaderRule],
  store: [storeUnavailableRule()],
  pause: [blockingRequestRule('paused', 'operator', 'update')],
  maintenance: [blockingRequestRule('paused', 'maintenance', 'update')],
  work: [blockingRequestRule('paused', 'other', 'update')],
  battery: [
    powerFailureRule('ups-on-battery', 'A power failure is in progress; the update will wait until it is over.'),
  ],
  'dry-run': [{ ...dryRunRule('The watchdog is in dry-run mode, so it will not change any host.'), lasting: true }],
} as const

const GUEST_HOLD_RULES = {
  leadership: [notLeaderRule],
  pause: [blockingRequestRule('paused', 'operator', 'recovery')],
  maintenance: [blockingRequestRule('paused', 'maintenance', 'recovery')],
  work: [blockingRequestRule('paused', 'other', 'recovery')],
  battery: [guestPowerFailureRule],
} as const

const GUEST_ORDER_HOLD_RULES = {
  ...OPERATOR_HOLD_RULES,
  work: [
    powerCutBlockedRule('updating', 'update', 'recovery'),
    guestPatchingRule('Guest patching is in progress and may involve this guest.'),
  ],
  battery: GUEST_HOLD_RULES.battery,
} as const

/** The rules that can block each kind of action. `npm run generate` writes this table to docs/holds.md. */
export const HOLD_RULES_BY_PURPOSE = {
  ...SWITCH_RULES_BY_PURPOSE,
  'power-stage': {
    description: 'Start a shutdown stage during a power failure',
    ...OPERATOR_HOLD_RULES,
    'dry-run': [configuredDryRunRule],
  },
  'power-failure': {
    description: 'Carry out a step of the power failure plan',
    ...OPERATOR_HOLD_RULES,
    // The store is not required, because the battery runs out whether or not a clean shutdown can be recorded.
    'dry-run': [outageDryRunRule],
  },
  'update-order': {
    description: 'Accept a new rolling update',
    ...OPERATOR_HOLD_RULES,
    store: UPDATE_HOLD_RULES.store,
    'dry-run': UPDATE_HOLD_RULES['dry-run'],
  },
  update: { description: 'Carry out any step of a rolling update', ...UPDATE_HOLD_RULES },
  'update-take-out': {
    description: 'Take a host out of service for a rolling update',
    ...UPDATE_HOLD_RULES,
    work: [
      ...UPDATE_HOLD_RULES.work,
      guestPatchingRule('Guests are being patched, and the host’s update has not started yet.'),
    ],
    battery: [...UPDATE_HOLD_RULES.battery, upsUnknownRule],
  },
  'update-undo': {
    description: 'Undo an aborted rolling update',
    ...UPDATE_HOLD_RULES,
    pause: [],
    maintenance: [],
    work: [],
  },
  'proof-order': {
    description:
      'Accept a test that moves guests or cuts power (once started, it follows the rules of a rolling update)',
    ...UPDATE_HOLD_RULES,
    battery: [powerFailureRule('power-failure')],
    'dry-run': [dryRunRule('The watchdog is in dry-run mode, so it runs only `--by-load` without `--drain`.')],
  },
  'load-test': {
    description: 'Accept and run a load test that moves no guest',
    ...UPDATE_HOLD_RULES,
    battery: [powerFailureRule('power-failure')],
    // A person has ordered the test, and it switches nothing.
    'dry-run': [],
  },
  drain: {
    description: 'Move the guests off a host for `maintenance --drain`, and move them back',
    ...UPDATE_HOLD_RULES,
    // The drain is the operator's own work, so neither a pause nor the maintenance itself blocks it.
    pause: [],
    maintenance: [],
    battery: [powerFailureRule('power-failure')],
    'dry-run': [{ ...dryRunRule('The watchdog is in dry-run mode, so it will not move guests.'), lasting: true }],
  },
  'guest-recovery': {
    description: 'Reset a hung VM, or restart a guest whose application is dead',
    ...GUEST_HOLD_RULES,
    store: [storeUnavailableRule()],
    work: [...GUEST_HOLD_RULES.work, guestPatchingRule('Guest patching is in progress and may involve this guest.')],
    'dry-run': [dryRunRule('That would be done now, but the watchdog is in dry-run mode.')],
  },
  'reboot-stop': {
    description: 'Stop the task of such a restart, if the guest has not shut down in time',
    ...OPERATOR_HOLD_RULES,
  },
  'missed-start': {
    description: 'Start a guest that did not start at boot',
    ...GUEST_HOLD_RULES,
    store: [],
    'dry-run': [dryRunRule('The guest would be started now, but the watchdog is in dry-run mode.')],
  },
  'guest-repair': {
    description: 'Bring back a guest that was lost in a failure',
    ...GUEST_HOLD_RULES,
    store: [storeUnavailableRule()],
    work: [...GUEST_HOLD_RULES.work, guestPatchingRule('Guest patching is in progress and may involve this guest.')],
    'dry-run': [dryRunRule('The guest would be started now, but the watchdog is in dry-run mode.')],
  },
  'ha-enable': {
    description: 'Enable a guest in HA again after disabling it to end its `error` state',
    ...OPERATOR_HOLD_RULES,
  },
  'guest-order': {
    description: 'Start, resume, restart or reset a guest at an operator’s request',
    ...GUEST_ORDER_HOLD_RULES,
  },
  'guest-remedy': {
    description: 'Offer or accept such a request through a button on the phone',
    ...GUEST_ORDER_HOLD_RULES,
    store: [storeUnavailableRule()],
    pause: GUEST_HOLD_RULES.pause,
    maintenance: GUEST_HOLD_RULES.maintenance,
    'dry-run': [dryRunRule('The watchdog is in dry-run mode.')],
  },
  'late-start': {
    description: 'Start a guest that is still off after its ordered restart or reset has failed',
    ...GUEST_ORDER_HOLD_RULES,
    pause: GUEST_HOLD_RULES.pause,
    maintenance: GUEST_HOLD_RULES.maintenance,
  },
  'service-repair': {
    description: 'Start a Proxmox service that has failed',
    ...GUEST_HOLD_RULES,
    store: [storeUnavailableRule()],
    'dry-run': [dryRunRule('The service would be started now, but the watchdog is in dry-run mode.')],
  },
  patching: {
    description: 'Take, roll back or remove a snapshot for guest patching',
    ...UPDATE_HOLD_RULES,
    // Leadership is not required, because Ansible calls the local watchdog instance, which may not be the leader. The
    // state store is not required either, because unfinished work can be identified from the snapshots.
    leadership: [],
    store: [],
    work: [updateInProgressRule, ...UPDATE_HOLD_RULES.work],
    battery: GUEST_HOLD_RULES.battery,
    'dry-run': [
      dryRunRule(
        'The watchdog is in dry-run mode and will not change any guests; --check shows what would be patched.',
      ),
    ],
  },
  disarm: {
    description: 'Disarm a node’s watchdog at an operator’s request',
    ...OPERATOR_HOLD_RULES,
    store: [storeUnavailableRule()],
  },
  'arm-ha': {
    description: 'Re-arm HA after `node-watchdog disarm`',
    ...OPERATOR_HOLD_RULES,
    battery: [haMustStayDisarmedRule],
  },
  order: {
    description: 'Restart watchdog-mux, enable or disable a hardware timer, or change or test a VM’s watchdog device',
    ...OPERATOR_HOLD_RULES,
  },
} satisfies Record<string, HoldRuleSet>

export type ActionPurpose = keyof typeof HOLD_RULES_BY_PURPOSE
export type SwitchPurpose = keyof typeof SWITCH_RULES_BY_PURPOSE
type HoldCodeForPurpose<Purpose> = Purpose extends SwitchPurpose ? GuardCode : string

/**
 * Returns the holds (reasons not to act) that currently block an action with the given purpose and target. An empty
 * list means that the action may run. Pass `reasons` to check only a subset of `HOLD_REASONS`.
 */
export function listActiveHolds<Purpose extends ActionPurpose>(
  state: State,
  purpose: Purpose,
  target: HoldTarget,
  now: Instant,
  reasons: readonly HoldReason[] = HOLD_REASONS,
): Hold<HoldCodeForPurpose<Purpose>>[] {
  const rules: HoldRuleSet = HOLD_RULES_BY_PURPOSE[purpose]
  const holds: Hold[] = []
  for (const reason of reasons) {
    for (const { code, lasting, check } of rules[reason]) {
      const sentence = check(state, target, now)
      if (sentence !== undefined) holds.push(lasting ? { code, sentence, lasting } : { code, sentence })
    }
  }
  return holds as Hold<HoldCodeForPurpose<Purpose>>[]
}

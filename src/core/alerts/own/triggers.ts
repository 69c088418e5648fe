import { toRecordKey } from '../../alert-catalog/names.ts'
import { listOutletConflicts } from '../../power/outlet-conflicts.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import { getClusterFeeds } from '../../state/initial.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import { listOperations } from '../../state/rows.ts'
import type { LiveHostState } from '../../state/types.ts'
import type { AlertContext } from './condition.ts'
import { hasCommittedPowerOff, isFullPowerCycle, isPowerOnOverdue } from './operation-progress.ts'

/** The collections that triggers can watch. After a start or reload, each is visited once, or once for each row. */
export const WATCHED = {
  liveRound: 'once',
  meta: 'once',
  feeds: 'once',
  hosts: 'rows',
  liveHosts: 'rows',
  liveDevices: 'rows',
  outlets: 'rows',
  pins: 'rows',
  liveUps: 'rows',
  powerOutages: 'once',
  powerSites: 'once',
  updateRuns: 'once',
} as const

export type ListSubjects = (context: AlertContext, key: string) => readonly string[]
/** Lists the subjects to evaluate when the row `key` of a collection has changed, or in every decision. */
export type Trigger = Readonly<Partial<Record<keyof typeof WATCHED | 'always', ListSubjects>>>

const NONE: readonly string[] = []
/** The subject of an alert about the watchdog as a whole. */
const WATCHDOG: readonly string[] = ['']

const changedHost: ListSubjects = ({ state, previousState, needsFullEvaluation }, host) =>
  needsFullEvaluation || state.hosts[host] !== previousState.hosts[host] ? [host] : NONE

/** Evaluates the power failure plan when the clusters have changed, or when logins have been tested. */
const onPlanChange = (list: ListSubjects): Trigger => ({
  powerSites: list,
  feeds: (context, key) =>
    context.needsFullEvaluation || getClusterFeeds(context.state).loginFailures === undefined
      ? NONE
      : list(context, key),
})

/** Says when the conditions of alerts that are not open yet are evaluated. Alerts open in this order. */
export const TRIGGERS = {
  // An operation can become overdue without a state change. This is cheap, as there are few operations.
  operation: {
    always: (context) =>
      listOperations(context.state.operations).flatMap((operation) => {
        if (isPowerOnOverdue(context, operation)) return [operation.target]
        const isNew = context.needsFullEvaluation || context.previousState.operations[operation.id] !== operation
        return isNew && isFullPowerCycle(operation) && hasCommittedPowerOff(operation) ? [operation.target] : NONE
      }),
  },
  round: { liveRound: ({ state }) => (state.liveRound.now === undefined ? NONE : WATCHDOG) },
  // The condition of a storm looks at every host of the cluster, so it is skipped once the alert is open.
  storm: {
    liveRound: (context) =>
      Object.keys(context.state.liveRound.now?.storms ?? {}).filter(
        (cluster) => !isAlertOpen(context, toRecordKey('ProxmoxStorm', cluster)),
      ),
  },
  brokenProbe: { liveRound: ({ state }) => state.liveRound.now?.brokenProbes ?? NONE },
  meta: { meta: () => WATCHDOG },
  hostRecord: { hosts: changedHost },
  outletName: {
    hosts: changedHost,
    pins: ({ state }, device) =>
      getPolicyIndex(state.policy)
        .hostsOnDevice(device)
        .flatMap((host) => (listOutletConflicts(state, host, device).length > 0 ? [host.name] : NONE)),
  },
  deadHost: {
    hosts: (context, host) =>
      (context.state.liveHosts[host]?.verdict ?? 'up') === 'up' ? NONE : changedHost(context, host),
    liveHosts(context, host) {
      const live = context.state.liveHosts[host]
      return live === undefined || live.verdict === 'up' || hasActiveAlertForVerdict(context, host, live)
        ? NONE
        : [host]
    },
  },
  failingDevice: {
    liveDevices({ state }, device) {
      const live = state.liveDevices[device]
      return live?.reachable === false || live?.identityOk === false ? [device] : NONE
    },
  },
  faultyOutlet: {
    liveDevices: ({ state }, device) => listOutletKeys(device, state.liveDevices[device]?.faults),
    outlets: ({ state }, key) => (state.outlets[key]?.tripped === undefined ? NONE : [key]),
  },
  highPowerOutlet: { liveDevices: ({ state }, device) => listOutletKeys(device, state.liveDevices[device]?.highPower) },
  ups: { liveUps: (_context, ups) => [ups] },
  outageHost: { powerOutages: ({ state }) => Object.keys(activePowerOutage(state)?.hosts ?? {}) },
  outage: { powerOutages: () => WATCHDOG },
  powerPlan: onPlanChange(() => WATCHDOG),
  upsInPlan: onPlanChange(({ state }) => state.policy.ups?.units.map(({ name }) => name) ?? NONE),
  unmatchedHost: {
    feeds: ({ state }) =>
      Object.values(getClusterFeeds(state).peers).flatMap(({ unmatched }) => Object.keys(unmatched ?? {})),
  },
  update: { updateRuns: () => WATCHDOG },
} satisfies Record<string, Trigger>

export type TriggerName = keyof typeof TRIGGERS

function listOutletKeys(device: string, byOutlet: object = {}): string[] {
  return Object.keys(byOutlet).map((outlet) => `${device}/${outlet}`)
}

/** Reports whether the host's health is unchanged and the corresponding alert is already pending or firing. */
function hasActiveAlertForVerdict(context: AlertContext, host: string, current: LiveHostState): boolean {
  const previous = context.previousState.liveHosts[host]
  if (
    context.needsFullEvaluation ||
    previous === undefined ||
    previous.verdict !== current.verdict ||
    previous.holdReported !== current.holdReported
  )
    return false
  const key = context.verdictAlertKey(host, current.verdict)
  return key !== undefined && isAlertOpen(context, key)
}

function isAlertOpen({ state }: AlertContext, key: string): boolean {
  const record = state.alerts[key]
  return record !== undefined && record.state !== 'quiet'
}

import type { ConditionName } from '../../alert-catalog/table.ts'
import { outletConflicts } from '../../power/outlet-conflicts.ts'
import { liveOutage } from '../../queries/supply.ts'
import { feedsOf } from '../../state/initial.ts'
import { policyIndex } from '../../state/policy-index.ts'
import { operationsIn } from '../../state/rows.ts'
import type { HostNow } from '../../state/types.ts'
import type { AlertContext } from './condition.ts'
import { conditionOf, type RegisteredCondition } from './conditions.ts'
import { open } from './lifecycle.ts'
import { hasCommittedOff, isCycle, isOnOverdue } from './operation-conditions.ts'

const conditionsNamed = (names: readonly ConditionName[]) =>
  names.map((name) => conditionOf(name) as RegisteredCondition)

/** The alerts that can apply to a host that is not responding. */
const DEAD_HOST_CONDITIONS = conditionsNamed([
  'ProxmoxHostDown',
  'ProxmoxHostWedged',
  'ProxmoxHostUnknown',
  'ProxmoxRecoveryHeld',
  'ProxmoxWouldPowerCycle',
])
/** The alerts that depend on the stored record of a host, whether or not the host responds. */
const OUTLET_NAME_CONDITIONS = conditionsNamed(['OutletNameMismatch', 'OutletMissing'])
const HOST_RECORD_CONDITIONS = [
  ...conditionsNamed(['ProxmoxMaxPowerCycles', 'OutletMappingSuspect']),
  ...OUTLET_NAME_CONDITIONS,
]
const MATCHING_CONDITIONS = conditionsNamed(['ProxmoxHostUnmatched'])
const DEVICE_CONDITIONS = conditionsNamed([
  'PowerDeviceUnreachable',
  'PowerDeviceCredentialsRefused',
  'PowerDeviceProtocolUnsupported',
  'PowerDeviceIdentityMismatch',
])
const OUTLET_CONDITIONS = conditionsNamed(['OutletCannotRecover', 'OutletTripped', 'OutletStaysOff'])
const UPS_CONDITIONS = conditionsNamed([
  'UpsOnBattery',
  'UpsLowBattery',
  'UpsNotHeard',
  'UpsLoginRefused',
  'UpsReplaceBattery',
  'UpsOverload',
  'UpsBypass',
  'UpsOff',
  'UpsAlarm',
  'UpsTestFailed',
])
const POWER_RETURN_CONDITIONS = conditionsNamed(['PowerReturnStuck'])
const POWER_PLAN_CONDITIONS = conditionsNamed(['PowerPlanImpossible'])
const RUNTIME_CONDITIONS = conditionsNamed(['UpsBudgetTooSmall'])
const UPDATE_CONDITIONS = conditionsNamed(['UpdateStopped', 'UpdateLeftPaused'])
const OUTAGE_CONDITIONS = conditionsNamed(['PowerNodeNotOff', 'PowerHostNotBack'])

/**
 * Finds the alerts whose conditions became true in this decision. For speed, only changed rows are examined, and hosts
 * that are up or already known to be dead are skipped early.
 */
export function discover(context: AlertContext): void {
  const { changes } = context.draft
  discoverOperations(context)
  // Opening an alert appends to `changes`, so read the length before the loop.
  const count = changes.length
  for (let at = 0; at < count; at += 1) {
    const change = changes[at]
    switch (change?.collection) {
      case 'hostsNow':
        if (change.value?.verdict !== 'up') discoverDead(context, change.key)
        break
      case 'hosts':
        discoverRecord(context, change.key)
        break
      case 'devicesNow':
        discoverDevice(context, change.key)
        break
      case 'outlets':
        if (change.value?.tripped !== undefined) openTrueConditions(context, OUTLET_CONDITIONS, change.key)
        break
      case 'pins':
        discoverNames(context, change.key)
        break
      case 'feeds':
        discoverUnmatched(context)
        break
      case 'roundNow':
        discoverSite(context)
        break
      case 'meta':
        discoverForcedDryRun(context)
        break
      case 'upsNow':
        openTrueConditions(context, UPS_CONDITIONS, change.key)
        break
      case 'powerOutages':
        discoverOutage(context)
        break
      case 'updateRuns':
        openTrueConditions(context, UPDATE_CONDITIONS, '')
        break
      case 'powerSites':
        discoverPowerPlan(context)
    }
  }
}

/** Evaluates all conditions. This is needed after a start or reload, because the policy may have changed. */
export function discoverAll(context: AlertContext): void {
  const { hosts, hostsNow, devicesNow, upsNow } = context.state
  discoverOperations(context)
  discoverSite(context)
  discoverForcedDryRun(context)
  discoverUnmatched(context)
  for (const name in hosts) discoverRecord(context, name)
  for (const name in hostsNow) discoverDead(context, name)
  for (const name in devicesNow) discoverDevice(context, name)
  for (const name in context.state.pins) discoverNames(context, name)
  for (const name in upsNow) openTrueConditions(context, UPS_CONDITIONS, name)
  discoverOutage(context)
  discoverPowerPlan(context)
  openTrueConditions(context, UPDATE_CONDITIONS, '')
}

function discoverOutage(context: AlertContext): void {
  const outage = liveOutage(context.state)
  if (outage === undefined) return
  for (const host in outage.hosts) openTrueConditions(context, OUTAGE_CONDITIONS, host)
  openTrueConditions(context, POWER_RETURN_CONDITIONS, '')
}

/** Checks the power failure plan against the latest reports from its clusters. */
function discoverPowerPlan(context: AlertContext): void {
  const { ups } = context.state.policy
  if (ups === undefined) return
  openTrueConditions(context, POWER_PLAN_CONDITIONS, '')
  for (const { name } of ups.units) openTrueConditions(context, RUNTIME_CONDITIONS, name)
}

/** Checks all power operations every time. There are few of them, and they can become overdue without any change. */
function discoverOperations(context: AlertContext): void {
  for (const operation of operationsIn(context.state.intents)) {
    const isNew = context.isFreshStart || context.before.intents[operation.id] !== operation
    if (isNew && isCycle(operation) && hasCommittedOff(operation)) open(context, 'ProxmoxPowerCycle', operation.target)
    if (isOnOverdue(context, operation)) open(context, 'ProxmoxOutletNotOn', operation.target)
  }
}

function discoverDead(context: AlertContext, host: string): void {
  const now = context.state.hostsNow[host]
  if (now === undefined || now.verdict === 'up' || isKnownDead(context, host, now)) return
  openTrueConditions(context, DEAD_HOST_CONDITIONS, host)
}

/** Reports whether the host's health is unchanged and an alert for it is already pending or firing. */
function isKnownDead(context: AlertContext, host: string, now: HostNow): boolean {
  const was = context.before.hostsNow[host]
  if (context.isFreshStart || was === undefined || was.verdict !== now.verdict || was.heldTold !== now.heldTold)
    return false
  const key = context.verdictAlertKey(host, now.verdict)
  const said = key === undefined ? undefined : context.state.alerts[key]
  return said !== undefined && said.state !== 'quiet'
}

function discoverRecord(context: AlertContext, host: string): void {
  const { hosts, hostsNow } = context.state
  if (!context.isFreshStart && hosts[host] === context.before.hosts[host]) return
  openTrueConditions(context, HOST_RECORD_CONDITIONS, host)
  if (hostsNow[host] !== undefined && hostsNow[host]?.verdict !== 'up')
    openTrueConditions(context, DEAD_HOST_CONDITIONS, host)
}

function discoverUnmatched(context: AlertContext): void {
  for (const { unmatched } of Object.values(feedsOf(context.state).peers)) {
    for (const host in unmatched) openTrueConditions(context, MATCHING_CONDITIONS, host)
  }
}

function discoverDevice(context: AlertContext, device: string): void {
  const now = context.state.devicesNow[device]
  if (now === undefined) return
  if (now.reachable === false || now.identityOk === false) openTrueConditions(context, DEVICE_CONDITIONS, device)
  for (const outlet in now.faults) openTrueConditions(context, OUTLET_CONDITIONS, `${device}/${outlet}`)
  for (const outlet in now.highPower) {
    if (context.device(device) !== undefined) open(context, 'KasaOutletHighPower', `${device}/${outlet}`)
  }
}

/** Checks the configured outlets of each host against the outlets and names that the device reports. */
function discoverNames(context: AlertContext, device: string): void {
  for (const host of policyIndex(context.state.policy).hostsOfDevice(device)) {
    if (outletConflicts(context.state, host, device).length > 0)
      openTrueConditions(context, OUTLET_NAME_CONDITIONS, host.name)
  }
}

function openTrueConditions(context: AlertContext, alerts: readonly RegisteredCondition[], subject: string): void {
  for (const { name, condition } of alerts) {
    if (condition.judge(context, subject, undefined) === 'holds') open(context, name, subject)
  }
}

function discoverSite(context: AlertContext): void {
  const round = context.state.roundNow.now
  if (round === undefined) return
  if (round.isolatedSince !== undefined) open(context, 'WatchdogSelfIsolated', '')
  if (!round.storeOk) open(context, 'WatchdogStateStore', '')
  for (const cluster in round.storms) open(context, 'ProxmoxStorm', cluster)
  for (const probe of round.brokenChannels) open(context, 'WatchdogProbeBroken', probe)
}

function discoverForcedDryRun(context: AlertContext): void {
  if (context.state.meta.meta?.forcedDryRun !== undefined) open(context, 'WatchdogDryRunForced', '')
}

import type { ConditionName } from '../../alert-catalog/table.ts'
import { outletDoubts } from '../../power/outlet-doubts.ts'
import { liveOutage } from '../../queries/supply.ts'
import { feedsOf } from '../../state/initial.ts'
import { policyIndex } from '../../state/policy-index.ts'
import { operationsIn } from '../../state/rows.ts'
import type { HostNow } from '../../state/types.ts'
import type { Sight } from './condition.ts'
import { conditionOf, type Known } from './conditions.ts'
import { open } from './lifecycle.ts'
import { hasCut, isCycle, isNotOn } from './operation-conditions.ts'

const known = (names: readonly ConditionName[]) => names.map((name) => conditionOf(name) as Known)

/** The alerts that can apply to a host that is not responding. */
const WHILE_DEAD = known([
  'ProxmoxHostDown',
  'ProxmoxHostWedged',
  'ProxmoxHostUnknown',
  'ProxmoxRecoveryHeld',
  'ProxmoxWouldPowerCycle',
])
/** The alerts that depend on the stored record of a host, whether or not the host responds. */
const BY_NAMES = known(['OutletNameMismatch', 'OutletMissing'])
const ON_RECORD = [...known(['ProxmoxMaxPowerCycles', 'OutletMappingSuspect']), ...BY_NAMES]
const OF_MATCHING = known(['ProxmoxHostUnmatched'])
const OF_DEVICES = known([
  'PowerDeviceUnreachable',
  'PowerDeviceCredentialsRefused',
  'PowerDeviceProtocolUnsupported',
  'PowerDeviceIdentityMismatch',
])
const OF_OUTLETS = known(['OutletCannotRecover', 'OutletTripped', 'OutletStaysOff'])
const OF_UNITS = known([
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
const OF_RETURNS = known(['PowerReturnStuck'])
const OF_PLAN = known(['PowerPlanImpossible'])
const OF_BUDGETS = known(['UpsBudgetTooSmall'])
const OF_UPDATES = known(['UpdateStopped', 'UpdateLeftPaused'])
const OF_OUTAGES = known(['PowerNodeNotOff', 'PowerHostNotBack'])

/**
 * Finds the alerts whose conditions became true in this decision. For speed, only changed rows are examined, and hosts
 * that are up or already known to be dead are skipped early.
 */
export function discover(sight: Sight): void {
  const { changes } = sight.draft
  discoverOperations(sight)
  // Opening an alert appends to the changes, so fix the count before the loop.
  const count = changes.length
  for (let at = 0; at < count; at += 1) {
    const change = changes[at]
    switch (change?.collection) {
      case 'hostsNow':
        if (change.value?.verdict !== 'up') discoverDead(sight, change.key)
        break
      case 'hosts':
        discoverRecord(sight, change.key)
        break
      case 'devicesNow':
        discoverDevice(sight, change.key)
        break
      case 'outlets':
        if (change.value?.tripped !== undefined) openWhatHolds(sight, OF_OUTLETS, change.key)
        break
      case 'pins':
        discoverNames(sight, change.key)
        break
      case 'feeds':
        discoverUnmatched(sight)
        break
      case 'roundNow':
        discoverSite(sight)
        break
      case 'meta':
        discoverForcedDryRun(sight)
        break
      case 'upsNow':
        openWhatHolds(sight, OF_UNITS, change.key)
        break
      case 'powerOutages':
        discoverOutage(sight)
        break
      case 'updateRuns':
        openWhatHolds(sight, OF_UPDATES, '')
        break
      case 'powerSites':
        discoverPowerPlan(sight)
    }
  }
}

/** Evaluates all conditions. This is needed after a start or reload, because the policy may have changed. */
export function discoverAll(sight: Sight): void {
  const { hosts, hostsNow, devicesNow, upsNow } = sight.state
  discoverOperations(sight)
  discoverSite(sight)
  discoverForcedDryRun(sight)
  discoverUnmatched(sight)
  for (const name in hosts) discoverRecord(sight, name)
  for (const name in hostsNow) discoverDead(sight, name)
  for (const name in devicesNow) discoverDevice(sight, name)
  for (const name in sight.state.pins) discoverNames(sight, name)
  for (const name in upsNow) openWhatHolds(sight, OF_UNITS, name)
  discoverOutage(sight)
  discoverPowerPlan(sight)
  openWhatHolds(sight, OF_UPDATES, '')
}

function discoverOutage(sight: Sight): void {
  const outage = liveOutage(sight.state)
  if (outage === undefined) return
  for (const host in outage.hosts) openWhatHolds(sight, OF_OUTAGES, host)
  openWhatHolds(sight, OF_RETURNS, '')
}

/** Checks the power failure plan against the latest reports from its clusters. */
function discoverPowerPlan(sight: Sight): void {
  const { ups } = sight.state.policy
  if (ups === undefined) return
  openWhatHolds(sight, OF_PLAN, '')
  for (const { name } of ups.units) openWhatHolds(sight, OF_BUDGETS, name)
}

/** Checks all power operations every time. There are few of them, and they can become overdue without any change. */
function discoverOperations(sight: Sight): void {
  for (const operation of operationsIn(sight.state.intents)) {
    const isNew = sight.isFreshStart || sight.before.intents[operation.id] !== operation
    if (isNew && isCycle(operation) && hasCut(operation)) open(sight, 'ProxmoxPowerCycle', operation.target)
    if (isNotOn(sight, operation)) open(sight, 'ProxmoxOutletNotOn', operation.target)
  }
}

function discoverDead(sight: Sight, host: string): void {
  const now = sight.state.hostsNow[host]
  if (now === undefined || now.verdict === 'up' || isKnownDead(sight, host, now)) return
  openWhatHolds(sight, WHILE_DEAD, host)
}

/** Reports whether the host's verdict is unchanged and already has an active alert. */
function isKnownDead(sight: Sight, host: string, now: HostNow): boolean {
  const was = sight.before.hostsNow[host]
  if (sight.isFreshStart || was === undefined || was.verdict !== now.verdict || was.heldTold !== now.heldTold)
    return false
  const key = sight.saysDead(host, now.verdict)
  const said = key === undefined ? undefined : sight.state.alerts[key]
  return said !== undefined && said.state !== 'quiet'
}

function discoverRecord(sight: Sight, host: string): void {
  const { hosts, hostsNow } = sight.state
  if (!sight.isFreshStart && hosts[host] === sight.before.hosts[host]) return
  openWhatHolds(sight, ON_RECORD, host)
  if (hostsNow[host] !== undefined && hostsNow[host]?.verdict !== 'up') openWhatHolds(sight, WHILE_DEAD, host)
}

function discoverUnmatched(sight: Sight): void {
  for (const { unmatched } of Object.values(feedsOf(sight.state).peers)) {
    for (const host in unmatched) openWhatHolds(sight, OF_MATCHING, host)
  }
}

function discoverDevice(sight: Sight, device: string): void {
  const now = sight.state.devicesNow[device]
  if (now === undefined) return
  if (now.reachable === false || now.identityOk === false) openWhatHolds(sight, OF_DEVICES, device)
  for (const outlet in now.faults) openWhatHolds(sight, OF_OUTLETS, `${device}/${outlet}`)
  for (const outlet in now.highPower) {
    if (sight.device(device) !== undefined) open(sight, 'KasaOutletHighPower', `${device}/${outlet}`)
  }
}

/** Checks the configured outlets of each host against the outlets and names that the device reports. */
function discoverNames(sight: Sight, device: string): void {
  for (const host of policyIndex(sight.state.policy).hostsOfDevice(device)) {
    if (outletDoubts(sight.state, host, device).length > 0) openWhatHolds(sight, BY_NAMES, host.name)
  }
}

function openWhatHolds(sight: Sight, alerts: readonly Known[], subject: string): void {
  for (const { name, condition } of alerts) {
    if (condition.judge(sight, subject, undefined) === 'holds') open(sight, name, subject)
  }
}

function discoverSite(sight: Sight): void {
  const round = sight.state.roundNow.now
  if (round === undefined) return
  if (round.isolatedSince !== undefined) open(sight, 'WatchdogSelfIsolated', '')
  if (!round.storeOk) open(sight, 'WatchdogStateStore', '')
  for (const cluster in round.storms) open(sight, 'ProxmoxStorm', cluster)
  for (const probe of round.brokenChannels) open(sight, 'WatchdogProbeBroken', probe)
}

function discoverForcedDryRun(sight: Sight): void {
  if (sight.state.meta.meta?.forcedDryRun !== undefined) open(sight, 'WatchdogDryRunForced', '')
}

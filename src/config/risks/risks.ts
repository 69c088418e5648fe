import type { Configuration } from '../configuration.ts'
import {
  actingWithoutChannel,
  channelUrl,
  criticalToNobody,
  nobodyOutside,
  oneChannel,
  unusedChannel,
} from './alerting.ts'
import {
  addressMistyped,
  carrierUnknown,
  namesAlike,
  neverRecovered,
  noHosts,
  noReference,
  nothingToCycle,
  referenceIsHost,
  runsHere,
  sharedAddress,
  weakProbes,
} from './hosts.ts'
import { etcdOpen, planNeedsEtcd } from './pair.ts'
import { apiOpen, secretInClear } from './plain.ts'
import type { Risk, RiskRule, Surroundings } from './risk.ts'
import { environmentPassedOver, fileOutOfReach, stateOutOfReach } from './service.ts'
import { bootGraceShort, dayLimitFirst, offHoldShort, quickToCut } from './timing.ts'
import { fileWritable, secretMissing, secretOdd, secretReadable, tlsUnverified } from './trust.ts'
import { noWayBack, noWayDown, powerFailureWatched } from './ups.ts'

const RULES: readonly RiskRule[] = [
  stateOutOfReach,
  fileOutOfReach,
  environmentPassedOver,
  noHosts,
  nothingToCycle,
  actingWithoutChannel,
  oneChannel,
  nobodyOutside,
  criticalToNobody,
  unusedChannel,
  channelUrl,
  neverRecovered,
  noReference,
  referenceIsHost,
  runsHere,
  carrierUnknown,
  powerFailureWatched,
  noWayDown,
  noWayBack,
  planNeedsEtcd,
  etcdOpen,
  sharedAddress,
  namesAlike,
  addressMistyped,
  weakProbes,
  quickToCut,
  bootGraceShort,
  offHoldShort,
  dayLimitFirst,
  secretMissing,
  secretOdd,
  tlsUnverified,
  secretInClear,
  apiOpen,
  secretReadable,
  fileWritable,
]

/** Returns the risks of a valid configuration, with the most serious kinds first. */
export function risks(configuration: Configuration, surroundings: Surroundings = {}): Risk[] {
  return RULES.flatMap((rule) => rule(configuration, surroundings))
}

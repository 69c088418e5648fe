import type { Configuration } from '../configuration.ts'
import {
  actingWithoutChannel,
  droppedCriticalAlertsRisk,
  invalidChannelUrlRisk,
  noHeartbeatRisk,
  singleChannelRisk,
  unusedChannel,
} from './alerting.ts'
import {
  addressMistyped,
  neverRecovered,
  noHosts,
  noReference,
  nothingToCycle,
  referenceIsHost,
  runsOnProtectedHostRisk,
  sharedAddress,
  similarNamesRisk,
  unknownHypervisorRisk,
  weakProbes,
} from './hosts.ts'
import { planNeedsEtcd, unprotectedEtcdRisk } from './pair.ts'
import { openApiRisk, plaintextSecretRisk } from './plain.ts'
import type { MachineFacts, Risk, RiskRule } from './risk.ts'
import { ignoredEnvironmentRisk, unreadableFileRisk, unwritableStateRisk } from './service.ts'
import { bootGraceShort, dailyLimitTooLowRisk, offHoldShort, shortDetectionRisk } from './timing.ts'
import { fileWritable, malformedSecretRisk, secretMissing, secretReadable, tlsUnverified } from './trust.ts'
import { noShutdownMethodRisk, noStartMethodRisk, upsWithoutHostsRisk } from './ups.ts'

const RULES: readonly RiskRule[] = [
  unwritableStateRisk,
  unreadableFileRisk,
  ignoredEnvironmentRisk,
  noHosts,
  nothingToCycle,
  actingWithoutChannel,
  singleChannelRisk,
  noHeartbeatRisk,
  droppedCriticalAlertsRisk,
  unusedChannel,
  invalidChannelUrlRisk,
  neverRecovered,
  noReference,
  referenceIsHost,
  runsOnProtectedHostRisk,
  unknownHypervisorRisk,
  upsWithoutHostsRisk,
  noShutdownMethodRisk,
  noStartMethodRisk,
  planNeedsEtcd,
  unprotectedEtcdRisk,
  sharedAddress,
  similarNamesRisk,
  addressMistyped,
  weakProbes,
  shortDetectionRisk,
  bootGraceShort,
  offHoldShort,
  dailyLimitTooLowRisk,
  secretMissing,
  malformedSecretRisk,
  tlsUnverified,
  plaintextSecretRisk,
  openApiRisk,
  secretReadable,
  fileWritable,
]

/** Returns the risks of a valid configuration, with the most serious kinds first. */
export function risks(configuration: Configuration, surroundings: MachineFacts = {}): Risk[] {
  return RULES.flatMap((rule) => rule(configuration, surroundings))
}

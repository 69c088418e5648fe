import type { Configuration } from '../configuration.ts'
import {
  droppedCriticalAlertsRisk,
  invalidChannelUrlRisk,
  noChannelRisk,
  noHeartbeatRisk,
  singleChannelRisk,
  unusedChannelRisk,
} from './alerting.ts'
import {
  mistypedAddressRisk,
  noHostsRisk,
  noPowerDeviceRisk,
  noReferenceRisk,
  referenceIsHostRisk,
  runsOnProtectedHostRisk,
  sharedAddressRisk,
  similarNamesRisk,
  unknownHypervisorRisk,
  unmatchedRunsInRisk,
  unrecoverableHostRisk,
  weakProbesRisk,
} from './hosts.ts'
import { etcdShutdownRisk, unprotectedEtcdRisk } from './pair.ts'
import { exposedApiRisk, plaintextSecretRisk } from './plaintext.ts'
import type { MachineFacts, Risk, RiskRule } from './risk.ts'
import {
  malformedSecretRisk,
  missingSecretRisk,
  unverifiedTlsRisk,
  worldReadableSecretRisk,
  worldWritableConfigRisk,
} from './security.ts'
import { ignoredEnvironmentLinesRisk, missingFileRisk, unreadableFileRisk, unwritableStateRisk } from './service.ts'
import { unsetTimeZoneRisk } from './time-zone.ts'
import { dailyLimitTooLowRisk, shortBootGraceRisk, shortDetectionTimeRisk, shortPowerOffTimeRisk } from './timing.ts'
import { noShutdownMethodRisk, noStartMethodRisk, ownShutdownRisk, upsWithoutHostsRisk } from './ups.ts'

const RULES: readonly RiskRule[] = [
  unwritableStateRisk,
  unreadableFileRisk,
  missingFileRisk,
  ignoredEnvironmentLinesRisk,
  noHostsRisk,
  noPowerDeviceRisk,
  noChannelRisk,
  singleChannelRisk,
  noHeartbeatRisk,
  droppedCriticalAlertsRisk,
  unusedChannelRisk,
  invalidChannelUrlRisk,
  unrecoverableHostRisk,
  noReferenceRisk,
  referenceIsHostRisk,
  runsOnProtectedHostRisk,
  unmatchedRunsInRisk,
  unknownHypervisorRisk,
  upsWithoutHostsRisk,
  noShutdownMethodRisk,
  noStartMethodRisk,
  ownShutdownRisk,
  etcdShutdownRisk,
  unprotectedEtcdRisk,
  sharedAddressRisk,
  similarNamesRisk,
  mistypedAddressRisk,
  weakProbesRisk,
  shortDetectionTimeRisk,
  shortBootGraceRisk,
  shortPowerOffTimeRisk,
  dailyLimitTooLowRisk,
  unsetTimeZoneRisk,
  missingSecretRisk,
  malformedSecretRisk,
  unverifiedTlsRisk,
  plaintextSecretRisk,
  exposedApiRisk,
  worldReadableSecretRisk,
  worldWritableConfigRisk,
]

/** Returns the risks of a valid configuration, with the most serious kinds first. */
export function findConfigurationRisks(configuration: Configuration, machine: MachineFacts = {}): Risk[] {
  return RULES.flatMap((rule) => rule(configuration, machine))
}

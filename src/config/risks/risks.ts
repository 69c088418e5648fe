import { compareSeverity } from '../../core/alert-catalog/severity.ts'
import { fitToMachine, type Risk } from '../../core/risk-catalog/risk.ts'
import { memoizeByIdentity } from '../../core/state/memoize.ts'
import type { Configuration } from '../configuration.ts'
import * as alerting from './alerting.ts'
import * as hosts from './hosts.ts'
import * as pair from './pair.ts'
import * as plaintext from './plaintext.ts'
import type { MachineFacts, RiskRule } from './rule.ts'
import * as security from './security.ts'
import * as service from './service.ts'
import * as timeZone from './time-zone.ts'
import * as timing from './timing.ts'
import * as ups from './ups.ts'

/** The running watchdog lists the results of these rules too. */
const SETTING_RULES: readonly RiskRule[] = [
  hosts.noHostsRisk,
  alerting.droppedCriticalAlertsRisk,
  hosts.noReferenceRisk,
  hosts.referenceIsHostRisk,
  hosts.runsOnProtectedHostRisk,
  ups.upsWithoutHostsRisk,
  ups.uncheckedShutdownRisk,
  pair.etcdShutdownRisk,
  hosts.sharedAddressRisk,
  hosts.mistypedAddressRisk,
  hosts.weakProbesRisk,
  timing.shortDetectionTimeRisk,
  timing.shortBootGraceRisk,
  timing.shortPowerOffTimeRisk,
]

/** These rules predict whether the service will start, or estimate something that the running watchdog knows. */
const OFFLINE_RULES: readonly RiskRule[] = [
  service.unwritableStateRisk,
  service.unreadableFileRisk,
  hosts.noPowerDeviceRisk,
  alerting.fewChannelsRisk,
  hosts.unrecoverableHostRisk,
  hosts.unmatchedRunsInRisk,
  hosts.unknownHypervisorRisk,
  ups.noShutdownMethodRisk,
  ups.noStartMethodRisk,
  ups.ownShutdownRisk,
]

/** These rules are about the machine, security or tidiness. */
const MACHINE_RULES: readonly RiskRule[] = [
  service.missingFileRisk,
  service.ignoredEnvironmentLinesRisk,
  alerting.unusedChannelRisk,
  alerting.invalidChannelUrlRisk,
  alerting.missingButtonsRisk,
  alerting.sharedBotRisk,
  pair.unprotectedEtcdRisk,
  hosts.similarNamesRisk,
  timing.dailyLimitTooLowRisk,
  timeZone.unsetTimeZoneRisk,
  security.missingSecretRisk,
  security.malformedSecretRisk,
  security.unverifiedTlsRisk,
  plaintext.plaintextSecretRisk,
  plaintext.exposedApiRisk,
  security.worldReadableSecretRisk,
  security.worldWritableConfigRisk,
]

/** Returns the risks of a valid configuration, the gravest first. */
export function findConfigurationRisks(configuration: Configuration, machine: MachineFacts = {}): Risk[] {
  const risks = [...SETTING_RULES, ...OFFLINE_RULES, ...MACHINE_RULES].flatMap((rule) => rule(configuration, machine))
  return fitToMachine(risks, { ...machine, variables: configuration.variables }).sort(compareSeverity)
}

export const findSettingRisks = memoizeByIdentity((configuration: Configuration) =>
  SETTING_RULES.flatMap((rule) => rule(configuration, {})),
)

export function findMachineRisks(configuration: Configuration, machine: MachineFacts): Risk[] {
  const risks = MACHINE_RULES.flatMap((rule) => rule(configuration, machine))
  return fitToMachine(risks, { ...machine, variables: configuration.variables })
}

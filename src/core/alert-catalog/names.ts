// The names of the built-in alerts. They are listed and not derived, because the declarations themselves refer to them.

/** The alerts that the checks in src/core/checks declare. A test compares this list with their declarations. */
export const CHECK_ALERT_NAMES = [
  'PbsDatastoreFull',
  'PbsDatastoreUnavailable',
  'PbsJobFailed',
  'PbsJobOverdue',
  'PbsPrivilegeMissing',
  'PbsSnapshotOverdue',
  'PbsUnwatched',
  'PbsVerificationFailed',
  'PveApiUnreadable',
  'PveApplicationCertificateExpiring',
  'PveApplicationDown',
  'PveApplicationMissing',
  'PveApplicationRestart',
  'PveApplicationStalled',
  'PveBackupFailed',
  'PveBackupJobOverdue',
  'PveBackupOverdue',
  'PveBackupRunningLong',
  'PveBackupSkipped',
  'PveBondDegraded',
  'PveCephError',
  'PveCephWarning',
  'PveCertificateExpiring',
  'PveCorosyncLinkDown',
  'PveCorosyncLinkFlapping',
  'PveDiskBadSectors',
  'PveDiskFailing',
  'PveDiskHot',
  'PveDiskIoErrors',
  'PveDiskMissing',
  'PveDiskWorn',
  'PveDnsNotResolving',
  'PveFenceCountdown',
  'PveGuestAddressLost',
  'PveGuestAgentDown',
  'PveGuestDiskFull',
  'PveGuestDown',
  'PveGuestFrozen',
  'PveGuestLeftDown',
  'PveGuestLockStuck',
  'PveGuestMaintenanceTagStale',
  'PveGuestMemoryStalled',
  'PveGuestNotBackedUp',
  'PveGuestNotStarted',
  'PveGuestOffAfterReboot',
  'PveGuestOomKilled',
  'PveGuestRebooting',
  'PveGuestStopped',
  'PveGuestStuck',
  'PveHaError',
  'PveHaFence',
  'PveHaStuck',
  'PveHaUnrecoverable',
  'PveMarginZero',
  'PveNeverReadable',
  'PveNodeJoined',
  'PveNodeLeft',
  'PveNodeMemoryHigh',
  'PveNodeOffline',
  'PveNodeRebooted',
  'PveNodeRootDiskFull',
  'PveNodeRootDiskOutOfSpace',
  'PvePoolStopped',
  'PvePrivilegeLost',
  'PvePrivilegeMissing',
  'PveQDeviceDown',
  'PveQuorumLost',
  'PveRaidDegraded',
  'PveRebootRequired',
  'PveReplicationFailed',
  'PveReplicationStale',
  'PveServiceDown',
  'PveShutdownStuck',
  'PveStorageFull',
  'PveStorageInactive',
  'PveThinPoolMetadataFull',
  'PveTimeSkew',
  'PveTokenExpiring',
  'PveUnwatched',
  'PveUpdatesPending',
  'PveViewStale',
  'PveViewsDisagree',
  'PveVotesMissing',
  'PveZfsErrors',
  'PveZfsPoolDegraded',
] as const

export type CheckAlertName = (typeof CHECK_ALERT_NAMES)[number]

/** All other built-in alerts. src/core/alerts/own/catalog.ts does not compile unless it declares exactly these. */
export type OwnAlertName =
  | 'GuestPatchingFailed'
  | 'GuestPatchingFinished'
  | 'ImageCheckIncomplete'
  | 'ImageMissing'
  | 'ImageUpdateAvailable'
  | 'KasaOutletHighPower'
  | 'OutletCannotRecover'
  | 'OutletMappingSuspect'
  | 'OutletMissing'
  | 'OutletNameMismatch'
  | 'OutletStaysOff'
  | 'OutletSwitchedByPerson'
  | 'OutletTripped'
  | 'PowerDeviceCredentialsRefused'
  | 'PowerDeviceIdentityMismatch'
  | 'PowerDeviceProtocolUnsupported'
  | 'PowerDeviceUnreachable'
  | 'PowerFailure'
  | 'PowerFailureHost'
  | 'PowerFailureOver'
  | 'PowerFailureStage'
  | 'PowerFailureTrouble'
  | 'PowerHostNotBack'
  | 'PowerNodeNotOff'
  | 'PowerPlanImpossible'
  | 'PowerReturnStuck'
  | 'ProxmoxBootGateTimedOut'
  | 'ProxmoxBreadcrumbHonoured'
  | 'ProxmoxCutAnnounced'
  | 'ProxmoxGuestHung'
  | 'ProxmoxGuestReset'
  | 'ProxmoxGuestStartedWithoutShare'
  | 'ProxmoxGuestDnsOnlyWarns'
  | 'ProxmoxGuestsBroughtBack'
  | 'ProxmoxHardwareTimerLost'
  | 'ProxmoxHostDown'
  | 'ProxmoxHostShutDown'
  | 'ProxmoxHostUnknown'
  | 'ProxmoxHostUnmatched'
  | 'ProxmoxHostUnprotected'
  | 'ProxmoxHostWedged'
  | 'ProxmoxMaxPowerCycles'
  | 'ProxmoxNetworkCardReset'
  | 'ProxmoxNetworkCardResetFailed'
  | 'ProxmoxNetworkRescueFailed'
  | 'ProxmoxNetworkRescued'
  | 'ProxmoxOutletNotOn'
  | 'ProxmoxPowerCycle'
  | 'ProxmoxPowerCycleCutShort'
  | 'ProxmoxPowerCycleFailed'
  | 'ProxmoxPowerCycleFallback'
  | 'ProxmoxRecoveryHeld'
  | 'ProxmoxRecoveryTestEnded'
  | 'ProxmoxServiceStarted'
  | 'ProxmoxStorm'
  | 'ProxmoxSwitchedOff'
  | 'ProxmoxSwitchedOn'
  | 'ProxmoxWouldPowerCycle'
  | 'UpdateEnded'
  | 'UpdateLeftPaused'
  | 'UpdateStopped'
  | 'UpsAlarm'
  | 'UpsBudgetTooSmall'
  | 'UpsBypass'
  | 'UpsForcedShutdown'
  | 'UpsForcedShutdownLatched'
  | 'UpsLoginRefused'
  | 'UpsLowBattery'
  | 'UpsNotHeard'
  | 'UpsOff'
  | 'UpsOnBattery'
  | 'UpsOverload'
  | 'UpsReplaceBattery'
  | 'UpsTestFailed'
  | 'WatchdogChannelFailing'
  | 'WatchdogConfigurationRefused'
  | 'WatchdogDeadLetters'
  | 'WatchdogDnsFailing'
  | 'WatchdogDrillFailed'
  | 'WatchdogDryRunForced'
  | 'WatchdogEtcdUnavailable'
  | 'WatchdogHttpUnavailable'
  | 'WatchdogLate'
  | 'WatchdogNodeLeftDisarmed'
  | 'WatchdogPairDegraded'
  | 'WatchdogPairFlapping'
  | 'WatchdogPairMismatch'
  | 'WatchdogProbeBroken'
  | 'WatchdogSelfIsolated'
  | 'WatchdogStateLost'
  | 'WatchdogStateStore'
  | 'WatchdogUplinkDown'

export type BuiltInAlertName = OwnAlertName | CheckAlertName

/** A list of names, in which the name of an alert from another source can be looked up too. */
export type AlertNames = readonly (BuiltInAlertName | undefined)[]

/** Reports whether a name of any origin, such as a label or a stored name, is one of these built-in names. */
export function isAlert(name: string | undefined, ...names: AlertNames): boolean {
  return names.some((each) => each === name)
}

/** Returns the key of an alert's record in the state. The subject is empty for the watchdog itself. */
export function toRecordKey(name: BuiltInAlertName, subject = ''): string {
  return `${name}/${subject}`
}

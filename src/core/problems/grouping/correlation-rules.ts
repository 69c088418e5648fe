import type { BuiltInAlertName } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { API_SERVICES } from '../../cluster/types.ts'
import type { ServiceKind } from '../../state/features/dependencies.ts'
import { MINUTE_MS } from '../../time.ts'
import { formatNameList, formatNamesWithState } from '../format.ts'
import type { ProblemKind } from '../types.ts'
import type { AlertRole } from './types.ts'

/**
 * Selects the causes that can explain an alert.
 * - `host`: a cause that affects the alert's host, its node, or the node of its guest or replication job.
 * - `aftermath`: the same, while it waits for its guests. An alert without a host follows any host of its cluster.
 * - `all-hosts`: the failure of every host of the alert's cluster, which may have only one.
 * - `cluster`: a cause that has taken a node out of the alert's cluster.
 * - `storage`: the failure of the alert's storage, or of a storage that the alert's guest depends on.
 * - `power` and `update`: the power failure or the rolling update.
 * - `network`: the loss of the watchdog's network.
 * - `provider`: a cause that has taken down the host or the guest that runs the rule's `service`.
 * - `{ alert, same }`: another alert about the same subject. `where` lists labels that the other alert must have.
 */
export type CauseSelector =
  | 'host'
  | 'aftermath'
  | 'all-hosts'
  | 'cluster'
  | 'storage'
  | 'power'
  | 'update'
  | 'network'
  | 'provider'
  | { readonly alert: BuiltInAlertName; readonly same: SharedSubject; readonly where?: Labels }

/**
 * What an alert must have in common with its cause. The less obvious ones are:
 * - `api`: the alert is about the cause's node, or about its whole cluster.
 * - `boot`: the alert's guest is one of those that the cause's node did not start.
 * - `ceph` and `local-pool`: the alert's guest has a disk on Ceph, or on that kind of pool of the cause's node.
 * - `disk`: the cause's disk is, or may be, the faulty member of the alert's pool.
 * - `service`: the cause's guest provides the rule's `service`.
 * - `verification`: the alert is about a verify job on the cause's Backup Server.
 */
export type SharedSubject =
  | 'cluster'
  | 'node'
  | 'guest'
  | 'storage'
  | 'pool'
  | 'disk'
  | 'api'
  | 'boot'
  | 'ceph'
  | 'local-pool'
  | 'service'
  | 'verification'

export type CorrelationRule = {
  readonly role: Exclude<AlertRole, 'cause'>
  /** The causes that explain the alert, in order of preference. */
  readonly by: readonly CauseSelector[]
  /** The kind of service whose failure the alert reports. */
  readonly service?: ServiceKind
  /**
   * The kind of problem to open for this alert if no existing cause explains it. A disk has one for all its alerts.
   * `stake` is for an alert that needs a problem only because its messages can be quieter than its severity.
   */
  readonly opens?:
    | Extract<ProblemKind, 'host' | 'storm' | 'storage' | 'power' | 'unknown'>
    | 'disk'
    | 'reboot'
    | 'stake'
  /** Set if the alert reports that something is away, which often ends by itself. */
  readonly isAbsence?: true
  /** Set if the alert only shows the extent of its cause. It then wakes nobody unless the cause does. */
  readonly isSymptom?: true
  /**
   * Marks a critical alert as normal during planned work. Without this flag, a critical alert caused by planned work
   * means that the work has failed.
   */
  readonly expected?: true
  /**
   * Set if the alert is based on data from the host itself. Such an alert proves that the host was still running, so a
   * later failure of the host cannot be its cause.
   */
  readonly showsHostAlive?: true
  /**
   * A key for deduplicating notifications, such as `urgent`. If several alerts in a problem have the same key, only the
   * first triggers a notification. The keys share a namespace with `Cause.milestones`.
   */
  readonly milestone?: string
  /** Alerts that start within this time of the problem's first alert with their name share its notification. */
  readonly burstMs?: number
  /** The name of an equivalent alert. While that alert fires for the same host, this one triggers no notification. */
  readonly repeats?: BuiltInAlertName
  /**
   * Combines all alerts with this name into one problem per cluster. Alerts that have a known cause are not included.
   * `title` returns the title while the problem is open, and `over` the one after it is resolved, which names its subjects.
   */
  readonly together?: {
    readonly title: (amount: number, nodes: readonly string[], guests: readonly string[]) => string
    readonly over: (subjects: readonly string[], applicationCount: number) => string
  }
}

type EndTitle = NonNullable<CorrelationRule['together']>['over']
const noLonger =
  (state: string): EndTitle =>
  (names) =>
    formatNamesWithState(names, `no longer ${state}`)
const endFor =
  (sentence: string): EndTitle =>
  (names) =>
    `${sentence} for ${formatNameList(names)}`

const SCHEDULER_DOWN: CauseSelector = { alert: 'PveServiceDown', same: 'node', where: { service: 'pvescheduler' } }
const API_DOWN = API_SERVICES.map(
  (service): CauseSelector => ({ alert: 'PveServiceDown', same: 'api', where: { service } }),
)
const LOCAL_STORAGE_FULL: CauseSelector = { alert: 'PveStorageFull', same: 'node', where: { storage: 'local' } }
const QDEVICE_GUEST_DOWN: CauseSelector = { alert: 'PveGuestDown', same: 'service' }
const MISSING_VOTES: CorrelationRule = {
  role: 'effect',
  by: ['cluster', QDEVICE_GUEST_DOWN, { alert: 'PveQDeviceDown', same: 'cluster' }],
  service: 'qdevice',
}
const DISK_FAULT: CorrelationRule = { role: 'effect', by: [], opens: 'disk' }

/** Applications are not probed while something else explains their failure, so their alerts have no causes. */
const DEAD_APPLICATIONS: CorrelationRule['together'] = {
  title: (_amount, _nodes, guests) => `Applications in ${formatNameList(guests)} are down`,
  over: (names, applicationCount) =>
    names.length === 1 && applicationCount === 1
      ? `The application in ${names[0]} is no longer reported as down`
      : `The applications in ${formatNameList(names)} are no longer reported as down`,
}

/** Returns the rule of a notice that is one line for all nodes. Only the first node triggers a notification. */
function standingNotice(predicate: string, over: EndTitle): CorrelationRule {
  const title = (_: number, nodes: readonly string[]) => `${formatNameList(nodes)} ${predicate}`
  return { role: 'effect', by: [], milestone: 'notice', together: { title, over } }
}

const LOST_PROTECTION: CorrelationRule = { role: 'effect', by: [], opens: 'stake' }

/** Returns the rule of a fault that several power devices or outlets often have at once. */
function sharedDeviceFault(predicate: string, over: EndTitle): CorrelationRule {
  const title = (amount: number) => `${amount} ${predicate}`
  return { ...LOST_PROTECTION, burstMs: 5 * MINUTE_MS, together: { title, over } }
}

/** The possible causes of each built-in alert. An alert that is not listed here becomes a standalone problem. */
const CORRELATION_RULES: Readonly<Partial<Record<BuiltInAlertName, CorrelationRule>>> = {
  ProxmoxHostDown: { role: 'worse', by: ['host'], opens: 'host', isSymptom: true },
  ProxmoxHostWedged: { role: 'worse', by: ['host'], opens: 'host', isSymptom: true },
  ProxmoxHostUnknown: { role: 'worse', by: ['host'], opens: 'unknown' },
  ProxmoxStorm: { role: 'worse', by: ['cluster'], opens: 'storm', isSymptom: true },
  ProxmoxPowerCycle: { role: 'step', by: ['host'] },
  ProxmoxSwitchedOff: { role: 'step', by: ['host'] },
  ProxmoxSwitchedOn: { role: 'step', by: ['host'] },
  ProxmoxWouldPowerCycle: { role: 'step', by: ['host'] },
  ProxmoxPowerCycleFallback: { role: 'effect', by: ['host'] },
  ProxmoxPowerCycleCutShort: { role: 'effect', by: ['host'] },
  ProxmoxPowerCycleFailed: { role: 'worse', by: ['host'] },
  ProxmoxOutletNotOn: { role: 'person', by: ['host'] },
  ProxmoxMaxPowerCycles: { role: 'person', by: ['host'] },
  ProxmoxRecoveryHeld: { role: 'person', by: ['host'], repeats: 'ProxmoxMaxPowerCycles', isSymptom: true },
  OutletMappingSuspect: {
    ...sharedDeviceFault(
      'hosts may be mapped to the wrong outlets',
      (names) => `The outlets of ${formatNameList(names)} are no longer suspect`,
    ),
    role: 'worse',
    by: ['host'],
  },
  KasaOutletHighPower: { role: 'effect', by: ['host'] },
  OutletNameMismatch: sharedDeviceFault(
    'outlets have different names on their power devices',
    (names) => `The names of ${formatNameList(names)} no longer block recovery`,
  ),
  OutletMissing: sharedDeviceFault('configured outlets do not exist', noLonger('missing')),
  OutletCannotRecover: {
    ...sharedDeviceFault(
      'outlets cannot be used to recover their hosts',
      (names) => `${formatNameList(names)} can be used again`,
    ),
    isAbsence: true,
  },
  PowerDeviceUnreachable: {
    ...sharedDeviceFault('power devices are not responding', (names) =>
      formatNamesWithState(names, 'responding again'),
    ),
    by: ['provider', 'network'],
    service: 'power-device',
    expected: true,
    isAbsence: true,
  },
  PowerDeviceCredentialsRefused: sharedDeviceFault(
    'power devices have rejected the watchdog’s credentials',
    endFor('The watchdog’s credentials are no longer rejected'),
  ),
  PowerDeviceProtocolUnsupported: sharedDeviceFault(
    'power devices use an unsupported protocol',
    noLonger('using an unsupported protocol'),
  ),
  PowerDeviceIdentityMismatch: sharedDeviceFault(
    'power devices have changed their identities',
    endFor('A changed identity is no longer reported'),
  ),
  WatchdogDrillFailed: LOST_PROTECTION,
  WatchdogNodeLeftDisarmed: LOST_PROTECTION,

  PveNodeOffline: { role: 'effect', by: ['host'], opens: 'host' },
  PveNodeRebooted: { role: 'why', by: ['host'], opens: 'reboot' },
  PveHaFence: { role: 'effect', by: ['host'], expected: true },
  PveFenceCountdown: { role: 'worse', by: ['host', 'cluster', 'network'] },
  PveQuorumLost: {
    role: 'worse',
    by: ['host', 'cluster', 'network'],
    opens: 'storm',
    milestone: 'quorum',
  },
  PveMarginZero: MISSING_VOTES,
  PveVotesMissing: MISSING_VOTES,
  PveQDeviceDown: { role: 'effect', by: ['provider', QDEVICE_GUEST_DOWN], service: 'qdevice' },
  PveViewsDisagree: { role: 'effect', by: ['cluster'] },
  PveViewStale: { role: 'effect', by: ['host', 'all-hosts', 'network', ...API_DOWN] },
  PveServiceDown: { role: 'effect', by: ['host'] },

  PveGuestDown: {
    role: 'effect',
    by: [
      'host',
      'storage',
      { alert: 'PveGuestOomKilled', same: 'guest' },
      { alert: 'PveHaError', same: 'guest' },
      { alert: 'PveGuestStuck', same: 'guest' },
      { alert: 'PveGuestNotStarted', same: 'boot' },
    ],
    together: { title: (amount) => `${amount} guests are stopped`, over: noLonger('reported as stopped') },
  },
  PveGuestFrozen: {
    role: 'effect',
    by: [
      'storage',
      { alert: 'PveStorageFull', same: 'storage' },
      { alert: 'PvePoolStopped', same: 'local-pool' },
      { alert: 'PveCephError', same: 'ceph' },
      { alert: 'ProxmoxGuestHung', same: 'guest' },
    ],
  },
  PveGuestAgentDown: {
    role: 'effect',
    by: ['storage', { alert: 'ProxmoxGuestHung', same: 'guest' }, { alert: 'PveGuestFrozen', same: 'guest' }],
  },
  PveApplicationDown: { role: 'effect', by: [], milestone: 'down', together: DEAD_APPLICATIONS },
  PveApplicationMissing: { role: 'effect', by: [], milestone: 'missing', together: DEAD_APPLICATIONS },
  PveApplicationRestart: { role: 'effect', by: [], together: DEAD_APPLICATIONS },
  PveApplicationCertificateExpiring: {
    role: 'effect',
    by: [],
    burstMs: 5 * MINUTE_MS,
    together: {
      title: (amount) => `${amount} certificates need to be renewed`,
      over: endFor('No certificate is reported as expiring any more'),
    },
  },
  PveGuestLeftDown: {
    role: 'worse',
    by: ['storage', { alert: 'PveGuestOomKilled', same: 'guest' }, 'aftermath'],
    together: {
      title: (amount) => `${amount} guests are still down`,
      over: noLonger('waiting to be started'),
    },
  },
  PveGuestOffAfterReboot: {
    role: 'effect',
    by: [],
    together: {
      title: (amount) => `${amount} guests have stayed off after a reboot`,
      over: noLonger('reported as off after a reboot'),
    },
  },
  PveGuestStuck: {
    role: 'effect',
    by: ['host', 'storage', { alert: 'PveGuestOomKilled', same: 'guest' }],
    burstMs: 5 * MINUTE_MS,
    together: { title: (amount) => `${amount} guests show no sign of life`, over: noLonger('stuck') },
  },
  ProxmoxGuestsBroughtBack: { role: 'step', by: ['host'] },
  PveGuestNotStarted: { role: 'effect', by: ['host', 'storage'] },
  PveHaError: {
    role: 'person',
    by: ['host', 'storage'],
    together: { title: (amount) => `HA has given up on ${amount} guests`, over: endFor('HA no longer reports errors') },
  },
  WatchdogDnsFailing: { role: 'effect', by: ['host', 'provider', 'power', 'network'], service: 'name-server' },
  WatchdogUplinkDown: { role: 'effect', by: ['provider', 'network'], service: 'gateway', expected: true },
  WatchdogChannelFailing: { role: 'effect', by: ['provider', 'network'], service: 'gateway' },
  WatchdogSelfIsolated: { role: 'effect', by: ['provider', 'network'], service: 'reference', expected: true },
  UpsNotHeard: { role: 'effect', by: ['provider', 'network'], service: 'upsd', expected: true },
  ProxmoxGuestHung: {
    role: 'effect',
    by: ['storage', { alert: 'PvePoolStopped', same: 'local-pool' }, { alert: 'PveCephError', same: 'ceph' }],
    burstMs: 5 * MINUTE_MS,
    together: { title: (amount) => `${amount} VMs are hung`, over: noLonger('hung') },
  },

  PveStorageInactive: {
    role: 'effect',
    by: ['host', 'provider', 'power', 'network', 'storage', 'aftermath'],
    service: 'storage',
    opens: 'storage',
    isAbsence: true,
  },
  PveNodeRootDiskFull: {
    role: 'effect',
    by: [LOCAL_STORAGE_FULL, { alert: 'PveNodeRootDiskOutOfSpace', same: 'node' }],
  },
  PveNodeRootDiskOutOfSpace: { role: 'worse', by: [LOCAL_STORAGE_FULL] },
  PveBackupJobOverdue: { role: 'effect', by: [SCHEDULER_DOWN] },
  PveCorosyncLinkDown: { role: 'worse', by: [{ alert: 'PveCorosyncLinkFlapping', same: 'cluster' }] },
  PveDiskFailing: DISK_FAULT,
  PveDiskBadSectors: DISK_FAULT,
  PveDiskIoErrors: DISK_FAULT,
  PveDiskMissing: { ...DISK_FAULT, role: 'worse' },
  PveZfsErrors: { ...DISK_FAULT, by: [{ alert: 'PveZfsPoolDegraded', same: 'pool' }] },
  PveZfsPoolDegraded: {
    ...DISK_FAULT,
    role: 'worse',
    by: [
      { alert: 'PveDiskFailing', same: 'disk' },
      { alert: 'PvePoolStopped', same: 'pool' },
    ],
  },
  PveRaidDegraded: { role: 'worse', by: [{ alert: 'PveDiskFailing', same: 'node' }], opens: 'stake' },
  PveCephWarning: { role: 'effect', by: ['cluster', { alert: 'PveCephError', same: 'cluster' }] },
  PveCephError: { role: 'worse', by: ['cluster'] },
  PveReplicationFailed: { role: 'effect', by: ['host'] },
  PveReplicationStale: { role: 'effect', by: ['host', SCHEDULER_DOWN] },
  PveBackupFailed: {
    role: 'effect',
    by: ['host', 'storage'],
    showsHostAlive: true,
    together: { title: (amount) => `${amount} backups have failed`, over: endFor('Backups are no longer failing') },
  },
  PveBackupOverdue: {
    role: 'effect',
    by: ['host', 'storage', SCHEDULER_DOWN],
    together: { title: (amount) => `${amount} backups are overdue`, over: endFor('Backups are no longer overdue') },
  },
  PbsSnapshotOverdue: {
    role: 'effect',
    by: ['storage'],
    together: {
      title: (amount) => `${amount} guests have no recent snapshot`,
      over: endFor('Snapshots are no longer overdue'),
    },
  },
  PbsVerificationFailed: {
    role: 'effect',
    by: [],
    together: {
      title: (amount) => `The backups of ${amount} guests are damaged`,
      over: endFor('Backups are no longer reported as damaged'),
    },
  },
  PbsJobFailed: { role: 'effect', by: [{ alert: 'PbsVerificationFailed', same: 'verification' }] },
  PveUpdatesPending: standingNotice('have updates to install', endFor('No more updates are pending')),
  PveRebootRequired: standingNotice('need a reboot to load their new kernels', endFor('No reboot is needed any more')),
  PveGuestNotBackedUp: {
    role: 'effect',
    by: [],
    together: {
      title: (amount) => `${amount} guests are not backed up`,
      over: noLonger('without a backup job'),
    },
  },

  UpsOnBattery: { role: 'step', by: ['power'], opens: 'power' },
  PowerFailure: { role: 'step', by: ['power'], opens: 'power' },
  PowerFailureStage: { role: 'step', by: ['power'], opens: 'power' },
  PowerFailureHost: { role: 'step', by: ['power'], opens: 'power' },
  PowerFailureOver: { role: 'step', by: ['power'], opens: 'power' },
  UpsLowBattery: { role: 'worse', by: ['power'], milestone: 'urgent', isSymptom: true },
  UpsForcedShutdown: { role: 'worse', by: ['power'], milestone: 'urgent', isSymptom: true },
  PowerFailureTrouble: { role: 'worse', by: ['power'] },
  PowerNodeNotOff: { role: 'worse', by: ['power'] },
  PowerHostNotBack: { role: 'person', by: ['power'], isSymptom: true },
  PowerReturnStuck: { role: 'person', by: ['power'], isSymptom: true },

  UpdateStopped: { role: 'person', by: ['update'] },
  UpdateLeftPaused: { role: 'person', by: ['update'] },
  UpdateEnded: { role: 'step', by: ['update'] },
  ProxmoxRecoveryTestEnded: { role: 'step', by: ['update'] },
}

export function findCorrelationRule(name: string | undefined): CorrelationRule | undefined {
  return name !== undefined && Object.hasOwn(CORRELATION_RULES, name)
    ? CORRELATION_RULES[name as BuiltInAlertName]
    : undefined
}

const ALERT_CAUSE_SELECTORS = Object.values(CORRELATION_RULES).flatMap(({ by }) =>
  by.filter((selector) => typeof selector !== 'string'),
)

/** Reports whether an alert with these labels can be the cause of another alert, whatever its guest provides. */
export function canCauseOtherAlerts(labels: Labels): boolean {
  return ALERT_CAUSE_SELECTORS.some((selector) => matchesAlertSelector(selector, labels) && selector.same !== 'service')
}

export function matchesAlertSelector({ alert, where = {} }: Exclude<CauseSelector, string>, labels: Labels): boolean {
  return labels.alertname === alert && Object.entries(where).every(([label, value]) => labels[label] === value)
}

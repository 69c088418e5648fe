// The fields of the state and of the inputs that a support file may contain. If the compiler has sent you here, add your
// new field: in `keep` if it cannot hold free text, and otherwise in `text`. Use `omit` only if no decision reads it.

import type { ActionAttempt } from '../state/features/cluster-actions.ts'
import type { Provider } from '../state/features/dependencies.ts'
import type { Evidence } from '../state/features/evidence.ts'
import type { TimedOutletReading } from '../state/features/power.ts'
import type { UpsReading } from '../state/features/ups-observation.ts'
import type { Policy } from '../state/policy.ts'
import type { Change, ClusterFeeds, Collections, DevicePoll, EventFacts, Input, State } from '../state/types.ts'
import { type AnyRule, keep, type Rule, text } from './field-rules.ts'

const CODED = text('code', 'sentence')
const HOLD = { ...CODED, ...keep('lasting') }
const NOTE = { ...keep('at'), ...text('sentence') }
const OUTLET = { device: 'device', outlet: 'text' } as const
const IDENTITY = { deviceId: 'serial', model: 'text' } as const
const HA_SERVICES = text('sid', 'request')
const TIMER = { ...keep('state'), ...text('name', 'problem'), proof: keep('atMs', 'resetMs') }
const CLEAN_STOP = { ...keep('kind', 'at', 'isGuess', 'isAssumed', 'isFromJournal', 'utcOffsetMs'), ...text('guests') }
const RECOVERY_TIMES = keep('noticeMs', 'bootMs', 'readyMs', 'downMs', 'drainMs', 'returnMs')
const ALERT_FACTS = {
  ...text('guestTitle', 'hosts', 'sharedSentence'),
  serial: 'serial',
  smartdMessages: 'omit',
} as const
const STAGE = {
  ...keep('afterMs', 'chargeBelowPercent', 'runtimeBelowMs'),
  ...text('shedTags', 'hosts'),
  name: 'name',
} as const
const UPS_HOST = { ...keep('onBatteryWhen', 'shutdownBy', 'hasOwnSsh', 'startBy'), ...text('host', 'units', 'mac') }
const ATTEMPT = {
  ...keep('attempts', 'askedAt', 'lostAt', 'taken', 'nextAt'),
  ...text('actionId', 'lastError'),
} satisfies Rule<ActionAttempt>
const PAIR = {
  ...keep('role'),
  ...text('refusal', 'observers'),
  policy: keep('witnesses', 'aloneForMs', 'whenAlone'),
  vantages: [[keep('verdict', 'answerMs', 'loss')]],
  aloneSince: ['keep'],
} as const
const BREADCRUMB = {
  ...OUTLET,
  ...keep('offAt', 'holdMs'),
  ...text('operation', 'target', 'reason'),
  deviceId: 'serial',
} as const
const PLAN_GUEST = {
  ...keep('running', 'onboot', 'order', 'upMs', 'downMs', 'ha', 'locked'),
  ...text('guest', 'node', 'tags', 'lock'),
  name: 'guest',
  storages: 'storage',
} as const

export const EVENT_FACTS: Rule<EventFacts> = {
  ...keep('plannedAs', 'mode'),
  ...text('action', 'guest', 'spared', 'basis', 'ups'),
}

const EVIDENCE: Rule<Evidence> = {
  ...keep('round', 'says', 'proves', 'sentAt', 'receivedAt', 'noSuchName'),
  ...text('host', 'vantage', 'channel', 'detail'),
}

const OUTLET_READING: Rule<TimedOutletReading> = {
  ...keep('state', 'watts', 'onForMs', 'timer', 'at'),
  ...text('alias'),
  faults: { ...keep('kind'), ...text('cause') },
}

const UPS_READING: Rule<UpsReading> = {
  ...keep(
    'at',
    'hearing',
    'connection',
    'chargePercent',
    'lowChargePercent',
    'runtimeMs',
    'lowRuntimeMs',
    'loadPercent',
  ),
  ...keep('watts', 'nominalWatts', 'inputVolts'),
  ...text('ups', 'status', 'model', 'alarm', 'testFailed', 'loginRefused', 'sentence'),
  serial: 'serial',
}

const PROVIDER: Rule<Provider> = {
  ...keep('knownBy'),
  ...text('host', 'cluster', 'node'),
  guest: {
    ...keep('vmid', 'isStopped', 'isManagedByHa', 'hasRun', 'isAddressConfigured', 'replacedS'),
    id: 'text',
    name: 'guest',
    storages: 'storage',
  },
}

const POLICY: Rule<Policy> = {
  ...keep('mode', 'intervalMs', 'failureThreshold', 'offHoldMs', 'bootGraceMs', 'startupGraceMs'),
  ...keep('maxCyclesPerOutage', 'maxCyclesPerDay', 'clearAfterHealthyMs', 'cycleSpacingMs', 'onWedged'),
  ...keep('acceptSelfCut', 'heldAlertAfterMs', 'standbyWatts', 'stormCanaryAfterMs', 'deviceCheckMs'),
  ...keep('offLeavesWithinMs'),
  disabledAlerts: 'code',
  hosts: {
    ...keep('runsHere', 'mayBeOff', 'rescueWaitMs', 'offHoldMs', 'bootGraceMs', 'onWedged'),
    name: 'host',
    node: 'host',
    cluster: 'cluster',
    address: 'name',
    mappingHash: 'text',
    channels: { name: 'text', proves: 'keep' },
    levels: OUTLET,
    wakeOnLan: { ...keep('port'), ...text('mac', 'broadcast') },
  },
  references: { ...keep('standsIn'), ...text('channels'), name: 'name', address: 'name' },
  devices: {
    name: 'device',
    driver: 'code',
    slowestCommandMs: 'keep',
    outlets: { ...keep('protected', 'maxWatts'), ...text('outlet', 'label') },
  },
  ups: {
    ...keep('stayUp', 'debounceMs', 'marginMs', 'guestDownMs', 'guestDeadlineMs', 'nodeDownMs', 'nodeDeadlineMs'),
    ...keep('haDeadlineMs', 'stableMs', 'returnChargePercent', 'firmwareWaitMs', 'bootPatienceMs', 'outletHoldMs'),
    units: { ...keep('deadMs', 'nominalWatts'), name: 'ups' },
    hosts: UPS_HOST,
    stages: STAGE,
  },
  updates: {
    ...keep('automatic', 'securityOnly', 'changedFiles', 'drain', 'localDisks', 'unmovableGuests', 'maxMemoryPercent'),
    ...keep('minChargePercent', 'twoNodes', 'onHungReboot', 'proveRecoveryAfterMs', 'waitDeadlineMs'),
    ...keep('migrationDeadlineMs', 'upgradeDeadlineMs', 'rebootDeadlineMs'),
    ...text('hosts', 'blockingAlerts', 'shutDownTags'),
    timeZone: 'code',
    windows: { ...keep('opens', 'minutes'), ...text('text') },
    canary: { ...keep('pauseMs'), ...text('host') },
  },
}

const FEEDS = {
  ...text('peersConfigured'),
  peersAsked: ['keep'],
  loginFailures: ['text'],
  peers: [
    {
      ...keep('at', 'quorate', 'isHaStuck', 'storageTroubleSince', 'size'),
      ...text(
        'nodes',
        'ownNodeWithoutHost',
        'formerNodes',
        'members',
        'viewsDisagree',
        'haBusy',
        'fencedNodes',
        'selfFencing',
      ),
      ...text(
        'costsQuorum',
        'storageTrouble',
        'storageTroubleCauses',
        'crashedHosts',
        'inMaintenance',
        'watchdogHosts',
      ),
      nodeNames: ['host'],
      unmatched: ['text'],
      storageTroubleByHost: ['text'],
      storageUses: { ...keep('at'), ...text('host', 'cause') },
      tasks: ['text'],
      cleanStops: [CLEAN_STOP],
      boots: [keep('at', 'readAt')],
      words: [
        {
          ...keep('at', 'quorate'),
          ...text('seenBy'),
          elsewhere: { ...keep('neededVotes'), ...text('awayBefore'), hosts: ['keep'], others: ['keep'] },
        },
      ],
    },
  ],
} as const satisfies Rule<ClusterFeeds>

const ROWS: { readonly [Name in keyof Collections]: Rule<Collections[Name][string]> } = {
  hosts: {
    ...keep(
      'cycleTimes',
      'standbySince',
      'isSilenceWatched',
      'startingSince',
      'bootGraceUntil',
      'backAt',
      'mappingVerifiedAt',
    ),
    ...keep('lacksNetworkRescue'),
    ...text('host', 'mappingDoubt', 'provenOutlets', 'loadTestedMapping'),
    outage: {
      ...keep('startedAt', 'verdict', 'cycles', 'wouldCycles', 'wouldCycleAt', 'recoveredAt', 'relapsedAt'),
      ...keep('limitReported', 'isConfirmed', 'onAt', 'noticeMs', 'firstWouldCycleAt'),
      ...text('id', 'cycledBy'),
    },
    lockout: NOTE,
    mappingSuspect: NOTE,
    stop: { ...CLEAN_STOP, ...keep('by', 'isReported', 'releasedAt') },
    waking: keep('since', 'purpose', 'sentAt'),
    proofs: { ...RECOVERY_TIMES, ...keep('at', 'by'), ...text('outlets') },
    timer: TIMER,
    draw: { ...text('mappingHash'), running: keep('watts', 'at'), off: keep('watts', 'at', 'earlierWatts') },
    verifying: { ...keep('stoppedResponding', 'offAt', 'onAt', 'since', 'until'), ...text('operation', 'outlets') },
  },
  requests: {
    ...keep('revision', 'purpose', 'goal', 'blocks', 'madeAt', 'overridesProtected', 'verifiesMapping', 'holdMs'),
    ...text('id', 'target', 'by', 'reason', 'runKind'),
    until: keep('at', 'renewedAt', 'ttlMs'),
  },
  operations: {
    ...keep('kind', 'purpose', 'level', 'epoch', 'phase', 'createdAt', 'holdMs', 'allOffAt', 'mustBeOnBy'),
    ...keep('overridesProtected', 'verifiesMapping', 'stoppedResponding', 'mappingProbes', 'turningOnSince'),
    ...keep('onFailureReported', 'watts'),
    ...text('id', 'target', 'reason', 'outage', 'mappingHash', 'evidence', 'othersAlive', 'othersUnresponsive'),
    request: { ...keep('revision'), ...text('id') },
    finalProbe: { ...keep('askedAt', 'answeredAt', 'alive', 'spent'), ...text('sentence') },
    aborted: CODED,
    outlets: {
      ...keep('step', 'identityOk', 'attempts', 'nextAt', 'deviceTimerAt', 'timerArmed', 'offMayLandUntil'),
      ...keep('offCommittedAt', 'offConfirmedAt', 'onSentAt', 'offTries'),
      ...text('command'),
      ref: OUTLET,
      before: OUTLET_READING,
      last: OUTLET_READING,
      lastError: CODED,
    },
  },
  commands: {
    ...keep('outletIndex', 'op', 'attempt', 'epoch', 'sendBefore', 'armSeconds'),
    ...text('id', 'operation'),
    ref: OUTLET,
  },
  pins: { ...IDENTITY, ...keep('at'), ...text('device', 'outlets'), aliases: ['text'], timerSurvivedOff: ['keep'] },
  outlets: {
    ...keep('manuallyOffSince', 'lastState', 'timerUntil'),
    ...text('key', 'tripped'),
    offOnPurpose: { ...keep('at'), ...text('request', 'target', 'by') },
  },
  alerts: {
    ...keep('state', 'since', 'overSince', 'flapping', 'resolvedAt'),
    ...text('key', 'name', 'subject'),
    fired: { ...keep('startsMs'), ...text('fingerprint', 'summary'), labels: ['text'] },
    raised: { ...keep('holds'), ...text('sentence'), labels: ['text'], facts: ALERT_FACTS },
  },
  upsUnits: {
    ...keep('supply', 'since', 'lastReplyAt', 'restoredAt', 'low', 'fsd', 'chargePercent', 'runtimeMs', 'tells'),
    ...text('unit', 'model'),
    serial: 'serial',
    gap: keep('since', 'until'),
  },
  powerOutages: {
    ...keep('startedAt', 'phase', 'dryRun', 'loggedOutAt', 'mainsBackAt', 'returningAt', 'endedAt', 'relapses'),
    ...keep('notBackReported', 'unsavedReported', 'blindReported'),
    ...text('id'),
    urgent: { ...NOTE, ...keep('code') },
    timeline: NOTE,
    units: [
      {
        ...keep('onBatteryMs', 'earlierMs', 'unwatchedMs', 'confirmedAt', 'since', 'wattMs', 'meteredAt'),
        ...keep('lowestChargePercent', 'lowestRuntimeMs', 'unseen'),
        ...text('unit'),
      },
    ],
    stages: {
      ...keep('postponedToMs', 'begunAt', 'lastOnBatteryAt', 'committedAt', 'finishedAt'),
      ...text('name', 'why', 'deferred', 'spared'),
      plan: STAGE,
    },
    hosts: [
      {
        ...keep('stage', 'takesPercent', 'step', 'since', 'unseen', 'leftAlone', 'ready', 'staysUp', 'shutdownAt'),
        ...keep('offAt', 'lookedAt', 'startBegunAt', 'startMethodIndex', 'startMethodSince', 'switchedOnAt'),
        ...keep('rounds', 'cycles', 'onAt', 'lateReported'),
        ...text('host', 'cluster', 'node'),
        hostPlan: UPS_HOST,
        attempt: ATTEMPT,
      },
    ],
    clusters: [
      {
        ...keep('ha', 'haMethod', 'haSince', 'haFollowedAt', 'ceph', 'cephFlags', 'lateReported'),
        ...text('cluster', 'replicated'),
        haServices: HA_SERVICES,
        haAttempt: ATTEMPT,
        cephAttempt: ATTEMPT,
        replicationAttempt: ATTEMPT,
      },
    ],
    guests: [
      {
        ...keep('order', 'downMs', 'upMs', 'shed', 'ha', 'onboot', 'step', 'heldUp'),
        ...keep('stopAskedAt', 'stoppedAt', 'startedAt'),
        ...text('cluster', 'guest', 'node', 'host'),
        name: 'guest',
        attempt: ATTEMPT,
      },
    ],
  },
  learnedTimes: { ...keep('tookMs'), ...text('key') },
  updateRuns: {
    ...keep('startedAt', 'startedS', 'securityOnly', 'ignoresWindows', 'isProof', 'drain', 'surveyed', 'turn'),
    ...text('id', 'by', 'abortedBy'),
    lastAction: {
      ...ATTEMPT,
      ...keep('epoch', 'at'),
      ...text('id', 'key', 'what', 'subject'),
      result: { ...CODED, ...keep('outcome') },
    },
    waiting: { ...CODED, ...keep('since', 'briefSince') },
    paused: { ...NOTE, ...text('code', 'by') },
    ended: NOTE,
    hosts: {
      ...keep('step', 'since', 'startedAt', 'finishedAt', 'result', 'leftRunning', 'maintenance', 'noout', 'trial'),
      ...keep('hadFallback', 'upSinceStop', 'testSkipped'),
      ...text('host', 'cluster', 'storages', 'keptStopped', 'observedBootId', 'leftToHa', 'notes'),
      work: { ...keep('at', 'packages', 'restartsCluster'), ...text('rebootReasons') },
      guests: { ...keep('handling', 'step', 'returns'), ...text('guest', 'target', 'sentence'), name: 'guest' },
      haRelease: { ...keep('method', 'mode', 'isUndoing'), services: HA_SERVICES },
      upgrade: keep('attempt', 'state', 'since', 'unreachableSince'),
      reboot: { ...keep('cycles'), ...text('bootId', 'kernel', 'survivor') },
      uptimes: ['keep'],
      trouble: HOLD,
      proof: {
        ...keep('kind', 'expectedEndAt', 'acceptsRisk', 'evidence', 'wokenAt'),
        ...text('outlets', 'mappingHash'),
        load: { ...keep('pulses'), samples: ['keep'] },
        cut: { ...keep('attempt', 'askedAt', 'epoch', 'hasBegun', 'offAt', 'onAt'), ...text('node'), failure: CODED },
        times: RECOVERY_TIMES,
        outcome: { ...CODED, ...keep('ok', 'at') },
      },
    },
  },
  disarms: {
    ...keep('goal', 'permanent', 'mode', 'madeAt', 'forMs', 'rearmAt', 'acceptsQuorumLoss', 'mustRearmHa'),
    ...keep('muxModified', 'since', 'askedAt', 'settledAt'),
    ...text('cluster', 'node', 'by', 'reason', 'note'),
  },
  guestRecords: {
    ...keep('resets', 'outageResets'),
    counts: keep('watchdog', 'probable', 'recovery'),
    last: keep('at', 'seenBy', 'unlogged'),
    lines: 'omit',
    run: { ...keep('paused', 'agentAnswered'), ...text('process', 'bootId', 'answeredAt') },
  },
  dependencies: {
    ...keep('key'),
    ...text('unmatchedRunsIn'),
    subnets: 'subnet',
    hostAddresses: ['text'],
    services: {
      ...keep('kind'),
      ...text('name', 'cluster', 'addresses', 'hostNames', 'macs', 'unknownHosts'),
      providers: PROVIDER,
      uncheckedGuests: ['text'],
    },
    cephStorages: { ...keep('spareCount'), ...text('cluster'), name: 'storage', providers: PROVIDER },
  },
  meta: {
    ...keep('key', 'epoch', 'nextId', 'rebootedAt', 'lastCycleEndedAt', 'recordsProvenOutlets', 'reportDueMs'),
    ...keep('takeovers'),
    ...text('forcedDryRun'),
    lastBootId: 'id',
    clusterSizes: ['keep'],
    clusterNodes: ['text'],
    inheritedPowerOns: [{ ...keep('until'), ...text('operation') }],
  },
  liveHosts: {
    ...keep('verdict', 'verdictSince', 'failures', 'unknownRounds', 'wedgedRounds', 'contradictedSince'),
    ...keep(
      'lastLifeAt',
      'lastUserlandLifeAt',
      'healthySince',
      'wasSeenUp',
      'returnedAt',
      'silentAfter',
      'kernelBackAt',
    ),
    ...keep('bootingSince', 'refusedSince', 'holdReported'),
    ...text('host'),
    latest: [EVIDENCE],
    refusals: { ...HOLD, ...keep('code') },
    abandoned: { ...NOTE, ...keep('times') },
  },
  liveDevices: {
    ...keep('reachable', 'since', 'failureReported', 'identityOk', 'failures'),
    ...text('device'),
    lastError: CODED,
    readings: [OUTLET_READING],
    highPower: [keep('since', 'reported')],
    faults: [{ ...keep('code'), ...text('sentence', 'remedy') }],
  },
  liveRound: {
    ...keep('key', 'round', 'at', 'startedAt', 'graceFrom', 'lastTickAt', 'referencesAnswer', 'isolatedSince'),
    ...keep('routingInDoubtAt', 'storeOk', 'stopping', 'hasUnreadBreadcrumbs'),
    ...text('failedReferenceCarrier', 'brokenProbes'),
    storms: ['keep'],
    stormCanary: { ...keep('at'), ...text('host') },
    pair: PAIR,
  },
  feeds: { ...FEEDS, ...keep('key') },
  liveUps: {
    ...keep('silentSince', 'reportedProblems'),
    ...text('unit'),
    reading: UPS_READING,
    heard: UPS_READING,
    discharging: keep('at', 'chargePercent'),
  },
  powerSites: {
    ...keep('at', 'trusted', 'ceph'),
    ...text('cluster', 'qdeviceNode', 'cephFlags', 'cephTroubles'),
    nodes: { ...keep('online', 'votes', 'wakeable'), node: 'host', host: 'host' },
    guests: PLAN_GUEST,
    lastRunning: PLAN_GUEST,
    ha: { ...keep('quiet', 'disarmed', 'way'), ...text('holding', 'why', 'busy'), services: HA_SERVICES },
    quorum: keep('present', 'needed', 'qdeviceVotes'),
    lacks: { ...keep('for'), ...text('sentence') },
    replication: { ...keep('lastSyncMs', 'failing'), ...text('job', 'node') },
  },
}

export const STATE_FIELDS = {
  policy: POLICY,
  ...Object.fromEntries(Object.entries(ROWS).map(([name, row]) => [name, [row]])),
} as Record<keyof State, AnyRule>

const chooseChangeFields = ({ collection }: Change) => ({ collection: 'keep', key: 'text', value: ROWS[collection] })

const DEVICE_POLL = {
  ...CODED,
  ...keep('kind', 'coversAllOutlets'),
  ...text('device'),
  identity: IDENTITY,
  readings: [OUTLET_READING],
} as const satisfies Rule<DevicePoll>

/** The inputs of updates are left out, because they list the packages of a host and do not decide about its power. */
export const INPUT_FIELDS: { readonly [Kind in Input['kind']]: Rule<Extract<Input, { kind: Kind }>> } = {
  started: { ...keep('kind'), ...text('stateLossReason'), breadcrumbs: BREADCRUMB, unreadBreadcrumbs: keep('lastId') },
  'marks-found': { ...keep('kind'), breadcrumbs: BREADCRUMB },
  configured: { ...keep('kind'), ...text('readdressedHosts'), policy: POLICY },
  round: { ...keep('kind', 'round'), evidence: EVIDENCE },
  probed: { ...keep('kind'), evidence: EVIDENCE },
  'device-read': DEVICE_POLL,
  'device-failed': DEVICE_POLL,
  'devices-looked-at': { ...keep('kind'), devicePolls: DEVICE_POLL },
  'command-result': {
    ...keep('kind'),
    ...text('command'),
    result: { ...CODED, ...keep('outcome'), reading: OUTLET_READING, identity: IDENTITY },
  },
  operator: {
    ...keep('kind'),
    order: {
      ...keep('order', 'goal', 'protected', 'verify', 'holdMs', 'untilMs', 'forMs'),
      ...text('by', 'target', 'reason', 'host', 'device'),
    },
  },
  fed: { ...keep('kind'), feeds: FEEDS },
  'ups-read': { ...keep('kind'), readings: UPS_READING },
  'logins-tested': { ...keep('kind'), failures: ['text'] },
  'power-site': { ...keep('kind'), site: ROWS.powerSites },
  'action-result': { ...keep('kind'), ...text('action'), result: { ...CODED, ...keep('outcome') } },
  'update-order': 'omit',
  'update-observation': 'omit',
  'rescue-read': { ...keep('kind', 'isMissing'), ...text('host') },
  'timer-read': { ...keep('kind'), ...text('host'), timer: TIMER },
  store: { ...keep('kind', 'ok'), ...text('sentence') },
  noted: { ...keep('kind', 'code', 'severity'), ...text('sentence', 'host', 'guest'), facts: EVENT_FACTS },
  observed: { ...keep('kind', 'name', 'holds'), ...text('subject', 'sentence'), labels: ['text'], facts: ALERT_FACTS },
  'service-changes': { ...keep('kind'), changes: chooseChangeFields },
  pair: {
    ...keep('kind', 'wasStalled'),
    ...text('uncertaintyReason'),
    pair: PAIR,
    rows: chooseChangeFields,
    takeover: { ...keep('leaseMs'), ...text('name', 'from'), breadcrumbs: BREADCRUMB },
  },
  stopping: keep('kind'),
  wake: keep('kind'),
}

export const chooseInputFields = ({ kind }: Input): AnyRule => INPUT_FIELDS[kind] ?? 'omit'

// The fields of the state and of the inputs that a support file may contain. If the compiler has sent you here, add your
// new field: `StringRule` and `Rule` describe the choices. Use `text` or `omit` only if no decision reads its content.

import { isCephHealthCause } from '../cluster/storage-problems.ts'
import type { ActionAttempt } from '../state/features/cluster-actions.ts'
import type { Provider } from '../state/features/dependencies.ts'
import type { Evidence } from '../state/features/evidence.ts'
import type { RecordedReset } from '../state/features/guests.ts'
import type { TimedOutletReading } from '../state/features/power.ts'
import type { UpsReading } from '../state/features/ups-observation.ts'
import type { Policy } from '../state/policy.ts'
import type { Change, ClusterFeeds, Collections, DevicePoll, EventFacts, Input, State } from '../state/types.ts'
import { type AnyRule, codeIf, codes, keep, keys, type Rule, text } from './field-rules.ts'

export const PROBE = codeIf(/^(?:icmp|tcp|https?)(?::\d{1,5})?$/)
export const STAGE_NAME = codeIf(/^last$/)
const AUTHOR = codeIf(/^(?:recovery|ups|update)$/, 'user')
const GUEST_LOCK = codeIf(/^(?:backup|clone|create|migrate|rollback|snapshot|suspending|suspended)$/)
const CEPH_FLAG = codeIf(/^(?:pause(?:rd|wr)?|no(?:out|down|backfill|rebalance|recover))$/)
const UPS_STATUS = codeIf(/^(?:OL|OB|LB|HB|RB|CHRG|DISCHRG|BYPASS|CAL|OFF|OVER|TRIM|BOOST|FSD|ALARM|TEST|ACFAIL)$/)
const chooseCauseRule = (cause: string) => (/^[A-Z_]+$/.test(cause) && isCephHealthCause(cause) ? 'code' : 'storage')
const ALERT_LABELS = {
  ...keys('host', 'cluster', 'node', 'guest', 'device', 'outlet', 'ups', 'storage', 'channel'),
  alertname: 'alert',
  severity: codeIf(/^(?:info|warning|critical)$/),
  source: codeIf(/^proxmox-watchdog$/),
}

const CODED = { ...codes('code'), ...text('sentence') }
const HOLD = { ...CODED, ...keep('lasting') }
const NOTE = { ...keep('at'), ...text('sentence') }
const OUTLET = { device: 'device', outlet: 'key' } as const
const IDENTITY = { deviceId: 'serial', model: 'model' } as const
const HA_SERVICES = { sid: 'key', request: codeIf(/^(?:started|stopped|enabled|disabled|ignored)$/) } as const
const TIMER = { ...keep('state'), ...text('name', 'problem'), proof: keep('atMs', 'resetMs') }
const CLEAN_STOP = {
  ...keep('kind', 'at', 'isGuess', 'isAssumed', 'isFromJournal', 'isWithoutUpsmon', 'stoppingAt', 'utcOffsetMs'),
  ...text('guests'),
}
const HOST_STOP = { ...CLEAN_STOP, ...keep('by', 'isReported', 'releasedAt', 'repliedAt', 'hasRejoined') }
const RECOVERY_TIMES = keep('noticeMs', 'bootMs', 'readyMs', 'downMs', 'drainMs', 'returnMs')
const PHRASE = { ...codes('order'), ...keys('target'), ...text('text', 'lead', 'onPage', 'guestTitle') }
const WORDS = (phrase: unknown) => (typeof phrase === 'string' ? 'text' : PHRASE)
const PRESENT = { remarks: WORDS, firstStep: WORDS }
const NAMING = { ...text('guestTitle', 'partTitle'), ...keep('isFull') }
const ALERT_FACTS = {
  ...NAMING,
  ...keys('hosts'),
  sharedSentence: WORDS,
  ...keep('forMs', 'orderFailedMs'),
  firstStep: WORDS,
  details: WORDS,
  serial: 'serial',
  smartdMessages: 'omit',
  occurrenceId: 'omit',
  applicationIds: 'omit',
  ...keep('outageMs', 'isAsleep', 'isDisruptive', 'freeRatio', 'failedMembers'),
  ...keep('isIntended', 'relapsedMs', 'isInBackup', 'hang'),
  applicationNames: 'omit',
  extent: 'omit',
  firstDisk: 'omit',
} as const
const STAGE = {
  ...keep('afterMs', 'chargeBelowPercent', 'runtimeBelowMs'),
  ...keys('hosts'),
  shedTags: 'tag',
  name: STAGE_NAME,
} as const
const UPS_HOST = {
  ...keep('onBatteryWhen', 'shutdownBy', 'hasOwnSsh', 'startBy', 'hasOwnStartBy'),
  ...keys('host', 'units', 'mac'),
}
const MAC_ADDRESSES = { ...keep('hasWoken', 'hasFailed'), ...keys('learned', 'proxmox'), address: 'name' } as const
const WITNESS = { ...keys('guest'), ...text('title'), address: 'omit', web: 'omit' } as const
const START_RESULT = keep('at', 'startedBy', 'failed')
const ATTEMPT = {
  ...keep('attempts', 'askedAt', 'lostAt', 'taken', 'nextAt'),
  ...codes('actionId'),
  ...text('lastError'),
} satisfies Rule<ActionAttempt>
const PAIR = {
  ...keep('role'),
  ...keys('observers', 'olderInstances'),
  ...text('refusal'),
  policy: keep('witnesses', 'aloneForMs', 'whenAlone'),
  vantages: [[keep('verdict', 'answerMs', 'loss')]],
  aloneSince: ['keep'],
  otherPlaces: { ...keys('host', 'cluster', 'guest'), ...keep('needsHostedStorage') },
} as const
const BREADCRUMB = {
  ...OUTLET,
  ...keep('offAt', 'holdMs'),
  ...codes('operation'),
  ...keys('target'),
  ...text('reason'),
  deviceId: 'serial',
} as const
const PLAN_GUEST = {
  ...keep('running', 'onboot', 'order', 'upMs', 'downMs', 'ha', 'haError', 'locked'),
  ...keys('guest', 'node'),
  tags: 'tag',
  lock: GUEST_LOCK,
  name: 'guest',
  storages: 'storage',
  missingStorage: 'storage',
  unreadiness: { ...HOLD, ...keep('patienceMs') },
  ...keys('rivals'),
  ...keep('isKeptOff', 'isDoubtful'),
  stopRequest: keep('at', 'endedAt', 'origin', 'isToHa'),
  shutdownTask: keep('startS', 'endS'),
} as const

const GAUGE_READING = keep('afterMs', 'chargePercent', 'runtimeMs')

/** An update recognizes the action that it has sent by these fields. */
export const ACTION_KEY = {
  ...keep('do', 'enable', 'seconds', 'pulse', 'method', 'set', 'flags', 'force'),
  ...keys('host', 'node', 'guest', 'target', 'kernel', 'fallback'),
  services: HA_SERVICES,
}

export const EVENT_FACTS: Rule<EventFacts> = {
  ...keep('plannedAs', 'mode', 'loss', 'isOrdered', 'isRepeated', 'hasGuestReply'),
  ...codes('action'),
  ...keys('guest', 'guestHost', 'ups'),
  ...text('basis'),
  spared: 'name',
  absence: keep('fromMs', 'untilMs', 'cause'),
}

const EVIDENCE: Rule<Evidence> = {
  ...keep('round', 'says', 'proves', 'sentAt', 'receivedAt', 'noSuchName'),
  ...keys('host'),
  ...text('detail'),
  vantage: codeIf(/^here$/),
  channel: PROBE,
  guests: text('replied'),
}

const OUTLET_READING: Rule<TimedOutletReading> = {
  ...keep('state', 'watts', 'onForMs', 'restorePolicy', 'timer', 'at'),
  alias: 'alias',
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
  ...keep('watts', 'nominalWatts', 'inputVolts', 'hasLogin', 'loginCount', 'otherClientCount', 'offDelayMs'),
  ...codes('nutVersion'),
  ...keys('ups'),
  ...text('alarm', 'testFailed', 'loginRefused', 'sentence'),
  status: UPS_STATUS,
  model: 'model',
  serial: 'serial',
}

const PROVIDER: Rule<Provider> = {
  ...keep('knownBy'),
  ...keys('host', 'cluster', 'node'),
  guest: {
    ...keep('vmid', 'isStopped', 'isManagedByHa', 'hasRun', 'isAddressConfigured', 'replacedS'),
    id: 'key',
    name: 'guest',
    storages: 'storage',
  },
}

const POLICY: Rule<Policy> = {
  ...keep('mode', 'intervalMs', 'failureThreshold', 'offHoldMs', 'firstOffHoldMs', 'bootGraceMs', 'startupGraceMs'),
  ...keep('maxCyclesPerOutage', 'maxCyclesPerDay', 'clearAfterHealthyMs', 'cycleSpacingMs', 'onWedged'),
  ...keep('acceptSelfCut', 'heldAlertAfterMs', 'standbyWatts', 'stormCanaryAfterMs', 'deviceCheckMs'),
  guests: keep('restart', 'startMissed'),
  ...keep('wakeAfterBlackout', 'startFailedServices', 'offLeavesWithinMs', 'lacksSudo'),
  variables: { ...keep('hasFile'), ...codes('names') },
  disabledAlerts: 'alert',
  hosts: {
    ...keep('runsHere', 'mayBeOff', 'rescueWaitMs', 'offHoldMs', 'bootGraceMs', 'onWedged'),
    ...keep('retriesServices', 'mayRetryServices'),
    name: 'host',
    node: 'host',
    cluster: 'cluster',
    address: 'name',
    mappingHash: 'key',
    channels: { name: PROBE, proves: 'keep' },
    levels: OUTLET,
    wakeOnLan: { ...keep('port'), ...keys('mac', 'broadcast') },
  },
  references: { ...keep('standsIn'), channels: PROBE, name: 'name', address: 'name' },
  devices: {
    name: 'device',
    driver: 'code',
    slowestCommandMs: 'keep',
    outlets: { ...keep('protected', 'maxWatts'), ...keys('outlet'), label: 'outlet' },
  },
  ups: {
    ...keep('stayUp', 'debounceMs', 'marginMs', 'guestDownMs', 'guestDeadlineMs', 'nodeDownMs', 'nodeDeadlineMs'),
    ...keep('haDeadlineMs', 'stableMs', 'returnChargePercent', 'firmwareWaitMs', 'bootPatienceMs', 'outletHoldMs'),
    ...keep('timing', 'stableWhenChargedMs'),
    units: { ...keep('deadMs', 'nominalWatts'), name: 'ups' },
    hosts: UPS_HOST,
    stages: STAGE,
  },
  updates: {
    ...keep('automatic', 'securityOnly', 'changedFiles', 'drain', 'localDisks', 'unmovableGuests', 'maxMemoryPercent'),
    ...keep('minChargePercent', 'twoNodes', 'onHungReboot', 'proveRecoveryAfterMs', 'waitDeadlineMs'),
    ...keep('migrationDeadlineMs', 'upgradeDeadlineMs', 'rebootDeadlineMs'),
    ...keys('hosts'),
    ...text('blockingAlerts'),
    shutDownTags: 'tag',
    timeZone: 'code',
    windows: { ...keep('opens', 'minutes'), ...text('text') },
    canary: { ...keep('pauseMs'), ...keys('host') },
  },
}

const FEEDS = {
  ...keys('peersConfigured'),
  peersAsked: ['keep'],
  loginFailures: ['text'],
  peers: [
    {
      ...keep('at', 'quorate', 'isHaStuck', 'isHaUnused', 'storageTroubleSince', 'size'),
      ...keys('nodes', 'ownNodeWithoutHost', 'formerNodes', 'members', 'fencedNodes', 'selfFencing'),
      ...text('viewsDisagree', 'haBusy'),
      ...keys('costsQuorum', 'crashedHosts', 'inMaintenance', 'watchdogHosts'),
      ...text('storageTrouble'),
      nodeNames: ['host'],
      unmatched: ['text'],
      storageTroubleCauses: chooseCauseRule,
      storageTroubleByHost: [chooseCauseRule],
      storageUses: { ...keep('at'), host: 'key', cause: chooseCauseRule },
      tasks: ['text'],
      cleanStops: [CLEAN_STOP],
      announcedStops: [CLEAN_STOP],
      boots: [keep('at', 'readAt', 'rebootBeganAt', 'followsShutdown')],
      words: [
        {
          ...keep('at', 'quorate'),
          ...keys('seenBy'),
          elsewhere: { ...keep('neededVotes'), ...keys('awayBefore'), hosts: ['keep'], others: ['keep'] },
        },
      ],
    },
  ],
} as const satisfies Rule<ClusterFeeds>

const ROWS: { readonly [Name in keyof Collections]: Rule<Collections[Name][string]> } = {
  hosts: {
    ...keep(
      'cycleTimes',
      'successfulCycleTimes',
      'standbySince',
      'isSilenceWatched',
      'unwatchedSince',
      'repliesSince',
      'startingSince',
      'restartSeenAt',
      'bootGraceUntil',
      'backAt',
      'mappingVerifiedAt',
    ),
    ...keep('lacksNetworkRescue', 'awaitsConfiguration'),
    witnesses: { ...keep('confirmedAt'), ...keys('node'), list: WITNESS },
    ...keys('host', 'provenOutlets', 'loadTestedMapping'),
    ...text('mappingDoubt'),
    outage: {
      ...keep('startedAt', 'verdict', 'cycles', 'wouldCycles', 'wouldCycleAt', 'recoveredAt', 'relapsedAt'),
      ...keep('limitReported', 'isConfirmed', 'onAt', 'shortCutAt', 'hasStayedOff', 'noticeMs', 'firstWouldCycleAt'),
      ...codes('id'),
      ...keys('cycledBy'),
    },
    lastCut: { ...keep('at', 'plannedAs'), ...codes('operation') },
    lockout: NOTE,
    mappingSuspect: { ...NOTE, ...keep('isFromMeters') },
    stop: HOST_STOP,
    announcedStop: HOST_STOP,
    ...keep('rebootingSince'),
    waking: keep('since', 'purpose', 'after', 'begunBy', 'failed', 'firstSentAt', 'sentAt', 'lowestWatts', 'ranAt'),
    starts: { cut: START_RESULT, shutdown: START_RESULT },
    macs: MAC_ADDRESSES,
    proxmoxPortAddress: 'name',
    seenRunning: { bootId: 'id', lost: keep('with', 'at') },
    proofs: { ...RECOVERY_TIMES, ...keep('at', 'by'), ...keys('outlets') },
    timer: TIMER,
    draw: {
      ...keys('mappingHash'),
      ...keep('bootWatts'),
      running: keep('watts', 'at'),
      off: keep('watts', 'at', 'earlierWatts'),
    },
    verifying: {
      ...keep('stoppedResponding', 'offAt', 'onAt', 'since', 'until'),
      ...codes('operation'),
      ...keys('outlets'),
    },
  },
  requests: {
    ...keep('revision', 'purpose', 'goal', 'blocks', 'madeAt', 'overridesProtected', 'verifiesMapping', 'holdMs'),
    ...codes('id'),
    ...keep('runKind'),
    ...keys('target'),
    ...text('reason'),
    by: AUTHOR,
    until: (until) => (typeof until === 'string' ? 'keep' : keep('at', 'renewedAt', 'ttlMs')),
  },
  operations: {
    ...keep('kind', 'purpose', 'level', 'epoch', 'phase', 'createdAt', 'holdMs', 'allOffAt', 'mustBeOnBy'),
    ...keep('overridesProtected', 'verifiesMapping', 'stoppedResponding', 'mappingProbes', 'turningOnSince'),
    ...keep('onFailureReported', 'isBmcStart', 'watts', 'offWatts'),
    ...codes('id', 'outage'),
    ...keys('target', 'mappingHash', 'othersAlive', 'othersUnresponsive'),
    ...text('reason', 'evidence'),
    request: { ...keep('revision'), ...codes('id') },
    finalProbe: { ...keep('askedAt', 'answeredAt', 'alive', 'spent'), ...text('sentence') },
    aborted: CODED,
    outlets: {
      ...keep('step', 'identityOk', 'attempts', 'nextAt', 'deviceTimerAt', 'timerArmed', 'offMayLandUntil'),
      ...keep('offCommittedAt', 'offConfirmedAt', 'onSentAt', 'offTries'),
      ...codes('command'),
      ref: OUTLET,
      before: OUTLET_READING,
      last: OUTLET_READING,
      lastError: CODED,
    },
  },
  commands: {
    ...keep('outletIndex', 'op', 'attempt', 'epoch', 'sendBefore', 'armSeconds'),
    ...codes('id', 'operation'),
    ref: OUTLET,
  },
  pins: { ...IDENTITY, ...keep('at'), ...keys('device', 'outlets'), aliases: ['alias'], timerSurvivedOff: ['keep'] },
  outlets: {
    ...keep('manuallyOffSince', 'lastState', 'timerUntil'),
    ...keys('key'),
    ...text('tripped'),
    offOnPurpose: { ...keep('at'), ...codes('request'), ...keys('target'), by: AUTHOR },
  },
  alerts: {
    ...keep('state', 'since', 'overSince', 'flapping', 'resolvedAt'),
    key: 'alert',
    name: 'alert',
    subject: 'key',
    fired: { naming: NAMING, ...keep('startsMs'), ...text('summary'), fingerprint: 'id', labels: () => ALERT_LABELS },
    raised: { ...keep('holds'), sentence: WORDS, labels: () => ALERT_LABELS, facts: ALERT_FACTS, present: PRESENT },
  },
  upsUnits: {
    ...keep('supply', 'since', 'lastReplyAt', 'restoredAt', 'low', 'fsd', 'chargePercent', 'runtimeMs', 'tells'),
    ...keys('unit'),
    model: 'model',
    serial: 'serial',
    gap: keep('since', 'until'),
    unaidedReturn: keys('ownHosts'),
  },
  powerOutages: {
    ...keep('startedAt', 'phase', 'dryRun', 'loggedOutAt', 'mainsBackAt', 'returningAt', 'endedAt', 'relapses'),
    ...keep('notBackReported', 'unsavedReported', 'blindReported', 'hasFlapped', 'relapsedAt', 'hasBootedWithMains'),
    silence: keep('since', 'until'),
    ...keep('lastMainsBackAt'),
    ...codes('id'),
    urgent: { ...NOTE, ...keep('code') },
    timeline: NOTE,
    units: [
      {
        ...keep('onBatteryMs', 'earlierMs', 'unwatchedMs', 'confirmedAt', 'since', 'wattMs', 'meteredAt'),
        ...keep('lowestChargePercent', 'lowestRuntimeMs', 'unseen', 'shutdownMs', 'lowMarkMs'),
        gauge: {
          first: GAUGE_READING,
          latest: GAUGE_READING,
          rise: { ...keep('sinceMs'), lowest: GAUGE_READING },
          raisedTo: GAUGE_READING,
          peak: GAUGE_READING,
        },
        ...keys('unit'),
      },
    ],
    stages: {
      ...keep('postponedToMs', 'begunAt', 'lastOnBatteryAt', 'committedAt', 'finishedAt'),
      ...text('why', 'deferred'),
      spared: 'name',
      name: STAGE_NAME,
      plan: STAGE,
    },
    hosts: [
      {
        ...keep('stage', 'takesPercent', 'step', 'since', 'unseen', 'leftAlone', 'ready', 'staysUp', 'shutdownAt'),
        ...keep('offAt', 'lookedAt', 'startBegunAt', 'startMethodIndex', 'startMethodSince', 'switchedOnAt'),
        ...keep('rounds', 'cycles', 'onAt', 'lateReported'),
        ...keys('host', 'cluster', 'node'),
        hostPlan: UPS_HOST,
        attempt: ATTEMPT,
      },
    ],
    headroom: { ...keep('freeBytes'), ...keys('cluster', 'node', 'guests') },
    clusters: [
      {
        ...keep('ha', 'haMethod', 'haSince', 'haFollowedAt', 'ceph', 'cephFlags', 'lateReported'),
        ...keys('cluster', 'replicated'),
        haServices: HA_SERVICES,
        haAttempt: ATTEMPT,
        cephAttempt: ATTEMPT,
        replicationAttempt: ATTEMPT,
      },
    ],
    guests: [
      {
        ...keep('order', 'downMs', 'upMs', 'shed', 'ha', 'onboot', 'step', 'heldUp', 'isUnwanted'),
        ...keep('stopAskedAt', 'stoppedAt', 'startedAt'),
        ...text('mountWarning'),
        ...keys('cluster', 'guest', 'node', 'host'),
        name: 'guest',
        attempt: ATTEMPT,
      },
    ],
  },
  learnedTimes: { ...keep('tookMs', 'taskEndS'), ...keys('key') },
  updateRuns: {
    ...keep('startedAt', 'startedS', 'securityOnly', 'ignoresWindows', 'kind', 'drain', 'surveyed', 'turn'),
    ...codes('id'),
    by: AUTHOR,
    abortedBy: AUTHOR,
    lastAction: {
      ...ATTEMPT,
      ...keep('epoch', 'at'),
      ...codes('id'),
      ...keys('subject'),
      ...text('what'),
      key: 'action-key',
      result: { ...CODED, ...keep('outcome') },
    },
    waiting: { ...CODED, ...keep('since', 'briefSince') },
    paused: { ...NOTE, ...codes('code'), by: AUTHOR },
    ended: NOTE,
    hosts: {
      ...keep('step', 'since', 'startedAt', 'finishedAt', 'result', 'leftRunning', 'maintenance', 'noout', 'trial'),
      ...keep('hadFallback', 'upSinceStop', 'stoppedInService', 'testSkipped'),
      ...keys('host', 'cluster', 'storages', 'keptStopped', 'observedBootId', 'leftToHa', 'survivor'),
      ...text('notes'),
      work: { ...keep('at', 'packages', 'restartsCluster'), ...text('rebootReasons') },
      guests: {
        ...keep('handling', 'step', 'returns'),
        ...keys('guest', 'target'),
        ...text('sentence', 'mountWarning'),
        name: 'guest',
      },
      haRelease: { ...keep('method', 'mode', 'isUndoing'), services: HA_SERVICES },
      upgrade: keep('attempt', 'state', 'since', 'unreachableSince'),
      reboot: { ...keep('cycles'), ...keys('bootId', 'kernel') },
      uptimes: ['keep'],
      trouble: HOLD,
      proof: {
        ...keep('kind', 'expectedEndAt', 'acceptsRisk', 'evidence', 'overdueAt'),
        ...keys('outlets', 'mappingHash'),
        load: { ...keep('pulses'), samples: ['keep'] },
        cut: { ...keep('attempt', 'askedAt', 'epoch', 'hasBegun', 'offAt', 'onAt'), ...keys('node'), failure: CODED },
        times: RECOVERY_TIMES,
        outcome: { ...CODED, ...keep('ok', 'at') },
      },
    },
  },
  disarms: {
    ...keep('goal', 'permanent', 'mode', 'madeAt', 'forMs', 'rearmAt', 'acceptsQuorumLoss', 'mustRearmHa'),
    ...keep('muxModified', 'since', 'askedAt', 'settledAt'),
    ...keys('cluster', 'node'),
    ...text('reason', 'note'),
    by: AUTHOR,
  },
  guestRecords: {
    ...keep('resets', 'outageResets', 'resetOrderedAt', 'rebootsMs'),
    stopRequest: { ...keep('atS', 'isOrdered'), ...keys('process'), user: 'omit' },
    counts: keep('watchdog', 'probable', 'recovery'),
    last: keep('at', 'seenBy', 'unlogged'),
    signs: {
      ...keep('kinds', 'atS', 'resetCount', 'resetS', 'isOwnAddress', 'pausedS', 'countedFromS', 'owesApplication'),
      ...keys('address'),
    },
    outages: keep('startsMs', 'isOpen'),
    lines: 'omit',
    run: {
      ...keep('paused', 'needsResume', 'wasInterrupted', 'agentAnswered'),
      ...keys('process', 'bootId', 'answeredAt'),
    },
  },
  guestRepairs: {
    ...keep('lastAction', 'startedAt', 'mustEnable', 'isEnabling', 'wouldStart', 'wasRefused', 'orderedAt'),
    ...text('mountWarning'),
    ...keys('cluster', 'guest', 'node'),
    name: 'guest',
    loss: keep('cause', 'atS'),
    attempt: ATTEMPT,
    history: { ...keep('at', 'cause', 'lostS'), ...keys('node') },
    hold: HOLD,
  },
  guestApplications: {
    ...keep('mayRestart', 'chosenMs', 'restarts', 'rebootRequestedS'),
    applications: 'omit',
    address: 'omit',
    lostAddress: 'omit',
    absences: 'omit',
    stalls: 'omit',
    logins: 'omit',
    protocols: 'omit',
    mutePorts: 'omit',
    resolvingIds: 'omit',
    titleNames: 'omit',
    formerTitleNames: 'omit',
    lockedTitlePorts: 'omit',
    run: 'omit',
    down: 'omit',
    history: 'omit',
    restartedOutageMs: 'keep',
    restart: {
      ...keep('stage', 'at', 'announcedMs', 'outageMs', 'isOrdered', 'wasCancelled'),
      ...text('sentence'),
      overdueIds: 'omit',
      earlier: 'omit',
    },
  },
  serviceRepairs: { ...keep('startTimes', 'wouldStartAt'), ...keys('cluster', 'node', 'service'), attempt: ATTEMPT },
  dependencies: {
    ...keep('key'),
    ...keys('unmatchedRunsIn'),
    subnets: 'subnet',
    hostAddresses: ['key'],
    services: {
      ...keep('kind', 'isOnSite'),
      ...keys('name', 'cluster', 'addresses', 'hostNames', 'macs', 'unknownHosts', 'idleHosts'),
      providers: PROVIDER,
      uncheckedGuests: ['key'],
    },
    cephStorages: { ...keep('spareCount'), ...keys('cluster'), name: 'storage', providers: PROVIDER },
  },
  meta: {
    ...keep('key', 'epoch', 'nextId', 'rebootedAt', 'lastCycleEndedAt', 'awaitsConfiguration', 'reportDueMs'),
    ...keep('takeovers'),
    ...keys('successor'),
    ...text('forcedDryRun'),
    lastBootId: 'id',
    clusterSizes: ['keep'],
    toldRisks: ['keep'],
    clusterNodes: ['key'],
    firstScans: 'omit',
    inheritedPowerOns: [{ ...keep('until'), ...codes('operation') }],
  },
  liveHosts: {
    timedBoot: keep('since', 'after', 'watts'),
    ...keep('verdict', 'verdictSince', 'failures', 'unknownRounds', 'wedgedRounds', 'contradictedSince'),
    ...keep(
      'lastLifeAt',
      'lastUserlandLifeAt',
      'healthySince',
      'wasSeenUp',
      'returnedAt',
      'silentAfter',
      'kernelBackAt',
      'earlierWatts',
    ),
    ...keep('bootingSince', 'refusedSince', 'holdReported', 'isCutAnnounced'),
    ...keys('host'),
    latest: [EVIDENCE, PROBE],
    guestReply: { ...keep('missedRounds'), ...text('title') },
    refusals: { ...HOLD, ...keep('code') },
    abandoned: { ...NOTE, ...keep('times') },
  },
  liveDevices: {
    ...keep('reachable', 'since', 'failureReported', 'identityOk', 'failures'),
    ...keys('device'),
    hubHost: 'host',
    meterChanges: ['keep'],
    meterLog: 'omit',
    lastError: CODED,
    readings: [OUTLET_READING],
    highPower: [keep('since', 'reported')],
    faults: [{ ...keep('code'), ...text('sentence', 'remedy') }],
  },
  liveRound: {
    ...keep('key', 'round', 'at', 'startedAt', 'graceFrom', 'lastTickAt', 'referencesAnswer', 'isolatedSince'),
    ...keep('routingInDoubtAt', 'storeOk', 'stopping', 'hasUnreadBreadcrumbs'),
    ...keys('failedReferenceCarrier'),
    brokenProbes: PROBE,
    clockStep: keep('fromMs', 'byMs'),
    storms: ['keep'],
    stormCanary: { ...keep('at'), ...keys('host') },
    pair: PAIR,
  },
  feeds: { ...FEEDS, ...keep('key') },
  liveUps: {
    ...keep('silentSince', 'reportedProblems'),
    ...keys('unit'),
    reading: UPS_READING,
    heard: UPS_READING,
    discharging: keep('at', 'chargePercent'),
  },
  powerSites: {
    ...keep('at', 'trusted', 'ceph'),
    ...keys('cluster', 'qdeviceNode'),
    ...text('cephTroubles'),
    cephFlags: CEPH_FLAG,
    nodes: { ...keep('online', 'votes', 'wakeable', 'freeBytes'), node: 'host', host: 'host' },
    guests: PLAN_GUEST,
    lastRunning: PLAN_GUEST,
    ha: {
      ...keep('quiet', 'disarmed', 'way', 'moving'),
      ...keys('holding', 'unfenced'),
      failed: keys('sid', 'node'),
      ...text('why', 'busy'),
      services: HA_SERVICES,
    },
    quorum: keep('present', 'needed', 'qdeviceVotes'),
    lacks: { ...keep('for'), ...text('sentence') },
    replication: { ...keep('lastSyncMs', 'failing'), ...keys('job', 'node') },
  },
}

/** The rules for the keys of those collections that are not keyed by names. */
const ROW_KEYS: Partial<Record<keyof Collections, Rule<string>>> = {
  ...codes('requests', 'operations', 'commands', 'powerOutages', 'updateRuns'),
  ...codes('dependencies', 'meta', 'liveRound', 'feeds'),
  alerts: 'alert',
}

export const STATE_FIELDS = {
  policy: POLICY,
  ...Object.fromEntries(Object.entries(ROWS).map(([name, row]) => [name, [row, ROW_KEYS[name as keyof Collections]]])),
} as Record<keyof State, AnyRule>

const chooseChangeFields = ({ collection }: Change) => ({
  collection: 'keep',
  key: ROW_KEYS[collection] ?? 'key',
  value: ROWS[collection],
})

const DEVICE_POLL = {
  ...CODED,
  ...keep('kind', 'coversAllOutlets'),
  ...keys('device'),
  identity: IDENTITY,
  readings: [OUTLET_READING],
} as const satisfies Rule<DevicePoll>

const RESET: Rule<RecordedReset> = {
  ...codes('heldBy'),
  target: { ...keep('patching'), ...keys('node', 'host', 'guestHost') },
  evidence: {
    ...keep('isExcluded', 'now', 'mayRestart', 'recentRestarts', 'isOrdered', 'isInterrupted'),
    ...keep('isNameServer', 'isInternetAway'),
    applications: keep(
      'isDown',
      'isOverdue',
      'wasOverdue',
      'isLooping',
      'isCause',
      'isUncured',
      'isAnswering',
      'isEssential',
      'protocol',
      'redirectsTo',
      'isInGuest',
      'hasAnsweredInThisRun',
      'wasUnavailable',
      'isRefused',
    ),
    restart: keep('stage', 'at'),
    announcement: keep('sentMs', 'isAcknowledged', 'isMuted', 'isUnheard', 'heardForMs'),
    blocker: HOLD,
    stallCause: HOLD,
    policy: keep('afterMs', 'bootGraceMs', 'maxResetsPerOutage', 'maxResetsPerDay', 'clearAfterHealthyMs'),
    monitorState: {
      record: ROWS.guestRecords,
      observations: {
        ...keep('sampledAt', 'loggedResetAt', 'lastCheckedAt', 'lastAliveAt', 'inactiveSince', 'misses', 'agentLostAt'),
        ...keep('areProbesDown', 'healthySince', 'runningSince', 'inactivityExplainedAt'),
        ...keep('unresponsiveSince', 'silentSince', 'hasPendingChanges'),
        sample: {
          ...keep('vmid', 'uptimeS', 'activityBytes', 'faults'),
          ...keys('process'),
          state: codeIf(/^(?:running|guest-panicked|unresponsive)$/),
          lock: GUEST_LOCK,
        },
        wasRecoveryEnabled: 'omit',
        hangEndedAt: 'omit',
        reportDeferredAt: 'omit',
        faults: keep('count', 'changedAt'),
        restart: 'omit',
        rebootedAt: 'omit',
        boot: 'omit',
      },
    },
  },
}

/** The inputs of updates are left out, because they list the packages of a host and do not decide about its power. */
export const INPUT_FIELDS: { readonly [Kind in Input['kind']]: Rule<Extract<Input, { kind: Kind }>> } = {
  started: { ...keep('kind'), ...text('stateLossReason'), breadcrumbs: BREADCRUMB, unreadBreadcrumbs: keep('lastId') },
  'marks-found': { ...keep('kind'), breadcrumbs: BREADCRUMB },
  configured: { ...keep('kind'), ...keys('readdressedHosts'), policy: POLICY },
  round: { ...keep('kind', 'round'), evidence: EVIDENCE },
  probed: { ...keep('kind'), evidence: EVIDENCE },
  'device-read': DEVICE_POLL,
  'device-failed': DEVICE_POLL,
  'devices-looked-at': { ...keep('kind'), devicePolls: DEVICE_POLL },
  'command-result': {
    ...keep('kind'),
    ...codes('command'),
    result: { ...CODED, ...keep('outcome'), reading: OUTLET_READING, identity: IDENTITY },
  },
  operator: {
    ...keep('kind'),
    order: {
      ...keep('order', 'goal', 'protected', 'verify', 'holdMs', 'untilMs', 'forMs'),
      ...keys('target', 'host', 'device'),
      ...text('reason'),
      by: AUTHOR,
    },
  },
  fed: { ...keep('kind'), feeds: FEEDS },
  'ups-read': { ...keep('kind'), readings: UPS_READING },
  'logins-tested': { ...keep('kind'), failures: ['text'] },
  'power-site': { ...keep('kind'), site: ROWS.powerSites },
  'action-result': { ...keep('kind'), ...codes('action'), result: { ...CODED, ...keep('outcome') } },
  'services-failed': {
    ...keep('kind'),
    ...keys('cluster'),
    services: { ...keep('isInCluster'), ...keys('node', 'service') },
  },
  'guests-lost': {
    ...keep('kind'),
    lost: {
      ...keys('cluster'),
      oomKills: { ...keep('at'), ...keys('guest', 'node') },
      guests: {
        ...keep('ha', 'isPaused', 'order', 'upMs', 'running', 'patching', 'isConfirmed', 'haReadAt'),
        ...keys('guest', 'node', 'host', 'guestHost', 'rivals'),
        name: 'guest',
        lock: GUEST_LOCK,
        missingStorage: 'storage',
        haState: codeIf(/^(?:started|stopped|disabled|error)$/),
        haRequest: HA_SERVICES.request,
        loss: keep('cause', 'atS', 'isOld', 'hadStorageFault'),
        obstacle: HOLD,
        unreadiness: HOLD,
        ...text('mountWarning'),
        objection: HOLD,
      },
    },
  },
  'guest-repair-order': { ...keep('kind'), ...keys('cluster', 'guest', 'node'), name: 'guest' },
  'update-order': 'omit',
  'update-observation': 'omit',
  'macs-read': { ...keep('kind'), hosts: { ...keys('host'), macs: MAC_ADDRESSES } },
  'witnesses-found': { ...keep('kind'), ...keys('host', 'node'), list: WITNESS },
  'rescue-read': { ...keep('kind', 'isMissing'), ...keys('host') },
  'timer-read': { ...keep('kind'), ...keys('host'), timer: TIMER },
  store: { ...keep('kind', 'ok'), ...text('sentence') },
  noted: {
    ...keep('kind', 'code', 'severity'),
    ...keys('host', 'guest'),
    ...text('sentence'),
    facts: EVENT_FACTS,
    reset: RESET,
  },
  observed: {
    ...keep('kind', 'name', 'holds'),
    ...keys('subject'),
    sentence: WORDS,
    labels: () => ALERT_LABELS,
    facts: ALERT_FACTS,
    present: PRESENT,
  },
  'service-changes': { ...keep('kind'), changes: chooseChangeFields },
  pair: {
    ...keep('kind', 'wasStalled'),
    ...text('uncertaintyReason'),
    pair: PAIR,
    rows: chooseChangeFields,
    takeover: { ...keep('leaseMs'), ...keys('name', 'from'), breadcrumbs: BREADCRUMB },
  },
  stopping: keep('kind'),
  'cut-announced': { ...keep('kind'), ...codes('operation') },
  wake: keep('kind'),
}

export const chooseInputFields = ({ kind }: Input): AnyRule => INPUT_FIELDS[kind] ?? 'omit'

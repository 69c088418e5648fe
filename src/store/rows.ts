import { z } from 'zod'
import {
  APPLICATION_PROTOCOLS,
  PERIOD_STATES,
  RESTART_STAGES,
  RING_CHOICES,
} from '../core/state/features/applications.ts'
import { REQUEST_PURPOSES } from '../core/state/features/power.ts'
import { START_PURPOSES } from '../core/state/features/starts.ts'
import { HOST_STEPS, RUN_KINDS } from '../core/state/features/updates.ts'
import type { DurableCollectionName, DurableCollections } from '../core/state/types.ts'
import { wordsSchema } from './words-schema.ts'

/**
 * These schemas check the fields of persistent rows that the core relies on. They are loose on purpose, so unknown
 * fields are preserved.
 */
const timestampSchema = z.looseObject({ wallMs: z.number(), bootId: z.string(), monoMs: z.number() })
const timestampedMessageSchema = z.looseObject({ at: timestampSchema, sentence: z.string() })
const failureSchema = z.looseObject({ code: z.string(), sentence: z.string() })
const outletRefSchema = z.looseObject({ device: z.string(), outlet: z.string() })
const readingSchema = z.looseObject({ state: z.enum(['on', 'off', 'unknown']), at: timestampSchema })

const stopSchema = z.looseObject({
  kind: z.string(),
  by: z.string(),
  at: timestampSchema,
  stoppingAt: timestampSchema.optional(),
  repliedAt: timestampSchema.optional(),
})
const drawSchema = z.looseObject({ watts: z.number(), at: timestampSchema })

const hostRowSchema = z.looseObject({
  host: z.string(),
  outage: z
    .looseObject({
      id: z.string(),
      startedAt: timestampSchema,
      verdict: z.enum(['up', 'wedged', 'down', 'unknown']),
      cycles: z.number(),
      wouldCycles: z.number(),
      wouldCycleAt: timestampSchema.optional(),
      recoveredAt: timestampSchema.optional(),
      relapsedAt: timestampSchema.optional(),
      cycledBy: z.array(z.string()).readonly().optional(),
      onAt: timestampSchema.optional(),
      shortCutAt: timestampSchema.optional(),
    })
    .optional(),
  lockout: timestampedMessageSchema.optional(),
  cycleTimes: z.array(timestampSchema).readonly(),
  successfulCycleTimes: z.array(timestampSchema).readonly().optional(),
  lastCut: z.looseObject({ at: timestampSchema, operation: z.string() }).optional(),
  stop: stopSchema.optional(),
  announcedStop: stopSchema.optional(),
  rebootingSince: timestampSchema.optional(),
  unwatchedSince: timestampSchema.optional(),
  repliesSince: timestampSchema.optional(),
  standbySince: timestampSchema.optional(),
  draw: z.looseObject({ mappingHash: z.string(), running: drawSchema, off: drawSchema.optional() }).optional(),
  startingSince: timestampSchema.optional(),
  bootGraceUntil: timestampSchema.optional(),
  restartSeenAt: timestampSchema.optional(),
  backAt: timestampSchema.optional(),
  waking: z
    .looseObject({
      since: timestampSchema,
      purpose: z.enum(START_PURPOSES),
      ranAt: timestampSchema.optional(),
      firstSentAt: timestampSchema.optional(),
      sentAt: timestampSchema.optional(),
    })
    .optional(),
  starts: z
    .record(z.string(), z.looseObject({ at: timestampSchema, failed: z.array(z.string()).readonly() }))
    .optional(),
  macs: z
    .looseObject({ address: z.string(), learned: z.string().optional(), proxmox: z.string().optional() })
    .optional(),
  seenRunning: z
    .looseObject({ bootId: z.string(), lost: z.looseObject({ at: timestampSchema }).optional() })
    .optional(),
  witnesses: z
    .looseObject({
      node: z.string(),
      list: z.array(z.looseObject({ guest: z.string(), title: z.string(), address: z.string() })).readonly(),
      confirmedAt: timestampSchema,
    })
    .optional(),
  mappingSuspect: timestampedMessageSchema.extend({ isFromMeters: z.literal(true).optional() }).optional(),
  mappingVerifiedAt: timestampSchema.optional(),
  provenOutlets: z.array(z.string()).readonly().optional(),
  proofs: z
    .array(z.looseObject({ at: timestampSchema, outlets: z.array(z.string()).readonly() }))
    .readonly()
    .optional(),
  verifying: z
    .looseObject({
      operation: z.string(),
      outlets: z.array(z.string()).readonly(),
      stoppedResponding: z.boolean(),
      offAt: timestampSchema.optional(),
      onAt: timestampSchema.optional(),
      until: timestampSchema,
    })
    .optional(),
})

const requestExpirySchema = z.union([
  z.looseObject({ at: timestampSchema }),
  z.looseObject({ renewedAt: timestampSchema, ttlMs: z.number() }),
  z.literal('release'),
])

const requestRowSchema = z.looseObject({
  id: z.string(),
  revision: z.number(),
  target: z.string(),
  purpose: z.enum(REQUEST_PURPOSES),
  by: z.string(),
  reason: z.string(),
  goal: z.enum(['on', 'off', 'cycle', 'hands-off']),
  blocks: z.array(z.enum(REQUEST_PURPOSES)).readonly(),
  until: requestExpirySchema,
  madeAt: timestampSchema,
  holdMs: z.number().optional(),
})

const outletStepSchema = z.looseObject({
  ref: outletRefSchema,
  before: readingSchema.optional(),
  last: readingSchema.optional(),
  step: z.enum(['planned', 'arming', 'turning-off', 'off', 'turning-on', 'settling', 'on']),
  attempts: z.number(),
  nextAt: timestampSchema.optional(),
  deviceTimerAt: timestampSchema.optional(),
  offMayLandUntil: timestampSchema.optional(),
  offCommittedAt: timestampSchema.optional(),
  offConfirmedAt: timestampSchema.optional(),
  onSentAt: timestampSchema.optional(),
  command: z.string().optional(),
  lastError: failureSchema.optional(),
})

const operationRowSchema = z.looseObject({
  id: z.string(),
  target: z.string(),
  kind: z.enum(['cycle', 'off', 'on']),
  purpose: z.enum(REQUEST_PURPOSES),
  reason: z.string(),
  level: z.number(),
  epoch: z.number(),
  request: z.looseObject({ id: z.string(), revision: z.number() }),
  mappingHash: z.string(),
  outlets: z.array(outletStepSchema).readonly(),
  evidence: z.array(z.string()).readonly(),
  phase: z.enum(['checking', 'all-off', 'holding', 'all-on', 'stuck']),
  createdAt: timestampSchema,
  holdMs: z.number(),
  allOffAt: timestampSchema.optional(),
  mustBeOnBy: timestampSchema.optional(),
  finalProbe: z.looseObject({ askedAt: timestampSchema, answeredAt: timestampSchema.optional() }).optional(),
  aborted: failureSchema.optional(),
  othersAlive: z.array(z.string()).readonly().optional(),
  othersUnresponsive: z.array(z.string()).readonly().optional(),
  turningOnSince: timestampSchema.optional(),
})

const commandRowSchema = z.looseObject({
  id: z.string(),
  operation: z.string(),
  outletIndex: z.number(),
  ref: outletRefSchema,
  op: z.enum(['identify', 'read', 'arm', 'disarm', 'off', 'on']),
  attempt: z.number(),
  epoch: z.number(),
  sendBefore: timestampSchema,
  armSeconds: z.number().optional(),
})

const pinnedDeviceRowSchema = z.looseObject({
  device: z.string(),
  deviceId: z.string(),
  model: z.string(),
  at: timestampSchema,
  aliases: z.record(z.string(), z.string()).readonly(),
  outlets: z.array(z.string()).readonly().optional(),
  timerSurvivedOff: z.record(z.string(), z.boolean()).readonly().optional(),
})

const outletRowSchema = z.looseObject({
  key: z.string(),
  manuallyOffSince: timestampSchema.optional(),
  tripped: z.string().optional(),
  offOnPurpose: z.looseObject({ by: z.string(), at: timestampSchema }).optional(),
  lastState: z.enum(['on', 'off', 'unknown']).optional(),
})

const alertRowSchema = z.looseObject({
  key: z.string(),
  name: z.string(),
  subject: z.string(),
  state: z.enum(['pending', 'firing', 'quiet']),
  since: timestampSchema,
  overSince: timestampSchema.optional(),
  fired: z
    .looseObject({
      labels: z.record(z.string(), z.string()).readonly(),
      fingerprint: z.string(),
      summary: z.string(),
      startsMs: z.number(),
    })
    .optional(),
  flapping: z.boolean().optional(),
  resolvedAt: z.array(timestampSchema).readonly().optional(),
  raised: z
    .looseObject({ holds: z.boolean(), sentence: wordsSchema, labels: z.record(z.string(), z.string()).optional() })
    .optional(),
})

const retryStateSchema = z.looseObject({
  attempts: z.number(),
  askedAt: timestampSchema.optional(),
  lostAt: timestampSchema.optional(),
  nextAt: timestampSchema.optional(),
})

const upsUnitRowSchema = z.looseObject({
  unit: z.string(),
  supply: z.enum(['mains', 'battery', 'unknown']),
  since: timestampSchema,
  lastReplyAt: timestampSchema,
  restoredAt: timestampSchema.optional(),
  gap: z.looseObject({ since: timestampSchema, until: timestampSchema }).optional(),
  low: z.boolean(),
  fsd: z.enum(['none', 'latched', 'ordered']),
  chargePercent: z.number().optional(),
  runtimeMs: z.number().optional(),
  unaidedReturn: z.looseObject({ ownHosts: z.array(z.string()).readonly() }).optional(),
})

const powerOutageRowSchema = z.looseObject({
  id: z.string(),
  startedAt: timestampSchema,
  phase: z.enum(['on-battery', 'returning', 'over']),
  dryRun: z.boolean(),
  urgent: z.looseObject({ at: timestampSchema, sentence: z.string() }).optional(),
  mainsBackAt: timestampSchema.optional(),
  lastMainsBackAt: timestampSchema.optional(),
  returningAt: timestampSchema.optional(),
  endedAt: timestampSchema.optional(),
  relapses: z.number(),
  units: z.record(z.string(), z.looseObject({ unit: z.string(), onBatteryMs: z.number(), wattMs: z.number() })),
  stages: z
    .array(
      z.looseObject({
        name: z.string(),
        plan: z.looseObject({
          name: z.string(),
          shedTags: z.array(z.string()).readonly(),
          hosts: z.array(z.string()).readonly(),
        }),
        postponedToMs: z.number().optional(),
        begunAt: timestampSchema.optional(),
        committedAt: timestampSchema.optional(),
      }),
    )
    .readonly(),
  hosts: z.record(
    z.string(),
    z.looseObject({
      host: z.string(),
      cluster: z.string(),
      node: z.string(),
      hostPlan: z.looseObject({
        host: z.string(),
        units: z.array(z.string()).readonly(),
        onBatteryWhen: z.enum(['any', 'all']),
        shutdownBy: z.array(z.enum(['api', 'ssh'])).readonly(),
        startBy: z.array(z.enum(['firmware', 'wake', 'outlet'])).readonly(),
      }),
      stage: z.number(),
      step: z.enum(['running', 'preparing', 'stopping-guests', 'shutting-down', 'off', 'not-off', 'starting', 'on']),
      since: timestampSchema,
      attempt: retryStateSchema,
    }),
  ),
  clusters: z.record(
    z.string(),
    z.looseObject({
      cluster: z.string(),
      ha: z.enum(['armed', 'quieting', 'quiet', 'free', 'refused', 'arming', 'rearmed']),
      haServices: z.array(z.looseObject({ sid: z.string(), request: z.string() })).readonly(),
      haAttempt: retryStateSchema,
      ceph: z.enum(['clear', 'setting', 'set', 'clearing']),
      cephAttempt: retryStateSchema,
      replicated: z.array(z.string()).readonly(),
      replicationAttempt: retryStateSchema,
    }),
  ),
  guests: z.record(
    z.string(),
    z.looseObject({
      cluster: z.string(),
      guest: z.string(),
      node: z.string(),
      downMs: z.number(),
      upMs: z.number(),
      onboot: z.boolean(),
      step: z.enum(['to-stop', 'stopping', 'stopped', 'left', 'to-start', 'starting', 'running', 'given-up']),
      attempt: retryStateSchema,
    }),
  ),
  timeline: z.array(timestampedMessageSchema).readonly(),
})

const measuredDurationsRowSchema = z.looseObject({ key: z.string(), tookMs: z.array(z.number()).readonly() })

const stringListSchema = z.array(z.string()).readonly()

const hostUpdateSchema = z.looseObject({
  host: z.string(),
  cluster: z.string(),
  step: z.enum(HOST_STEPS),
  since: timestampSchema,
  work: z.looseObject({ at: timestampSchema, packages: z.number(), rebootReasons: stringListSchema }).optional(),
  upgrade: z.looseObject({ attempt: z.number(), since: timestampSchema }).optional(),
  proof: z
    .looseObject({
      outlets: stringListSchema,
      expectedEndAt: timestampSchema,
      times: z.looseObject({}),
      load: z.looseObject({ samples: z.array(z.record(z.string(), z.number())).readonly() }).optional(),
      cut: z.looseObject({ askedAt: timestampSchema, epoch: z.number() }).optional(),
    })
    .optional(),
  storages: stringListSchema,
  guests: z.array(z.looseObject({ guest: z.string(), name: z.string(), returns: z.number() })).readonly(),
  notes: stringListSchema,
})

const updateRunRowSchema = z.looseObject({
  id: z.string(),
  kind: z.enum(RUN_KINDS),
  startedAt: timestampSchema,
  turn: z.number(),
  hosts: z.array(hostUpdateSchema).readonly(),
  lastAction: z.looseObject({ id: z.string(), attempts: z.number(), at: timestampSchema }).optional(),
  paused: timestampedMessageSchema.optional(),
  ended: timestampedMessageSchema.optional(),
})

const disarmRowSchema = z
  .looseObject({
    cluster: z.string(),
    node: z.string(),
    goal: z.enum(['disarmed', 'armed']),
    permanent: z.boolean(),
    mode: z.enum(['freeze', 'ignore']),
    madeAt: timestampSchema,
    forMs: z.number().optional(),
    rearmAt: timestampSchema.optional(),
    mustRearmHa: z.boolean(),
    muxModified: z.boolean(),
    since: timestampSchema,
    askedAt: timestampSchema.optional(),
    settledAt: timestampSchema.optional(),
    note: z.string(),
  })
  .refine((row) => row.permanent || row.goal === 'armed' || (row.rearmAt !== undefined && row.forMs !== undefined), {
    message: 'a temporary disarm has no deadline',
  })

const guestRowSchema = z.looseObject({
  counts: z.looseObject({ watchdog: z.number(), probable: z.number(), recovery: z.number() }),
  last: z.looseObject({ at: timestampSchema, seenBy: stringListSchema, unlogged: z.number() }).optional(),
  lines: stringListSchema,
  resets: z.array(timestampSchema).readonly(),
  outageResets: z.number(),
  rebootsMs: z.array(z.number()).readonly().optional(),
  run: z.looseObject({ answeredAt: stringListSchema.optional() }),
  signs: z.looseObject({ kinds: stringListSchema, atS: z.number(), resetCount: z.number() }).optional(),
})

const providerSchema = z.looseObject({
  guest: z.looseObject({ id: z.string(), vmid: z.number(), storages: stringListSchema }).optional(),
})

const serviceSchema = z.looseObject({
  kind: z.string(),
  name: z.string(),
  addresses: stringListSchema,
  providers: z.array(providerSchema).readonly(),
  unknownHosts: stringListSchema,
})

const dependencyMapRowSchema = z.looseObject({
  services: z.array(serviceSchema).readonly(),
  subnets: stringListSchema,
  hostAddresses: z.record(z.string(), stringListSchema),
})

const guestRepairRowSchema = z.looseObject({
  cluster: z.string(),
  guest: z.string(),
  name: z.string(),
  node: z.string(),
  loss: z.looseObject({ cause: z.string(), atS: z.number() }).optional(),
  attempt: z.looseObject({ attempts: z.number() }),
  history: z.array(z.looseObject({ at: timestampSchema })).readonly(),
})

const guestApplicationsRowSchema = z.looseObject({
  applications: z
    .array(
      z.looseObject({
        id: z.string(),
        protocol: z.enum(APPLICATION_PROTOCOLS),
        port: z.int().min(1).max(65_535),
        path: z.string(),
        choice: z.enum(RING_CHOICES),
      }),
    )
    .readonly(),
  absences: z
    .array(z.looseObject({ id: z.string(), since: timestampSchema }))
    .readonly()
    .optional(),
  protocols: z.record(z.string(), z.enum(APPLICATION_PROTOCOLS)).optional(),
  run: z
    .looseObject({
      bootedAt: timestampSchema,
      answeredIds: z.array(z.string()).readonly(),
      unavailableIds: z.array(z.string()).readonly(),
    })
    .optional(),
  down: z.array(z.looseObject({ id: z.string(), sinceMs: z.number(), outageMs: z.number() })).readonly(),
  history: z
    .record(z.string(), z.array(z.looseObject({ state: z.enum(PERIOD_STATES), sinceMs: z.number() })).readonly())
    .optional(),
  restart: z.looseObject({ stage: z.enum(RESTART_STAGES), at: timestampSchema }).optional(),
  restarts: z.array(timestampSchema).readonly(),
})

const serviceRepairRowSchema = z.looseObject({
  cluster: z.string(),
  node: z.string(),
  service: z.string(),
  attempt: z.looseObject({ attempts: z.number() }),
  startTimes: z.array(timestampSchema).readonly(),
  wouldStartAt: timestampSchema.optional(),
})

const metaRowSchema = z.looseObject({
  key: z.literal('meta'),
  epoch: z.number(),
  nextId: z.number(),
  lastBootId: z.string().optional(),
  rebootedAt: timestampSchema.optional(),
  lastCycleEndedAt: timestampSchema.optional(),
  forcedDryRun: z.string().optional(),
  clusterSizes: z.record(z.string(), z.number()).optional(),
  clusterNodes: z.record(z.string(), stringListSchema).optional(),
  inheritedPowerOns: z.record(z.string(), z.looseObject({ operation: z.string(), until: timestampSchema })).optional(),
  takeovers: z.array(timestampSchema).readonly().optional(),
  successor: z.string().optional(),
})

export const ROW_SCHEMAS = {
  hosts: hostRowSchema,
  requests: requestRowSchema,
  operations: operationRowSchema,
  commands: commandRowSchema,
  pins: pinnedDeviceRowSchema,
  outlets: outletRowSchema,
  alerts: alertRowSchema,
  upsUnits: upsUnitRowSchema,
  powerOutages: powerOutageRowSchema,
  learnedTimes: measuredDurationsRowSchema,
  updateRuns: updateRunRowSchema,
  disarms: disarmRowSchema,
  guestRecords: guestRowSchema,
  guestRepairs: guestRepairRowSchema,
  guestApplications: guestApplicationsRowSchema,
  serviceRepairs: serviceRepairRowSchema,
  dependencies: dependencyMapRowSchema,
  meta: metaRowSchema,
} as const

/** A compile-time check that the schemas accept every record that the core can produce. */
type SchemaMismatchCollections = {
  [C in DurableCollectionName]: DurableCollections[C][string] extends z.input<(typeof ROW_SCHEMAS)[C]> ? never : C
}[DurableCollectionName]
const rowSchemasTypeCheck: [SchemaMismatchCollections] extends [never] ? true : SchemaMismatchCollections = true
void rowSchemasTypeCheck

/** Returns the reason why a row is invalid, or undefined if it is valid. */
export function rowValidationError(collection: DurableCollectionName, value: unknown): string | undefined {
  const parsed = ROW_SCHEMAS[collection].safeParse(value)
  if (parsed.success) return undefined
  const issue = parsed.error.issues[0]
  const path = issue?.path.join('.') ?? ''
  return path === '' ? (issue?.message ?? 'unreadable') : `${path}: ${issue?.message}`
}

import { z } from 'zod'
import { PURPOSES } from '../core/state/features/power.ts'
import { HOST_STEPS } from '../core/state/features/updates.ts'
import type { Durable, DurableName } from '../core/state/types.ts'

/**
 * These schemas check the fields of persistent rows that the core relies on. They are loose on purpose, so unknown
 * fields are preserved.
 */
const at = z.looseObject({ wallMs: z.number(), bootId: z.string(), monoMs: z.number() })
const noted = z.looseObject({ at, sentence: z.string() })
const failed = z.looseObject({ code: z.string(), sentence: z.string() })
const deviceRef = z.looseObject({ device: z.string(), outlet: z.string() })
const reading = z.looseObject({ state: z.enum(['on', 'off', 'unknown']), at })

const hosts = z.looseObject({
  host: z.string(),
  outage: z
    .looseObject({
      id: z.string(),
      startedAt: at,
      verdict: z.enum(['up', 'wedged', 'down', 'unknown']),
      cycles: z.number(),
      wouldCycles: z.number(),
      wouldCycleAt: at.optional(),
      recoveredAt: at.optional(),
      relapsedAt: at.optional(),
      cycledBy: z.array(z.string()).readonly().optional(),
    })
    .optional(),
  lockout: noted.optional(),
  cycleTimes: z.array(at).readonly(),
  bootGraceUntil: at.optional(),
  backAt: at.optional(),
  waking: z.looseObject({ since: at, purpose: z.enum(['recovery', 'operator']), sentAt: at.optional() }).optional(),
  mappingSuspect: noted.optional(),
  mappingVerifiedAt: at.optional(),
  provenOutlets: z.array(z.string()).readonly().optional(),
  verifying: z
    .looseObject({
      intent: z.string(),
      outlets: z.array(z.string()).readonly().optional(),
      sawSilence: z.boolean(),
      offAt: at.optional(),
      until: at,
    })
    .optional(),
})

const until = z.union([
  z.looseObject({ at }),
  z.looseObject({ renewedAt: at, ttlMs: z.number() }),
  z.literal('release'),
])

const requests = z.looseObject({
  id: z.string(),
  revision: z.number(),
  target: z.string(),
  purpose: z.enum(PURPOSES),
  by: z.string(),
  reason: z.string(),
  goal: z.enum(['on', 'off', 'cycle', 'hands-off']),
  blocks: z.array(z.enum(PURPOSES)).readonly(),
  until,
  madeAt: at,
  holdMs: z.number().optional(),
})

const leg = z.looseObject({
  ref: deviceRef,
  before: reading.optional(),
  last: reading.optional(),
  step: z.enum(['planned', 'arming', 'turning-off', 'off', 'turning-on', 'settling', 'on']),
  attempts: z.number(),
  nextAt: at.optional(),
  deviceTimerAt: at.optional(),
  offMayLandUntil: at.optional(),
  offCommittedAt: at.optional(),
  offConfirmedAt: at.optional(),
  onSentAt: at.optional(),
  command: z.string().optional(),
  lastError: failed.optional(),
})

const operations = z.looseObject({
  id: z.string(),
  target: z.string(),
  kind: z.enum(['cycle', 'off', 'on']),
  purpose: z.enum(PURPOSES),
  reason: z.string(),
  level: z.number(),
  epoch: z.number(),
  claim: z.looseObject({ id: z.string(), revision: z.number() }),
  mappingHash: z.string(),
  legs: z.array(leg).readonly(),
  basis: z.array(z.string()).readonly(),
  barrier: z.enum(['checking', 'all-off', 'holding', 'all-on', 'stuck']),
  createdAt: at,
  holdMs: z.number(),
  allOffAt: at.optional(),
  holdSeenAt: at.optional(),
  mustBeOnBy: at.optional(),
  finalProbe: z.looseObject({ askedAt: at, answeredAt: at.optional() }).optional(),
  aborted: failed.optional(),
  othersAlive: z.array(z.string()).readonly().optional(),
  othersSilent: z.array(z.string()).readonly().optional(),
  turningOnSince: at.optional(),
})

const commands = z.looseObject({
  id: z.string(),
  intent: z.string(),
  leg: z.number(),
  ref: deviceRef,
  op: z.enum(['identify', 'read', 'arm', 'disarm', 'off', 'on']),
  attempt: z.number(),
  epoch: z.number(),
  sendBefore: at,
  armSeconds: z.number().optional(),
})

const pins = z.looseObject({
  device: z.string(),
  deviceId: z.string(),
  model: z.string(),
  at,
  aliases: z.record(z.string(), z.string()).readonly(),
  outlets: z.array(z.string()).readonly().optional(),
})

const outlets = z.looseObject({
  key: z.string(),
  personOffSince: at.optional(),
  tripped: z.string().optional(),
  offOnPurpose: z.looseObject({ by: z.string(), at }).optional(),
  lastState: z.enum(['on', 'off', 'unknown']).optional(),
})

const alerts = z.looseObject({
  key: z.string(),
  name: z.string(),
  subject: z.string(),
  state: z.enum(['pending', 'firing', 'quiet']),
  since: at,
  overSince: at.optional(),
  fired: z
    .looseObject({
      labels: z.record(z.string(), z.string()).readonly(),
      fingerprint: z.string(),
      summary: z.string(),
      startsMs: z.number(),
    })
    .optional(),
  flapping: z.boolean().optional(),
  resolvedAt: z.array(at).readonly().optional(),
  raised: z
    .looseObject({ holds: z.boolean(), sentence: z.string(), labels: z.record(z.string(), z.string()).optional() })
    .optional(),
})

const ask = z.looseObject({
  attempts: z.number(),
  askedAt: at.optional(),
  lostAt: at.optional(),
  nextAt: at.optional(),
})

const upsUnits = z.looseObject({
  unit: z.string(),
  supply: z.enum(['mains', 'battery', 'unknown']),
  since: at,
  heardAt: at,
  restoredAt: at.optional(),
  low: z.boolean(),
  fsd: z.enum(['none', 'latched', 'ordered']),
  chargePercent: z.number().optional(),
  runtimeMs: z.number().optional(),
})

const powerOutages = z.looseObject({
  id: z.string(),
  startedAt: at,
  phase: z.enum(['on-battery', 'returning', 'over']),
  dryRun: z.boolean(),
  urgent: z.looseObject({ at, sentence: z.string() }).optional(),
  mainsBackAt: at.optional(),
  returningAt: at.optional(),
  endedAt: at.optional(),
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
        begunAt: at.optional(),
        committedAt: at.optional(),
      }),
    )
    .readonly(),
  hosts: z.record(
    z.string(),
    z.looseObject({
      host: z.string(),
      cluster: z.string(),
      node: z.string(),
      fed: z.looseObject({
        host: z.string(),
        units: z.array(z.string()).readonly(),
        onBatteryWhen: z.enum(['any', 'all']),
        shutdownBy: z.array(z.enum(['api', 'ssh'])).readonly(),
        startBy: z.array(z.enum(['firmware', 'wake', 'outlet'])).readonly(),
      }),
      stage: z.number(),
      step: z.enum(['running', 'preparing', 'stopping-guests', 'shutting-down', 'off', 'not-off', 'starting', 'on']),
      since: at,
      ask,
    }),
  ),
  clusters: z.record(
    z.string(),
    z.looseObject({
      cluster: z.string(),
      ha: z.enum(['armed', 'quieting', 'quiet', 'free', 'refused', 'arming', 'rearmed']),
      haServices: z.array(z.looseObject({ sid: z.string(), request: z.string() })).readonly(),
      haAsk: ask,
      ceph: z.enum(['clear', 'setting', 'set', 'clearing']),
      cephAsk: ask,
      replicated: z.array(z.string()).readonly(),
      replicateAsk: ask,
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
      ask,
    }),
  ),
  story: z.array(noted).readonly(),
})

const learnedTimes = z.looseObject({ key: z.string(), tookMs: z.array(z.number()).readonly() })

const texts = z.array(z.string()).readonly()

const updatedHost = z.looseObject({
  host: z.string(),
  cluster: z.string(),
  step: z.enum(HOST_STEPS),
  since: at,
  work: z.looseObject({ at, packages: z.number(), rebootReasons: texts }).optional(),
  upgrade: z.looseObject({ attempt: z.number(), since: at }).optional(),
  storages: texts,
  guests: z.array(z.looseObject({ guest: z.string(), name: z.string(), returns: z.number() })).readonly(),
  notes: texts,
})

const updateRuns = z.looseObject({
  id: z.string(),
  startedAt: at,
  turn: z.number(),
  hosts: z.array(updatedHost).readonly(),
  lastAction: z.looseObject({ id: z.string(), attempts: z.number(), at }).optional(),
  paused: noted.optional(),
  ended: noted.optional(),
})

const disarms = z
  .looseObject({
    cluster: z.string(),
    node: z.string(),
    goal: z.enum(['disarmed', 'armed']),
    forGood: z.boolean(),
    mode: z.enum(['freeze', 'ignore']),
    madeAt: at,
    forMs: z.number().optional(),
    rearmAt: at.optional(),
    haAsked: z.boolean(),
    muxTouched: z.boolean(),
    since: at,
    askedAt: at.optional(),
    settledAt: at.optional(),
    note: z.string(),
  })
  .refine((row) => row.forGood || row.goal === 'armed' || (row.rearmAt !== undefined && row.forMs !== undefined), {
    message: 'a temporary disarm has no deadline',
  })

const guestRecords = z.looseObject({
  counts: z.looseObject({ watchdog: z.number(), probable: z.number(), recovery: z.number() }),
  last: z.looseObject({ at, seenBy: texts, unlogged: z.number() }).optional(),
  lines: texts,
  resets: z.array(at).readonly(),
  outageResets: z.number(),
  run: z.looseObject({ answeredAt: texts.optional() }),
})

const meta = z.looseObject({
  key: z.literal('meta'),
  epoch: z.number(),
  nextId: z.number(),
  lastBootId: z.string().optional(),
  rebootedAt: at.optional(),
  lastCycleEndedAt: at.optional(),
  forcedDryRun: z.string().optional(),
  clusterSizes: z.record(z.string(), z.number()).optional(),
  notesProofs: z.boolean().optional(),
  inheritedDebts: z.record(z.string(), z.looseObject({ operation: z.string(), until: at })).optional(),
  takeovers: z.array(at).readonly().optional(),
})

export const ROWS = {
  hosts,
  claims: requests,
  intents: operations,
  commands,
  pins,
  outlets,
  alerts,
  upsUnits,
  powerOutages,
  learnedTimes,
  updateRuns,
  disarms,
  guestRecords,
  meta,
} as const

/** A compile-time check that the schemas accept every record that the core can produce. */
type RejectedCollections = {
  [C in DurableName]: Durable[C][string] extends z.input<(typeof ROWS)[C]> ? never : C
}[DurableName]
const schemasAcceptAll: [RejectedCollections] extends [never] ? true : RejectedCollections = true
void schemasAcceptAll

/** Returns the reason why a row is invalid, or undefined if it is valid. */
export function rowValidationError(collection: DurableName, value: unknown): string | undefined {
  const parsed = ROWS[collection].safeParse(value)
  if (parsed.success) return undefined
  const issue = parsed.error.issues[0]
  const where = issue?.path.join('.') ?? ''
  return where === '' ? (issue?.message ?? 'unreadable') : `${where}: ${issue?.message}`
}

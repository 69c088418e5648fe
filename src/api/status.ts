import { z } from 'zod'
import { PRESENCE_STATES, RESPONSIBLE_PARTIES } from '../core/state/features/presence.ts'
import { eventSchema } from './events.ts'
import { instancePairSchema } from './pair.ts'
import { deviceStatusSchema, outletSchema, powerOperationSchema, powerRequestSchema } from './power.ts'
import { problemSchema } from './problems.ts'
import { protectionSchema } from './protection.ts'
import { riskSchema } from './risks.ts'
import type { Route } from './route.ts'
import { countsByNameSchema, futureTimeSchema, isoTimestampSchema, onlyNodeSchema, pastTimeSchema } from './values.ts'

/** A short version of the alerting report, which is included in the watchdog's health status. */
export const alertingSummarySchema = z.object({
  firing: countsByNameSchema.describe('the number of firing alerts, by severity'),
  ignored: z.int().optional().describe('how many of the firing alerts are ignored, if any'),
  inbox: z.int(),
  queued: z.int().describe('the number of queued messages across all channels'),
  dead: z.int().describe('the number of messages that could not be delivered'),
  channels: z.int(),
  failing: z.array(z.object({ channel: z.string(), since: pastTimeSchema })).describe('channels that are failing'),
  away: z
    .array(z.object({ channel: z.string(), server: z.string(), since: pastTimeSchema }))
    .optional()
    .describe('failing servers in channels that still have at least one working server'),
  failingButtons: z
    .array(z.object({ channel: z.string(), sentence: z.string() }))
    .optional()
    .describe('channels on which the presses of buttons cannot be read'),
  drill: z
    .object({ started: pastTimeSchema, ok: z.boolean() })
    .optional()
    .describe('the most recent notification drill (end-to-end delivery test)'),
})
export type AlertingSummary = z.infer<typeof alertingSummarySchema>

const selfCheckSchema = z.object({
  healthy: z.boolean(),
  reasons: z.array(z.string()).describe('why the watchdog is unhealthy'),
})

export const healthSchema = z.object({
  live: z.boolean().describe('whether the probe loop is running and the state can be written'),
  ready: z.boolean().describe('whether the watchdog is live and has finished probing the hosts for the first time'),
  reasons: z.array(z.string()).describe('the reasons why the watchdog is not live or not ready'),
  loopLagMs: z.number().describe('how late the most recent probe loop iteration started'),
  lastRound: pastTimeSchema.optional(),
  rounds: z.int().describe('how many times the probe loop has run since startup'),
  lateRounds: z.int().describe('how many probe loop iterations started late or were skipped'),
  storeWritable: z.boolean(),
  proved: selfCheckSchema.optional().describe('the self-check result that is reported in outgoing heartbeats'),
  alerting: alertingSummarySchema.optional().describe('the health of the alerting system'),
})
export type Health = z.infer<typeof healthSchema>

export const probeStatusSchema = z.object({
  name: z.string(),
  proves: z
    .enum(['kernel', 'userland', 'none'])
    .describe('which part of the host’s operating system must be running for the probe to succeed'),
  says: z.enum(['life', 'silence', 'probe-broken']).optional(),
  detail: z.string().optional(),
  noSuchName: z.boolean().optional().describe('true if name resolution reported that the hostname does not exist'),
  asked: pastTimeSchema.optional(),
  durationMs: z.number().optional(),
})

export const guardRefusalSchema = z.object({ code: z.string(), sentence: z.string() })

export const nextStepSchema = z.object({ sentence: z.string(), due: futureTimeSchema.optional() })

const presenceSchema = z.object({
  state: z.enum(PRESENCE_STATES),
  since: pastTimeSchema,
  until: futureTimeSchema
    .optional()
    .describe('the time by which a host that is starting or stopping must have done so'),
  by: z.enum(RESPONSIBLE_PARTIES).optional().describe('who took the host down, if that is known'),
  evidence: z.string().describe('a code for the evidence, such as `standby`'),
  reason: z.string().describe('the evidence in words'),
  isGuess: z.boolean().describe('true if the evidence also allows another explanation'),
})

export const hostStatusSchema = z.object({
  name: z.string(),
  address: z.string(),
  cluster: z.string(),
  verdict: z.enum(['up', 'wedged', 'down', 'unknown']),
  since: pastTimeSchema.optional(),
  presence: presenceSchema.optional().describe('whether the host is on, and why; absent until it has been probed'),
  failures: z.int().describe('the number of consecutive checks without a response'),
  failureThreshold: z.int(),
  lastLife: pastTimeSchema.optional(),
  probes: z.array(probeStatusSchema),
  outage: z
    .object({
      id: z.string(),
      started: pastTimeSchema,
      cycles: z.int(),
      wouldCycles: z.int().describe('the number of power cycles that were reported but not performed in dry-run mode'),
      recovered: pastTimeSchema.optional(),
    })
    .optional(),
  maxCycles: z.int().describe('the maximum number of power cycles per outage'),
  cyclesInDay: z.int().describe('power cycles in the last 24 hours'),
  lockout: z.object({ since: pastTimeSchema, sentence: z.string() }).optional(),
  bootGraceUntil: futureTimeSchema.optional(),
  mapping: z.object({
    verified: pastTimeSchema.optional(),
    proven: z
      .array(z.string())
      .optional()
      .describe('the outlets that are confirmed to power the host, either by a test or by a real recovery'),
    verifying: futureTimeSchema
      .optional()
      .describe('the deadline for the host to respond during a supervised power cycle'),
    suspect: z.object({ since: pastTimeSchema, sentence: z.string() }).optional(),
    doubts: z.array(guardRefusalSchema).optional().describe('device readings that contradict the configured outlets'),
  }),
  recoveryProof: z
    .object({
      proved: pastTimeSchema,
      by: z.enum(['test', 'recovery']),
      outlets: z.array(z.string()).describe('the outlets that were cycled'),
      noticeMs: z.number().optional().describe('the time from the last response until the host was considered down'),
      bootMs: z.number().optional().describe('the time from power-on until the host responded'),
      readyMs: z
        .number()
        .optional()
        .describe('the time from power-on until the node had quorum and its storage was available'),
      downMs: z.number().optional().describe('how long the host was unreachable'),
      drainMs: z.number().optional().describe('how long it took to move the guests off the host'),
      returnMs: z.number().optional().describe('how long it took to move the guests back'),
    })
    .optional()
    .describe(
      'the host’s last successful recovery, from a test or a real outage; omitted if it has never been recovered using its current outlets',
    ),
  selfReset: z
    .string()
    .optional()
    .describe('says that the host resets itself; omitted without a proved hardware timer'),
  runsHere: z.boolean(),
  watchedOnly: z.boolean().describe('true if the host has no power device'),
  outlets: z.array(outletSchema),
  holds: z.array(guardRefusalSchema).describe('the guards that currently block a power cycle'),
  heldSince: pastTimeSchema.optional(),
  next: nextStepSchema
    .optional()
    .describe('the next planned step; omitted if the host is healthy and nothing is pending'),
})
export type Host = z.infer<typeof hostStatusSchema>

export const hostReportSchema = z.object({
  host: hostStatusSchema,
  onlyNode: onlyNodeSchema,
  sentence: z.string().optional().describe('a summary of the host’s state'),
  guards: z
    .array(guardRefusalSchema.extend({ holds: z.boolean() }))
    .describe('every guard that applies, whether or not it blocks a power cycle'),
  operations: z.array(powerOperationSchema),
  requests: z.array(powerRequestSchema),
})
export type HostReport = z.infer<typeof hostReportSchema>
export type Probe = z.infer<typeof probeStatusSchema>

export const referenceTargetSchema = z.object({
  name: z.string(),
  address: z.string(),
  answers: z.boolean().nullable().describe('whether the reference target responds; null until it has been probed'),
  probes: z.array(probeStatusSchema),
})

const headlineSchema = z.object({
  tone: z.enum(['ok', 'info', 'unknown', 'warning', 'critical']),
  sentence: z.string(),
  note: z.string().optional().describe('what still works, or what is not watched'),
  problem: z.string().optional().describe('the ID of the problem that the sentence names'),
})

const tallySchema = z.object({ up: z.int(), down: z.int(), unknown: z.int() })

/** `needsOwner` is not a boolean, because a dashboard would show a missing answer as false. */
const summarySchema = z.object({
  needsOwner: z
    .enum(['yes', 'later', 'no', 'unknown'])
    .describe(
      '`yes`, `later` for a warning that can wait, `no`, or `unknown` if this instance cannot tell; only `no` is an all-clear',
    ),
  hosts: tallySchema,
  guests: tallySchema.describe('without the guests that were stopped on purpose, or that Proxmox has not listed yet'),
  applications: tallySchema.describe('without the applications that may be off, or that only the leader probes'),
})
export type Summary = z.infer<typeof summarySchema>

const applicationCountsSchema = z.object({
  watched: z.int(),
  unanswered: z.int().optional().describe('the watched applications that have `isUnanswered`, if any'),
  portOnly: z.int().optional().describe('the watched applications whose probe only opens a connection'),
  redirectOrLoginOnly: z.int().optional().describe('the others that respond with a redirect or a login prompt, if any'),
  down: z.int(),
  unknown: z.int().describe('the watched applications that are not being probed now'),
  unwatchedGuests: z.int().describe('the running guests in which no application is watched'),
})

export const statusResponse = z.object({
  version: z.string(),
  at: isoTimestampSchema,
  started: pastTimeSchema,
  configuration: z.string().describe('the path of the configuration file, or `environment`'),
  mode: z.enum(['dry-run', 'act']).describe('the mode in effect'),
  dryRunForced: z.string().optional().describe('why the watchdog is in dry-run mode even though `act` is configured'),
  round: z.object({ number: z.int(), intervalMs: z.number(), started: pastTimeSchema.optional() }),
  health: healthSchema,
  pair: instancePairSchema
    .optional()
    .describe('the leader and the state of each instance; omitted for a standalone instance'),
  referencesAnswer: z.boolean().nullable(),
  selfIsolated: pastTimeSchema.optional().describe('when the watchdog lost contact with all reference targets'),
  isSingleNode: z.boolean().optional().describe('true if the site has only one Proxmox node'),
  storms: z.array(z.object({ cluster: z.string(), since: pastTimeSchema })),
  brokenProbes: z.array(z.string()).describe('the probes that cannot run'),
  headline: headlineSchema.describe('the headline of the page'),
  summary: summarySchema.describe('whether you are needed, and the counts of the headline, for dashboards'),
  problems: z.array(problemSchema).describe('the current problems and planned work, most important first'),
  pastReboots: z
    .int()
    .optional()
    .describe('how many of the critical alerts only record a reboot whose problem is over, if any'),
  risks: z.array(riskSchema).describe('what would go wrong in a failure, by cause, the gravest first'),
  protection: z.array(protectionSchema).describe('what the watchdog would repair now, and what is off'),
  inspectedRisks: z
    .array(riskSchema)
    .optional()
    .describe('the further risks that the latest audit, report and reload have found; only on the Unix socket'),
  hosts: z.array(hostStatusSchema),
  applications: applicationCountsSchema.optional().describe('the applications in the guests, if they are watched'),
  references: z.array(referenceTargetSchema),
  devices: z.array(deviceStatusSchema),
  otherOutlets: z.array(outletSchema).describe('outlets that are not assigned to a host'),
  operations: z.array(powerOperationSchema).describe('power operations in progress'),
  requests: z.array(powerRequestSchema).describe('active power requests'),
  events: z.array(eventSchema).describe('the most recent events, oldest first'),
})
export type StatusResponse = z.infer<typeof statusResponse>
/** The status before the site has been assessed. The headline and the summary are computed from it. */
export type Status = Omit<StatusResponse, 'headline' | 'summary'>

export const STATUS_ROUTE = {
  method: 'GET',
  path: '/api/v1/status',
  on: 'both',
  description: 'The overall status of the watchdog, its hosts and its power devices.',
  response: statusResponse,
} as const satisfies Route

export const HOST_ROUTE = {
  method: 'GET',
  path: '/api/v1/hosts/:host',
  on: 'both',
  description: 'Returns a host’s probe results, safety guards and next planned step.',
  response: hostReportSchema,
} as const satisfies Route

export const HEALTH_ROUTE = {
  method: 'GET',
  path: '/api/v1/health',
  on: 'both',
  description:
    'Returns the health of the watchdog itself. The HTTP status is always 200. See also /healthz and /readyz.',
  response: healthSchema,
} as const satisfies Route

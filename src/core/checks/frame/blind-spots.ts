import { SECTION_TABLE } from '../../cluster/sections.ts'
import type { ApiFailure, ReadError } from '../../cluster/types.ts'
import { formatList } from '../../format.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import {
  type AnyCheck,
  type CheckAlert,
  type CheckContext,
  type ClusterContext,
  type Finding,
  MINUTE,
  type SourceKind,
  type UncheckedItem,
} from './check.ts'
import { asClusterContext } from './context.ts'
import type { Reading } from './reading.ts'

/**
 * The API failures that persist until an operator fixes them. The PveApiUnreadable alert fires if one of these failures
 * makes a section of the cluster model unreadable.
 */
export const PERSISTENT_FAILURES: ReadonlySet<ApiFailure> = new Set([
  'unauthorized',
  'forbidden',
  'tls',
  'fingerprint-mismatch',
  'secret-missing',
  'wrong-cluster',
  'malformed-answer',
  'too-large',
])

/** The persistent failures that concern one request, and say nothing about the others to the same node. */
const REQUEST_FAILURES: ReadonlySet<ApiFailure> = new Set(['forbidden', 'malformed-answer', 'too-large'])

const SERVER_OFF_FAILURES: ReadonlySet<ApiFailure> = new Set(['unreachable', 'timeout'])

export type BlindSpot = UncheckedItem & {
  /** The API query that failed, if the cause is a privilege that the API token lacks. */
  readonly forbiddenReading?: Pick<Reading, 'description' | 'requiredPrivileges'>
  /** True if the data is expected to be unavailable, or if another alert already reports the cause. */
  readonly hasKnownCause?: boolean
  /** True if only this data is affected, and PveApiUnreadable reports it for as long as that lasts. */
  readonly hasOwnAlert?: boolean
}

/**
 * Lists the data that a check cannot read, and why. Offline nodes are omitted because a separate alert reports them.
 */
export function findBlindSpots(check: AnyCheck, context: CheckContext): readonly BlindSpot[] {
  const internalError = context.internalErrors.get(check.name)
  if (internalError !== undefined)
    return [{ description: `"${check.title}"`, why: `Please report this internal error: ${internalError}` }]
  const cluster = asClusterContext(context)
  if (cluster?.model.trusted === false) return []
  const online = cluster?.model.nodes.filter((node) => node.online === true).map(({ name }) => name) ?? []
  const readingSpots = (check.readings ?? []).flatMap((reading) =>
    (reading.scope === 'node' ? online : [undefined]).flatMap((node): BlindSpot[] => {
      const result = context.read(reading, node)
      if (result.state !== 'unknown' || result.error === undefined) return []
      const { code, sentence, isNeverRead } = result.error
      const hasKnownCause = (context.mayBeOff && SERVER_OFF_FAILURES.has(code)) || isApiDown(cluster, node)
      return [
        {
          node,
          description: reading.description,
          why: sentence,
          hasKnownCause,
          isNeverRead,
          ...(code === 'forbidden' && { forbiddenReading: reading }),
        },
      ]
    }),
  )
  const clusterSpots =
    cluster === undefined ? [] : [...findUnreadableSections(check, cluster), ...findUnreadableJournals(check, cluster)]
  return [...clusterSpots, ...readingSpots, ...(check.listUncheckedItems?.(context) ?? [])]
}

/** Reports whether a node's own API endpoint has stopped responding, which the PveViewStale alert already reports. */
function isApiDown(cluster: ClusterContext | undefined, node: string | undefined): boolean {
  return cluster?.model.nodes.some(({ name, viewQuality }) => name === node && viewQuality === 'stale') === true
}

function findUnreadableSections(check: AnyCheck, context: ClusterContext): BlindSpot[] {
  const { model } = context
  const spots: BlindSpot[] = []
  for (const section of check.sections ?? []) {
    // A node without Ceph returns status 500, and a proxy may drop the text that says why.
    if (section === 'ceph' && check.applies?.(context) === false) continue
    const { dataScope, description } = SECTION_TABLE[section]
    if (dataScope === 'cluster' && model.sections[section]?.fresh === true) continue
    for (const { name, online, viewQuality, errors } of model.nodes) {
      const error = errors[section]
      if (online !== true || error === undefined || error.code === 'not-supported') continue
      const hasKnownCause = viewQuality !== 'fresh' || PERSISTENT_FAILURES.has(error.code)
      const hasOwnAlert = viewQuality === 'fresh' && REQUEST_FAILURES.has(error.code)
      const node = dataScope === 'node' ? name : undefined
      spots.push({ node, description, why: error.sentence, hasKnownCause, hasOwnAlert })
    }
  }
  return spots
}

/**
 * The description and required privileges of the journal. They have the same form as in a `Reading`, so that the same
 * code can report missing privileges for both.
 */
const JOURNAL_READING_METADATA: Pick<Reading, 'description' | 'requiredPrivileges'> = {
  description: 'the journal',
  requiredPrivileges: [{ path: '/nodes', anyOf: ['Sys.Syslog'], below: true }],
}

function findUnreadableJournals({ journals = [] }: AnyCheck, cluster: ClusterContext): BlindSpot[] {
  if (journals.length === 0) return []
  return cluster.model.nodes.flatMap(({ name, online }) => {
    const error: Pick<ReadError, 'code' | 'sentence'> | undefined = cluster.evidence.journalErrors?.[name]
    if (online !== true || error === undefined) return []
    const spot = {
      node: name,
      description: JOURNAL_READING_METADATA.description,
      why: error.sentence,
      hasKnownCause: isApiDown(cluster, name),
    }
    return [error.code === 'forbidden' ? { ...spot, forbiddenReading: JOURNAL_READING_METADATA } : spot]
  })
}

/**
 * The last requests to a dying node fail before it is known to be gone. Reports whether the alert that they opened has
 * not fired yet, and the node or its cluster is now out of reach, which other alerts report.
 */
function isExplainedByOutage(context: CheckContext, subject: string): boolean {
  const cluster = asClusterContext(context)
  if (!cluster?.open('PveUnwatched').some((open) => open.subject === subject && !open.firing)) return false
  const { trusted, nodes } = cluster.model
  return (
    !trusted || isApiDown(cluster, subject) || nodes.some(({ name, online }) => name === subject && online === false)
  )
}

/**
 * Reports whether each reading has current data, or has failed in a way that `isAccepted` allows. A reading of nodes is
 * considered only on `subject` if that is a node, and otherwise on all online nodes.
 */
function areReadingsSettled(
  readings: readonly Reading[],
  context: CheckContext,
  subject: string,
  isAccepted: (error: ReadError, node: string) => boolean,
): boolean {
  const { trusted = true, nodes = [] } = asClusterContext(context)?.model ?? {}
  if (!trusted) return false
  const names = nodes.some(({ name }) => name === subject)
    ? [subject]
    : nodes.flatMap(({ name, online }) => (online === true ? name : []))
  return readings.every((reading) =>
    (reading.scope === 'node' ? names : ['']).every((node) => {
      const result = context.read(reading, node)
      return result.state !== 'unknown' || (result.error !== undefined && isAccepted(result.error, node))
    }),
  )
}

const MAX_REASONS = 3

function describeBlindSpots(location: string, spots: readonly BlindSpot[]): string {
  const reasons = [...new Set(spots.map(({ why }) => why))].slice(0, MAX_REASONS)
  return `The watchdog cannot check ${formatList([...new Set(spots.map(({ description }) => description))])} on ${location}, so a failure there would go unnoticed. ${reasons.join(' ')}`
}

const ALERT_TEXT_BY_SOURCE = {
  cluster: {
    prefix: 'Pve',
    noun: 'cluster',
    summary: (what: string) => `${what} is only partially monitored`,
    firstStep: 'Run `proxmox-watchdog proxmox check`, then inspect the node.',
  },
  'backup-server': {
    prefix: 'Pbs',
    noun: 'Backup Server',
    // This is also the only alert about a server that is off or rejects the token, and is then not monitored at all.
    summary: (what: string) => `The monitoring of ${what} is failing`,
    firstStep: 'Run `proxmox-watchdog proxmox check` to test the connection and the token.',
  },
} as const

/**
 * Builds a check that monitors the other checks of a cluster or Backup Server. It raises an alert if any of them cannot
 * read its data.
 */
export function createBlindSpotCheck(kind: SourceKind, checks: readonly AnyCheck[]): AnyCheck {
  const { prefix, noun, summary, firstStep } = ALERT_TEXT_BY_SOURCE[kind]
  const nameSource = (context: CheckContext) =>
    asClusterContext(context)?.evidence.onlyNode ?? `${noun} ${context.source}`
  const getBlindSpots = memoizeByIdentity((context: CheckContext) =>
    checks.flatMap((check) => findBlindSpots(check, context)),
  )
  const getForbiddenReadings = (context: CheckContext) => [
    ...new Set(getBlindSpots(context).flatMap((spot) => spot.forbiddenReading ?? [])),
  ]
  const allReadings = [...new Set(checks.flatMap((check) => check.readings ?? []))]
  /**
   * Reports whether the readings permit the end of an alert about `subject`. Its own readings must have returned current
   * data or lack a privilege, and `skipsNeverRead` also accepts those that have never been answered. A failed reading of
   * another subject has an alert of its own, so it only has to have been tried since the watchdog started.
   */
  const hasTriedAll = (context: CheckContext, subject: string, skipsNeverRead: boolean) =>
    areReadingsSettled(
      allReadings,
      context,
      subject,
      (error, node) => node !== subject || error.code === 'forbidden' || (skipsNeverRead && error.isNeverRead === true),
    )
  /** Builds the functions of the alert about data that has never been readable, or of the one about all other data. */
  const reportBlindSpots = (
    isNeverRead: boolean,
  ): Pick<CheckAlert<CheckContext>, 'findProblems' | 'isKnown' | 'describeResolution'> => {
    const listSpots = (context: CheckContext) =>
      getBlindSpots(context).filter(
        (spot) => !spot.forbiddenReading && !spot.hasOwnAlert && (spot.isNeverRead === true) === isNeverRead,
      )
    return {
      findProblems(context) {
        const spots = listSpots(context).filter(({ hasKnownCause }) => hasKnownCause !== true)
        return [...Map.groupBy(spots, ({ node = '' }) => node)].map(
          ([node, nodeSpots]): Finding => ({
            subject: node,
            sentence: describeBlindSpots(node || nameSource(context), nodeSpots),
            suppressedBy: asClusterContext(context)?.presence(node).reason,
          }),
        )
      },
      isKnown(context, subject) {
        if (!isNeverRead && isExplainedByOutage(context, subject)) return true
        return (
          !listSpots(context).some(({ node = '' }) => node === subject) && hasTriedAll(context, subject, !isNeverRead)
        )
      },
      describeResolution(subject, context) {
        const rest = getBlindSpots(context).flatMap(({ node = '', description }) =>
          node === subject ? description : [],
        )
        const state =
          rest.length === 0
            ? `available${isNeverRead ? ' now' : ' again'}`
            : `available, except for ${formatList([...new Set(rest)])}`
        return `Monitoring data for ${subject || nameSource(context)} is ${state}.`
      },
    }
  }
  const unwatched: CheckAlert<CheckContext> = {
    severity: 'warning',
    subjectKind: 'node',
    description: `A ${noun} check has been unable to fetch its data for half an hour. The alert explains what is not being monitored and why.`,
    firstStep,
    forMs: 30 * MINUTE,
    keepFiringMs: 5 * MINUTE,
    isExpectedInPowerFailure: true,
    summary,
    ...reportBlindSpots(false),
  }
  const neverReadable: CheckAlert<CheckContext> = {
    ...unwatched,
    severity: 'info',
    description:
      'A node has never provided data that a check asks for, such as the SMART status of a RAID volume. This is reported once.',
    firstStep: 'If the node should have this data, request it there with pvesh. Otherwise there is nothing to do.',
    isReportedOnce: true,
    summary: (what) => `Some checks are not available for ${what}`,
    ...reportBlindSpots(true),
  }
  const privilegeMissing: CheckAlert<CheckContext> = {
    severity: 'info',
    subjectKind: 'cluster',
    description: `The API token for a ${noun} lacks a privilege that a check needs. The alert includes the command to grant it.`,
    firstStep: 'Grant the privilege. The checks will then start automatically.',
    forMs: 5 * MINUTE,
    keepFiringMs: 0,
    summary: (what) => `The API token for ${what} lacks a privilege`,
    findProblems(context) {
      const readings = getForbiddenReadings(context)
      if (readings.length === 0) return []
      const needs = readings.flatMap((reading) => reading.requiredPrivileges)
      const privileges = [...new Set(needs.map(({ anyOf, path }) => `${anyOf[0]} on ${path}`))]
      const command = context.grantCommand?.(needs)
      const sentence = `The watchdog does not have permission to read ${formatList(readings.map(({ description }) => description))} on ${nameSource(context)}. Its token needs ${formatList(privileges)}.`
      return [{ subject: '', sentence: command === undefined ? sentence : `${sentence} ${command}` }]
    },
    isKnown: (context) => areReadingsSettled(allReadings, context, '', ({ isNeverRead }) => isNeverRead === true),
    describeResolution: () => 'The token now has the privileges that the checks need.',
  }
  return {
    ...{ name: 'blind-spots', title: 'Monitoring coverage', source: kind },
    area: kind === 'cluster' ? 'cluster' : 'backups',
    alerts: {
      [`${prefix}Unwatched`]: unwatched,
      [`${prefix}PrivilegeMissing`]: privilegeMissing,
      ...(kind === 'cluster' && { PveNeverReadable: neverReadable }),
    },
  }
}

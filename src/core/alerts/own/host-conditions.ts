import type { AlertRecord, Judgement } from '../../alert-catalog/own-types.ts'
import type { ConditionName } from '../../alert-catalog/table.ts'
import { describe } from '../../evidence/observe.ts'
import { count, spell } from '../../phrase.ts'
import { type OutletDoubt, outletDoubts, remedyFor } from '../../power/outlet-doubts.ts'
import { cyclesNote, whyNotCycled } from '../../recovery/recover.ts'
import { modeOf } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { HostNow } from '../../state/types.ts'
import { elapsedMs } from '../../time.ts'
import type { Sight } from './condition.ts'
import { type Condition, isRaised, wordOf } from './condition.ts'

type OfHosts = Extract<
  ConditionName,
  | 'ProxmoxHostDown'
  | 'ProxmoxHostWedged'
  | 'ProxmoxHostUnknown'
  | 'ProxmoxPowerCycleFailed'
  | 'ProxmoxMaxPowerCycles'
  | 'ProxmoxRecoveryHeld'
  | 'ProxmoxWouldPowerCycle'
  | 'OutletMappingSuspect'
  | 'OutletNameMismatch'
  | 'OutletMissing'
>

type Touched = Condition['isTouched']
const byHands: Touched = (before, after) =>
  before.claims !== after.claims || before.outlets !== after.outlets || before.powerOutages !== after.powerOutages
const byRecord: Touched = (before, after, host) => before.hosts[host] !== after.hosts[host]
/** Detects changes to a host's health, or to the requests and outages that take control of it. */
const byLife: Touched = (before, after, host) =>
  before.hostsNow[host] !== after.hostsNow[host] || byHands(before, after, host)
/** Detects the same changes, but ignores probe rounds that leave the host with the given verdict. */
const byLifeUnless =
  (verdict: HostNow['verdict']): Touched =>
  (before, after, host) =>
    (after.hostsNow[host]?.verdict === verdict ? byHands : byLife)(before, after, host)

const SEEN_ONLY_BY_PEERS = 'is not responding to probes, but the other nodes still see it as a member of the cluster'

export const hostConditions: Record<OfHosts, Condition> = {
  ProxmoxHostDown: {
    isTouched: byLifeUnless('down'),
    judge: ofHost((sight, host, now) => {
      if (now?.verdict === 'wedged') return 'over'
      if (now?.verdict !== 'down') return 'unsure'
      return sight.isDownByUs(host) || sight.isStoppedInOrder(host) ? 'unsure' : 'holds'
    }),
    summary: (_sight, host) => `${host} is down`,
    why(sight, host) {
      const { now } = seen(sight, host)
      return `No reply in ${count(now?.failures ?? 0, 'round')} (${answers(now)}). ${whatIsDone(sight, host)}`.trim()
    },
    end(sight, host, record) {
      const { now } = seen(sight, host)
      if (now?.verdict === 'wedged') {
        if (now.contradictedSince !== undefined) return `${host} is wedged now: it ${SEEN_ONLY_BY_PEERS}.`
        return `${host} is wedged now: its kernel responds again, but its services do not.`
      }
      return `${host} answers again after ${lasted(sight, record)}${cyclesNote(sight.state, host)}.`
    },
  },
  ProxmoxHostWedged: {
    isTouched: byLifeUnless('wedged'),
    judge: ofHost((sight, host, now) => {
      if (now?.verdict === 'down') return 'over'
      if (now?.verdict !== 'wedged') return 'unsure'
      return sight.isDownByUs(host) ? 'unsure' : 'holds'
    }),
    summary: (_sight, host) => `${host} is wedged`,
    why(sight, host) {
      const { now } = seen(sight, host)
      const signs =
        now?.contradictedSince === undefined
          ? 'Its kernel responds, but its services do not'
          : `It ${SEEN_ONLY_BY_PEERS}`
      return `${signs} (${answers(now)}). ${whatIsDone(sight, host)}`.trim()
    },
    end(sight, host, record) {
      if (seen(sight, host).now?.verdict === 'down')
        return `${host} is down now: its kernel has stopped responding too.`
      return `${host} is healthy again after ${lasted(sight, record)}${cyclesNote(sight.state, host)}.`
    },
  },
  ProxmoxHostUnknown: {
    isTouched: byLife,
    judge: ofHost((sight, _host, now) => {
      if (now === undefined) return 'unsure'
      if (now.verdict !== 'unknown') return 'over'
      return now.unknownRounds >= sight.state.policy.failureThreshold ? 'holds' : 'unsure'
    }),
    summary: (_sight, host) => `The state of ${host} is unknown`,
    why: (sight, host) =>
      `Its probes have been inconclusive for ${count(seen(sight, host).now?.unknownRounds ?? 0, 'round')} (${answers(seen(sight, host).now)}). It is not power-cycled meanwhile.`,
    end: (sight, host) =>
      `Its probes are conclusive again: ${host} is ${seen(sight, host).now?.verdict ?? 'being watched'}.`,
  },
  ProxmoxPowerCycleFailed: {
    isTouched: (before, after, host) => before.intents !== after.intents || byLife(before, after, host),
    judge: ofHost((sight, host, _now, record) => {
      if (!isRaised(record)) return 'over'
      const operation = sight.operationFor(host.name)
      return operation !== undefined && operation.barrier !== 'checking' ? 'over' : 'holds'
    }),
    summary: (_sight, host) => `The power cycle of ${host} failed`,
    why: (_sight, _host, record) => wordOf(record),
    end: (sight, host) =>
      seen(sight, host).now?.verdict === 'up' ? `${host} answers again.` : `${host} is being power-cycled once more.`,
  },
  ProxmoxMaxPowerCycles: {
    isTouched: (before, after, host) => byRecord(before, after, host) || byHands(before, after, host),
    // A reply does not prove that the host is healthy, so the alert lasts until the lockout is cleared.
    judge: ofLiveHost((sight, host) => (sight.state.hosts[host.name]?.lockout === undefined ? 'over' : 'holds')),
    summary: (_sight, host) => `Power cycles do not help ${host}: the watchdog has stopped trying`,
    why: (sight, host) =>
      `${seen(sight, host).record?.lockout?.sentence ?? ''} When the host is fixed, run proxmox-watchdog lockout clear ${host}.`.trim(),
    end: (_sight, host) => `The lockout of ${host} is cleared: it may be power-cycled again.`,
  },
  ProxmoxRecoveryHeld: {
    isTouched: byLife,
    judge: ofHost((_sight, _host, now) => {
      if (now === undefined || now.verdict === 'unknown') return 'unsure'
      if (now.refusedSince === undefined) return 'over'
      // After a restart the hold timer starts over. Keep the alert unchanged until the timer expires again.
      return now.heldTold === true ? 'holds' : 'unsure'
    }),
    summary: (_sight, host) => `${host} is dead, and its recovery is blocked`,
    why(sight, host) {
      const { now } = seen(sight, host)
      const since = now?.refusedSince === undefined ? '' : `Blocked for ${spell(sight.sinceMs(now.refusedSince))}: `
      return `${since}${whyNot(now)}`
    },
    end(sight, host) {
      if (seen(sight, host).now?.verdict === 'up') return `${host} answers again.`
      if (sight.operationFor(host) !== undefined)
        return `The recovery of ${host} is no longer blocked: it is being power-cycled.`
      return `The recovery of ${host} is no longer blocked.`
    },
  },
  ProxmoxWouldPowerCycle: {
    isTouched: (before, after, host) =>
      before.meta !== after.meta || byRecord(before, after, host) || byLife(before, after, host),
    judge: ofHost((sight, host, now) => {
      if (modeOf(sight.state) === 'act') return 'over'
      const wouldCycles = sight.state.hosts[host.name]?.outage?.wouldCycles ?? 0
      if (wouldCycles === 0) return 'over'
      return now === undefined || now.verdict === 'unknown' ? 'unsure' : 'holds'
    }),
    summary: (_sight, host) => `DRY RUN: ${host} would be power-cycled`,
    why: (sight, host) =>
      `${host} is ${seen(sight, host).now?.verdict ?? 'down'}, and only dry-run mode prevents a power cycle. Nothing was switched.`,
    end: (sight, host) =>
      seen(sight, host).now?.verdict === 'up'
        ? `${host} answers again.`
        : `${host} would not be power-cycled any more.`,
  },
  OutletMappingSuspect: {
    isTouched: byRecord,
    judge: (sight, host) => {
      if (sight.host(host) === undefined) return 'ended'
      return sight.state.hosts[host]?.mappingSuspect === undefined ? 'over' : 'holds'
    },
    summary: (_sight, host) => `${host} may be mapped to the wrong outlet`,
    why: (sight, host) =>
      `${seen(sight, host).record?.mappingSuspect?.sentence ?? ''} ${host} is not power-cycled until you run proxmox-watchdog outlets verify ${host}.`.trim(),
    end: (_sight, host) => `The outlet of ${host} is trusted again.`,
  },
  OutletNameMismatch: byDevice(
    'outlet-name-mismatch',
    (host) => `The outlet of ${host} has another name on the device`,
    (host) => `The name of the outlet no longer blocks the recovery of ${host}.`,
  ),
  OutletMissing: byDevice(
    'outlet-missing',
    (host) => `The outlet of ${host} does not exist`,
    (host) => `The configured outlet of ${host} exists.`,
  ),
}

/** Builds a condition for a mismatch between the configured outlets and those that the device reports. */
function byDevice(
  code: OutletDoubt['code'],
  summary: (host: string) => string,
  end: (host: string) => string,
): Condition {
  const doubtOf = (sight: Sight, name: string) => {
    const host = sight.host(name)
    return host === undefined ? undefined : outletDoubts(sight.state, host).find((doubt) => doubt.code === code)
  }
  return {
    isTouched: (before, after, host) => before.pins !== after.pins || byRecord(before, after, host),
    judge(sight, host) {
      if (sight.host(host) === undefined) return 'ended'
      return doubtOf(sight, host) === undefined ? 'over' : 'holds'
    },
    summary: (_sight, host) => summary(host),
    why: (sight, host) => `${doubtOf(sight, host)?.sentence ?? ''} ${remedyFor(code, host)}`.trim(),
    end: (_sight, host) => end(host),
  }
}

/** Wraps a check so that the alert ends if the host is taken out of service on purpose or is no longer configured. */
function ofLiveHost(judge: (sight: Sight, host: HostPolicy, record: AlertRecord | undefined) => Judgement) {
  return (sight: Sight, name: string, record: AlertRecord | undefined): Judgement => {
    const host = sight.host(name)
    if (host === undefined) return 'ended'
    return sight.isInHands(host) ? 'ended' : judge(sight, host, record)
  }
}

/** Wraps a check in the same way, and also treats the condition as over if the host is up. */
function ofHost(
  judge: (sight: Sight, host: HostPolicy, now: HostNow | undefined, record: AlertRecord | undefined) => Judgement,
) {
  return ofLiveHost((sight, host, record) => {
    const now = sight.state.hostsNow[host.name]
    return now?.verdict === 'up' ? 'over' : judge(sight, host, now, record)
  })
}

function seen({ state }: Sight, host: string) {
  return { now: state.hostsNow[host], record: state.hosts[host] }
}

function answers(now: HostNow | undefined): string {
  return describe(Object.values(now?.latest ?? {}))
}

function whatIsDone(sight: Sight, host: string): string {
  const operation = sight.operationFor(host)
  if (operation?.barrier === 'checking')
    return 'A power cycle is planned; the host is probed once more before power is cut.'
  if (operation !== undefined) return 'A power cycle is under way.'
  const why = whyNot(seen(sight, host).now)
  return why === '' ? '' : `It is not power-cycled now: ${why}`
}

function whyNot(now: HostNow | undefined): string {
  return now === undefined ? '' : whyNotCycled(now.refusals, now)
}

/** Formats the time from firing until the problem ended, excluding the delay before the alert resolves. */
function lasted({ now }: Sight, { since, overSince }: AlertRecord): string {
  return spell(elapsedMs(since, overSince ?? now))
}

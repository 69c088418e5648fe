import { hostWatts } from '../core/queries/host-watts.ts'
import type { HostPolicy } from '../core/state/policy.ts'
import type { State } from '../core/state/types.ts'
import type { Instant } from '../core/time.ts'
import type { HostHistorySource, HostSample, ProbeStats, ReplyStatus } from '../ports/daemon.ts'
import { roundMeasurement } from './host-archive.ts'

export const MAX_HISTORY_ROUNDS = 720
/**
 * The maximum number of samples for all hosts together, at 12 bytes per sample. An installation with many hosts keeps a
 * shorter history instead of using more memory.
 */
export const MAX_HISTORY_SAMPLES = 72_000

/**
 * A reply status is stored as its index in this list. Zero, the default in a new array, means that the host was not
 * monitored in that round.
 */
const REPLY_STATUSES: readonly (ReplyStatus | undefined)[] = [undefined, 'all', 'some', 'none', 'unknown']
/** Each sample has three fields: replies, response time and watts. NaN means that a value was not measured. */
const FIELDS_PER_SAMPLE = 3

type Round = { readonly at: Instant; readonly values: Float32Array }

/**
 * Keeps the recent probe results of every host for display. The data is only held in memory and does not affect any
 * decision.
 */
export class HostHistories implements HostHistorySource {
  #hosts: readonly HostPolicy[] = []
  #offsets = new Map<string, number>()
  #rounds: Round[] = []

  /** Records the results of the current probe round. Call this once after each round. */
  record(state: State, stats: readonly ProbeStats[]): void {
    const round = state.liveRound.now
    if (round === undefined) return
    const { hosts } = state.policy
    if (hosts !== this.#hosts) this.#reindexHosts(hosts)
    const fastest = findFastestReplyTimes(stats)
    const values = new Float32Array(hosts.length * FIELDS_PER_SAMPLE)
    hosts.forEach((host, index) => {
      const replies = summarizeReplies(state, host)
      const answerMs = replies === 'all' || replies === 'some' ? fastest.get(host.name) : undefined
      values.set(
        [REPLY_STATUSES.indexOf(replies), answerMs ?? Number.NaN, hostWatts(state, host) ?? Number.NaN],
        index * FIELDS_PER_SAMPLE,
      )
    })
    this.#rounds.push({ at: round.at, values })
    this.#trim()
  }

  replies(host: string, rounds: number): ReplyStatus[] {
    const offset = this.#offsets.get(host)
    if (offset === undefined) return []
    const statuses = this.#rounds.slice(-rounds).map(({ values }) => REPLY_STATUSES[values[offset] ?? 0])
    return statuses.filter((replies) => replies !== undefined)
  }

  /** Returns the measurements of a host in the last `rounds` rounds, oldest first. */
  samples(host: string, rounds = MAX_HISTORY_ROUNDS): HostSample[] {
    const offset = this.#offsets.get(host)
    if (offset === undefined) return []
    return this.#rounds
      .slice(-rounds)
      .filter(({ values }) => values[offset] !== 0)
      .map(({ at, values }) => ({
        at,
        responseTimeMs: roundMeasurement(values[offset + 1]),
        watts: roundMeasurement(values[offset + 2]),
      }))
  }

  /** Rearranges the stored samples to match the new list of hosts after a configuration reload. */
  #reindexHosts(hosts: readonly HostPolicy[]): void {
    const oldOffsets = hosts.map(({ name }) => this.#offsets.get(name))
    this.#hosts = hosts
    this.#offsets = new Map(hosts.map(({ name }, index) => [name, index * FIELDS_PER_SAMPLE]))
    this.#trim()
    this.#rounds = this.#rounds.map(({ at, values: old }) => {
      const values = new Float32Array(hosts.length * FIELDS_PER_SAMPLE)
      oldOffsets.forEach((offset, index) => {
        if (offset !== undefined)
          values.set(old.subarray(offset, offset + FIELDS_PER_SAMPLE), index * FIELDS_PER_SAMPLE)
      })
      return { at, values }
    })
  }

  #trim(): void {
    const maxRounds = Math.min(MAX_HISTORY_ROUNDS, Math.floor(MAX_HISTORY_SAMPLES / this.#hosts.length))
    this.#rounds.splice(0, this.#rounds.length - maxRounds)
  }
}

/**
 * Summarizes the latest results of a host's probes. Probes that do not show whether the host itself is alive, such as a
 * BMC probe, are ignored.
 */
function summarizeReplies(state: State, host: HostPolicy): ReplyStatus {
  const latest = state.liveHosts[host.name]?.latest ?? {}
  const results = host.channels.filter(({ proves }) => proves !== 'none').map(({ name }) => latest[name]?.says)
  if (results.includes('life')) {
    const isWedging = (state.liveHosts[host.name]?.wedgedRounds ?? 0) > 0
    return !isWedging && results.every((result) => result === 'life') ? 'all' : 'some'
  }
  return results.length > 0 && results.every((result) => result === 'silence') ? 'none' : 'unknown'
}

function findFastestReplyTimes(stats: readonly ProbeStats[]): Map<string, number> {
  const fastest = new Map<string, number>()
  for (const { targetKind, target, last } of stats) {
    if (targetKind !== 'host' || last?.outcome !== 'life') continue
    fastest.set(target, Math.min(last.durationMs, fastest.get(target) ?? last.durationMs))
  }
  return fastest
}

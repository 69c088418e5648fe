import { suspectMapping } from '../power/outlets.ts'
import type { Draft } from '../state/draft.ts'
import { outletKey } from '../state/features/power.ts'
import { feedsOf, metaOf, recordOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { HostNow, HostRecord } from '../state/types.ts'
import { elapsedMs, later, reached } from '../time.ts'

type Verifying = NonNullable<HostRecord['verifying']>

/**
 * The end of a supervised cycle: off with its outlet, alive after it, and nobody else disturbed proves the mapping. That
 * it was off is seen by its silence; one that is back between two rounds shows it by its uptime.
 */
export function watchVerification(draft: Draft, host: HostPolicy, now: HostNow): void {
  const verifying = draft.state.hosts[host.name]?.verifying
  if (verifying === undefined) return
  const answeredSince = now.lastLifeAt !== undefined && reached(verifying.since, now.lastLifeAt)
  const alive = now.verdict === 'up' && now.failures === 0 && answeredSince
  if (alive) return conclude(draft, host, verifying)
  if (reached(verifying.until, draft.now)) {
    draft.putRecord(host.name, { verifying: undefined })
    const sentence = `${host.name} did not come back in its boot grace: the mapping is not proven. Look at the host.`
    return draft.report('mapping-unproven', sentence, { host: host.name, intent: verifying.intent })
  }
  if (!verifying.sawSilence && isUnresponsiveSince(now, verifying)) {
    draft.putRecord(host.name, { verifying: { ...verifying, sawSilence: true } })
  }
  draft.wakeBy(verifying.until)
}

/** What was seen to feed a host is believed, whatever its device calls it. */
export function proveOutlets(draft: Draft, host: string, outlets: readonly string[]): void {
  const { provenOutlets = [] } = recordOf(draft.state, host)
  if (outlets.every((outlet) => provenOutlets.includes(outlet))) return
  draft.putRecord(host, { provenOutlets: [...new Set([...provenOutlets, ...outlets])] })
}

/**
 * A state from before outlets were noted: a host that was verified, or came back after cycles, has proven those that it
 * has now. Once, so that what is configured later has to prove itself.
 */
export function adoptProofs(draft: Draft): void {
  if (metaOf(draft.state).notesProofs === true) return
  draft.putMeta({ notesProofs: true })
  for (const { name, levels } of draft.state.policy.hosts) {
    const { cycleTimes, outage, mappingSuspect, mappingVerifiedAt } = recordOf(draft.state, name)
    const cameBack = cycleTimes.length > 0 && (outage === undefined || outage.recoveredAt !== undefined)
    if (mappingSuspect !== undefined || (mappingVerifiedAt === undefined && !cameBack)) continue
    proveOutlets(draft, name, levels.flat().map(outletKey))
  }
}

/** It was asked after its outlet was on again, and still boots. */
function isUnresponsiveSince({ failures, latest }: HostNow, { since }: Verifying): boolean {
  return failures > 0 && Object.values(latest).some(({ says, sentAt }) => says === 'silence' && reached(since, sentAt))
}

function conclude(draft: Draft, host: HostPolicy, verifying: Verifying): void {
  const about = { host: host.name, intent: verifying.intent }
  const boot = verifying.sawSilence ? 'new' : bootSince(draft, host, verifying)
  if (boot === 'unknown' && !reached(verifying.until, draft.now)) return draft.wakeBy(verifying.until)
  if (boot === 'new') {
    draft.putRecord(host.name, { verifying: undefined, mappingSuspect: undefined, mappingVerifiedAt: draft.now })
    // One that began before outlets were noted was of the first level.
    proveOutlets(draft, host.name, verifying.outlets ?? (host.levels[0] ?? []).map(outletKey))
    const how = verifying.sawSilence
      ? 'went down and came back with its outlet'
      : 'booted when its outlet was turned on'
    return draft.report('mapping-verified', `${host.name} ${how}: the mapping is verified.`, about)
  }
  draft.putRecord(host.name, { verifying: undefined })
  if (boot === 'old') {
    return suspectMapping(draft, host.name, `${host.name} kept running while its outlet was off.`)
  }
  const sentence = `${host.name} answers, but was not seen to go down while its outlet was off: nothing is proven. Try again.`
  draft.report('mapping-unproven', sentence, about)
}

/** Uptime is reported in whole seconds, and calls take a while. */
const UPTIME_SLACK_MS = 5_000

/** What the node says of its boot: `unknown` until it is asked again, `none` where nobody will say. */
function bootSince({ state }: Draft, { name, cluster }: HostPolicy, { since, offAt }: Verifying) {
  const peers = feedsOf(state).peers[cluster]
  if (offAt === undefined || peers?.boots === undefined || !peers.nodes.includes(name)) return 'none'
  const boot = peers.boots[name]
  if (boot === undefined || !reached(since, boot.readAt)) return 'unknown'
  return elapsedMs(later(offAt, -UPTIME_SLACK_MS), boot.at) >= 0 ? 'new' : 'old'
}

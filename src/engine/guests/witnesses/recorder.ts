import type { GuestModel } from '../../../core/cluster/model-types.ts'
import { isRenewalDue } from '../../../core/evidence/guest-replies.ts'
import type { Surroundings } from '../../../core/guests/applications/excuses.ts'
import {
  hasOtherAddress,
  isBrieflyUnprobed,
  listGuestWitnesses,
  MAX_WITNESSES,
  mayReplyFromElsewhere,
} from '../../../core/guests/witnesses.ts'
import type { Witness } from '../../../core/state/features/witnesses.ts'
import { findEventHost } from '../../../core/state/node-hosts.ts'
import { getPolicyIndex } from '../../../core/state/policy-index.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../../core/time.ts'
import type { ApplicationTracker } from '../applications/tracker.ts'
import type { GuestMonitorDeps } from '../deps.ts'
import type { LifeSignWatcher } from '../life-signs.ts'

/** A witness outlasts this much silence, so that it is still known if its node reboots into a wrong address. */
const MAX_SILENCE_MS = 10 * MINUTE_MS

const toKey = ({ guest, address, web }: Witness) => [guest, address, web?.protocol, web?.port, web?.path].join(' ')
const toSignature = (list: readonly Witness[]) => list.map((each) => `${toKey(each)} ${each.title}`).join()

/** Keeps the witnesses of one cluster's nodes up to date. It sends nothing, and only reads what other probes have found. */
export class WitnessRecorder {
  readonly #deps: GuestMonitorDeps
  readonly #applications: ApplicationTracker
  readonly #signs: LifeSignWatcher
  /** Since when each stored witness has been silent without an excuse. */
  #silentSince = new Map<string, Instant>()

  constructor(deps: GuestMonitorDeps, applications: ApplicationTracker, signs: LifeSignWatcher) {
    this.#deps = deps
    this.#applications = applications
    this.#signs = signs
  }

  record(surroundings: Surroundings): void {
    if (this.#deps.signal.aborted) return
    const { state, model } = surroundings
    const silentSince = new Map<string, Instant>()
    const guestsByNode = Map.groupBy(model.guests, ({ node }) => node)
    for (const { name: node, online } of model.trusted && model.sections.resources?.fresh ? model.nodes : []) {
      const host = findEventHost(state, model.cluster, node)
      if (host === undefined || getPolicyIndex(state.policy).host(host) === undefined) continue
      const stored = state.hosts[host]?.witnesses
      const known = stored?.list ?? []
      const list = this.#choose(guestsByNode.get(node) ?? [], known, surroundings, silentSince)
      const isDue = online === true && stored !== undefined && isRenewalDue(stored, model.at)
      if (isDue || toSignature(list) !== toSignature(known))
        this.#deps.dispatch({ kind: 'witnesses-found', host, node, list })
    }
    this.#silentSince = silentSince
  }

  /** Guests with "Start at boot" go first, because they also run after a reboot. */
  #choose(
    guests: readonly GuestModel[],
    known: readonly Witness[],
    surroundings: Surroundings,
    silentSince: Map<string, Instant>,
  ): Witness[] {
    const { model } = surroundings
    const chosen: Witness[] = []
    for (const guest of guests.toSorted((a, b) => Number(b.onboot === true) - Number(a.onboot === true))) {
      if (chosen.length >= MAX_WITNESSES) break
      const applications = this.#applications.get(guest, model.at)
      const responding = listGuestWitnesses(guest, applications, this.#signs.getPingedAddress(guest.id))
      const silent = known
        .filter((each) => each.guest === guest.id && !responding.map(toKey).includes(toKey(each)))
        .filter((each) => !hasOtherAddress(each, guest, applications))
        .filter((each) => isBrieflyUnprobed(guest, surroundings) || this.#isRecent(each, model.at, silentSince))
      const all = [...responding, ...silent].sort((a, b) => (toKey(a) < toKey(b) ? -1 : 1))
      chosen.push(...all.filter((each) => !mayReplyFromElsewhere(each, guest.node, model)))
    }
    return chosen.slice(0, MAX_WITNESSES)
  }

  #isRecent(witness: Witness, now: Instant, silentSince: Map<string, Instant>): boolean {
    const since = this.#silentSince.get(toKey(witness)) ?? now
    silentSince.set(toKey(witness), since)
    return elapsedMs(since, now) < MAX_SILENCE_MS
  }
}

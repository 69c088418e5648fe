import { toRecordKey } from '../../core/alert-catalog/names.ts'
import { isSurelyRunning, wasTurnedOff } from '../../core/cluster/guest-runs.ts'
import { indexGuestsById, isSilenced } from '../../core/cluster/guest-state.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { getNodeTimes } from '../../core/cluster/node-times.ts'
import { formatGuestName } from '../../core/format.ts'
import { hasPanicked, isSuspect, isUnresponsive } from '../../core/guests/activity.ts'
import { findAddressProblem } from '../../core/guests/applications/addresses.ts'
import { findExcuse, type Surroundings } from '../../core/guests/applications/excuses.ts'
import { type Counters, followCounters, mayHaveBeenChanged } from '../../core/guests/changed-guests.ts'
import {
  countResets,
  findSignWait,
  followPause,
  followSigns,
  isSilentSinceReset,
  isWorthAwaiting,
  listApplicationSigns,
  listEnabledSigns,
  listOwnAddresses,
  listValidSigns,
  type MissingSigns,
  recallOwnAddress,
  wereApplicationsProbed,
} from '../../core/guests/life-signs.ts'
import { isReportedDown } from '../../core/queries/guest-reports.ts'
import type { LifeSign, LifeSigns, SignWait } from '../../core/state/features/guests.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../core/time.ts'
import type { VmFailure } from '../../ports/vms.ts'
import type { ApplicationTracker } from './applications/tracker.ts'
import type { GuestMonitorDeps } from './deps.ts'
import type { GuestTracker } from './tracker.ts'

/** A guest is asked this often during the first `BOOT_MS` after a failure, and then every `LATE_INTERVAL_MS`. */
export const SIGN_INTERVAL_MS = 10_000
const LATE_INTERVAL_MS = 30_000
const BOOT_MS = 15 * MINUTE_MS
const ROUTINE_INTERVAL_MS = MINUTE_MS
const PING_INTERVAL_MS = 5 * MINUTE_MS
const MAX_ROUTINE_PINGS = 16
/** The applications of a guest are probed within this time of its start. */
const FIRST_PROBE_MS = 3 * MINUTE_MS
/** With these failures, a request has certainly not reached the agent. Any other may be the fault of the VM. */
const UNSENT_CODES: readonly VmFailure[] = ['forbidden', 'unauthorized', 'unreachable', 'peer-unreachable']

type RoundListener = (surroundings: Surroundings) => void
type Reply = 'life' | 'silence' | 'unprobed'

/** `address` is the one that replied to the last routine ping. */
type Observations = { readonly pingedAt?: Instant; readonly address?: string; readonly missing?: MissingSigns }

/**
 * Learns the signs of life of one cluster's guests, and asks for them after a failure. Its replies are kept apart from
 * the evidence of hangs, so they never permit a reset.
 */
export class LifeSignWatcher {
  readonly #deps: GuestMonitorDeps
  readonly #tracker: GuestTracker
  readonly #applications: ApplicationTracker
  #observations = new Map<string, Observations>()
  /** The counters of the guests that owe a sign of life. */
  readonly #counters = new Map<string, Counters>()
  #routineAt: Instant | undefined
  #roundAt: Instant | undefined

  constructor(deps: GuestMonitorDeps, tracker: GuestTracker, applications: ApplicationTracker) {
    this.#deps = deps
    this.#tracker = tracker
    this.#applications = applications
  }

  /** `onRound` sees the guests before any wait ends, and `onLearned` sees them after the routine pings. */
  async runRound(onRound?: RoundListener, onLearned?: RoundListener): Promise<void> {
    const now = this.#deps.clock.now()
    const isRoutine = this.#routineAt === undefined || elapsedMs(this.#routineAt, now) >= ROUTINE_INTERVAL_MS
    if (!isRoutine && !this.#isAnyDue(now)) return
    this.#roundAt = now
    const surroundings = this.#applications.getSurroundings()
    onRound?.(surroundings)
    if (isRoutine) {
      this.#routineAt = now
      await this.#learn(surroundings)
      onLearned?.(surroundings)
    }
    // The guests of a node are asked one at a time, because pvedaemon has only three workers.
    const byNode = Map.groupBy(surroundings.model.guests, ({ node }) => node)
    await Promise.all(
      [...byNode.values()].map(async (guests) => {
        for (const guest of guests) await this.#followWait(guest, surroundings)
      }),
    )
    if (!this.#deps.signal.aborted) this.#tracker.save()
  }

  getPingedAddress(id: string): string | undefined {
    return this.#observations.get(id)?.address
  }

  #isAnyDue(now: Instant): boolean {
    const isLate = elapsedMs(this.#roundAt ?? now, now) >= LATE_INTERVAL_MS
    const { guestRuns } = this.#deps.applications.facts()
    return [...this.#tracker.all].some(([id, { record }]) => {
      const run = guestRuns?.[id]
      if (isSilentSinceReset(record) && record.signs?.resetS === undefined) return true
      if (findSignWait(record, run) === undefined) return false
      return isLate || now.wallMs - (run?.upMs ?? 0) < BOOT_MS || this.#hasNewAnswer(id, now)
    })
  }

  /** An application's answer is taken up at once, because the guest may have failed again by the next round. */
  #hasNewAnswer(id: string, now: Instant): boolean {
    const guest = indexGuestsById(this.#deps.model().guests).get(id)
    const maxAgeMs = elapsedMs(this.#roundAt ?? now, now)
    return guest !== undefined && listApplicationSigns(this.#applications.get(guest), maxAgeMs).length > 0
  }

  async #followWait(guest: GuestModel, surroundings: Surroundings): Promise<void> {
    const { record } = this.#tracker.getState(guest.id)
    const { signs } = record
    if (signs === undefined) return
    const { nowS } = getNodeTimes(surroundings.model, guest.node)
    if (isSilentSinceReset(record) && signs.resetS === undefined) return this.#store(guest, { ...signs, resetS: nowS })
    const run = surroundings.facts.guestRuns?.[guest.id]
    const wait = findSignWait(record, run)
    if (wait === undefined) return void this.#counters.delete(guest.id)
    const kinds = listEnabledSigns(listValidSigns(signs, guest), this.#applications.get(guest), guest.agent)
    // The watchdog's own stop is unexplained until its task has been read.
    const mayBeOwnStop = record.stopRequest !== undefined && run?.stop?.cause === 'unknown'
    const isCalledOff = (wasTurnedOff(run) && !mayBeOwnStop) || isSilenced(guest) || !isWorthAwaiting(kinds)
    // No guest has booted sooner than this, and a silent agent blocks a worker for three seconds.
    const mayBeUp = run?.upMs !== undefined && Math.abs(surroundings.model.at.wallMs - run.upMs) >= SIGN_INTERVAL_MS
    if (!isCalledOff) {
      if (!mayBeUp) return
      const reply = await this.#ask(guest, { ...wait, kinds }, surroundings)
      if (reply !== 'life') return this.#store(guest, followPause(signs, wait, reply === 'silence', nowS))
      if (this.#owesApplication(guest, { ...wait, kinds }, surroundings)) {
        this.#recordLife(guest)
        return this.#store(guest, followPause({ ...signs, owesApplication: true }, wait, true, nowS))
      }
      if (signs.resetS !== undefined) this.#reportReturn(guest, surroundings)
    }
    this.#settle(guest, { kinds, address: this.#recallAddress(guest) }, surroundings)
    this.#recordLife(guest)
  }

  #recordLife(guest: GuestModel): void {
    this.#tracker.update(guest, (state, now) => ({
      ...state,
      observations: { ...state.observations, hangEndedAt: now },
    }))
  }

  /** A guest and its applications fail as one, so one that has been reported as stuck is back only when they answer. */
  #owesApplication(guest: GuestModel, wait: SignWait, surroundings: Surroundings): boolean {
    // The sign has expired if the application was dead for long before the failure.
    const ringing = listEnabledSigns(['application'], this.#applications.get(guest))
    const kinds = [...wait.kinds, ...ringing]
    if (ringing.length === 0 || this.#checkApplications(guest, { ...wait, kinds }, surroundings) !== 'silence')
      return false
    return isReportedDown(surroundings.state, this.#tracker.keyOf(guest.id), ['PveGuestStuck'])
  }

  /** The end of an alert about the VM says the same. */
  #reportReturn(guest: GuestModel, { state }: Surroundings): void {
    if (isReportedDown(state, this.#tracker.keyOf(guest.id))) return
    const sentence = `${formatGuestName(guest)} is running again after its reset.`
    this.#tracker.report(guest, { code: 'guest-reset-helped', sentence })
  }

  async #ask(guest: GuestModel, wait: SignWait, surroundings: Surroundings): Promise<Reply> {
    const { kinds } = wait
    const replies = [this.#checkApplications(guest, wait, surroundings)]
    if (kinds.includes('agent') && !replies.includes('life')) replies.push(await this.#askAgent(guest))
    if (kinds.includes('ping') && !replies.includes('life')) replies.push(await this.#askAddress(guest, kinds))
    if (replies.includes('life') || (await this.#worksWithoutSigns(guest, wait, surroundings))) return 'life'
    return replies.includes('silence') ? 'silence' : 'unprobed'
  }

  /** Activity does not stand in for an application that rings, because the owner expects that to answer. */
  async #worksWithoutSigns(guest: GuestModel, wait: SignWait, { model }: Surroundings): Promise<boolean> {
    const watched = this.#applications.get(guest)
    const isApplicationOwed = listEnabledSigns(['application'], watched).length > 0
    if (isApplicationOwed || !mayHaveBeenChanged(guest, wait, model)) return false
    // A VM keeps its process when it reboots, and each boot of a loop sends and writes.
    const row = { ...guest.row, uptimeS: Math.min(guest.row.uptimeS, watched.uptimeMs / 1000) }
    const { counters, isActive } = followCounters(this.#counters.get(guest.id), { type: guest.type, row })
    if (counters === undefined) this.#counters.delete(guest.id)
    else this.#counters.set(guest.id, counters)
    if (!isActive || guest.type !== 'lxc') return isActive
    // A container that gets no address keeps sending its requests for one.
    const network = await this.#deps.vms.readNetwork(guest)
    return network.ok && network.value.addresses.length > 0
  }

  #checkApplications(guest: GuestModel, { kinds, sinceS, pausedS }: SignWait, surroundings: Surroundings): Reply {
    if (!kinds.includes('application') && !kinds.includes('found-application')) return 'unprobed'
    const watched = this.#applications.get(guest)
    const waitedMs = (getNodeTimes(surroundings.model, guest.node).nowS - sinceS) * 1000
    if (listApplicationSigns(watched, waitedMs).some((kind) => kinds.includes(kind))) return 'life'
    if (findExcuse(guest, surroundings) !== undefined) return 'unprobed'
    // The time until the first probe of a boot is no pause, but only a probe ends one.
    const isFirstProbeDue = pausedS === undefined && watched.uptimeMs < FIRST_PROBE_MS
    return isFirstProbeDue || wereApplicationsProbed(watched) ? 'silence' : 'unprobed'
  }

  async #askAgent(guest: GuestModel): Promise<Reply> {
    const result = await this.#deps.vms.ping(guest)
    if (result.ok) return 'life'
    return UNSENT_CODES.includes(result.code) ? 'unprobed' : 'silence'
  }

  async #askAddress(guest: GuestModel, kinds: readonly LifeSign[]): Promise<Reply> {
    // DHCP may have given the guest a new address, and its old one to another machine.
    const network = kinds.includes('agent') ? undefined : await this.#deps.vms.readNetwork(guest)
    const addresses = network?.ok ? network.value.addresses : listOwnAddresses(guest)
    // Another machine can also take over a further address of the guest, as keepalived does.
    const known = this.#tracker.getState(guest.id).record.signs?.address
    const isKept = known !== undefined && addresses.includes(known)
    return (await this.#ping(guest, isKept ? [known] : addresses)).reply
  }

  /** Returns the first address that replies. The stored one is preferred, and is tried alone if there is no other. */
  async #ping(guest: GuestModel, reported: readonly string[]): Promise<{ reply: Reply; address?: string }> {
    const known = this.#recallAddress(guest)
    const isKnownValid = known !== undefined && (reported.length === 0 || reported.includes(known))
    const addresses = this.#selectOwnAddresses(guest, isKnownValid ? [known, ...reported] : reported)
    // A guest that is stuck in its boot may never get an address.
    if (addresses.length === 0) return { reply: 'silence' }
    const { responded, unresponsive } = await this.#deps.probe({ ...guest, addresses }, [])
    const address = addresses.find((each) => responded.includes(each))
    if (address !== undefined) return { reply: 'life', address }
    return { reply: unresponsive.length > 0 ? 'silence' : 'unprobed' }
  }

  #recallAddress(guest: GuestModel): string | undefined {
    return recallOwnAddress(this.#tracker.getState(guest.id).record.signs, guest, this.#applications.get(guest))
  }

  /** A guest can claim any address. It is pinged only where its applications could be probed too. */
  #selectOwnAddresses({ id }: GuestModel, claimed: readonly string[]): readonly string[] {
    const model = this.#deps.model()
    const { reserved, otherClusters } = this.#deps.applications.listTakenAddresses(model)
    const others = model.guests.filter((other) => other.id !== id && other.running)
    const rules = {
      isReserved: (address: string) => reserved.has(address),
      isReportedByOtherGuest: (address: string) =>
        otherClusters.has(address) || others.some(({ addresses }) => addresses.includes(address)),
    }
    return claimed.filter((address) => findAddressProblem(address, rules) === undefined)
  }

  async #learn(surroundings: Surroundings): Promise<void> {
    const { guests, at } = surroundings.model
    const steady = guests.filter((guest) => this.#isSteady(guest, surroundings))
    this.#observations = new Map(steady.map(({ id }) => [id, this.#observations.get(id) ?? {}]))
    const getAgeMs = ({ id }: GuestModel) => {
      const { pingedAt } = this.#observations.get(id) ?? {}
      return pingedAt === undefined ? Number.MAX_VALUE : elapsedMs(pingedAt, at)
    }
    const hasAddress = (guest: GuestModel) => (guest.addresses[0] ?? this.#recallAddress(guest)) !== undefined
    const due = steady
      .filter((guest) => hasAddress(guest) && getAgeMs(guest) >= PING_INTERVAL_MS)
      .sort((a, b) => getAgeMs(b) - getAgeMs(a))
    await Promise.all(
      due.slice(0, MAX_ROUTINE_PINGS).map(async (guest) => {
        const { address } = await this.#ping(guest, listOwnAddresses(guest))
        this.#observe(guest, { pingedAt: at, address })
      }),
    )
    for (const guest of steady) this.#updateSigns(guest, surroundings)
  }

  /** Reports whether the presence or absence of a sign says what is normal for the guest. */
  #isSteady(guest: GuestModel, surroundings: Surroundings): boolean {
    const { facts, model } = surroundings
    const { record } = this.#tracker.getState(guest.id)
    return (
      isSurelyRunning(guest, facts.guestRuns, model.at.wallMs) &&
      findSignWait(record, facts.guestRuns?.[guest.id]) === undefined &&
      findExcuse(guest, surroundings) === undefined
    )
  }

  #updateSigns(guest: GuestModel, surroundings: Surroundings): void {
    const { at } = surroundings.model
    const monitor = this.#tracker.getState(guest.id)
    const { signs } = monitor.record
    const known = signs?.kinds ?? []
    // The signs that a hang has silenced are those to wait for after the reset.
    const mayHang = hasPanicked(monitor) || isSuspect(monitor, at) || isUnresponsive(monitor)
    if (isWorthAwaiting(known) && (mayHang || isSilentSinceReset(monitor.record))) return
    const { address = this.#recallAddress(guest), missing: before = {} } = this.#observations.get(guest.id) ?? {}
    const { kinds, missing } = followSigns(
      listValidSigns(signs, guest),
      this.#listShownSigns(guest, surroundings),
      before,
      at,
    )
    this.#observe(guest, { missing })
    const pingAddress = kinds.includes('ping') ? address : undefined
    const knownAddress = signs?.isOwnAddress ? signs.address : undefined
    if (kinds.join() !== known.join() || pingAddress !== knownAddress)
      this.#settle(guest, { kinds, address: pingAddress }, surroundings)
  }

  #listShownSigns(guest: GuestModel, { state, toHoldTarget }: Surroundings): LifeSign[] {
    const { id } = guest
    // A guest that is listed under `hosts` is reported as a host, and the watchdog's own guest is evidently alive.
    if (toHoldTarget(guest).guestHost !== undefined || this.#deps.runsWatchdog(guest)) return []
    const signs = listApplicationSigns(this.#applications.get(guest))
    const hasAgentAnswered = guest.agent && this.#tracker.getState(id).observations.healthySince !== undefined
    const isAgentDown = state.alerts[toRecordKey('PveGuestAgentDown', this.#tracker.keyOf(id))]?.raised?.holds
    if (hasAgentAnswered && !isAgentDown) signs.push('agent')
    if (this.#observations.get(id)?.address !== undefined) signs.push('ping')
    return signs
  }

  #observe({ id }: GuestModel, changes: Observations): void {
    this.#observations.set(id, { ...this.#observations.get(id), ...changes })
  }

  /** Stores the signs of a guest, and that it owes none for the failures and stops so far. */
  #settle(guest: GuestModel, signs: Pick<LifeSigns, 'kinds' | 'address'>, { model, facts }: Surroundings): void {
    const { failedS = 0, broughtBackS = 0 } = facts.guestRuns?.[guest.id] ?? {}
    const atS = Math.max(getNodeTimes(model, guest.node).nowS, failedS, broughtBackS)
    const isOwnAddress = signs.address !== undefined || undefined
    this.#store(guest, {
      ...signs,
      isOwnAddress,
      atS,
      resetCount: countResets(this.#tracker.getState(guest.id).record),
    })
  }

  #store(guest: GuestModel, signs: LifeSigns): void {
    this.#tracker.update(guest, ({ record, observations }) => ({ record: { ...record, signs }, observations }))
  }
}

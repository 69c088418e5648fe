import { isPassingFailure, RequestFailures } from '../../../core/cluster/last-answers.ts'
import type { GuestModel } from '../../../core/cluster/model-types.ts'
import { getDependencies, isWatchdogGuest } from '../../../core/dependencies/queries.ts'
import { chooseAddress } from '../../../core/guests/applications/addresses.ts'
import { INTERRUPTED, isBeingWorkedOn, type Surroundings } from '../../../core/guests/applications/excuses.ts'
import {
  getReplyWithoutAddress,
  listStillDown,
  recordAnswers,
  recordExcuse,
  recordReplies,
  updateRecord,
  updateRun,
} from '../../../core/guests/applications/health.ts'
import { followMutePorts } from '../../../core/guests/applications/mute-ports.ts'
import { mayHaveDns } from '../../../core/guests/applications/name-servers.ts'
import { listOutsideQueries, recordOutsideReply } from '../../../core/guests/applications/outside-names.ts'
import {
  chooseProtocol,
  detectProtocol,
  findProtocolToTry,
  recordLogin,
  recordProtocol,
} from '../../../core/guests/applications/protocols.ts'
import type { WatchedGuest } from '../../../core/guests/applications/restart-evidence.ts'
import {
  selectGuestsToCheck,
  selectGuestsToScan,
  selectNetworksToRead,
} from '../../../core/guests/applications/schedule.ts'
import { chooseScope, listProbeTargets, type ProbeScope } from '../../../core/guests/applications/scope.ts'
import { followStalls, isBackupLogDue, recordBackupReplies } from '../../../core/guests/applications/stalls.ts'
import { listTitlesToRead, recordTitle } from '../../../core/guests/applications/titles.ts'
import type { Application, ApplicationReply, GuestNetwork } from '../../../core/state/features/applications.ts'
import { elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../../../core/time.ts'
import type { GuestMonitorDeps } from '../deps.ts'
import type { ApplicationTarget } from './probes.ts'
import type { ApplicationTracker } from './tracker.ts'

/** After a longer pause between two rounds, the earlier failures prove nothing about the time since. */
const MAX_PAUSE_MS = 5 * MINUTE_MS
/** A silent agent takes three seconds to report, so a round stops reading addresses after this time. */
const READ_LIMIT_MS = 20_000
/** A round reads this many start pages, all at once. */
const MAX_TITLES = 64

/** `application` has the protocol with which it is probed. */
type PlannedProbe = { readonly guest: GuestModel; readonly application: Application }

/** Finds and probes the applications of one cluster's guests. */
export class ApplicationChecker {
  readonly #deps: GuestMonitorDeps
  readonly #tracker: ApplicationTracker
  readonly #networkFailures = new RequestFailures()
  #lastRoundAt: Instant | undefined

  constructor(deps: GuestMonitorDeps, tracker: ApplicationTracker) {
    this.#deps = deps
    this.#tracker = tracker
  }

  /** Checks the guests whose turn it is, and returns them. */
  async runRound(surroundings: Surroundings): Promise<readonly GuestModel[]> {
    const { clock } = this.#deps
    const startedAt = clock.now()
    const all = this.#listGuests(surroundings)
    const wasInterrupted = elapsedMs(this.#lastRoundAt ?? startedAt, startedAt) > MAX_PAUSE_MS
    this.#lastRoundAt = startedAt
    if (wasInterrupted) {
      for (const { guest, observations } of all) this.#tracker.observe(guest, recordExcuse(observations, INTERRUPTED))
      return []
    }
    const firstScanIds = this.#tracker.firstScan.beginRound(surroundings)
    const due = selectGuestsToCheck(all)
    const scanned = selectGuestsToScan(
      all,
      ({ guest }) => this.#chooseScope(guest, surroundings) !== 'all',
      ({ guest }) => firstScanIds.has(guest.id),
    )
    const probed = due
      .filter((watched) => !scanned.includes(watched) && this.#chooseScope(watched.guest, surroundings) !== 'none')
      .map(({ guest, now }) => this.#tracker.get(guest, now))
    // The requests are sent one at a time, because pvedaemon has only three workers.
    for (const { guest } of selectNetworksToRead(probed))
      if (elapsedMs(startedAt, clock.now()) < READ_LIMIT_MS) await this.#readNetwork(guest)
    for (const { guest } of probed)
      if (elapsedMs(startedAt, clock.now()) < READ_LIMIT_MS) await this.#readBackupModeIfDue(guest)
    for (const { guest } of scanned) await this.#readNetwork(guest)
    const guests = [...probed, ...scanned].map(({ guest }) => guest)
    this.#chooseAddresses(guests, surroundings)
    await this.#probe(guests, new Set(scanned.map(({ guest }) => guest)), surroundings)
    const outagesMs = new Set(all.flatMap(({ record }) => record.down.map(({ outageMs }) => outageMs)))
    for (const guest of guests) {
      const watched = this.#tracker.get(guest)
      if (watched.observations.backup !== undefined) {
        this.#tracker.update(guest, { down: listStillDown(watched) })
        continue
      }
      const record = updateRecord(watched, outagesMs, firstScanIds.has(guest.id))
      for (const { outageMs } of record.down) outagesMs.add(outageMs)
      this.#tracker.update(guest, record)
    }
    await Promise.all([this.#readTitles(guests, surroundings), this.#askForOutsideNames(guests)])
    for (const { guest } of due) this.#tracker.observe(guest, { checkedAt: startedAt })
    return due.map(({ guest }) => guest)
  }

  /** Reads a guest's address and configuration again, and probes its applications once more. */
  async recheck(guest: GuestModel): Promise<void> {
    await this.#readNetwork(guest)
    const surroundings = this.#tracker.getSurroundings()
    this.#chooseAddresses([guest], surroundings)
    await this.#probe([guest], new Set(), surroundings)
  }

  /** Probes an application that is not stored yet. Only a 401 is recorded, because the next ones may be counted. */
  async tryOut(guest: GuestModel, application: Application): Promise<ApplicationReply> {
    await this.#readNetwork(guest)
    this.#chooseAddresses([guest], this.#tracker.getSurroundings())
    const protocol = chooseProtocol(this.#tracker.get(guest).record, application)
    const [reply] = (await this.#send([{ guest, application: { ...application, protocol } }])).values()
    return reply ?? getReplyWithoutAddress(this.#tracker.get(guest))
  }

  async #readTitles(guests: readonly GuestModel[], { model, state }: Surroundings): Promise<void> {
    const due = guests.flatMap((guest) => {
      const watched = this.#tracker.get(guest)
      const { address: host, backup } = watched.observations
      if (host === undefined || backup !== undefined) return []
      return listTitlesToRead(watched).map((application) => ({ guest, target: { ...application, host } }))
    })
    const isSearchedForDns = (guest: GuestModel) => mayHaveDns(this.#tracker.get(guest), model.cluster, state)
    const skipped = due.map(({ guest }) => guest).filter((guest) => !isSearchedForDns(guest))
    await Promise.all(due.slice(0, MAX_TITLES).map(({ guest, target }) => this.#readTitle(guest, target)))
    // A guest whose page has turned out to be that of a name server is scanned again at once, and keeps its first scan.
    for (const guest of skipped.filter(isSearchedForDns)) this.#tracker.observe(guest, { scan: undefined })
  }

  async #readTitle(guest: GuestModel, target: ApplicationTarget): Promise<void> {
    const title = await this.#deps.applications.readTitle(target)
    const { observations, record } = recordTitle(this.#tracker.get(guest), target.port, title)
    this.#tracker.observe(guest, observations)
    this.#tracker.update(guest, record)
  }

  async #askForOutsideNames(guests: readonly GuestModel[]): Promise<void> {
    const queries = guests.flatMap((guest) =>
      listOutsideQueries(this.#tracker.get(guest)).map((application) => this.#askForOutsideName(guest, application)),
    )
    await Promise.all(queries)
  }

  async #askForOutsideName(guest: GuestModel, application: Application): Promise<void> {
    const host = this.#tracker.get(guest).observations.address
    const mayAsk = host !== undefined && !this.#tracker.isInternetAway()
    const reply = mayAsk ? await this.#deps.applications.askForOutsideName({ ...application, host }) : undefined
    const { observations, record } = recordOutsideReply(this.#tracker.get(guest), application.id, reply)
    this.#tracker.observe(guest, observations)
    this.#tracker.update(guest, record)
  }

  #listGuests({ model }: Surroundings): WatchedGuest[] {
    const now = this.#deps.clock.now()
    return model.guests.map((guest) => this.#tracker.get(guest, now))
  }

  /** Returns which of a guest's applications are probed now, and records the reason. */
  #chooseScope(guest: GuestModel, surroundings: Surroundings): ProbeScope {
    const { scope, observations, record } = chooseScope(this.#tracker.get(guest), surroundings)
    this.#tracker.observe(guest, observations)
    if (record !== undefined) this.#tracker.update(guest, record)
    return scope
  }

  #isAwayForWork(address: string, surroundings: Surroundings): boolean {
    return this.#listGuests(surroundings).some(
      ({ guest, record }) =>
        (record.address === address || guest.addresses.includes(address)) && isBeingWorkedOn(guest, surroundings),
    )
  }

  async #readNetwork(guest: GuestModel): Promise<void> {
    const result = await this.#deps.vms.readNetwork(guest)
    const read: GuestNetwork = result.ok
      ? result.value
      : { addresses: [], error: result.sentence, isWithheld: true, hasFailed: isPassingFailure(result.code) }
    const { observations, now } = this.#tracker.get(guest)
    const last = observations.network
    const stands = this.#networkFailures.record(guest.id, read.hasFailed === true, now)
    const network = stands && last !== undefined && !last.hasFailed ? { ...last, isLastAnswer: true } : read
    this.#tracker.observe(guest, { network: { ...network, at: now } })
  }

  async #readBackupModeIfDue(guest: GuestModel): Promise<void> {
    const { observations, now } = this.#tracker.get(guest)
    const { backup } = observations
    if (backup === undefined || !isBackupLogDue(backup, now)) return
    const mode = (await this.#deps.vms.readBackupMode(backup.upid)) ?? backup.log?.mode
    this.#tracker.observe(guest, { backup: { ...backup, log: { at: now, mode } } })
  }

  #chooseAddresses(guests: readonly GuestModel[], surroundings: Surroundings): void {
    if (guests.length === 0) return
    const { state, model } = surroundings
    const map = getDependencies(state)
    const { reserved, otherClusters } = this.#deps.applications.listTakenAddresses(model)
    const claims = this.#listGuests(surroundings)
      .filter(({ guest }) => guest.running)
      .flatMap((watched) => listClaimedAddresses(watched).map((address) => ({ address, id: watched.guest.id })))
    const claimsByAddress = Map.groupBy(claims, ({ address }) => address)
    for (const guest of guests) {
      const choice = chooseAddress(this.#tracker.get(guest), {
        subnets: map.subnets,
        labAddresses: this.#deps.applications.labAddresses,
        isReserved: (address) => reserved.has(address) || isWatchdogGuest(map, model.cluster, guest.id),
        isReportedByOtherGuest: (address) =>
          otherClusters.has(address) || claimsByAddress.get(address)?.some(({ id }) => id !== guest.id) === true,
      })
      this.#tracker.observe(guest, choice)
    }
  }

  async #probe(
    guests: readonly GuestModel[],
    scanned: ReadonlySet<GuestModel>,
    surroundings: Surroundings,
  ): Promise<void> {
    const plans = guests.map((guest) => {
      const watched = this.#tracker.get(guest)
      const probes = listProbeTargets(watched, scanned.has(guest), surroundings).map((application) => ({
        guest,
        application: { ...application, protocol: chooseProtocol(watched.record, application) },
      }))
      return { guest, probes }
    })
    const results = await this.#sendAndDetectProtocols(plans.flatMap(({ probes }) => probes))
    for (const { guest, probes } of plans) {
      const watched = this.#tracker.get(guest)
      const replies = new Map(
        probes.map((probe) => [probe.application.id, results.get(probe) ?? getReplyWithoutAddress(watched)]),
      )
      for (const [id, reply] of replies) {
        const { outcome, address } = reply
        if (outcome === 'failed' && address !== undefined && address !== watched.observations.address)
          replies.set(id, { ...reply, isExcused: this.#isAwayForWork(address, surroundings) })
      }
      this.#recordReplies(watched, replies)
      if (!scanned.has(guest)) continue
      const isReachable = [...replies.values()].some((reply) => reply.isReachable)
      this.#tracker.observe(guest, { scan: { at: watched.now, isReachable } })
      this.#tracker.update(guest, { mutePorts: followMutePorts(watched, replies) })
    }
  }

  #recordReplies(watched: WatchedGuest, replies: ReadonlyMap<string, ApplicationReply>): void {
    const { guest, observations, now } = watched
    if (observations.backup === undefined) {
      this.#tracker.observe(guest, recordReplies(watched, replies))
      this.#tracker.update(guest, { run: updateRun(this.#tracker.get(guest)) })
    } else {
      this.#tracker.observe(guest, {
        health: recordAnswers(watched, replies),
        backup: recordBackupReplies(observations.backup, replies, now),
      })
    }
    const stalls = followStalls(this.#tracker.get(guest), replies)
    if (stalls !== watched.record.stalls) this.#tracker.update(guest, { stalls })
  }

  /** Sends the probes, and repeats those that may have had the wrong protocol with the other one. */
  async #sendAndDetectProtocols(probes: readonly PlannedProbe[]): Promise<Map<PlannedProbe, ApplicationReply>> {
    const replies = await this.#send(probes)
    const retries = [...replies].flatMap(([probe, first]) => {
      const { guest, application } = probe
      const protocol = findProtocolToTry(this.#tracker.get(guest), application, first)
      return protocol === undefined ? [] : { guest, application: { ...application, protocol }, probe, first }
    })
    for (const [{ guest, application, probe, first }, second] of await this.#send(retries)) {
      const protocol = detectProtocol(probe.application.protocol, first, second)
      if (protocol === undefined) continue
      this.#tracker.update(guest, recordProtocol(this.#tracker.get(guest).record, application.id, protocol))
      if (protocol === application.protocol) replies.set(probe, second)
    }
    return replies
  }

  /** Sends the probes that have an address, and records each 401. */
  async #send<T extends PlannedProbe>(probes: readonly T[]): Promise<Map<T, ApplicationReply>> {
    const requests = probes.flatMap((probe) => {
      const host = probe.application.host ?? this.#tracker.get(probe.guest).observations.address
      return host === undefined ? [] : { probe, target: { ...probe.application, host } }
    })
    const results = await this.#deps.applications.probe(requests.map(({ target }) => target))
    const replies = new Map<T, ApplicationReply>()
    for (const { probe, target } of requests) {
      const reply = results.get(target)
      if (reply !== undefined) replies.set(probe, reply)
      if (reply?.httpStatus === 401)
        this.#tracker.update(probe.guest, recordLogin(this.#tracker.get(probe.guest).record, target, reply))
    }
    return replies
  }
}

/** The cluster model has the addresses of all guests, but they can be an hour old. */
function listClaimedAddresses({ guest, observations: { network }, now }: WatchedGuest): readonly string[] {
  const hasReading = network !== undefined && network.error === undefined
  return hasReading && elapsedMs(network.at, now) < HOUR_MS ? network.addresses : guest.addresses
}

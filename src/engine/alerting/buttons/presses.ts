import { isApplicationAlert } from '../../../core/alert-catalog/guest-conditions.ts'
import type { Incident } from '../../../core/alert-catalog/types.ts'
import {
  isCancellation,
  isNewPress,
  isTooLate,
  type KeyRecord,
  mayAnswer,
  type OpenPress,
  type Remedy,
  withOpenPress,
  withoutOpenPress,
  withPress,
} from '../../../core/buttons/keys.ts'
import type { Hold } from '../../../core/codes.ts'
import { formatShortList, stripFinalPeriod } from '../../../core/format.ts'
import { findRestartStage } from '../../../core/guests/remedies.ts'
import { toProblemAlert } from '../../../core/problems/grouping/alerts.ts'
import type { Site } from '../../../core/problems/types.ts'
import type { Result } from '../../../core/result.ts'
import { elapsedMs, MINUTE_MS } from '../../../core/time.ts'
import type { Press, PressReader } from '../../../ports/buttons.ts'
import type { AlertingSetup, AlertPathDeps } from '../deps.ts'
import { acknowledgeReach } from '../operator-commands.ts'
import { listButtonReach, listMessageReach } from '../problems/reach.ts'
import { type AlertTransaction, addTimelineEntries, STORE_RETRY_MS } from '../transaction-runner.ts'
import { findKey, findLiveKey, hashKey, isLive, listFiring, saveKey, updateKey, useKey } from './keys.ts'
import type { StartupWait, StartupWaitDeps } from './startup-wait.ts'

export type PressDeps = StartupWaitDeps &
  Pick<AlertPathDeps, 'log'> & {
    readonly setup: () => AlertingSetup
    readonly isLeader: () => boolean
  }

/** `isOwnKey` reports whether a live key has this hash, without reading the store. */
type PressHandlerDeps = PressDeps & { readonly isOwnKey: (hash: string) => boolean }

const ALREADY_USED = 'This button has already been used, so nothing more was done.'
const NOT_SAVED = 'Nothing was done, because the watchdog cannot save its state. Check its disk.'
const ENDED = 'Nothing was done, because the alert has ended. If there is a newer message, use its buttons.'
const TOO_LATE = 'Nothing was done, because your press reached the watchdog more than five minutes late. Press again.'
const CANCELLED = 'The restart has been cancelled for this outage, and its reminders have stopped.'
const STOPPING = 'The watchdog is stopping.'
const NOT_ALLOWED = 'Nothing was done, because this channel may no longer order repairs.'
const INTERRUPTED = 'Nothing was done, because the watchdog was interrupted before it could act. Press again.'
const UNCONFIRMED =
  'The watchdog accepted your press, but was interrupted before it could confirm the result. Check the guest.'
const DISK_FULL = 'The watchdog cannot save its state, and will deal with your press once it can. Check its disk.'
const POSTPONED = 'The restart waits, and the watchdog will try again to cancel it.'

/** This limits the presses that wait in memory for a full disk. */
const MAX_PRESSES_IN_HAND = 200
const FIRST_RETRY_MS = 30_000
const MAX_RETRY_MS = 15 * MINUTE_MS

/** `key` is as it was before the press. A press `isResumed` if an earlier attempt has left it open. */
type Admission = { readonly key: KeyRecord; readonly press: OpenPress; readonly isResumed?: boolean }

/** `hasActed` is set if the press has used up its key, and `isTransient` if a later attempt may succeed. */
type Answer = { readonly text: string; readonly hasActed?: boolean; readonly isTransient?: boolean }

type Reply = (text: string) => Promise<Result>

/** Carries out the presses of all channels, and answers them. A press is stored as open until its reply has left. */
export class PressHandler {
  readonly #deps: PressHandlerDeps
  readonly #busyGuests = new Set<string>()
  readonly #startup: StartupWait
  /** The hash of each press that is being handled, by `toPressName`. */
  readonly #inHand = new Map<string, string>()
  /** When each press that is still open may be resumed, on the monotonic clock, and how long it has last waited. */
  readonly #retries = new Map<string, { readonly atMs: number; readonly waitMs: number }>()

  constructor(deps: PressHandlerDeps, startup: StartupWait) {
    this.#deps = deps
    this.#startup = startup
  }

  hasUnjudgedPress({ hash, openPresses = [] }: KeyRecord): boolean {
    return this.#inHand.values().some((each) => each === hash) || openPresses.some(({ reply }) => reply === undefined)
  }

  async handle(channel: string, reader: PressReader, press: Press): Promise<void> {
    const { closeSignal } = this.#deps
    await this.#handleOnce(hashKey(press.key), press.id, async () => {
      const admission = await this.#admit(channel, press)
      if (admission === undefined) return
      await press.confirmReceipt(closeSignal)
      await this.#settle(admission, reader, (text) => press.answer(text, closeSignal))
    })
  }

  /** Takes up a press that has been left open, and that its channel may never return again. */
  async resume(key: KeyRecord, press: OpenPress, reader: PressReader, reply: Reply): Promise<void> {
    const { atMs = Number.NEGATIVE_INFINITY } = this.#retries.get(toPressName(key.hash, press.id)) ?? {}
    if (this.#deps.clock.now().monoMs < atMs) return
    await this.#handleOnce(key.hash, press.id, () => this.#settle({ key, press, isResumed: true }, reader, reply))
  }

  async #handleOnce(hash: string, pressId: string, work: () => Promise<void>): Promise<void> {
    const { closeSignal, isLeader } = this.#deps
    const name = toPressName(hash, pressId)
    if (closeSignal.aborted || !isLeader() || this.#inHand.has(name)) return
    this.#inHand.set(name, hash)
    await work().finally(() => this.#inHand.delete(name))
  }

  /** A press that cannot be stored must not be refused, because it might act when it is read again. So it waits. */
  async #admit(channel: string, press: Press): Promise<Admission | undefined> {
    const { transactions, clock, closeSignal, log } = this.#deps
    const readAt = clock.now()
    const task = (tx: AlertTransaction) => admit(tx, channel, press, press.ageMs + elapsedMs(readAt, clock.now()))
    const admitted = transactions.run(task)
    if (admitted.ok) return admitted.value
    log('warn', `A button was pressed on ${channel}, but the watchdog cannot save its state. Check its disk.`)
    if (this.#inHand.size > MAX_PRESSES_IN_HAND) return undefined
    const hash = hashKey(press.key)
    const isOnlyPress = [...this.#inHand.values()].filter((each) => each === hash).length === 1
    if (isOnlyPress && this.#deps.isOwnKey(hash)) await press.answer(DISK_FULL, closeSignal)
    return this.#runWhenWritable(task)
  }

  async #settle(admission: Admission, reader: PressReader, reply: Reply): Promise<void> {
    const { closeSignal, log } = this.#deps
    const { key, press, isResumed } = admission
    const answer = closeSignal.aborted ? undefined : await this.#judge(admission, reader)
    if (answer === undefined || closeSignal.aborted) return
    if (answer.isTransient && isCancellation(key)) {
      this.#scheduleRetry(admission)
      if (!isResumed && mayAnswer(key)) await reply(`${answer.text} ${POSTPONED}`)
      return
    }
    const answered = isResumed || answer.hasActed || mayAnswer(key) ? await reply(answer.text) : undefined
    if (answered?.ok !== false) {
      this.#retries.delete(toPressName(key.hash, press.id))
      return this.#runWhenWritable((tx) => updateKey(tx, key.hash, (stored) => withoutOpenPress(stored, press.id)))
    }
    log('warn', `Could not reply to a press on ${key.channel}: ${answered.sentence}`)
    this.#scheduleRetry(admission)
    if (press.reply !== answer.text) await this.#runWhenWritable((tx) => storeReply(tx, admission, answer.text))
  }

  #scheduleRetry({ key, press }: Admission): void {
    const name = toPressName(key.hash, press.id)
    const before = this.#retries.get(name)
    const waitMs = before === undefined ? FIRST_RETRY_MS : Math.min(2 * before.waitMs, MAX_RETRY_MS)
    this.#retries.set(name, { atMs: this.#deps.clock.now().monoMs + waitMs, waitMs })
  }

  /** Returns undefined if the watchdog stops or loses its leadership before the store can be written. */
  async #runWhenWritable<T>(task: (tx: AlertTransaction) => T): Promise<T | undefined> {
    const { transactions, clock, closeSignal, isLeader } = this.#deps
    while (!closeSignal.aborted && isLeader()) {
      const result = transactions.run(task)
      if (result.ok) return result.value
      await clock.sleep(STORE_RETRY_MS, closeSignal)
    }
    return undefined
  }

  /** Returns undefined if the press is left waiting, to be answered later. */
  async #judge(admission: Admission, reader: PressReader): Promise<Answer | undefined> {
    const { key, press, isResumed } = admission
    if (press.reply !== undefined) return { text: press.reply }
    // The owner may have read a refusal that was not recorded, so the press must not act after all.
    if (isResumed && !isCancellation(key)) return { text: INTERRUPTED }
    const { offer } = key
    if (offer.target === undefined) {
      const refusal = await this.#refuseIfPublic(reader)
      if (refusal !== undefined) return refusal
      const result = this.#deps.transactions.run((tx) => {
        const answer = acknowledge(tx, key, describePresser(admission))
        if (answer.hasActed) storeReply(tx, admission, answer.text)
        return answer
      })
      return result.ok ? result.value : { text: NOT_SAVED, isTransient: true }
    }
    const guest = `${offer.target.cluster}/${offer.target.guest}`
    if (this.#busyGuests.has(guest)) return { text: 'An earlier press for this guest is still being carried out.' }
    this.#busyGuests.add(guest)
    try {
      if (!(await this.#startup.awaitReadings(key, offer, press))) return undefined
      return (await this.#refuseIfPublic(reader)) ?? (await this.#repair(admission, offer))
    } finally {
      this.#busyGuests.delete(guest)
    }
  }

  /** A stranger must not end the reminders or cancel a restart either, so this holds for every button. */
  async #refuseIfPublic(reader: PressReader): Promise<Answer | undefined> {
    const { closeSignal } = this.#deps
    const privacy = await reader.checkPrivacy(closeSignal)
    if (closeSignal.aborted) return { text: STOPPING }
    return privacy.ok ? undefined : { text: `Nothing was done. ${privacy.sentence}`, isTransient: privacy.isUnknown }
  }

  async #repair(admission: Admission, remedy: Remedy): Promise<Answer> {
    const { transactions, remedies, closeSignal } = this.#deps
    let hasActed = false
    const commit = (): Hold | undefined => {
      if (closeSignal.aborted) return { code: 'stopping', sentence: STOPPING }
      const result = transactions.run((tx) => commitRemedy(tx, admission))
      const sentence = result.ok ? result.value : NOT_SAVED
      hasActed = sentence === undefined
      return sentence === undefined ? undefined : { code: 'button', sentence }
    }
    const response = await remedies?.()?.run(remedy, describePresser(admission), commit)
    if (response === undefined) return { text: 'Nothing was done, because no Proxmox cluster is configured.' }
    if (!response.ok && response.code !== 'unclear' && !closeSignal.aborted)
      transactions.run((tx) => recordFailure(tx, admission.key))
    return { text: response.sentence, hasActed }
  }
}

const toPressName = (hash: string, pressId: string) => `${hash}/${pressId}`

function describePresser({ key: { channel }, press: { user } }: Admission): string {
  return user === undefined ? `Someone on ${channel}` : `User ${user} on ${channel}`
}

/** Stores a press before it is judged, so that it cannot run twice. Returns undefined if nothing is owed for it. */
function admit(tx: AlertTransaction, channel: string, read: Press, ageMs: number): Admission | undefined {
  const { id, user } = read
  const key = findKey(tx, hashKey(read.key))
  if (key?.channel !== channel || !tx.setup.channel(channel)?.buttons) return undefined
  const open = key.openPresses?.find((each) => each.id === id)
  if (open !== undefined) return { key, press: open, isResumed: true }
  if (!isNewPress(key, id)) return undefined
  const press = { id, user, reply: findRefusal(tx, key) ?? (isTooLate(key, ageMs) ? TOO_LATE : undefined) }
  const stored = { ...withPress(key, id), ...(!isLive(tx, key) && { isEndAnswered: true }) }
  const isOwed = press.reply === undefined || mayAnswer(key)
  saveKey(tx, isOwed ? withOpenPress(stored, press) : stored)
  return isOwed ? { key, press } : undefined
}

function storeReply(tx: AlertTransaction, { key, press }: Admission, reply: string): void {
  updateKey(tx, key.hash, (stored) => withOpenPress(stored, { ...press, reply }))
}

function findRefusal(tx: AlertTransaction, { hash }: KeyRecord): string | undefined {
  const key = findLiveKey(tx, hash)
  if (key === undefined) return ENDED
  return key.usedMs === undefined ? undefined : ALREADY_USED
}

/** Uses up the key of a remedy that has passed all its checks, or says why it must not run. */
function commitRemedy(tx: AlertTransaction, admission: Admission): string | undefined {
  const { key } = admission
  const by = describePresser(admission)
  const refusal = tx.setup.channel(key.channel)?.buttons === 'repair' ? findRefusal(tx, key) : NOT_ALLOWED
  if (refusal !== undefined) return refusal
  useKey(tx, key)
  storeReply(tx, admission, UNCONFIRMED)
  const ids = listFiring(tx, key.offer.incidents).map(({ id }) => id)
  addTimelineEntries(tx, ids, [{ kind: 'note', sentence: `${by} asked to ${key.offer.order} the guest.` }])
  return undefined
}

function recordFailure(tx: AlertTransaction, { hash }: KeyRecord): void {
  const key = findLiveKey(tx, hash)
  if (key?.usedMs !== undefined) saveKey(tx, { ...key, hasFailed: true })
}

/** As on the page, a restart is cancelled by acknowledging its announcement. */
function acknowledge(tx: AlertTransaction, key: KeyRecord, by: string): Answer {
  const refusal = findRefusal(tx, key)
  if (refusal !== undefined) return { text: refusal }
  const offered = listFiring(tx, key.offer.incidents)
  const incidents = isCancellation(key)
    ? offered.flatMap((announcement) => listMessageReach(tx, announcement))
    : listButtonReach(tx, offered, key.channel)
  const site = tx.setup.site?.()
  const stages = incidents.filter(isAboutApplication).map((incident) => site && findRestartStage(site.state, incident))
  if (incidents.every(({ acknowledged }) => acknowledged !== undefined))
    return { text: `${incidents[0]?.acknowledged?.by} has already acknowledged this, so its reminders have stopped.` }
  if (isCancellation(key) && !stages.includes('announced')) return { text: 'It is too late to cancel the restart.' }
  useKey(tx, key)
  acknowledgeReach(tx, incidents, by, '')
  return { text: isCancellation(key) ? CANCELLED : describeAcknowledgement(incidents, stages, site), hasActed: true }
}

function describeAcknowledgement(
  incidents: readonly Incident[],
  stages: readonly (string | undefined)[],
  site: Site | undefined,
): string {
  const quote = (incident: Incident) => `“${stripFinalPeriod(toProblemAlert(incident, site).summary)}”`
  const summaries = formatShortList(incidents.map(quote))
  const stopped = `Acknowledged. Reminders and escalation have stopped for ${summaries}.`
  if (stages.length === 0) return stopped
  if (stages.includes('sent')) return `${stopped} The restart that has begun goes on.`
  const guests = new Set(incidents.filter(isAboutApplication).map(({ labels }) => `${labels.cluster}/${labels.guest}`))
  return `${stopped} The watchdog will not restart ${guests.size === 1 ? 'the guest' : 'these guests'} by itself in this outage.`
}

const isAboutApplication = ({ source, labels }: Incident) => source === 'own' && isApplicationAlert(labels.alertname)

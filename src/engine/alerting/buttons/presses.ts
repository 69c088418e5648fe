import { isApplicationAlert } from '../../../core/alert-catalog/guest-conditions.ts'
import type { Incident } from '../../../core/alert-catalog/types.ts'
import { isNewPress, isTooLate, type KeyRecord, mayAnswer, type Remedy, withPress } from '../../../core/buttons/keys.ts'
import type { Hold } from '../../../core/codes.ts'
import { formatShortList, stripFinalPeriod } from '../../../core/format.ts'
import { findRestartStage } from '../../../core/guests/remedies.ts'
import { toProblemAlert } from '../../../core/problems/grouping/alerts.ts'
import type { Site } from '../../../core/problems/types.ts'
import type { Press, PressReader } from '../../../ports/buttons.ts'
import type { AlertingSetup, AlertPathDeps } from '../deps.ts'
import { acknowledgeReach } from '../operator-commands.ts'
import { listButtonReach, listReach } from '../problems/reach.ts'
import { type AlertTransaction, addTimelineEntries } from '../transaction-runner.ts'
import { findKey, findLiveKey, hashKey, isLive, listFiring, saveKey, useKey } from './keys.ts'
import type { StartupWait, StartupWaitDeps } from './startup-wait.ts'

export type PressDeps = StartupWaitDeps &
  Pick<AlertPathDeps, 'log'> & {
    readonly setup: () => AlertingSetup
    readonly isLeader: () => boolean
  }

const ALREADY_USED = 'This button has already been used, so nothing more was done.'
const NOT_SAVED = 'Nothing was done, because the watchdog cannot save its state. Check its disk.'
const ENDED = 'Nothing was done, because the alert has ended. If there is a newer message, use its buttons.'
const TOO_LATE = 'Nothing was done, because your press reached the watchdog more than five minutes late. Press again.'
const CANCELLED = 'The restart has been cancelled for this outage, and its reminders have stopped.'
const STOPPING = 'The watchdog is stopping.'
const NOT_ALLOWED = 'Nothing was done, because this channel may no longer order repairs.'

/** `key` is as it was before the press. `refusal` is set if the press cannot act, whatever its order is. */
type Admission = { readonly key: KeyRecord; readonly refusal?: string }

/** `hasActed` is set if the press has used up its key. */
type Answer = { readonly text: string; readonly hasActed?: boolean }

/** Carries out the presses of all channels, and answers them. */
export class PressHandler {
  readonly #deps: PressDeps
  readonly #busyGuests = new Set<string>()
  readonly #startup: StartupWait

  constructor(deps: PressDeps, startup: StartupWait) {
    this.#deps = deps
    this.#startup = startup
  }

  async handle(channel: string, reader: PressReader, press: Press): Promise<void> {
    const { transactions, isLeader, closeSignal, log } = this.#deps
    if (closeSignal.aborted || !isLeader() || this.#startup.isWaiting(press.id)) return
    const admitted = transactions.run((tx) => admit(tx, channel, press))
    if (!admitted.ok) return log('warn', `A button was pressed on ${channel}. ${NOT_SAVED}`)
    if (admitted.value === undefined) return
    const { key, refusal } = admitted.value
    if (mayAnswer(key) || refusal === undefined) await press.confirmReceipt(closeSignal)
    if (closeSignal.aborted) return
    const by = press.user === undefined ? `Someone on ${channel}` : `User ${press.user} on ${channel}`
    const answer = refusal === undefined ? await this.#carryOut(key, reader, press, by) : { text: refusal }
    if (answer === undefined) return
    if (!mayAnswer(key) && !answer.hasActed) return
    const answered = await press.answer(answer.text, closeSignal)
    if (!answered.ok) log('warn', `Could not reply to a press on ${channel}: ${answered.sentence}`)
  }

  /** Returns undefined if the press is left waiting, to be answered later. */
  async #carryOut(key: KeyRecord, reader: PressReader, press: Press, by: string): Promise<Answer | undefined> {
    const { offer } = key
    if (offer.target === undefined) {
      const refusal = await this.#refuseIfPublic(reader)
      if (refusal !== undefined) return refusal
      const result = this.#deps.transactions.run((tx) => acknowledge(tx, key, by))
      return result.ok ? result.value : { text: NOT_SAVED }
    }
    const guest = `${offer.target.cluster}/${offer.target.guest}`
    if (this.#busyGuests.has(guest)) return { text: 'An earlier press for this guest is still being carried out.' }
    this.#busyGuests.add(guest)
    try {
      if (!(await this.#startup.awaitReadings(key, offer, press.id))) return undefined
      return (await this.#refuseIfPublic(reader)) ?? (await this.#repair(key, offer, by))
    } finally {
      this.#busyGuests.delete(guest)
    }
  }

  /** A stranger must not end the reminders or cancel a restart either, so this holds for every button. */
  async #refuseIfPublic(reader: PressReader): Promise<Answer | undefined> {
    const { closeSignal } = this.#deps
    const privacy = await reader.checkPrivacy(closeSignal)
    if (closeSignal.aborted) return { text: STOPPING }
    return privacy.ok ? undefined : { text: `Nothing was done. ${privacy.sentence}` }
  }

  async #repair(key: KeyRecord, remedy: Remedy, by: string): Promise<Answer> {
    const { transactions, remedies, closeSignal } = this.#deps
    let hasActed = false
    const commit = (): Hold | undefined => {
      if (closeSignal.aborted) return { code: 'stopping', sentence: STOPPING }
      const result = transactions.run((tx) => commitRemedy(tx, key, by))
      const sentence = result.ok ? result.value : NOT_SAVED
      hasActed = sentence === undefined
      return sentence === undefined ? undefined : { code: 'button', sentence }
    }
    const response = await remedies?.()?.run(remedy, by, commit)
    if (response === undefined) return { text: 'Nothing was done, because no Proxmox cluster is configured.' }
    if (!response.ok && response.code !== 'unclear' && !closeSignal.aborted)
      transactions.run((tx) => recordFailure(tx, key))
    return { text: response.sentence, hasActed }
  }
}

/** Stores a press before it is judged, so that it can neither run nor be answered when it is read again. */
function admit(tx: AlertTransaction, channel: string, press: Press): Admission | undefined {
  const key = findKey(tx, hashKey(press.key))
  if (key?.channel !== channel || !tx.setup.channel(channel)?.buttons || !isNewPress(key, press.id)) return undefined
  if (!isLive(tx, key)) {
    saveKey(tx, { ...withPress(key, press.id), isEndAnswered: true })
    return { key, refusal: ENDED }
  }
  saveKey(tx, withPress(key, press.id))
  if (key.usedMs !== undefined) return { key, refusal: ALREADY_USED }
  return { key, refusal: isTooLate(press) ? TOO_LATE : undefined }
}

function findRefusal(tx: AlertTransaction, { hash }: KeyRecord): string | undefined {
  const key = findLiveKey(tx, hash)
  if (key === undefined) return ENDED
  return key.usedMs === undefined ? undefined : ALREADY_USED
}

/** Uses up the key of a remedy that has passed all its checks, or says why it must not run. */
function commitRemedy(tx: AlertTransaction, key: KeyRecord, by: string): string | undefined {
  const refusal = tx.setup.channel(key.channel)?.buttons === 'repair' ? findRefusal(tx, key) : NOT_ALLOWED
  if (refusal !== undefined) return refusal
  useKey(tx, key)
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
  const isCancellation = key.offer.order === 'cancel-restart'
  const offered = listFiring(tx, key.offer.incidents)
  const incidents = isCancellation
    ? offered.flatMap((announcement) => listReach(tx, announcement))
    : listButtonReach(tx, offered, key.channel)
  const site = tx.setup.site?.()
  const stages = incidents.filter(isAboutApplication).map((incident) => site && findRestartStage(site.state, incident))
  if (incidents.every(({ acknowledged }) => acknowledged !== undefined))
    return { text: `${incidents[0]?.acknowledged?.by} has already acknowledged this, so its reminders have stopped.` }
  if (isCancellation && !stages.includes('announced')) return { text: 'It is too late to cancel the restart.' }
  useKey(tx, key)
  acknowledgeReach(tx, incidents, by, '')
  return { text: isCancellation ? CANCELLED : describeAcknowledgement(incidents, stages, site), hasActed: true }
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

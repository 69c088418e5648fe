import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { isCriticalOrWorse } from '../../../core/alert-catalog/severity.ts'
import type { Incident } from '../../../core/alert-catalog/types.ts'
import { isRinging, type ReportContent } from '../../../core/alerts/delivery/compose.ts'
import { BUTTON_LABELS, isListenedFor, type KeyRecord, type Offer } from '../../../core/buttons/keys.ts'
import { chooseOffers, type OfferContext } from '../../../core/buttons/offers.ts'
import { describeButtons } from '../../../core/buttons/wording.ts'
import { isUrgentRole } from '../../../core/problems/grouping/members.ts'
import { getChannelRecord } from '../../../core/problems/grouping/record.ts'
import type { Result } from '../../../core/result.ts'
import type { CancelButtons } from '../../../core/state/features/applications.ts'
import { BUTTON_KEY_BYTES, type PressReader } from '../../../ports/buttons.ts'
import type { MessageWithButtons } from '../delivery/channel-worker.ts'
import type { OutgoingMessage } from '../delivery/prepare.ts'
import { listReceivers } from '../problems/messages.ts'
import { getProblemRecord } from '../problems/records.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { markHeard, readCancelButtons } from './cancel-buttons.ts'
import { followPress } from './follow-ups.ts'
import { hashKey, listFiring, listKeys, pruneKeys, saveKey } from './keys.ts'
import { PressListener } from './listener.ts'
import { type PressDeps, PressHandler } from './presses.ts'
import { StartupWait } from './startup-wait.ts'

type ButtonServiceDeps = PressDeps & {
  readonly wakeDispatcher: () => void
  readonly sendNotice: (channel: string, content: ReportContent) => Promise<Result>
}

const INSPECT_EVERY_MS = 30_000

/** Gives messages their buttons, and listens on each channel until an hour after its last key has ended. */
export class ButtonService {
  readonly #deps: ButtonServiceDeps
  readonly #startup: StartupWait
  readonly #presses: PressHandler
  readonly #listeners = new Map<string, PressListener>()
  /** The keys that this process has made, by their hashes, so that an edit or a retry needs no new one. */
  readonly #plainKeys = new Map<string, string>()
  #liveHashes: ReadonlySet<string> = new Set()
  #mayHaveKeys = true

  constructor(deps: ButtonServiceDeps) {
    this.#deps = deps
    this.#startup = new StartupWait(deps)
    this.#presses = new PressHandler({ ...deps, isOwnKey: (hash) => this.#liveHashes.has(hash) }, this.#startup)
    deps.closeSignal.addEventListener('abort', () => this.#listenFor([]))
  }

  /** The maximum time that the dispatcher may sleep before it calls `inspect` again. */
  get maxSleepMs(): number {
    return this.#mayHaveKeys ? INSPECT_EVERY_MS : Number.POSITIVE_INFINITY
  }

  getFailure(channel: string): PressListener['failure'] {
    const listener = this.#listeners.get(channel)
    return listener?.reader === this.#findReader(channel) ? listener?.failure : undefined
  }

  /** Says whether the buttons that cancel the restart which this incident announces can be heard. */
  readCancelButtons(incidentId: number): CancelButtons {
    const result = this.#deps.transactions.run((tx) =>
      readCancelButtons(tx, incidentId, {
        measureHeardMs: (channel) => this.#measureHeardMs(channel),
        hasUnjudgedPress: (key) => this.#presses.hasUnjudgedPress(key),
      }),
    )
    return result.ok ? result.value : { isUnheard: true }
  }

  /** Adds the buttons to a message, and stores their keys. Whatever goes wrong, the message leaves without them. */
  issue(channel: string, outgoing: OutgoingMessage): MessageWithButtons {
    const unchanged = { message: outgoing.message }
    const { transactions, isLeader, setup } = this.#deps
    if (this.#findReader(channel) === undefined || !isLeader() || this.getFailure(channel)?.isFinal) return unchanged
    const isWithdrawal = outgoing.update === true && setup().getEditSupport(channel) !== true
    if (isWithdrawal || outgoing.message.status === 'resolved') return unchanged
    try {
      const result = transactions.run((tx) => this.#issue(tx, channel, outgoing))
      return result.ok ? result.value : unchanged
    } catch (error) {
      this.#reportInternalError(channel, error)
      return unchanged
    }
  }

  inspect(tx: AlertTransaction): false {
    if (!this.#mayHaveKeys) return false
    const keys = pruneKeys(tx).filter((key) => isListenedFor(key, tx.nowMs))
    const live = keys.filter(({ endedMs }) => endedMs === undefined)
    for (const key of live) followPress(tx, key)
    for (const key of listKeys(tx)) this.#startup.abandonLostPress(tx, key)
    for (const [channel, { isHearing }] of this.#listeners) if (isHearing) markHeard(tx, channel)
    tx.afterCommit(() => {
      const { isLeader, closeSignal } = this.#deps
      this.#liveHashes = new Set(live.map(({ hash }) => hash))
      for (const hash of this.#plainKeys.keys()) if (!this.#liveHashes.has(hash)) this.#plainKeys.delete(hash)
      this.#mayHaveKeys = keys.length > 0
      this.#listenFor(isLeader() && !closeSignal.aborted ? keys : [])
      for (const key of keys) this.#resumePresses(key)
    })
    return false
  }

  #issue(tx: AlertTransaction, channel: string, outgoing: OutgoingMessage): MessageWithButtons {
    const isRing = isRinging(outgoing.message) && outgoing.update !== true
    const remedies = tx.setup.channel(channel)?.buttons === 'repair' ? this.#deps.remedies?.() : undefined
    const keys = listKeys(tx)
    const { offers, remedy } = chooseOffers({
      ...{ channel, isRing, keys },
      ...loadSubjects(tx, channel, outgoing),
      site: tx.setup.site?.(),
      isEdit: outgoing.edit !== undefined,
      hasRung: hasRung(tx, channel, outgoing),
      preview: (offer) => remedies?.preview(offer) ?? { isOffered: false },
    })
    // A new ring must not inherit a key that has spent some of its answers.
    const reusable = keys.filter(
      (key) => key.channel === channel && key.usedMs === undefined && (!isRing || key.pressIds.length === 0),
    )
    const buttons = offers.map((offer) => {
      const earlier = reusable.findLast((key) => isDeepStrictEqual(key.offer, offer))
      const key = (earlier && this.#plainKeys.get(earlier.hash)) ?? this.#makeKey(tx, channel, offer)
      return { label: BUTTON_LABELS[offer.order], key }
    })
    const hasPage = tx.setup.senderInfo.pageUrl !== undefined
    const message = describeButtons({ ...outgoing, hasPage }, offers, remedy)
    return { message, ...(buttons.length > 0 && { buttons }) }
  }

  #makeKey(tx: AlertTransaction, channel: string, offer: Offer): string {
    const key = randomBytes(BUTTON_KEY_BYTES).toString('hex')
    const hash = hashKey(key)
    saveKey(tx, { hash, channel, offer, madeMs: tx.nowMs, pressIds: [] })
    tx.afterCommit(() => {
      this.#plainKeys.set(hash, key)
      this.#mayHaveKeys = true
      this.#deps.wakeDispatcher()
    })
    return key
  }

  #findReader(channel: string): PressReader | undefined {
    const setup = this.#deps.setup()
    return setup.channel(channel)?.buttons && setup.notifier(channel)?.presses
  }

  #measureHeardMs(channel: string): number | undefined {
    const reader = this.#findReader(channel)
    if (reader === undefined) return undefined
    const listener = this.#listeners.get(channel)
    // After a start or a reload, the listening is about to begin.
    return listener?.reader === reader ? listener.measureHeardMs() : 0
  }

  #listenFor(keys: readonly KeyRecord[]): void {
    const channels = new Set(keys.map(({ channel }) => channel))
    for (const [channel, listener] of this.#listeners) {
      const isReplaced = listener.reader !== this.#findReader(channel)
      if (isReplaced || !channels.has(channel)) listener.stop()
      if (isReplaced) this.#listeners.delete(channel)
    }
    for (const channel of channels) {
      const reader = this.#findReader(channel)
      if (reader === undefined) continue
      const listener = this.#listeners.getOrInsertComputed(channel, () => this.#createListener(channel, reader))
      listener.start(keys.some((key) => key.channel === channel && key.endedMs === undefined))
    }
  }

  #createListener(channel: string, reader: PressReader): PressListener {
    const { clock, log, sendNotice, transactions } = this.#deps
    return new PressListener(reader, {
      clock,
      onPress: (press) =>
        void this.#presses.handle(channel, reader, press).catch((error) => this.#reportInternalError(channel, error)),
      onHeard: () => void transactions.run((tx) => markHeard(tx, channel)),
      onFailure: (sentence, isFinal) => {
        const title = `The buttons on ${channel} do not work`
        log('warn', `${title}: ${sentence}`)
        const lines = [sentence, 'Messages still arrive, but have no buttons until you reload or restart the watchdog.']
        if (isFinal) void sendNotice(channel, { id: `buttons${Math.round(clock.now().wallMs)}`, title, lines })
      },
    })
  }

  /** The first read may return an open press again, which is then answered where it was made. */
  #resumePresses(key: KeyRecord): void {
    const { channel, offer, openPresses = [] } = key
    const listener = this.#listeners.get(channel)
    if (listener === undefined || listener.isAwaitingFirstRead) return
    const reply = (text: string) =>
      this.#deps.sendNotice(channel, {
        id: `press${offer.incidents[0]}-${Math.round(this.#deps.clock.now().wallMs)}`,
        title: `Your press of “${BUTTON_LABELS[offer.order]}”`,
        lines: [text],
      })
    for (const press of openPresses)
      this.#presses
        .resume(key, press, listener.reader, reply)
        .catch((error) => this.#reportInternalError(channel, error))
  }

  #reportInternalError(channel: string, error: unknown): void {
    const details = error instanceof Error ? error.stack : String(error)
    this.#deps.log('error', `Internal error in the buttons of ${channel}: ${details}`)
  }
}

/** `ring: critical` stores no reasons for its rings, so the severity of the last post counts too. */
function hasRung(tx: AlertTransaction, channel: string, { problem }: OutgoingMessage): boolean {
  const record = problem && getProblemRecord(tx, problem.key)
  const { rings = [], severity = 'info' } = (record && getChannelRecord(record, channel)) ?? {}
  return rings.length > 0 || isCriticalOrWorse(severity)
}

/** The message about a problem names only one incident. A button must not cover those that its channel does not get. */
function loadSubjects(
  tx: AlertTransaction,
  channel: string,
  { message, problem }: OutgoingMessage,
): Pick<OfferContext, 'incidents' | 'leads'> {
  const namedIds = message.alerts.map(({ incident }) => incident)
  const members = (problem && getProblemRecord(tx, problem.key)?.members) ?? []
  const otherIds = members.flatMap(({ id, left }) => (left || namedIds.includes(id) ? [] : id))
  const isShown = (incident: Incident) =>
    incident.muted?.by !== 'silence' &&
    listReceivers(tx, incident, true).some((name) => tx.setup.receiver(name)?.chain.flat().includes(channel))
  const named = listFiring(tx, namedIds)
  const others = listFiring(tx, otherIds).filter(isShown)
  const urgent = others.filter(({ id }) => members.some((member) => member.id === id && isUrgentRole(member)))
  return { incidents: [...named, ...others], leads: [...named, ...urgent] }
}

import type { AlertRecord } from '../../alert-catalog/built-in-types.ts'
import { isAlert, toRecordKey } from '../../alert-catalog/names.ts'
import { type AlertText, mapAlertText, type Present, withPresent } from '../../alert-catalog/text.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { CHECK_ALERTS, isCheckAlert } from '../../checks/catalog.ts'
import type { ClusterContext } from '../../checks/frame/check.ts'
import { findGuestByVmid, indexGuestsById } from '../../cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { formatGuestName } from '../../format.ts'
import { Draft } from '../../state/draft.ts'
import { findOnlyNode } from '../../state/single-node.ts'
import type { State } from '../../state/types.ts'
import type { Instant } from '../../time.ts'
import { renameGuest } from '../../words.ts'
import { findAlertCondition } from './catalog.ts'
import { AlertContext } from './condition.ts'

// An alert stores what was found. This file looks up what is true now, whenever the alert is read.

export type Moment = {
  readonly state: State
  readonly now: Instant
  readonly clusters: readonly ClusterModel[]
  readonly getCheckContext?: (model: ClusterModel) => ClusterContext
}

const findModel = ({ clusters }: Moment, name: string | undefined) => clusters.find(({ cluster }) => cluster === name)

/** Returns the guest that has the alert's ID now. An alert about a backup or an application may have only its number. */
function findLabelledGuest(moment: Moment, { cluster, guest = '', vmid }: Labels): GuestModel | undefined {
  const { guests = [] } = findModel(moment, cluster) ?? {}
  return vmid === undefined ? indexGuestsById(guests).get(guest) : findGuestByVmid(guests, vmid)
}

const getFiredNaming = ({ state, fired }: AlertRecord) => (state === 'firing' ? fired?.naming : undefined)

/** Returns the present name of an alert's guest. If that is unknown, or another has taken its ID, the stored one applies. */
export function nameGuestNow(moment: Moment, labels: Labels, record: AlertRecord | undefined): string | undefined {
  const guest = findLabelledGuest(moment, labels)
  const stored = record && (record.raised?.facts?.guestTitle ?? getFiredNaming(record)?.guestTitle)
  if (guest === undefined) return stored
  const isReplaced = record !== undefined && (guest.replacedS ?? 0) >= Math.floor(record.since.wallMs / 1000)
  return (isReplaced ? stored : undefined) ?? formatGuestName(guest)
}

/** Returns the title of an open alert. It differs from the one with which the alert fired only if its facts do. */
export function summarizeNow(moment: Moment, record: AlertRecord, labels: Labels): string {
  const { state, now } = moment
  const { fired, raised = { holds: true, sentence: '' } } = record
  const named = { ...raised.facts, ...getFiredNaming(record) }
  const guestTitle = named.guestTitle && nameGuestNow(moment, labels, record)
  const isFull = isRootDiskFull(state, labels)
  // A check's alert can last for months, and may have fired before the site was known to have only one node.
  const mayNameCluster = isCheckAlert(record.name) && record.raised?.holds && findOnlyNode(state) !== undefined
  if (record.state === 'firing' && fired !== undefined && guestTitle === named.guestTitle && !isFull && !mayNameCluster)
    return fired.summary
  const context = new AlertContext(new Draft(state, now), state, false)
  const present = { ...record, raised: { ...raised, facts: { ...named, guestTitle, isFull } } }
  return findAlertCondition(record.name)?.condition.summary(context, record.subject, present) ?? record.name
}

/** Words the text of an open alert with the facts that are true now. */
export function wordNow(moment: Moment, record: AlertRecord, labels: Labels, text: AlertText): AlertText {
  const guestTitle = nameGuestNow(moment, labels, record)
  // A flapping alert that was renewed for lack of an all-clear has no finding.
  const finding = text.finding || `${summarizeNow(moment, record, labels)}.`
  const present = findPresent(moment, record, labels, guestTitle)
  const found = isCheckAlert(record.name) ? withPresent({ ...text, finding }, present) : text
  return guestTitle === undefined ? found : mapAlertText(found, (part) => renameGuest(part, guestTitle))
}

/** The lock of a guest that has taken the ID of `guestTitle` says nothing about the alert. */
function findPresent(
  moment: Moment,
  { name, subject }: AlertRecord,
  labels: Labels,
  guestTitle?: string,
): Present | undefined {
  const { describePresent } = CHECK_ALERTS.get(name) ?? {}
  const guest = describePresent && findLabelledGuest(moment, labels)
  if (guest === undefined || formatGuestName(guest) !== guestTitle) return undefined
  const model = findModel(moment, labels.cluster)
  const context = model && moment.getCheckContext?.(model)
  return context && describePresent?.(subject.slice(context.source.length + 1), context)
}

/** The warnings about a root disk and its storage `local` fire before the disk is full. */
function isRootDiskFull({ alerts }: State, { alertname, cluster, node, storage }: Labels): boolean {
  const isLocalStorage = isAlert(alertname, 'PveStorageFull') && storage === 'local'
  if (!isAlert(alertname, 'PveNodeRootDiskFull') && !isLocalStorage) return false
  return alerts[toRecordKey('PveNodeRootDiskOutOfSpace', `${cluster}/${node}`)]?.raised?.holds === true
}

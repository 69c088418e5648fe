import type { AlertRecord } from '../../alert-catalog/built-in-types.ts'
import { isAlert, toRecordKey } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { Draft } from '../../state/draft.ts'
import type { State } from '../../state/types.ts'
import type { Instant } from '../../time.ts'
import { findAlertCondition } from './catalog.ts'
import { AlertContext } from './condition.ts'

// An alert stores what was found. This file looks up what is true now, whenever the alert is read.

export type Moment = { readonly state: State; readonly now: Instant }

/** Returns the title of an open alert. It differs from the one with which the alert fired only if its facts do. */
export function summarizeNow(moment: Moment, record: AlertRecord, labels: Labels): string {
  const { state, now } = moment
  const { fired, raised = { holds: true, sentence: '' } } = record
  const isFull = isRootDiskFull(state, labels)
  if (record.state === 'firing' && fired !== undefined && !isFull) return fired.summary
  const context = new AlertContext(new Draft(state, now), state, false)
  const present = { ...record, raised: { ...raised, facts: { ...raised.facts, isFull } } }
  return findAlertCondition(record.name)?.condition.summary(context, record.subject, present) ?? record.name
}

/** The warnings about a root disk and its storage `local` fire before the disk is full. */
function isRootDiskFull({ alerts }: State, { alertname, cluster, node, storage }: Labels): boolean {
  const isLocalStorage = isAlert(alertname, 'PveStorageFull') && storage === 'local'
  if (!isAlert(alertname, 'PveNodeRootDiskFull') && !isLocalStorage) return false
  return alerts[toRecordKey('PveNodeRootDiskOutOfSpace', `${cluster}/${node}`)]?.raised?.holds === true
}

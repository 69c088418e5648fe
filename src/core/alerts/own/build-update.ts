import type { AlertRecord } from '../../alert-catalog/built-in-types.ts'
import type { BuiltInAlertName } from '../../alert-catalog/names.ts'
import { buildRunbookLink } from '../../alert-catalog/table.ts'
import { type AlertText, formatAlertText, toAlertText } from '../../alert-catalog/text.ts'
import type { AlertUpdate, Labels } from '../../alert-catalog/types.ts'
import { checkAlertLabels } from '../../checks/catalog.ts'
import { subjectLabels } from '../../checks/frame/labels.ts'
import { OUTLET_PREFIX } from '../../power/arbiter.ts'
import type { Words } from '../../words.ts'
import { computeFingerprint } from '../fingerprint.ts'
import { findAlertDefinition } from './catalog.ts'
import type { AlertContext } from './condition.ts'
import { splitOutletKey } from './device-conditions.ts'
import { ORPHANED_OUTLET_PREFIX } from './operation-conditions.ts'

/**
 * The `source` label of built-in alerts. It identifies them if an external system forwards them back to the watchdog.
 */
export const BUILT_IN_SOURCE_LABEL = 'proxmox-watchdog'

/** Returns the labels of an alert. They determine its fingerprint, so they must not change while it fires. */
export function buildAlertLabels(context: AlertContext, name: BuiltInAlertName, subject: string): Labels {
  const severity = findAlertDefinition(name)?.severity ?? 'warning'
  return { alertname: name, severity, ...buildSubjectLabels(context, name, subject), source: BUILT_IN_SOURCE_LABEL }
}

function buildSubjectLabels(context: AlertContext, name: BuiltInAlertName, subject: string): Labels {
  const subjectKind = findAlertDefinition(name)?.about ?? 'watchdog'
  switch (subjectKind) {
    case 'host':
      return hostLabels(context, subject)
    case 'target':
      if (subject.startsWith(OUTLET_PREFIX)) return splitOutletKey(subject.slice(OUTLET_PREFIX.length))
      if (!subject.startsWith(ORPHANED_OUTLET_PREFIX)) return hostLabels(context, subject)
      return subject === ORPHANED_OUTLET_PREFIX ? {} : splitOutletKey(subject.slice(ORPHANED_OUTLET_PREFIX.length))
    case 'outlet':
      return splitOutletKey(subject)
    case 'device':
      return { device: subject }
    case 'cluster':
      return { cluster: subject }
    case 'probe':
      return { probe: subject }
    case 'channel':
      return subject === '' ? {} : { channel: subject }
    case 'ups':
      return { ups: subject }
    case 'instance':
      return { watchdog: subject }
    case 'watchdog':
      return {}
    case 'node':
    case 'guest':
      return subjectLabels(subjectKind, subject)
    case 'checked':
      return checkAlertLabels(name, subject)
  }
}

function hostLabels(context: AlertContext, host: string): Labels {
  const cluster = context.host(host)?.cluster
  return cluster === undefined ? { host } : { host, cluster }
}

export type FiredAlert = NonNullable<AlertRecord['fired']>

export function buildFiringUpdate(
  { labels, fingerprint, summary, startsMs }: FiredAlert,
  description: Words | AlertText,
): AlertUpdate {
  const text = toAlertText(description)
  const printed = formatAlertText(text)
  return {
    kind: 'alert',
    source: 'own',
    status: 'firing',
    fingerprint,
    labels,
    annotations: buildAnnotations(labels.alertname as string, summary, printed),
    ...(text.finding !== printed && { text }),
    severity: severityOf(labels),
    startsMs,
  }
}

/**
 * Builds the update that resolves an alert, using the labels and start time that the alert fired with. The end time is
 * never before the start time, even if the clock was set back.
 */
export function buildResolvedUpdate(fired: FiredAlert, description: Words, endsMs: number): AlertUpdate {
  return {
    ...buildFiringUpdate(fired, description),
    status: 'resolved',
    endsMs: Math.max(fired.startsMs, Math.round(endsMs)),
  }
}

export function buildNoticeUpdate(labels: Labels, summary: string, description: string, atMs: number): AlertUpdate {
  const fired = { labels, fingerprint: computeFingerprint(labels), summary, startsMs: atMs }
  return { ...buildFiringUpdate(fired, description), status: 'notice' }
}

function buildAnnotations(name: string, summary: string, description: string): Labels {
  return { summary, description, runbook_url: buildRunbookLink(name) }
}

/** Returns the severity from the stored labels. The alert catalog may have changed since the alert fired. */
function severityOf(labels: Labels): AlertUpdate['severity'] {
  return labels.severity as AlertUpdate['severity']
}

export function isAlertDisabled({ state }: AlertContext, name: BuiltInAlertName): boolean {
  return state.policy.disabledAlerts?.includes(name) === true
}

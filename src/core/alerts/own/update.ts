import { clusterLabels } from '../../alert-catalog/cluster-table.ts'
import type { AlertRecord } from '../../alert-catalog/own-types.ts'
import { type NoticeName, OWN_ALERTS, type OwnAlertName, runbookOf } from '../../alert-catalog/table.ts'
import type { AlertUpdate, Labels } from '../../alert-catalog/types.ts'
import { OUTLET_PREFIX } from '../../power/arbiter.ts'
import { fingerprintOf } from '../fingerprint.ts'
import type { AlertContext } from './condition.ts'
import { splitOutletKey } from './device-conditions.ts'
import { ORPHAN } from './operation-conditions.ts'

/** The value of the `source` label, which identifies built-in alerts when they come back from another system. */
export const OWN_SOURCE = 'proxmox-watchdog'

/** Returns the labels of an alert. They determine its fingerprint, so they must not change while it fires. */
export function labelsOf(context: AlertContext, name: OwnAlertName, subject: string): Labels {
  const { severity } = OWN_ALERTS[name]
  return { alertname: name, severity, ...subjectLabelsOf(context, name, subject), source: OWN_SOURCE }
}

function subjectLabelsOf(context: AlertContext, name: OwnAlertName, subject: string): Labels {
  switch (OWN_ALERTS[name].about) {
    case 'host':
      return hostLabels(context, subject)
    case 'target':
      if (subject.startsWith(OUTLET_PREFIX)) return splitOutletKey(subject.slice(OUTLET_PREFIX.length))
      if (!subject.startsWith(ORPHAN)) return hostLabels(context, subject)
      return subject === ORPHAN ? {} : splitOutletKey(subject.slice(ORPHAN.length))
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
    case 'guest-or-node':
    case 'storage':
    case 'job':
      return clusterLabels(OWN_ALERTS[name].about, subject)
  }
}

function hostLabels(context: AlertContext, host: string): Labels {
  const cluster = context.host(host)?.cluster
  return cluster === undefined ? { host } : { host, cluster }
}

export type Fired = NonNullable<AlertRecord['fired']>

export function firing({ labels, fingerprint, summary, startsMs }: Fired, description: string): AlertUpdate {
  return {
    kind: 'alert',
    source: 'own',
    status: 'firing',
    fingerprint,
    labels,
    annotations: annotationsOf(labels.alertname as string, summary, description),
    severity: severityOf(labels),
    startsMs,
  }
}

/**
 * Builds the resolution of an alert, with the labels and start time that it fired with. The end is never before the
 * start, even if the clock was set back.
 */
export function resolved(fired: Fired, description: string, endsMs: number): AlertUpdate {
  return { ...firing(fired, description), status: 'resolved', endsMs: Math.max(fired.startsMs, Math.round(endsMs)) }
}

export function notice(labels: Labels, summary: string, description: string, atMs: number): AlertUpdate {
  const fired = { labels, fingerprint: fingerprintOf(labels), summary, startsMs: atMs }
  return { ...firing(fired, description), status: 'notice' }
}

function annotationsOf(name: string, summary: string, description: string): Labels {
  return { summary, description, runbook_url: runbookOf(name) }
}

/** Returns the severity that the alert fired with, which may differ from the one in this version's catalog. */
function severityOf(labels: Labels): AlertUpdate['severity'] {
  return labels.severity as AlertUpdate['severity']
}

export function isDisabled({ state }: AlertContext, name: OwnAlertName | NoticeName): boolean {
  return state.policy.disabledAlerts?.includes(name) === true
}

import type { Certificate } from '../../cluster/types.ts'
import { formatCount } from '../../format.ts'
import type { Instant } from '../../time.ts'
import { type Check, type CheckAlert, DAY, HOUR, SECOND } from '../frame/check.ts'
import { buildMetricSamples, createFreshnessPredicate, nodeResolutionMessage } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'

/**
 * A daily Proxmox job renews the built-in certificates 14 days before they expire. The default threshold is below 14
 * days, so that the job can renew a certificate before the alert fires.
 */
export const CERTIFICATE_EXPIRY_THRESHOLD: Threshold = {
  key: 'certificateDaysLeft',
  unit: 'count',
  default: 12,
  scope: ['node'],
  description:
    'Alert when the certificate of a node or of a configured URL expires within this many days. A certificate that lasts less than 48 days must also be in the last quarter of its lifetime.',
}

type Validity = Pick<Certificate, 'notBeforeS' | 'notAfterS'>

/**
 * Returns how long before its expiry a certificate is reported. ACME clients renew a certificate at the latest when a
 * third of its lifetime is left, so a short-lived one is overdue only in its last quarter.
 */
function getWarningPeriodMs({ notBeforeS = 0, notAfterS }: Validity, days: number): number {
  const quarterMs = ((notAfterS - notBeforeS) * SECOND) / 4
  return quarterMs < CERTIFICATE_EXPIRY_THRESHOLD.default * DAY ? Math.min(quarterMs, days * DAY) : days * DAY
}

/** Returns a phrase such as `expires within 12 days` if a certificate has to be reported, and undefined otherwise. */
export function describeExpiry(certificate: Validity, days: number, now: Instant): string | undefined {
  const leftMs = certificate.notAfterS * SECOND - now.wallMs
  const periodMs = getWarningPeriodMs(certificate, days)
  if (leftMs >= periodMs) return undefined
  if (leftMs <= 0) return 'has expired'
  const period = periodMs < days * DAY ? formatCount(Math.ceil(periodMs / HOUR), 'hour') : formatCount(days, 'day')
  return `expires within ${period}`
}

const certificateExpiring: CheckAlert = {
  severity: 'warning',
  subjectKind: 'node',
  description:
    'A node certificate expires within 12 days (`thresholds.certificateDaysLeft`), or a short-lived one is in the last quarter of its lifetime. Proxmox normally renews its own certificates two weeks before they expire.',
  firstStep: 'Renew the certificate with `pvecm updatecerts` or ACME.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (subjectName) => `A certificate on ${subjectName} expires soon`,
  findProblems: ({ model, threshold }) =>
    model.nodes.flatMap(({ name, certificates }) => {
      const days = threshold(CERTIFICATE_EXPIRY_THRESHOLD, { node: name })
      const expiring = (certificates?.fresh === true ? certificates.value : []).flatMap((certificate) => {
        const expiry = describeExpiry(certificate, days, model.at)
        return expiry === undefined ? [] : { file: certificate.file, expiry }
      })
      if (expiring.length === 0) return []
      const sentences = expiring.map(({ file, expiry }) => `Certificate ${file} on ${name} ${expiry}.`)
      return [
        {
          subject: name,
          sentence: sentences.join(' '),
          series: expiring.map(({ file }) => ({ file })),
        },
      ]
    }),
  isKnown: createFreshnessPredicate('certificates'),
  describeResolution: nodeResolutionMessage(({ name }) => `The certificates of ${name} are no longer about to expire.`),
}

export const certificates: Check = {
  name: 'certificates',
  title: 'Certificates',
  area: 'nodes',
  sections: ['certificates'],
  alerts: { PveCertificateExpiring: certificateExpiring },
  metrics: {
    proxmox_watchdog_cluster_certificate_expiry_timestamp_seconds: {
      help: 'Unix time at which the node’s certificate expires.',
      labels: ['node', 'file'],
      samples: ({ model }) =>
        // The last known expiry is exported even if it is stale, because the certificate expires regardless.
        model.nodes.flatMap(({ name, certificates }) =>
          buildMetricSamples(certificates?.value ?? [], ({ file, notAfterS }) => [{ node: name, file }, notAfterS]),
        ),
    },
  },
  thresholds: [CERTIFICATE_EXPIRY_THRESHOLD],
}

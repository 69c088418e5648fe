import { formatShortList } from '../../format.ts'
import type { CertificateDates, SecureUrl } from '../../state/features/applications.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { type Check, type CheckAlert, type CheckRow, type ClusterContext, MINUTE, SECOND } from '../frame/check.ts'
import { isGuestListFresh } from '../frame/subjects.ts'
import { CERTIFICATE_EXPIRY_THRESHOLD, describeExpiry } from '../nodes/certificates.ts'

// The subject of this alert is a certificate, identified by the Unix time of its expiry, because many URLs can share one.

const listUrls = memoizeByIdentity(
  (context: ClusterContext): readonly SecureUrl[] => context.evidence.applications?.listSecureUrls(context.model) ?? [],
)

const toSubject = ({ notAfterS }: CertificateDates) => String(notAfterS)

function findExpiry(certificate: CertificateDates, context: ClusterContext): string | undefined {
  return describeExpiry(certificate, context.threshold(CERTIFICATE_EXPIRY_THRESHOLD), context.model.at)
}

/** Lists the URLs that have shown a reported certificate, and are still watched. */
function listReportedUrls(context: ClusterContext, subject: string): SecureUrl[] {
  const { facts } = context.open('PveApplicationCertificateExpiring').find((alert) => alert.subject === subject) ?? {}
  const keys = new Set(facts?.applicationIds)
  return listUrls(context).filter(({ key }) => keys.has(key))
}

const formatHosts = (urls: readonly SecureUrl[]) => formatShortList([...new Set(urls.map(({ host }) => host))].sort())

const certificateExpiring: CheckAlert = {
  severity: 'warning',
  subjectKind: ['expiry'],
  description:
    'The certificate of a configured `https` URL has expired or is about to, by the rule of PveCertificateExpiring. The application still counts as up.',
  firstStep: 'Renew it on the web server or proxy.',
  // A server that has been off for a while renews its short-lived certificates only after its start.
  forMs: 10 * MINUTE,
  // The servers behind one name are not all renewed at once.
  keepFiringMs: 5 * MINUTE,
  isReportedOnce: true,
  summary: (subjectName) => `The certificate of ${subjectName} needs to be renewed`,
  findProblems(context) {
    const expiring = listUrls(context).flatMap((url) => {
      const expiry = url.certificate && findExpiry(url.certificate, context)
      return url.certificate && expiry ? { url, expiry, subject: toSubject(url.certificate) } : []
    })
    return [...Map.groupBy(expiring, ({ subject }) => subject)].map(([subject, group]) => {
      const unread = listReportedUrls(context, subject).filter(({ certificate }) => certificate === undefined)
      const urls = [...group.map(({ url }) => url), ...unread]
      return {
        subject,
        sentence: `The certificate of ${formatHosts(urls)} ${group[0]?.expiry}.`,
        facts: { partTitle: formatHosts(urls), applicationIds: urls.map(({ key }) => key).sort() },
      }
    })
  },
  // A stopped guest may stay off for good, so it is not waited for once another URL has shown the renewal.
  isKnown(context, subject) {
    if (!isGuestListFresh(context) || context.evidence.applications === undefined) return false
    const urls = listReportedUrls(context, subject)
    const isRenewed = urls.some(({ certificate }) => certificate !== undefined)
    return urls.every(({ certificate, isStopped }) => certificate !== undefined || (isStopped && isRenewed))
  },
  describeResolution(subject, context) {
    const urls = listReportedUrls(context, subject).filter(({ certificate }) => certificate !== undefined)
    if (urls.length === 0) return 'The URLs with this certificate are no longer watched.'
    return urls.some(({ certificate }) => certificate && findExpiry(certificate, context))
      ? `The certificate of ${formatHosts(urls)} was replaced by one that also needs to be renewed.`
      : `The certificate of ${formatHosts(urls)} is no longer about to expire.`
  },
}

function listRows(context: ClusterContext): CheckRow[] {
  const groups = Map.groupBy(listUrls(context), ({ key, certificate }) => (certificate ? toSubject(certificate) : key))
  return [...groups].map(([subject, urls]) => {
    const certificate = urls[0]?.certificate
    if (certificate === undefined) return { subject, name: formatHosts(urls), values: [], state: 'unknown' }
    const values = [
      { label: 'Valid from', timeMs: certificate.notBeforeS * SECOND },
      { label: 'Expires', timeMs: certificate.notAfterS * SECOND },
    ]
    return { subject, name: formatHosts(urls), values }
  })
}

export const applicationCertificates: Check = {
  name: 'application-certificates',
  title: 'Certificates of applications',
  area: 'guests',
  sections: ['resources'],
  applies: (context) => listUrls(context).length > 0,
  alerts: { PveApplicationCertificateExpiring: certificateExpiring },
  rows: listRows,
}

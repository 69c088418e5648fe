import { formatList } from '../../format.ts'
import { PERSISTENT_FAILURES } from '../frame/blind-spots.ts'
import { type Check, type CheckAlert, MINUTE } from '../frame/check.ts'
import { findNodeByName } from '../frame/subjects.ts'

const apiUnreadableAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'node',
  description:
    'A node is rejecting the API token or denying access to some data, or a different server is responding at its address.',
  firstStep: 'Run `proxmox-watchdog proxmox check` to see what is missing.',
  forMs: 2 * MINUTE,
  keepFiringMs: MINUTE,
  summary: (subjectName) => `Some API requests to ${subjectName} are failing`,
  findProblems({ model }) {
    const endpoints = Object.entries(model.unreachableEndpointErrors)
      .filter(([, { code }]) => PERSISTENT_FAILURES.has(code))
      .map(([endpoint, { code, sentence }]) => ({
        subject: endpoint,
        sentence: `Could not fetch the cluster status from ${endpoint}: ${sentence}`,
        series: [{ endpoint, code }],
      }))
    const nodes = model.nodes.flatMap(({ name, endpoint = '', errors }) => {
      const persistentErrors = Object.entries(errors).filter(([, { code }]) => PERSISTENT_FAILURES.has(code))
      const first = persistentErrors[0]?.[1]
      if (first === undefined) return []
      const sentence = `Could not fetch ${formatList(persistentErrors.map(([section]) => section))} from ${name}: ${first.sentence}`
      const codes = new Set(persistentErrors.map(([, { code }]) => code))
      return [{ subject: name, sentence, series: [...codes].map((code) => ({ endpoint, code })) }]
    })
    return [...endpoints, ...nodes]
  },
  isKnown({ model }, subject) {
    const node = findNodeByName(model, subject)
    if (node === undefined) return model.unreachableEndpointErrors[subject] === undefined
    // Resolve the alert only if the node is responding, because an unreachable node might still deny access.
    return node.viewQuality === 'fresh' || node.viewQuality === 'no-quorum'
  },
  describeResolution: (subject) => `API access to ${subject} is working again.`,
}

export const apiAccess: Check = {
  name: 'api-access',
  title: 'API access',
  area: 'cluster',
  alerts: { PveApiUnreadable: apiUnreadableAlert },
}

import { list } from '../../phrase.ts'
import { PERSISTENT_FAILURES } from '../frame/blind-spots.ts'
import { type Check, type CheckAlert, MINUTE } from '../frame/check.ts'
import { findingsPerNode, findNodeByName } from '../frame/subjects.ts'

const apiUnreadable: CheckAlert = {
  severity: 'warning',
  about: 'node',
  means: 'A node rejects the API token or denies access to some data, or another server responds at its address.',
  firstStep: '`proxmox-watchdog proxmox check` shows what is missing.',
  forMs: 2 * MINUTE,
  keepFiringMs: MINUTE,
  summary: (what) => `The API of ${what} cannot be read in full`,
  failing({ model }) {
    const endpoints = Object.entries(model.unreached)
      .filter(([, { code }]) => PERSISTENT_FAILURES.has(code))
      .map(([endpoint, { sentence }]) => ({
        subject: endpoint,
        sentence: `Cannot read the cluster status from ${endpoint}: ${sentence}`,
      }))
    const nodes = findingsPerNode(model.nodes, ({ name, errors }) => {
      const refused = Object.entries(errors).filter(([, { code }]) => PERSISTENT_FAILURES.has(code))
      if (refused.length === 0) return undefined
      const [, first] = refused[0] as (typeof refused)[number]
      return `Cannot read ${list(refused.map(([section]) => section))} from ${name}: ${first.sentence}`
    })
    return [...endpoints, ...nodes]
  },
  isKnown({ model }, subject) {
    const node = findNodeByName(model, subject)
    if (node === undefined) return model.unreached[subject] === undefined
    // If the node is unreachable, it is unknown whether it would deny access.
    return node.standing === 'fresh' || node.standing === 'no-quorum'
  },
  resolution: (subject) => `The API of ${subject} can be read again.`,
}

export const apiAccess: Check = {
  name: 'api-access',
  title: 'Access to the API',
  area: 'cluster',
  alerts: { PveApiUnreadable: apiUnreadable },
}

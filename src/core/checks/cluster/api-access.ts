import type { CheckAlertName } from '../../alert-catalog/names.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { formatList } from '../../format.ts'
import { PERSISTENT_FAILURES } from '../frame/blind-spots.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { findNodeByName, nameCluster } from '../frame/subjects.ts'

/** Returns the endpoints whose status request was refused because Proxmox does not accept the credentials. */
function listRejectingEndpoints({ nodes, unreachableEndpointErrors }: ClusterModel): string[] {
  const errors = [
    ...Object.entries(unreachableEndpointErrors),
    ...nodes.map(({ endpoint = '', errors }) => [endpoint, errors.status] as const),
  ]
  return [...new Set(errors.filter(([, error]) => error?.code === 'unauthorized').map(([endpoint]) => endpoint))]
}

const hasCurrentView = ({ viewQuality }: ClusterModel['nodes'][number]) =>
  viewQuality === 'fresh' || viewQuality === 'no-quorum'

const isAnyNodeReadable = ({ nodes }: ClusterModel) =>
  nodes.some((node) => hasCurrentView(node) && node.errors.status === undefined)

const BLOCKED = 'Power cycles, shutdowns through the API and all checks are blocked'

/** A token belongs to the whole cluster. If some node still accepts it, the fault is in the nodes that do not. */
export const isRejectedEverywhere = (model: ClusterModel) =>
  listRejectingEndpoints(model).length > 0 && !isAnyNodeReadable(model)

/**
 * The nodes are polled one after another, so the first rejections look like faults of single nodes. Reports whether such
 * an alert has not fired yet, and is now explained by the token.
 */
export function isExplainedByToken(context: ClusterContext, alert: CheckAlertName, subject: string): boolean {
  return (
    isRejectedEverywhere(context.model) && context.open(alert).some((open) => open.subject === subject && !open.firing)
  )
}

const apiUnreadableAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'node',
  description:
    'A node is rejecting the API token or denying access to some data, or a different server is responding at its address.',
  firstStep: 'Run `proxmox-watchdog proxmox check` to see what is missing.',
  forMs: 2 * MINUTE,
  keepFiringMs: MINUTE,
  summary: (subjectName, { node }) =>
    node === undefined
      ? `${subjectName} rejects the API token, so it is neither monitored nor recovered`
      : `API requests to ${subjectName} are failing`,
  findProblems(context) {
    const { model } = context
    if (isRejectedEverywhere(model)) {
      const sentence = `Proxmox rejects the watchdog’s credentials for ${nameCluster(context)}: the API token or its user was deleted, is disabled or has expired. ${BLOCKED} until you run \`proxmox-watchdog setup proxmox --replace-token\`.`
      const series = listRejectingEndpoints(model).map((endpoint) => ({ endpoint, code: 'unauthorized' }))
      return [{ subject: '', sentence, series }]
    }
    const consequence = isAnyNodeReadable(model) ? '' : ` ${BLOCKED} until a node can be read.`
    const endpoints = Object.entries(model.unreachableEndpointErrors)
      .filter(([, { code }]) => PERSISTENT_FAILURES.has(code))
      .map(([endpoint, { code, sentence }]) => ({
        subject: endpoint,
        sentence: `Could not fetch the status from ${endpoint}: ${sentence}${consequence}`,
        series: [{ endpoint, code }],
      }))
    const nodes = model.nodes.flatMap(({ name, endpoint = '', errors }) => {
      const persistentErrors = Object.entries(errors).filter(([, { code }]) => PERSISTENT_FAILURES.has(code))
      const first = persistentErrors[0]?.[1]
      if (first === undefined) return []
      const sentence = `Could not fetch ${formatList(persistentErrors.map(([section]) => section))} from ${name}: ${first.sentence}${consequence}`
      const codes = new Set(persistentErrors.map(([, { code }]) => code))
      return [{ subject: name, sentence, series: [...codes].map((code) => ({ endpoint, code })) }]
    })
    return [...endpoints, ...nodes]
  },
  isKnown(context, subject) {
    const { model } = context
    if (isRejectedEverywhere(model)) return isExplainedByToken(context, 'PveApiUnreadable', subject)
    if (subject === '') return model.nodes.some(hasCurrentView)
    const node = findNodeByName(model, subject)
    if (node === undefined) return model.unreachableEndpointErrors[subject] === undefined
    // Resolve the alert only if the node is responding, because an unreachable node might still deny access.
    return hasCurrentView(node)
  },
  describeResolution: (subject, context) => `API access to ${subject || nameCluster(context)} is working again.`,
}

export const apiAccess: Check = {
  name: 'api-access',
  title: 'API access',
  area: 'cluster',
  alerts: { PveApiUnreadable: apiUnreadableAlert },
}

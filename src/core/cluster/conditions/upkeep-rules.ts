import { durationText, list } from '../../phrase.ts'
import type { ClusterModel, NodeModel } from '../model-types.ts'
import type { ApiFailure } from '../types.ts'
import { type ActiveCondition, nodeResolutionMessage, type Rule } from './rule.ts'

/** Returns an active condition for each node for which the callback returns a description. */
function conditionsPerNode(
  nodes: readonly NodeModel[],
  say: (node: NodeModel) => string | undefined,
): ActiveCondition[] {
  return nodes.flatMap((node) => {
    const sentence = say(node)
    return sentence === undefined ? [] : [{ subject: node.name, sentence }]
  })
}

const findNodeByName = ({ nodes }: ClusterModel, name: string) => nodes.find((node) => node.name === name)

/** Builds a check that passes if a node has recently reported the given field, or has been removed from the cluster. */
function isFieldFresh(field: 'updates' | 'certificates'): Rule['isKnown'] {
  return ({ model }, subject) => {
    const node = findNodeByName(model, subject)
    return node === undefined ? model.trusted : node[field]?.fresh === true
  }
}

const rebootRequiredRule: Rule = {
  name: 'PveRebootRequired',
  holding: ({ model }) =>
    conditionsPerNode(model.nodes, ({ name, updates, rebootRequired: needed }) =>
      needed === true && updates?.fresh === true
        ? `${name} needs a reboot: it runs kernel ${updates.value.runningKernel}, but ${updates.value.newestKernel} is installed.`
        : undefined,
    ),
  isKnown: isFieldFresh('updates'),
  over: nodeResolutionMessage(({ name }) => `${name} is running the newest installed kernel.`),
}

const updatesPendingRule: Rule = {
  name: 'PveUpdatesPending',
  holding: ({ model }) =>
    conditionsPerNode(model.nodes, ({ name, updates }) => {
      if (updates?.fresh !== true || updates.value.pendingUnknown === true || updates.value.pending.length === 0)
        return undefined
      const { pending } = updates.value
      return `${name} has ${pending.length} pending ${pending.length === 1 ? 'update' : 'updates'}.`
    }),
  isKnown: (context, subject) =>
    isFieldFresh('updates')(context, subject) &&
    findNodeByName(context.model, subject)?.updates?.value.pendingUnknown !== true,
  over: nodeResolutionMessage(({ name }) => `${name} has no pending updates.`),
}

/** The tolerated clock skew. Clocks are reported in whole seconds, and requests take time. */
const MAX_CLOCK_SKEW_S = 3

const timeSkewRule: Rule = {
  name: 'PveTimeSkew',
  holding({ model }) {
    const reported = model.nodes.filter(({ clockOffsetS }) => clockOffsetS !== undefined)
    if (reported.length < 2) return []
    // Include the watchdog's own clock (offset 0) in the median, so that it decides which clock is wrong in a two-node
    // cluster.
    const middle = median([0, ...reported.map(({ clockOffsetS = 0 }) => clockOffsetS)])
    return conditionsPerNode(reported, ({ name, clockOffsetS = 0 }) => {
      const off = clockOffsetS - middle
      if (Math.abs(off) <= MAX_CLOCK_SKEW_S) return undefined
      return `The clock of ${name} is ${off > 0 ? 'ahead of' : 'behind'} the others by more than ${durationText(MAX_CLOCK_SKEW_S * 1000)}. Check its time service (chrony).`
    })
  },
  isKnown: ({ model }, subject) => {
    const node = findNodeByName(model, subject)
    return node === undefined ? model.trusted : node.clockOffsetS !== undefined
  },
  over: nodeResolutionMessage(({ name }) => `The clock of ${name} is back in sync with the other nodes.`),
}

export function median(numbers: readonly number[]): number {
  const sorted = numbers.toSorted((a, b) => a - b)
  const middle = Math.floor(sorted.length / 2)
  if (sorted.length % 2 === 1) return sorted[middle] ?? 0
  return ((sorted[middle - 1] ?? 0) + (sorted[middle] ?? 0)) / 2
}

/** Proxmox checks daily and renews its own certificates when less than two weeks are left. */
const CERTIFICATE_WARNING_S = 12 * 86_400

const certificateExpiringRule: Rule = {
  name: 'PveCertificateExpiring',
  holding: ({ model }) =>
    conditionsPerNode(model.nodes, ({ name, certificates }) => {
      const nowS = model.at.wallMs / 1000
      const soon = (certificates?.fresh === true ? certificates.value : []).filter(
        ({ notAfterS }) => notAfterS - nowS < CERTIFICATE_WARNING_S,
      )
      if (soon.length === 0) return undefined
      const files = soon.map(
        ({ file, notAfterS }) => `${file} ${notAfterS <= nowS ? 'has expired' : 'expires within 12 days'}`,
      )
      return `On ${name}, certificate ${list(files)}. Renew with pvecm updatecerts or ACME.`
    }),
  isKnown: isFieldFresh('certificates'),
  over: nodeResolutionMessage(({ name }) => `The certificates of ${name} are no longer about to expire.`),
}

/** The API failures that persist until an operator fixes them. */
const PERSISTENT_FAILURES: ReadonlySet<ApiFailure> = new Set([
  'unauthorized',
  'forbidden',
  'tls',
  'fingerprint-mismatch',
  'secret-missing',
  'wrong-cluster',
  'malformed-answer',
  'too-large',
])

const apiUnreadableRule: Rule = {
  name: 'PveApiUnreadable',
  holding({ model }) {
    const endpoints = Object.entries(model.unreached)
      .filter(([, { code }]) => PERSISTENT_FAILURES.has(code))
      .map(([endpoint, { sentence }]) => ({
        subject: endpoint,
        sentence: `Cannot read the cluster status from ${endpoint}: ${sentence}`,
      }))
    const nodes = conditionsPerNode(model.nodes, ({ name, errors }) => {
      const refused = Object.entries(errors).filter(([, { code }]) => PERSISTENT_FAILURES.has(code))
      if (refused.length === 0) return undefined
      const [, first] = refused[0] as (typeof refused)[number]
      return `Cannot read ${list(refused.map(([section]) => section))} from ${name}: ${first.sentence} \`proxmox-watchdog proxmox check\` shows what is missing.`
    })
    return [...endpoints, ...nodes]
  },
  isKnown({ model }, subject) {
    const node = findNodeByName(model, subject)
    if (node === undefined) return model.unreached[subject] === undefined
    // If the node is unreachable, it is unknown whether it would deny access.
    return node.standing === 'fresh' || node.standing === 'no-quorum'
  },
  over: (subject) => `The API of ${subject} can be read again.`,
}

export const nodeUpkeepRules: readonly Rule[] = [
  rebootRequiredRule,
  updatesPendingRule,
  timeSkewRule,
  certificateExpiringRule,
  apiUnreadableRule,
]

import type { NodeUpdates } from '../../cluster/types.ts'
import { type Check, type CheckAlert, HOUR } from '../frame/check.ts'
import {
  buildMetricSamples,
  createFreshnessPredicate,
  findingsPerNode,
  findNodeByName,
  nodeResolutionMessage,
} from '../frame/subjects.ts'

const rebootRequired: CheckAlert = {
  severity: 'info',
  subjectKind: 'node',
  description: 'A node is not running its newest installed kernel.',
  firstStep: 'Reboot the node at a convenient time.',
  forMs: HOUR,
  keepFiringMs: 0,
  summary: (subjectName) => `${subjectName} needs a reboot to load its new kernel`,
  findProblems: ({ model }) =>
    findingsPerNode(model.nodes, ({ name, updates, rebootRequired: isRebootRequired }) =>
      isRebootRequired === true && updates?.fresh === true
        ? `${name} needs a reboot: it is running kernel ${updates.value.runningKernel}, but ${updates.value.newestKernel} is installed.`
        : undefined,
    ),
  isKnown: (context, subject) => {
    const node = findNodeByName(context.model, subject)
    return (
      createFreshnessPredicate('updates')(context, subject) && (node === undefined || node.rebootRequired !== undefined)
    )
  },
  describeResolution: nodeResolutionMessage(({ name }) => `${name} is running the newest installed kernel.`),
}

const describeScope = (updates: NodeUpdates | undefined) => (updates?.isPartial ? ' of Proxmox’s own packages' : '')

const updatesPending: CheckAlert = {
  severity: 'info',
  subjectKind: 'node',
  description: 'Package updates are available for a node.',
  firstStep: 'Install the updates at a convenient time.',
  forMs: HOUR,
  keepFiringMs: 0,
  summary: (subjectName) => `${subjectName} has updates to install`,
  findProblems: ({ model }) =>
    findingsPerNode(model.nodes, ({ name, updates }) => {
      if (updates?.fresh !== true || updates.value.pendingUnknown === true || updates.value.pending.length === 0)
        return undefined
      const { pending } = updates.value
      return `${name} has ${pending.length} pending ${pending.length === 1 ? 'update' : 'updates'}${describeScope(updates.value)}.`
    }),
  isKnown: (context, subject) =>
    createFreshnessPredicate('updates')(context, subject) &&
    findNodeByName(context.model, subject)?.updates?.value.pendingUnknown !== true,
  describeResolution: nodeResolutionMessage(
    ({ name, updates }) => `${name} has no pending updates${describeScope(updates?.value)}.`,
  ),
}

export const updates: Check = {
  name: 'updates',
  title: 'Updates',
  area: 'nodes',
  sections: ['updates'],
  alerts: { PveRebootRequired: rebootRequired, PveUpdatesPending: updatesPending },
  metrics: {
    proxmox_watchdog_cluster_updates_pending: {
      help: 'Number of packages with pending updates; only Proxmox’s own packages count if the token lacks Sys.Modify.',
      labels: ['node'],
      samples: ({ model }) =>
        buildMetricSamples(model.nodes, ({ name, updates }) => [
          { node: name },
          updates?.fresh === true && updates.value.pendingUnknown !== true ? updates.value.pending.length : undefined,
        ]),
    },
    node_reboot_required: {
      help: 'Whether the node needs a reboot to load a newer installed kernel.',
      labels: ['node'],
      samples: ({ model }) =>
        buildMetricSamples(model.nodes, ({ name, updates, rebootRequired }) => [
          { node: name },
          updates?.fresh === true ? rebootRequired : undefined,
        ]),
    },
  },
}

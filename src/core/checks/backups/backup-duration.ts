import { findRunningBackup, isTaskSuccessful } from '../../cluster/tasks.ts'
import { formatDurationText, formatGuestName } from '../../format.ts'
import { type Check, type ClusterContext, type Finding, HOUR, MINUTE } from '../frame/check.ts'
import { buildMetricSamples, nodeResolutionMessage } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { formatNodeTime, getBackupIndex } from './runs.ts'

const BACKUP_DURATION_THRESHOLD: Threshold = {
  key: 'backupDuration',
  unit: 'duration',
  default: 6 * HOUR,
  scope: ['node'],
  description:
    'How long a backup task may run before PveBackupRunningLong fires. If necessary, the limit is raised to twice the duration of the node’s longest recent successful backup.',
}

function findLongBackup(context: ClusterContext, node: string): Finding[] {
  const task = findRunningBackup(context.model.tasks, node)
  if (task === undefined) return []
  const successfulRuns = getBackupIndex(context).runs.filter((run) => run.node === node && isTaskSuccessful(run))
  const longestMs = 1000 * Math.max(0, ...successfulRuns.map(({ startS, endS }) => endS - startS))
  const limitMs = Math.max(context.threshold(BACKUP_DURATION_THRESHOLD, { node }), 2 * longestMs)
  if (context.now.wallMs - task.startS * 1000 <= limitMs) return []
  const lockedGuest = context.model.guests.find((guest) => guest.node === node && guest.lock === 'backup')
  const sentences = [
    `A backup on ${node} has been running since ${formatNodeTime(context, node, task.startS)}.`,
    successfulRuns.length > 0 && `The longest recent backup took ${formatDurationText(longestMs)}.`,
    lockedGuest && `It is currently backing up ${formatGuestName(lockedGuest)}.`,
    'No other backup can run on this node until this one finishes.',
  ]
  return [{ subject: node, sentence: sentences.filter(Boolean).join(' '), occurrenceId: task.upid }]
}

export const backupDuration: Check = {
  name: 'backup-duration',
  title: 'Running backups',
  area: 'backups',
  sections: ['tasks'],
  thresholds: [BACKUP_DURATION_THRESHOLD],
  alerts: {
    PveBackupRunningLong: {
      severity: 'warning',
      subjectKind: 'node',
      description: 'A backup task has been running for far longer than usual.',
      firstStep: 'Open the task log. If the backup is not making progress, check the backup storage and stop the task.',
      forMs: 5 * MINUTE,
      keepFiringMs: 0,
      summary: (subjectName) => `A backup on ${subjectName} is taking too long`,
      findProblems: (context) =>
        context.model.trusted && context.model.sections.tasks?.fresh === true
          ? context.model.nodes.flatMap(({ name }) => findLongBackup(context, name))
          : [],
      // Keep the alert open while the node is offline. Its tasks are not listed then, but the backup may still be
      // running.
      isKnown: ({ model }, subject) =>
        model.trusted &&
        model.sections.tasks?.fresh === true &&
        !model.nodes.some(({ name, online }) => name === subject && online !== true),
      describeResolution: nodeResolutionMessage(({ name }) => `${name} no longer has a long-running backup.`),
    },
  },
  metrics: {
    proxmox_watchdog_cluster_backup_running_seconds: {
      help: 'How long the oldest active backup task on the node has been running, in seconds, or 0 if none is running.',
      labels: ['node'],
      samples: (context) =>
        buildMetricSamples(context.model.sections.tasks?.fresh === true ? context.model.nodes : [], ({ name }) => {
          const startS = findRunningBackup(context.model.tasks, name)?.startS
          return [{ node: name }, startS === undefined ? 0 : Math.max(0, context.now.wallMs / 1000 - startS)]
        }),
    },
  },
}

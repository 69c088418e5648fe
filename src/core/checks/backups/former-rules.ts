import { backupRules } from '../../cluster/conditions/backup-rules.ts'
import { type Check, type CheckAlert, HOUR, MINUTE } from '../frame/check.ts'

function judgedBy(name: string): Pick<CheckAlert, 'failing' | 'isKnown' | 'resolution'> {
  const rule = backupRules.find((each) => each.name === name)
  if (rule === undefined) throw new TypeError(`there is no rule for ${name}`)
  return { failing: rule.holding, isKnown: rule.isKnown, resolution: rule.over }
}

export const backupsAndReplication: Check = {
  name: 'backups-and-replication',
  title: 'Backups and replication',
  area: 'backups',
  sections: ['tasks', 'backups', 'replication'],
  alerts: {
    PveBackupFailed: {
      severity: 'warning',
      about: 'guest-or-node',
      means: 'The last backup of a guest, or of the guests of a node, failed.',
      firstStep: 'Read the log of the backup task.',
      forMs: 0,
      keepFiringMs: 0,
      summary: (what) => `The last backup of ${what} failed`,
      ...judgedBy('PveBackupFailed'),
    },
    PveGuestNotBackedUp: {
      severity: 'warning',
      about: 'guest',
      means:
        'A guest is not in any enabled backup job, or no job is enabled at all. Templates, guests that a job leaves out by name and those tagged `no-alert` are exempt.',
      firstStep: 'Add the guest to a backup job, or tag it no-alert.',
      forMs: HOUR,
      keepFiringMs: 0,
      summary: (what) => `${what} is not backed up`,
      ...judgedBy('PveGuestNotBackedUp'),
    },
    PveReplicationFailed: {
      severity: 'warning',
      about: 'job',
      means: 'A replication job failed when it last ran.',
      firstStep: 'Read the log of the replication job.',
      forMs: 5 * MINUTE,
      keepFiringMs: 0,
      expectedInPowerFailure: true,
      summary: (what) => `Replication job ${what} is failing`,
      ...judgedBy('PveReplicationFailed'),
    },
    PveReplicationStale: {
      severity: 'warning',
      about: 'job',
      means: 'The last successful replication is more than three scheduled intervals ago.',
      firstStep: 'Run pvesr status on the source node.',
      forMs: 5 * MINUTE,
      keepFiringMs: 0,
      expectedInPowerFailure: true,
      summary: (what) => `Replication job ${what} is overdue`,
      ...judgedBy('PveReplicationStale'),
    },
  },
}

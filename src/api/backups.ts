import { z } from 'zod'
import type { Route } from './route.ts'
import { futureTimeSchema, pastTimeSchema } from './values.ts'

const backupStateSchema = z
  .enum(['ok', 'running', 'waiting', 'failed', 'overdue', 'skipped', 'unknown', 'no-job', 'exempt'])
  .describe(
    '`waiting`: not due yet; `skipped`: missed because the watchdog power-cycled, rebooted or shut down the host',
  )
export type BackupState = z.infer<typeof backupStateSchema>

export const BACKUP_STATE_LABELS: Readonly<Record<BackupState, { text: string; tone: 'ok' | 'warning' | 'dim' }>> = {
  ok: { text: 'ok', tone: 'ok' },
  running: { text: 'running', tone: 'ok' },
  waiting: { text: 'not due yet', tone: 'dim' },
  failed: { text: 'failed', tone: 'warning' },
  overdue: { text: 'overdue', tone: 'warning' },
  skipped: { text: 'skipped', tone: 'warning' },
  unknown: { text: 'unknown', tone: 'warning' },
  'no-job': { text: 'no backup job', tone: 'warning' },
  exempt: { text: 'not expected', tone: 'dim' },
}

const guestBackupsSchema = z.object({
  cluster: z.string(),
  id: z.string().describe('the guest ID, such as `qemu/100`'),
  vmid: z.int(),
  name: z.string(),
  node: z.string(),
  state: backupStateSchema,
  sentence: z.string().optional().describe('an explanation of the backup state, if needed'),
  advice: z.string().optional().describe('the first step to take, if the backup needs attention'),
  lastGood: pastTimeSchema.optional().describe('the time of the last successful backup to any storage'),
  next: futureTimeSchema.optional(),
  jobs: z.array(
    z.object({
      job: z.string(),
      storage: z.string().optional(),
      state: backupStateSchema,
      lastGood: pastTimeSchema.optional(),
    }),
  ),
  runs: z
    .array(
      z.object({
        ended: pastTimeSchema,
        ok: z.boolean(),
        storage: z.string().optional(),
        error: z.string().optional(),
      }),
    )
    .describe('the last seven backup attempts, newest first; `ended` is when the entire backup task finished'),
})

const backupJobSchema = z.object({
  cluster: z.string(),
  id: z.string(),
  enabled: z.boolean(),
  schedule: z.string().optional(),
  storage: z.string().optional(),
  guests: z.int(),
  state: backupStateSchema,
  lastRun: pastTimeSchema.optional(),
  next: futureTimeSchema.optional(),
})

export const backupsSchema = z.object({ guests: z.array(guestBackupsSchema), jobs: z.array(backupJobSchema) })
export type Backups = z.infer<typeof backupsSchema>

export const BACKUP_ROUTES = {
  backups: {
    method: 'GET',
    path: '/api/v1/backups',
    on: 'both',
    description: 'Returns the status of each guest’s backups and each backup job, based on the job schedules.',
    response: backupsSchema,
  },
} as const satisfies Record<string, Route>

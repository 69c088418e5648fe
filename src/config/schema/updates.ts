import { z } from 'zod'
import type { UpdateWindow } from '../../core/state/features/updates.ts'
import { parseWindow } from '../../core/updates/windows.ts'
import { duration, timeZone } from '../values.ts'
import { matcherSchema } from './alerts.ts'
import { section } from './section.ts'

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
const MAX_ENTRIES = 1000
const WINDOW_EXPECTED =
  'a window such as "saturday 02:00-05:00", "mon-fri 22:00-01:00" or "daily 03:00-04:00" is expected'

const updateWindowSchema = z
  .string({ error: WINDOW_EXPECTED })
  .refine((text) => parseWindow(text) !== undefined, WINDOW_EXPECTED)
  .transform((text) => parseWindow(text) as UpdateWindow)

const nameListSchema = () => z.array(z.string().min(1)).max(MAX_ENTRIES)
const deadlineSchema = (usual: string) => duration(MINUTE_MS, DAY_MS).prefault(usual)

export const updates = section({
  hosts: nameListSchema()
    .min(1, 'at least one host is expected')
    .optional()
    .describe('The hosts to update, in this order. Default: all hosts of the Proxmox clusters that have `ssh`.'),
  windows: z
    .array(updateWindowSchema)
    .max(MAX_ENTRIES)
    .prefault([])
    .describe('When the update of a host may begin, such as `saturday 02:00-05:00`. Default: at any time.'),
  timeZone: timeZone().optional().describe('Time zone of the windows. Default: this machine’s time zone.'),
  automatic: z
    .boolean()
    .default(false)
    .describe('Start an update automatically at the beginning of each update window.'),
  blockingAlerts: z
    .array(matcherSchema())
    .max(MAX_ENTRIES)
    .prefault(['severity="critical"'])
    .describe('No host update starts while a firing alert matches one of these. Silenced alerts do not count.'),
  canary: section({
    host: z.string().min(1).describe('The host that is updated first.'),
    pauseMs: duration(0, 7 * DAY_MS)
      .prefault('30m')
      .describe('How long the first updated host (the canary) must stay up before the next host is updated.'),
  })
    .optional()
    .describe('Try the update on one host first.'),
  securityOnly: z.boolean().default(false).describe('Install only packages from security repositories.'),
  changedFiles: z
    .enum(['keep', 'replace'])
    .default('keep')
    .describe('What to do with a configuration file that both you and its package have changed.'),
  drain: z
    .enum(['when-needed', 'always'])
    .default('when-needed')
    .describe(
      '`when-needed` moves guests only for a reboot, or for packages that restart corosync, HA or the network.',
    ),
  localDisks: z
    .enum(['stay', 'copy'])
    .default('stay')
    .describe('`copy` migrates guests together with local disks that are not replicated.'),
  unmovableGuests: z
    .enum(['refuse', 'shut-down'])
    .default('refuse')
    .describe(
      'What to do if a guest cannot be migrated: stop the update, or shut the guest down while its host reboots.',
    ),
  shutDownTags: nameListSchema()
    .prefault(['update-shutdown'])
    .describe('Guests with one of these tags are shut down for a reboot instead of being migrated.'),
  maxMemoryPercent: z
    .number()
    .min(10)
    .max(400)
    .default(90)
    .describe(
      'How much of a node’s memory may be allocated after a migration, in percent. Values above 100 allow overcommitment.',
    ),
  minChargePercent: z
    .number()
    .min(0)
    .max(100)
    .default(50)
    .describe('No host update starts while the charge of a UPS is below this percentage.'),
  twoNodes: z
    .enum(['refuse', 'disarm-ha'])
    .default('refuse')
    .describe('`disarm-ha` updates a cluster of two nodes without a QDevice, which has no quorum during each reboot.'),
  onHungReboot: z
    .enum(['alert', 'cycle'])
    .default('alert')
    .describe(
      '`cycle` power-cycles a host whose reboot hangs, and boots the previous kernel if its boot loader allows that.',
    ),
  proveRecoveryAfterMs: duration(DAY_MS, 3_650 * DAY_MS)
    .optional()
    .describe(
      'How often to test the recovery of each host, such as `180d`. If a test is due, an update that reboots the host also power-cycles it once before its guests return (docs/proving-recovery.md). Default: never.',
    ),
  waitDeadlineMs: deadlineSchema('45m').describe(
    'How long an update may be blocked by a backup, a lock, Ceph or an alert before it stops.',
  ),
  migrationDeadlineMs: deadlineSchema('1h').describe('How long one migration may take.'),
  upgradeDeadlineMs: deadlineSchema('1h').describe('How long the upgrade of one host may take. dpkg is never killed.'),
  rebootDeadlineMs: deadlineSchema('15m').describe(
    'A host that has not finished rebooting after this time is considered hung.',
  ),
})
  .optional()
  .describe('Rolling updates of Proxmox hosts (docs/rolling-updates.md). `updates: {}` enables them with the defaults.')

import { z } from 'zod'
import { DAY_MS, HOUR_MS } from '../../core/time.ts'
import { DEFAULT_STATE_DIRECTORY } from '../locate.ts'
import { normalizeRunsIn } from '../runs-in.ts'
import { duration } from '../values.ts'
import { section } from './section.ts'

/** Node's timers can run for at most 24.8 days, so settings that become timers must stay below that. */
const MAX_TIMER_MS = 20 * DAY_MS

export const modeSchema = z
  .enum(['dry-run', 'act'])
  .default('dry-run')
  .describe('`dry-run` only reports the power cycles that would have happened. `act` carries them out.')

export const stateDirectorySchema = z
  .string()
  .min(1)
  .default(DEFAULT_STATE_DIRECTORY)
  .describe(
    'The directory where the watchdog keeps its state, its control socket and a record of the outlets that are off. It must persist across reboots. Relative paths are resolved from the configuration file’s directory. Default: systemd’s STATE_DIRECTORY.',
  )

export const runsInSchema = z
  .union([z.int(), z.string()])
  .overwrite(normalizeRunsIn)
  .optional()
  .describe(
    'The ID of the container or VM that the watchdog runs in, such as `105` or `qemu/105`, or `home/105` with several clusters. Set it to `none` if that guest is on none of the hosts. The watchdog usually finds its guest by itself, but only with `proxmox`, and only while that guest’s node responds. A value that matches no guest counts as unknown.',
  )

export const logSchema = section({
  level: z.enum(['debug', 'info', 'warn', 'error']).default('info').describe('The minimum level of log messages.'),
})
  .prefault({})
  .describe('Settings for the log, which is written to standard output.')

export const historySectionSchema = section({
  keepMs: duration(HOUR_MS).prefault('90d').describe('How long events are kept.'),
})
  .prefault({})
  .describe('Settings for the stored event history.')

export const probeRoundsSchema = section({
  intervalMs: duration(100, HOUR_MS)
    .prefault('30s')
    .describe(
      'How often the hosts are probed, measured from the start of one check to the start of the next. Must be longer than every probe’s timeout.',
    ),
  failureThreshold: z
    .int()
    .min(1)
    .max(1000)
    .default(3)
    .describe('A host is considered dead after this many consecutive probe intervals without a reply.'),
})
  .prefault({})
  .describe('Settings for probing. All hosts and reference targets are probed in parallel, once per interval.')

export const wedgedActionSchema = z.enum(['alert', 'cycle'])

export const powerOffTimeSchema = () => duration(100, DAY_MS)
export const bootGraceSchema = () => duration(0, DAY_MS)

export const recoverySchema = section({
  offHoldMs: powerOffTimeSchema()
    .prefault('10m')
    .describe('How long a host stays off in a power cycle, counted from when its outlets are confirmed off.'),
  // The checks for a wrong outlet need 30 s.
  firstOffHoldMs: duration(30_000, DAY_MS)
    .optional()
    .describe(
      'A shorter off time, of at least 30s, for the first automatic power cycle in an outage. Later cycles last `offHold`. `setup` proposes `30s`. Default: the value of `offHold`.',
    ),
  bootGraceMs: bootGraceSchema()
    .optional()
    .describe(
      'How long a host may take to boot after it is turned on or after a power failure. Default: `10m`, or `offHold` if that is longer.',
    ),
  startupGraceMs: duration(0, DAY_MS)
    .optional()
    .describe(
      'How long the watchdog waits after starting before it power-cycles any host. Default: `rounds.interval` times `rounds.failureThreshold`.',
    ),
  maxCyclesPerOutage: z
    .int()
    .min(1)
    .max(100)
    .default(5)
    .describe(
      'Maximum number of times a host is power-cycled per outage. After that, manual intervention is required.',
    ),
  maxCyclesPerDay: z
    .int()
    .min(1)
    .max(100)
    .default(8)
    .describe('Maximum number of times a host is power-cycled in any 24-hour period.'),
  clearAfterHealthyMs: duration(0, MAX_TIMER_MS)
    .prefault('30m')
    .describe(
      'How long a host must stay healthy before its outage is considered over and its power cycle count is reset.',
    ),
  cycleSpacingMs: duration(0, DAY_MS)
    .prefault('60s')
    .describe(
      'Minimum time between the end of one power cycle and the start of the next, even if they are for different hosts.',
    ),
  onWedged: wedgedActionSchema
    .default('alert')
    .describe(
      'What to do if a host’s kernel or one of its guests responds, but its services do not: `alert` only sends an alert, and `cycle` power-cycles the host.',
    ),
  acceptSelfCut: z
    .boolean()
    .optional()
    .describe(
      'Accepts the risk that a watchdog in a guest cuts its own power, if it cannot know which host carries it. It then power-cycles such a host only if it has seen it up since it started, and if a timer in the power device turns the outlet on again. A host that is known to carry the watchdog is still never power-cycled. Default: `false`.',
    ),
  wakeAfterBlackout: z
    .boolean()
    .optional()
    .describe(
      'Whether to start the hosts that were running until a blackout, by Wake-on-LAN or through their BMC. By default, a host is woken only if its MAC address is set in this file or in Proxmox. `setup` proposes `true`.',
    ),
  startFailedServices: z
    .boolean()
    .optional()
    .describe(
      'Whether to start Proxmox’s own services if they have failed: pvestatd, pvescheduler and qmeventd through the API, and pveproxy, pvedaemon and pve-cluster through the node package (docs/proxmox-services.md). Default: `false`. `setup` proposes `true`.',
    ),
  heldAlertAfterMs: duration(0, MAX_TIMER_MS)
    .prefault('15m')
    .describe('An alert fires if a safety guard blocks the power cycle of a dead host for longer than this.'),
  standbyWatts: z
    .number()
    .min(0)
    .max(1000)
    .optional()
    .describe(
      'A host that is not responding and draws this many watts or fewer is assumed to be shut down rather than hung. It is reported, but not power-cycled. 0 disables this check. Default: what the host drew after its last shutdown, and 5 until that is known.',
    ),
  stormCanaryAfterMs: duration(0, MAX_TIMER_MS)
    .prefault('30m')
    .describe(
      'How long to wait when too many hosts stop responding at once while the network is healthy. After that, one of them is power-cycled as a test.',
    ),
})
  .prefault({})
  .describe('Timing and limits for power-cycling dead hosts.')

export const deviceCheckIntervalSchema = duration(100, DAY_MS)
  .prefault('60s')
  .describe('How often each power device is checked, so that a failure is detected before the device is needed.')

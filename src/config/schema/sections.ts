import { z } from 'zod'
import { USUAL_STATE_DIRECTORY } from '../locate.ts'
import { duration } from '../values.ts'
import { section } from './section.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

/** Node's timers can run for at most 24.8 days, so settings that become timers must stay below that. */
const MAX_TIMER_MS = 20 * DAY_MS

export const mode = z
  .enum(['dry-run', 'act'])
  .default('dry-run')
  .describe(
    '`dry-run` watches, decides and reports each power cycle that would have happened, but switches nothing. `act` switches.',
  )

export const stateDirectory = z
  .string()
  .min(1)
  .default(USUAL_STATE_DIRECTORY)
  .describe(
    'Where the state, the socket and the breadcrumbs of outlets that are off are kept. Must survive a restart of the machine. A relative path is taken from the folder of this file. systemd’s STATE_DIRECTORY counts where this is not given.',
  )

export const log = section({
  level: z
    .enum(['debug', 'info', 'warn', 'error'])
    .default('info')
    .describe('The least important level that is logged.'),
})
  .prefault({})
  .describe('The log on standard output.')

export const history = section({
  keepMs: duration(HOUR_MS).prefault('90d').describe('How long events are kept.'),
})
  .prefault({})
  .describe('The history of events in the state.')

export const rounds = section({
  intervalMs: duration(100, HOUR_MS)
    .prefault('30s')
    .describe('Time between the starts of two rounds. Every probe must be able to end within it.'),
  failureThreshold: z
    .int()
    .min(1)
    .max(1000)
    .default(3)
    .describe('Consecutive rounds with no reply after which a host counts as dead.'),
})
  .prefault({})
  .describe('Each round asks every host and reference once, all together.')

export const onWedged = z.enum(['alert', 'cycle'])

export const offHold = () => duration(100, DAY_MS)
export const bootGrace = () => duration(0, DAY_MS)

export const recovery = section({
  offHoldMs: offHold().prefault('10m').describe('How long a host stays off, between the verified OFF and the ON.'),
  bootGraceMs: bootGrace()
    .optional()
    .describe(
      'How long after an ON or a blackout a host that is not responding may still be booting. Default: the value of `offHold`.',
    ),
  startupGraceMs: duration(0, DAY_MS)
    .optional()
    .describe(
      'How long after the start of the watchdog nothing is cut. Default: `rounds.interval` times `rounds.failureThreshold`.',
    ),
  maxCyclesPerOutage: z
    .int()
    .min(1)
    .max(100)
    .default(5)
    .describe('Power cycles of one host in one outage; then it is left to a person.'),
  maxCyclesPerDay: z.int().min(1).max(100).default(8).describe('Power cycles of one host in any 24 hours.'),
  clearAfterHealthyMs: duration(0, MAX_TIMER_MS)
    .prefault('30m')
    .describe('A host that was healthy for this long has ended its outage: its counter is reset.'),
  cycleSpacingMs: duration(0, DAY_MS)
    .prefault('60s')
    .describe('Minimum time between the end of one power cycle and the start of the next, of any host.'),
  onWedged: onWedged
    .default('alert')
    .describe('What to do where the kernel of a host answers but its userland does not: `alert` only, or `cycle`.'),
  heldAlertAfterMs: duration(0, MAX_TIMER_MS)
    .prefault('15m')
    .describe('A dead host that a guard holds back for longer than this is reported again, as an alert.'),
  standbyWatts: z
    .number()
    .min(0)
    .max(1000)
    .default(5)
    .describe(
      'A host that is not responding and draws this many watts or fewer was shut down rather than hung: it is reported, but not power-cycled. 0 turns that off.',
    ),
  stormCanaryAfterMs: duration(0, MAX_TIMER_MS)
    .prefault('30m')
    .describe(
      'When too many hosts stop responding at once while the references respond, one host is tried after this time.',
    ),
})
  .prefault({})
  .describe('When a dead host is power-cycled, and when that stops.')

export const deviceCheck = duration(100, DAY_MS)
  .prefault('60s')
  .describe('Time between two checks of each power device, so that a broken one is known before it is needed.')

import { z } from 'zod'
import { pinning } from '../../tls/pinning.ts'
import { duration, entryName, macAddress, networkAddress, port, secret } from '../values.ts'
import { section } from './section.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const MAX = 64

const percent = () => z.number().min(0).max(100)

const unit = section(
  {
    name: entryName().describe('Name of the UPS, by which `ups.hosts` refers to it.'),
    server: networkAddress().describe('Where upsd runs.'),
    port: port().default(3493).describe('TCP port of upsd.'),
    upsName: z
      .string()
      .regex(/^[\w.-]{1,64}$/, 'the name of a UPS at upsd is expected, such as ups')
      .default('ups')
      .describe('Its name at upsd: `upsc -l` lists them.'),
    login: section({
      username: z.string().min(1).describe('A user of upsd.users with `upsmon secondary`.'),
      password: secret().describe('Its password.'),
    })
      .optional()
      .describe('Without it nobody waits for the hosts: the primary may cut the power while they shut down.'),
    tls: pinning().optional(),
    nominalWatts: z.number().positive().optional().describe('Its rated load in watts, if the UPS does not report it.'),
    deadMs: duration(5_000, 10 * MINUTE_MS)
      .prefault('15s')
      .describe(
        'With no reply for longer than this, the UPS counts as not responding. If it was last seen on battery, it still counts as on battery.',
      ),
  },
  { deadMs: 'deadAfter' },
)

const fed = section({
  host: z.string().min(1).describe('Name of a host.'),
  units: z.array(z.string().min(1)).min(1, 'at least one UPS is expected').max(8).describe('The UPSes that feed it.'),
  onBatteryWhen: z
    .enum(['any', 'all'])
    .default('any')
    .describe('With several: whether it is on battery when any of them is, or only when all are.'),
  shutdownBy: z
    .array(z.enum(['api', 'ssh']))
    .max(2)
    .optional()
    .describe('How it is shut down, the next way after two refusals. By default what `proxmox` has for its cluster.'),
  startBy: z
    .array(z.enum(['firmware', 'wake', 'outlet']))
    .max(3)
    .optional()
    .describe(
      'How it comes back, one way after the other: `firmware` waits for its own setting, `wake` sends a magic packet, `outlet` turns its power off and on once it is verified down. By default all that it has.',
    ),
  mac: macAddress()
    .optional()
    .describe('For `wake`: the magic packet is then sent by the watchdog. Without it a running node has to do it.'),
})

export const stage = section(
  {
    name: entryName().describe('Name of the stage.'),
    afterMs: duration(0, 24 * HOUR_MS)
      .optional()
      .describe('Time on battery after which it begins.'),
    chargeBelowPercent: percent().optional().describe('It begins below this charge, in percent.'),
    runtimeBelowMs: duration(0, 24 * HOUR_MS)
      .optional()
      .describe('It begins when the runtime that the UPS estimates falls below this.'),
    shedTags: z.array(z.string().min(1)).max(MAX).prefault([]).describe('Guests with one of these tags are shut down.'),
    hosts: z.array(z.string().min(1)).max(MAX).prefault([]).describe('Hosts that are shut down, guests first.'),
  },
  { shedTags: 'shed' },
).refine((given) => (given.afterMs ?? given.chargeBelowPercent ?? given.runtimeBelowMs) !== undefined, {
  error: 'a stage needs a time to begin: after, chargeBelow or runtimeBelow',
  path: ['after'],
})

const stages = () => z.array(stage).max(16).optional()

export const ups = section(
  {
    units: z.array(unit).max(MAX).prefault([]).describe('UPSes, as upsd of Network UPS Tools serves them.'),
    hosts: z.array(fed).max(MAX).prefault([]).describe('Which host is powered by which UPS.'),
    primary: z
      .array(z.string().min(1))
      .max(MAX)
      .prefault([])
      .describe('Hosts that go last and come back first. Without any, the first of `hosts`.'),
    stages: stages().describe(
      'What is shut down, and when. By default after 5 min all but the primary hosts, and those after 15 min.',
    ),
    phases: stages().meta({
      deprecated: true,
      description: 'The former name of `stages`. Still accepted, but not together with `stages`.',
    }),
    pollMs: duration(200, MINUTE_MS).prefault('1s').describe('Time between two polls of the status of a UPS.'),
    debounceMs: duration(0, 10 * MINUTE_MS)
      .prefault('30s')
      .describe('A power failure shorter than this is only recorded.'),
    marginMs: duration(0, HOUR_MS).prefault('2m').describe('Battery time that the plan never counts on.'),
    guestDownMs: duration(5_000, HOUR_MS)
      .prefault('3m')
      .describe('Shutdown timeout for a guest without a `down=` of its own.'),
    guestDeadlineMs: duration(10_000, HOUR_MS)
      .prefault('5m')
      .describe('After this time a node is shut down even if guests are still running.'),
    nodeDownMs: duration(5_000, HOUR_MS)
      .prefault('2m')
      .describe('How long a node is assumed to take to shut down, until that has been measured.'),
    nodeDeadlineMs: duration(30_000, HOUR_MS)
      .prefault('5m')
      .describe('A node that has not shut down after this time is reported.'),
    haDeadlineMs: duration(10_000, HOUR_MS)
      .prefault('2m')
      .describe('How long HA is given to let go; before pve-ha-manager 5.1.3 its LRMs have ten minutes more.'),
    stableMs: duration(0, 24 * HOUR_MS)
      .prefault('5m')
      .describe('How long mains power must last before it counts as back.'),
    returnChargePercent: percent().default(20).describe('No host is started below this charge, in percent.'),
    firmwareWaitMs: duration(0, HOUR_MS).prefault('2m').describe('How long a host may take to start by itself.'),
    bootPatienceMs: duration(MINUTE_MS, 4 * HOUR_MS)
      .prefault('10m')
      .describe('How long one way to start a host is tried.'),
    outletHoldMs: duration(2_000, HOUR_MS)
      .prefault('10s')
      .describe('Between OFF and ON of an outlet that starts a host.'),
  },
  { stableMs: 'stableFor' },
)
  .refine((given) => given.stages === undefined || given.phases === undefined, {
    error: '`phases` is the former name of `stages`, and both are given; keep only `stages`',
    path: ['phases'],
  })
  .prefault({})
  .describe('Power failures: what is shut down when, and how it comes back (docs/power-management-setup.md).')

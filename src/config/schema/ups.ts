import { z } from 'zod'
import { HOUR_MS, MINUTE_MS } from '../../core/time.ts'
import { tlsSchema } from '../../io/tls/pinning.ts'
import { duration, entryName, macAddress, networkAddress, port, secret } from '../values.ts'
import { sshConnectionFields } from './proxmox.ts'
import { section } from './section.ts'

const MAX_ENTRIES = 64

const percentSchema = () => z.number().min(0).max(100)

const upsUnitSchema = section(
  {
    name: entryName().describe('Name of the UPS. `ups.hosts` refers to it by this name.'),
    server: networkAddress().describe('Hostname or IP address of upsd.'),
    port: port().default(3493).describe('TCP port of upsd.'),
    upsName: z
      .string()
      .regex(/^[\w.-](?:[\w .()-]{0,62}[\w.)-])?$/, 'expected a UPS name as configured in upsd, such as ups')
      .default('ups')
      .describe('The UPS name in upsd, as listed by `upsc -l`.'),
    login: section({
      username: z.string().min(1).describe('A user in upsd.users with `upsmon secondary`.'),
      password: secret().describe('The upsd user’s password.'),
    })
      .optional()
      .describe(
        'Credentials for upsd. Without them, the primary upsmon does not wait for the hosts and may cut the power while they shut down.',
      ),
    tls: tlsSchema().optional(),
    nominalWatts: z
      .number()
      .positive()
      .optional()
      .describe('The UPS’s power rating in watts. Needed only if the UPS does not report it.'),
    deadMs: duration(5_000, 10 * MINUTE_MS)
      .prefault('15s')
      .describe(
        'The UPS is considered unreachable after this long without a reply. If it was last seen on battery, it is assumed to still be on battery.',
      ),
  },
  { deadMs: 'deadAfter' },
)

const hostSshSchema = section({
  user: z
    .string()
    .regex(/^\w[\w.-]{0,63}$/, 'expected a username')
    .default('root')
    .describe('The SSH user.'),
  ...sshConnectionFields,
  command: z
    .array(z.string().min(1))
    .min(1)
    .refine(([program]) => program !== 'sudo', 'leave out sudo here, and set `sudo: true` instead')
    .prefault(['poweroff'])
    .describe('The program that shuts the host down, followed by its arguments. No shell interprets them.'),
  sudo: z.boolean().optional().describe('Whether to run `command` with sudo. Default: true unless `user` is root.'),
  forcedCommand: z
    .boolean()
    .optional()
    .describe(
      'Whether the SSH server runs a fixed command, such as `poweroff`, for this login. If false, the daily test also checks `command` and sudo. Otherwise it only logs in, which runs nothing.',
    ),
})
  .optional()
  .describe('SSH access for shutting down a host that is not a Proxmox node, such as a NAS.')

const poweredHostSchema = section({
  host: z.string().min(1).describe('Name of a host.'),
  units: z
    .array(z.string().min(1))
    .min(1, 'expected at least one UPS')
    .max(8)
    .describe('The UPSes that power the host.'),
  onBatteryWhen: z
    .enum(['any', 'all'])
    .default('any')
    .describe(
      'Determines when a host with several UPSes is considered to be on battery: `any` means at least one UPS is on battery, and `all` means every UPS is.',
    ),
  shutdownBy: z
    .array(z.enum(['api', 'ssh']))
    .max(2)
    .optional()
    .describe(
      'The methods for shutting the host down. The next one is tried after two failures. Default: `ssh` if the host has its own `ssh`, and otherwise the methods configured for its cluster under `proxmox`.',
    ),
  ssh: hostSshSchema,
  startBy: z
    .array(z.enum(['firmware', 'wake', 'outlet']))
    .max(3)
    .optional()
    .describe(
      'The methods for starting the host, tried in order. `firmware` waits for the host to power on by itself, `wake` sends a Wake-on-LAN packet, and `outlet` power-cycles the host after confirming that it is down. Default: all available methods.',
    ),
  mac: macAddress()
    .optional()
    .describe(
      'The MAC address for `wake`. If set, the watchdog sends the Wake-on-LAN packet itself. Otherwise, it uses the host’s `wakeOnLan`, asks another node, or tries the address that it has learned.',
    ),
})

export const stageSchema = section(
  {
    name: entryName().describe('Name of the shutdown stage.'),
    afterMs: duration(0, 24 * HOUR_MS)
      .optional()
      .describe('This shutdown stage begins once the UPS has been on battery for this long.'),
    chargeBelowPercent: percentSchema()
      .optional()
      .describe('This shutdown stage begins when the battery charge falls below this percentage.'),
    runtimeBelowMs: duration(0, 24 * HOUR_MS)
      .optional()
      .describe('This shutdown stage begins when the estimated battery runtime falls below this duration.'),
    shedTags: z
      .array(z.string().min(1))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('Guests with one of these tags are shut down.'),
    hosts: z
      .array(z.string().min(1))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('The hosts to shut down in this stage. The guests of each host are shut down first.'),
  },
  { shedTags: 'shed' },
).refine((settings) => (settings.afterMs ?? settings.chargeBelowPercent ?? settings.runtimeBelowMs) !== undefined, {
  error: 'a shutdown stage requires a start condition: after, chargeBelow or runtimeBelow',
  path: ['after'],
})

export const upsSchema = section(
  {
    units: z
      .array(upsUnitSchema)
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('The UPSes to monitor through upsd (Network UPS Tools).'),
    hosts: z
      .array(poweredHostSchema)
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('Maps each host to the UPSes that power it.'),
    primary: z
      .array(z.string().min(1))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('Hosts that shut down last and start first. Default: the first entry of `hosts`.'),
    stages: z
      .array(stageSchema)
      .max(16)
      .optional()
      .describe(
        'The shutdown stages, which define what is shut down and when. By default, the primary hosts shut down after 15 min and all others after 5 min.',
      ),
    timing: z
      .enum(['clock', 'battery'])
      .optional()
      .describe(
        'With `clock`, a stage begins at its `after` time. With `battery`, it also waits until a third of the battery is used, and the last stage for as long as it can. The shutdown then ends before the charge falls to 35 %, and `after` alone applies if the readings are missing or stuck. `setup` writes `battery` for new sites. Default: `clock`.',
      ),
    stayUp: z
      .boolean()
      .optional()
      .describe(
        'If true, a host that runs the watchdog or upsd only shuts down its other guests at its stage, and stays up until the battery is low. The watchdog can then start everything again if mains power returns before that. Default: true, unless you have written `stages`.',
      ),
    pollMs: duration(200, MINUTE_MS).prefault('1s').describe('How often the UPS status is polled.'),
    debounceMs: duration(0, 10 * MINUTE_MS)
      .prefault('30s')
      .describe('Power failures shorter than this are recorded but otherwise ignored.'),
    marginMs: duration(0, HOUR_MS)
      .prefault('2m')
      .describe('The battery runtime to keep as a safety margin when scheduling shutdowns.'),
    guestDownMs: duration(5_000, HOUR_MS)
      .prefault('3m')
      .describe('Shutdown timeout for guests that have no `down=` in their Proxmox startup settings.'),
    guestDeadlineMs: duration(10_000, HOUR_MS)
      .prefault('5m')
      .describe(
        'How long to wait for a node’s guests to shut down. After that, the node is shut down even if guests are still running.',
      ),
    nodeDownMs: duration(5_000, HOUR_MS)
      .prefault('2m')
      .describe('A node’s estimated shutdown time, used until the actual time has been measured.'),
    nodeDeadlineMs: duration(30_000, HOUR_MS)
      .prefault('5m')
      .describe('How long to wait for a node to shut down before reporting a problem.'),
    haDeadlineMs: duration(10_000, HOUR_MS)
      .prefault('2m')
      .describe(
        'How long to wait for Proxmox high availability (HA) to be disarmed. With pve-ha-manager older than 5.1.3, this does not include the ten minutes that the local resource managers need.',
      ),
    stableMs: duration(0, 24 * HOUR_MS)
      .prefault('5m')
      .describe('How long mains power must be stable before it is considered restored.'),
    stableWhenChargedMs: duration(0, 24 * HOUR_MS)
      .optional()
      .describe(
        'A shorter `stableFor`, which applies while the battery has the charge for another shutdown. If mains power fails again, `stableFor` applies, and grows up to fourfold if that keeps happening. `setup` writes 1m for new sites.',
      ),
    returnChargePercent: percentSchema()
      .default(20)
      .describe('Hosts are not started until the battery charge has reached this percentage.'),
    firmwareWaitMs: duration(0, HOUR_MS)
      .prefault('2m')
      .describe('How long to wait for a host to power on by itself after mains power returns.'),
    bootPatienceMs: duration(MINUTE_MS, 4 * HOUR_MS)
      .prefault('10m')
      .describe('How long to wait for a host to boot before trying the next start method.'),
    outletHoldMs: duration(2_000, HOUR_MS)
      .prefault('10s')
      .describe('How long an outlet stays off when it is power-cycled to start a host.'),
  },
  { stableMs: 'stableFor', stableWhenChargedMs: 'stableForWhenCharged' },
)
  .prefault({})
  .describe(
    'The plan for shutting hosts down in a power failure and starting them afterwards (docs/power-management-setup.md).',
  )

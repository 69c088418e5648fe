import { Argument, Command } from 'commander'
import { createIntegerParser, explainRemovedChoice } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type LabRunOptions = {
  readonly strip?: string
  readonly pace?: string
  readonly pbs?: boolean
  readonly singleNode?: boolean
  readonly fresh?: boolean
  readonly tour: boolean
  readonly stay?: boolean
}

const MAX_PACE = 60
const HOST_FAULT_DESCRIPTIONS = {
  hang: 'hang a host’s kernel, so that the host draws power but does not respond',
  wedge: 'hang a host’s services while its kernel still responds',
  'cut-net': 'disconnect a host from the network',
  'hang-card': 'hang a node’s network card while its kernel keeps running',
  partition: 'disconnect a node from the cluster network; its API stays reachable',
  rejoin: 'reconnect a node to the cluster network',
  heal: 'make a host healthy again',
  shutdown: 'shut a host down cleanly',
  reboot: 'reboot a host cleanly',
  'stay-off': 'set a host’s firmware to stay off when power returns; repeat to undo',
  'swap-plug': 'swap a host’s power cable with its neighbour’s; repeat to undo',
  'press-power-button': 'start a host that is off',
} as const

/** Converts an argument to lowercase, because all names in the simulated cluster are lowercase. */
const lowerCaseName = (name: string) => name.toLowerCase()

/**
 * Defines the `lab` command, which runs a simulated cluster. Its subcommands inject faults into a simulation that is
 * running in another terminal.
 */
export function labCommand(cli: Cli): Command {
  const lab = new Command('lab')
    .description('run the real watchdog against a simulated cluster and power strip')
    .option(
      '--pace <factor>',
      `simulated seconds per real second, 1 to ${MAX_PACE} (default: 30, less on a slow machine)`,
    )
    .option('--strip <kind>', 'the kind of power device, such as shelly or tasmota (default: kasa)')
    .option('--pbs', 'add a Proxmox Backup Server')
    .option('--single-node', 'simulate one node with the watchdog in a container on it; there is no tour')
    .option(
      '--fresh',
      'with --single-node: begin without a configuration, to rehearse `setup`; the pace is at most 10 by default',
    )
    .option('--no-tour', 'skip the tour and wait for commands from another terminal')
    .option('--stay', 'keep running after the tour until interrupted (the default on a terminal)')
    .addHelpText(
      'after',
      '\nSeveral labs can run at once; --lab 2 selects the second one.\n\nExamples:\n  proxmox-watchdog lab                      the tour\n  proxmox-watchdog lab --no-tour --pace 10\n  proxmox-watchdog lab hang pve2            from another terminal\n  proxmox-watchdog lab strip offline',
    )
    .action(async (options: LabRunOptions) => {
      const tour = options.tour && options.singleNode !== true
      const stay = options.stay ?? (!tour || cli.terminal.canPrompt)
      cli.setExitStatus(await startLabRun(cli, { ...options, tour, stay }))
    })
  for (const [kind, description] of Object.entries(HOST_FAULT_DESCRIPTIONS)) {
    lab.addCommand(
      new Command(kind)
        .description(description)
        .argument('<host>', '', lowerCaseName)
        .action(async (host: string) =>
          cli.setExitStatus(await sendToLab(cli, { kind: kind as keyof typeof HOST_FAULT_DESCRIPTIONS, host })),
        ),
    )
  }
  const commandFactories = [
    crashCommand,
    bootTimeCommand,
    mainsCommand,
    batteryCommand,
    upsCommand,
    stripCommand,
    gatewayCommand,
    discordCommand,
    pressCommand,
    qdeviceCommand,
    storageCommand,
    diskCommand,
    poolCommand,
    cephCommand,
    serviceCommand,
    memoryCommand,
    rootDiskCommand,
    linkCommand,
    guestCommand,
    applicationCommand,
    backupCommand,
    pbsCommand,
    updatesCommand,
    hangRebootCommand,
  ]
  for (const command of commandFactories) lab.addCommand(command(cli))
  return lab
}

function crashCommand(cli: Cli): Command {
  return new Command('crash')
    .description('make a host’s kernel panic and reboot')
    .argument('<host>', '', lowerCaseName)
    .action(async (host: string) =>
      cli.setExitStatus(await sendToLab(cli, { kind: 'panic', host, rebootsAfterMs: 10_000 })),
    )
}

function bootTimeCommand(cli: Cli): Command {
  return new Command('boot-time')
    .description('set how long a host takes to boot, for example to make the NAS late')
    .argument('<host>', '', lowerCaseName)
    .addArgument(new Argument('<seconds>').argParser(createIntegerParser(10, 3600)))
    .action(async (host: string, seconds: number) =>
      cli.setExitStatus(await sendToLab(cli, { kind: 'set-boot-time', host, bootMs: seconds * 1000 })),
    )
}

function stripCommand(cli: Cli): Command {
  return new Command('strip')
    .description('disconnect or reconnect the power strip; its outlets keep their state')
    .addArgument(new Argument('<how>').choices(['offline', 'online']))
    .action(async (action: 'offline' | 'online') =>
      cli.setExitStatus(await sendToLab(cli, { kind: `strip-${action}`, strip: 'strip' })),
    )
}

function gatewayCommand(cli: Cli): Command {
  return new Command('gateway')
    .description('take the network gateway down, or bring it back up')
    .addArgument(new Argument('<how>').choices(['down', 'up']))
    .action(async (action: 'down' | 'up') => cli.setExitStatus(await sendToLab(cli, { kind: `gateway-${action}` })))
}

function mainsCommand(cli: Cli): Command {
  return new Command('mains')
    .description('cut or restore mains power; the UPS lasts about half an hour')
    .addArgument(new Argument('<how>').choices(['off', 'on']))
    .action(async (action: 'off' | 'on') => cli.setExitStatus(await sendToLab(cli, { kind: `mains-${action}` })))
}

function batteryCommand(cli: Cli): Command {
  return new Command('battery')
    .description('set the battery charge of the UPS')
    .addArgument(new Argument('<percent>').argParser(createIntegerParser(0, 100)))
    .action(async (percent: number) =>
      cli.setExitStatus(await sendToLab(cli, { kind: 'set-battery', ups: 'ups', percent })),
    )
}

const UPS_FAULTS = ['no-reply', 'stale', 'driver-gone', 'fsd', 'heard'] as const

function upsCommand(cli: Cli): Command {
  return new Command('ups')
    .description('make upsd stop responding, serve stale data, lose its driver, force a shutdown, or recover')
    .addArgument(explainRemovedChoice(new Argument('<how>').choices(UPS_FAULTS), 'silent', 'no-reply'))
    .action(async (action: (typeof UPS_FAULTS)[number]) =>
      cli.setExitStatus(await sendToLab(cli, { kind: `ups-${action === 'no-reply' ? 'silent' : action}`, ups: 'ups' })),
    )
}

function discordCommand(cli: Cli): Command {
  return new Command('discord')
    .description('take the notification channel down, rate-limit it, or bring it back up')
    .addArgument(new Argument('<how>').choices(['down', 'ratelimit', 'up']))
    .action(async (action: 'down' | 'ratelimit' | 'up') =>
      cli.setExitStatus(await sendToLab(cli, { kind: `discord-${action}` })),
    )
}

function pressCommand(cli: Cli): Command {
  return new Command('press')
    .description('press a button of a ring on the phone (requires `lab --single-node` without --fresh)')
    .addArgument(new Argument('<button>').choices(['acknowledge', 'cancel', 'start', 'resume', 'restart', 'reset']))
    .action(async (word: string) => cli.setExitStatus(await sendToLab(cli, { kind: 'press-button', word })))
}

function qdeviceCommand(cli: Cli): Command {
  return new Command('qdevice')
    .description('take the cluster’s QDevice down, or bring it back up')
    .addArgument(new Argument('<how>').choices(['down', 'up']))
    .action(async (action: 'down' | 'up') => cli.setExitStatus(await sendToLab(cli, { kind: `qdevice-${action}` })))
}

function storageCommand(cli: Cli): Command {
  return new Command('storage')
    .description('fill up a Proxmox storage, or free the space again')
    .argument('<storage>', 'local or nas', lowerCaseName)
    .addArgument(new Argument('<how>').choices(['full', 'freed']))
    .action(async (storage: string, action: 'full' | 'freed') =>
      cli.setExitStatus(await sendToLab(cli, { kind: `storage-${action}`, storage })),
    )
}

const nodeArgument = () => new Argument('[node]').default('pve1').argParser(lowerCaseName)

function diskCommand(cli: Cli): Command {
  return new Command('disk')
    .description('make a disk fail, give it read errors, wear out an SSD, or replace the disk')
    .addArgument(new Argument('<how>').choices(['fail', 'errors', 'wear', 'replace']))
    .addArgument(nodeArgument())
    .argument('[disk]', 'sda, sdb or nvme0n1 (default: sdb, or nvme0n1 for wear)', lowerCaseName)
    .action(async (action: 'fail' | 'errors' | 'wear' | 'replace', host: string, disk?: string) =>
      cli.setExitStatus(
        await sendToLab(cli, { kind: `disk-${action}`, host, disk: disk ?? (action === 'wear' ? 'nvme0n1' : 'sdb') }),
      ),
    )
}

const POOL_FAULTS = ['scrub', 'scrub-errors', 'metadata-full', 'stop', 'repair'] as const

function poolCommand(cli: Cli): Command {
  return new Command('pool')
    .description('scrub a pool, fill up its metadata, block writes to it, or repair it')
    .addArgument(new Argument('<how>').choices(POOL_FAULTS))
    .addArgument(nodeArgument())
    .argument(
      '[pool]',
      'the pool name: `tank` (ZFS, the default) or `data` (LVM-thin, the default for metadata-full)',
      lowerCaseName,
    )
    .action(async (action: (typeof POOL_FAULTS)[number], host: string, pool?: string) =>
      cli.setExitStatus(
        await sendToLab(cli, {
          kind: `pool-${action}`,
          host,
          pool: pool ?? (action === 'metadata-full' ? 'data' : 'tank'),
        }),
      ),
    )
}

function cephCommand(cli: Cli): Command {
  return new Command('ceph')
    .description('make Ceph report a warning or an error, mute the health check, or make Ceph healthy again')
    .addArgument(new Argument('<how>').choices(['warn', 'error', 'mute', 'ok']))
    .action(async (action: 'warn' | 'error' | 'mute' | 'ok') =>
      cli.setExitStatus(await sendToLab(cli, { kind: `ceph-${action}` })),
    )
}

function serviceCommand(cli: Cli): Command {
  return new Command('service')
    .description('make a service crash (stop) or fail at every start (break), shut it down on purpose, or start it')
    .addArgument(new Argument('<how>').choices(['stop', 'break', 'shutdown', 'start']))
    .addArgument(nodeArgument())
    .argument('[service]', '', lowerCaseName, 'pvescheduler')
    .action(async (action: 'stop' | 'break' | 'shutdown' | 'start', host: string, service: string) =>
      cli.setExitStatus(await sendToLab(cli, { kind: `service-${action}`, host, service })),
    )
}

function memoryCommand(cli: Cli): Command {
  return new Command('memory')
    .description('use up a node’s memory, or free it again')
    .addArgument(new Argument('<how>').choices(['full', 'freed']))
    .addArgument(nodeArgument())
    .action(async (action: 'full' | 'freed', host: string) =>
      cli.setExitStatus(await sendToLab(cli, { kind: `memory-${action}`, host })),
    )
}

function rootDiskCommand(cli: Cli): Command {
  return new Command('root-disk')
    .description('fill up a node’s root disk, or free it again')
    .addArgument(new Argument('<how>').choices(['full', 'freed']))
    .addArgument(nodeArgument())
    .action(async (action: 'full' | 'freed', host: string) =>
      cli.setExitStatus(await sendToLab(cli, { kind: `root-${action}`, host })),
    )
}

function linkCommand(cli: Cli): Command {
  return new Command('link')
    .description('take a node’s second corosync link down, make it flap, or bring it back up')
    .addArgument(new Argument('<how>').choices(['down', 'flap', 'up']))
    .addArgument(nodeArgument())
    .action(async (action: 'down' | 'flap' | 'up', host: string) =>
      cli.setExitStatus(await sendToLab(cli, { kind: `link-${action}`, host })),
    )
}

const GUEST_FAULTS = [
  'stop',
  'shutdown',
  'start',
  'hang',
  'freeze',
  'pause',
  'resume',
  'oom',
  'disk-full',
  'disk-freed',
] as const

function guestCommand(cli: Cli): Command {
  return new Command('guest')
    .description('stop, start, hang, freeze or resume a guest, kill it for lack of memory, or fill its disk')
    .argument('<guest>', 'the name or ID of the guest', lowerCaseName)
    .addArgument(
      new Argument(
        '<how>',
        '`shutdown` leaves a task in Proxmox and `stop` does not; `freeze` simulates an I/O error',
      ).choices(GUEST_FAULTS),
    )
    .action(async (guest: string, action: (typeof GUEST_FAULTS)[number]) => {
      if (action !== 'freeze' && action !== 'pause')
        return cli.setExitStatus(await sendToLab(cli, { kind: `guest-${action}`, guest }))
      cli.setExitStatus(
        await sendToLab(cli, { kind: 'guest-freeze', guest, state: action === 'pause' ? 'paused' : 'io-error' }),
      )
    })
}

function applicationCommand(cli: Cli): Command {
  return new Command('application')
    .description('kill the application in a guest that keeps running, or start it again')
    .argument('<guest>', 'the name or ID of the guest, such as jellyfin', lowerCaseName)
    .addArgument(new Argument('<how>').choices(['kill', 'start']))
    .action(async (guest: string, action: 'kill' | 'start') =>
      cli.setExitStatus(
        await sendToLab(cli, { kind: action === 'kill' ? 'application-die' : 'application-revive', guest }),
      ),
    )
}

const BACKUP_FAULTS = ['fail', 'hang', 'often', 'miss', 'omit', 'ok'] as const

function backupCommand(cli: Cli): Command {
  return new Command('backup')
    .description('make backups fail, hang, run every five minutes, miss their schedule, omit a guest, or succeed')
    .addArgument(new Argument('<how>').choices(BACKUP_FAULTS))
    .action(async (action: (typeof BACKUP_FAULTS)[number]) =>
      cli.setExitStatus(await sendToLab(cli, { kind: `backup-${action}` })),
    )
}

const PBS_FAULTS = [
  'verify-fail',
  'sync-fail',
  'stall',
  'gc-hang',
  'lose-snapshots',
  'full',
  'maintenance',
  'off',
  'ok',
] as const

function pbsCommand(cli: Cli): Command {
  return new Command('pbs')
    .description('inject a fault into the Backup Server (requires `lab --pbs`), or clear all its faults')
    .addArgument(new Argument('<how>').choices(PBS_FAULTS))
    .action(async (fault: (typeof PBS_FAULTS)[number]) =>
      cli.setExitStatus(await sendToLab(cli, { kind: 'pbs', fault })),
    )
}

function updatesCommand(cli: Cli): Command {
  return new Command('new-updates')
    .description('release a new kernel and a security update for the hosts to install')
    .action(async () => cli.setExitStatus(await sendToLab(cli, { kind: 'new-updates' })))
}

function hangRebootCommand(cli: Cli): Command {
  return new Command('hang-reboot')
    .description('make the next reboot of a host hang until the watchdog power-cycles it')
    .argument('<host>', '', lowerCaseName)
    .action(async (host: string) => cli.setExitStatus(await sendToLab(cli, { kind: 'break-boot', host, bootCount: 1 })))
}

export async function startLabRun(cli: Cli, options: LabRunOptions): Promise<ExitStatus> {
  const pace = options.pace === undefined ? undefined : Number(options.pace)
  if (pace !== undefined && !(pace >= 1 && pace <= MAX_PACE)) {
    return fail(cli, { exit: 'usage', sentence: `--pace must be a number from 1 to ${MAX_PACE}, not ${options.pace}.` })
  }
  if (options.fresh === true && options.singleNode !== true)
    return fail(cli, {
      exit: 'usage',
      sentence: '--fresh needs --single-node. Run: proxmox-watchdog lab --single-node --fresh',
    })
  const { STRIP_KINDS } = await import('../../lab/servers/switches/kinds.ts')
  const strip = STRIP_KINDS.get(options.strip ?? 'kasa')
  if (strip === undefined) {
    return fail(cli, {
      exit: 'usage',
      sentence: `--strip must be one of ${[...STRIP_KINDS.keys()].join(', ')}, not ${options.strip}.`,
    })
  }
  const { runLab } = await import('../../app/lab/run-lab.ts')
  const { createPainter } = await import('../text/paint.ts')
  const { terminal, env } = cli
  const result = await runLab({
    env,
    pace,
    strip,
    pbs: options.pbs,
    singleNode: options.singleNode,
    fresh: options.fresh,
    tour: options.tour,
    stay: options.stay === true,
    write: (text) => terminal.raw(text),
    paint: createPainter(terminal.colour),
    columns: terminal.columns(),
  })
  if (result.ok) return 'ok'
  return fail(cli, { exit: result.code === 'tour-failed' ? 'software' : 'unavailable', sentence: result.sentence })
}

async function sendToLab(
  cli: Cli,
  action: Parameters<typeof import('../../app/lab/lab-control.ts').sendLabCommand>[1],
): Promise<ExitStatus> {
  const { sendLabCommand } = await import('../../app/lab/lab-control.ts')
  const { selectLab } = await import('../select-lab.ts')
  const found = await selectLab(cli, ({ socket }) => socket)
  if (!found.ok) return fail(cli, found)
  const reply = await sendLabCommand(found.paths.socket, action)
  if (reply === 'unavailable') {
    return fail(cli, {
      exit: 'unavailable',
      sentence: 'The lab has just exited. Start a new one in another terminal: proxmox-watchdog lab.',
    })
  }
  if (!reply.ok) return fail(cli, { exit: 'no', sentence: reply.sentence })
  cli.terminal.out(reply.sentence)
  return 'ok'
}

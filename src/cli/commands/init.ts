import { Command } from 'commander'
import type { InitialOutlet } from '../../config/initial.ts'
import { collectRepeatedOption } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { DeviceOptions } from '../discover-device.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { addDeviceOptions } from './discover.ts'

type Options = DeviceOptions & {
  readonly output: string
  readonly host: string[]
  readonly wakeOnLan?: string[]
  readonly gateway?: string
}

export function initCommand(cli: Cli): Command {
  const init = new Command('init')
    .description('write a commented configuration file for a power device, in dry-run mode')
    .argument('<address>', 'the device’s address, as shown by `discover`')
    .option('-o, --output <file>', 'the file to create; - for standard output', 'proxmox-watchdog.yaml')
    .option(
      '--host <alias=address>',
      'an outlet’s alias and the address of the host it powers, or NAME=ADDRESS@OUTLET; may be repeated',
      collectRepeatedOption,
      [],
    )
    .option(
      '--wake-on-lan <name=mac>',
      'use Wake-on-LAN to start a host that stays off after power is restored; may be repeated',
      collectRepeatedOption,
    )
    .option('--gateway <address>', 'the address used to check network connectivity; defaults to this machine’s gateway')
    .addHelpText(
      'after',
      '\nFor interactive setup that also covers other features, use `setup` instead.\n\nExamples:\n  proxmox-watchdog init 192.168.1.205 --host pve1=192.168.1.105 --host pve2=192.168.1.106\n  proxmox-watchdog init 192.168.1.206 --driver shelly --host pve1=192.168.1.105@0',
    )
  return addDeviceOptions(init).action(async (address: string, options: Options) =>
    cli.setExitStatus(await writeInitialConfiguration(cli, address, options)),
  )
}

async function writeInitialConfiguration(cli: Cli, address: string, options: Options): Promise<ExitStatus> {
  const { existsSync } = await import('node:fs')
  const { writeNewFile } = await import('../write-new-file.ts')
  // Fail early if the output file exists, before the user is prompted for a password.
  if (options.output !== '-' && existsSync(options.output)) {
    return fail(cli, {
      exit: 'cannotCreate',
      sentence: `${options.output} already exists and will not be overwritten. Choose another file with --output.`,
    })
  }
  const invalidHostOption = options.host.find((text) => !HOST_OPTION_PATTERN.test(text))
  if (invalidHostOption !== undefined) {
    return fail(cli, {
      exit: 'usage',
      sentence: `--host ${invalidHostOption}: expected ALIAS=ADDRESS or NAME=ADDRESS@OUTLET.`,
    })
  }
  const hosts = options.host.map(parseHost)
  const { macAddress } = await import('../../config/values.ts')
  const macs = new Map((options.wakeOnLan ?? []).map((pair) => pair.split('=') as [string, string]))
  for (const [name, mac] of macs) {
    if (hosts.some((host) => host.name === name) && macAddress().safeParse(mac).success) continue
    return fail(cli, {
      exit: 'usage',
      sentence: `--wake-on-lan ${name}: expected NAME=MAC, where NAME is a host specified with --host.`,
    })
  }
  const { discoverDevice } = await import('../discover-device.ts')
  const found = await discoverDevice(cli, address, options)
  if (!found.ok) return fail(cli, found)
  const { renderInitialConfiguration } = await import('../../config/initial.ts')
  const { defaultGateway } = await import('../../app/default-gateway.ts')
  const { setup } = found
  const { buildDeviceEntries, proposeOutlets } = await import('../setup/outlet-mapping.ts')
  const outlets = proposeOutlets(found, hosts)
  for (const host of hosts) warnIfHostUnmatched(cli, host, outlets)
  const devices = buildDeviceEntries(found, outlets)
  if (devices.length === 0) {
    const sentence =
      'Specify which outlet powers which host with --host NAME=ADDRESS@OUTLET. `discover` lists the outlets.'
    return fail(cli, { exit: 'usage', sentence })
  }
  const text = renderInitialConfiguration({
    devices,
    addresses: Object.fromEntries(hosts.map((host) => [host.name, host.address])),
    macs,
    gateway: options.gateway ?? defaultGateway(),
  })
  if (options.output === '-') {
    cli.terminal.raw(text)
    return 'ok'
  }
  // The file is world-readable so that the service user can read it after it is copied to /etc. It contains no secrets.
  const written = writeNewFile(options.output, text, 0o644)
  if (!written.ok) return fail(cli, written)
  cli.terminal.out(
    `Wrote ${options.output} in dry-run mode: the watchdog will monitor and report, but will not switch any outlets.`,
  )
  if (setup.outletNumberingHint !== undefined) cli.terminal.out(setup.outletNumberingHint)
  cli.terminal.out(
    `Complete the commented-out lines, then run: proxmox-watchdog config check --devices --config ${options.output}`,
  )
  return 'ok'
}

const HOST_OPTION_PATTERN = /^([^=]+)=([^=@]+)(?:@(.+))?$/

type HostOption = { readonly text: string; readonly name: string; readonly address: string; readonly outlet?: string }

function parseHost(text: string): HostOption {
  const [, name = '', address = '', outlet] = HOST_OPTION_PATTERN.exec(text) ?? []
  return { text, name: name.trim(), address, outlet }
}

/**
 * Warns about a `--host` that matches no outlet. The host is left out of the file, because only the user knows which
 * outlet powers it.
 */
function warnIfHostUnmatched(cli: Cli, { text, name, outlet }: HostOption, outlets: readonly InitialOutlet[]): void {
  if (outlets.some(({ host }) => host === name)) return
  const aliases = outlets.flatMap(({ alias }) => alias?.trim() || [])
  const aliasHint = aliases.length === 0 ? 'the outlets have no names' : `available: ${aliases.join(', ')}`
  const reason =
    outlet === undefined
      ? `no outlet is called ${name} (${aliasHint})`
      : `outlet ${outlet} does not exist or is already assigned`
  cli.terminal.err(`--host ${text}: ${reason}. Add the host under \`hosts\` manually.`)
}

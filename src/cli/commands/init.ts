import { Command } from 'commander'
import type { InitialOutlet } from '../../config/initial.ts'
import { type Cli, fail } from '../cli.ts'
import type { DeviceOptions } from '../discover-device.ts'
import type { Exit } from '../exit-codes.ts'
import { collect, deviceOptions } from './discover.ts'

type Options = DeviceOptions & { readonly output: string; readonly host: string[]; readonly gateway?: string }

export function initCommand(cli: Cli): Command {
  const init = new Command('init')
    .description('write a commented configuration for a power device, in mode dry-run')
    .argument('<address>', 'of the device; `discover` finds it')
    .option('-o, --output <file>', 'must not exist yet; - for standard output', 'proxmox-watchdog.yaml')
    .option(
      '--host <alias=address>',
      'the address of the host on the outlet of this alias, or NAME=ADDRESS@OUTLET; may be repeated',
      collect,
      [],
    )
    .option('--gateway <address>', 'the reference target; by default the default gateway of this machine')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog init 192.168.1.205 --host pve1=192.168.1.105 --host pve2=192.168.1.106\n  proxmox-watchdog init 192.168.1.206 --driver shelly --host pve1=192.168.1.105@0',
    )
  return deviceOptions(init).action(async (address: string, options: Options) =>
    cli.end(await initialise(cli, address, options)),
  )
}

async function initialise(cli: Cli, address: string, options: Options): Promise<Exit> {
  const { existsSync } = await import('node:fs')
  const { writeNew } = await import('../write-new.ts')
  // Before anybody is asked for a password.
  if (options.output !== '-' && existsSync(options.output)) {
    return fail(cli, {
      exit: 'cannotCreate',
      sentence: `${options.output} exists already, and is not overwritten. Name another with --output.`,
    })
  }
  const wrong = options.host.find((text) => !HOST.test(text))
  if (wrong !== undefined) {
    return fail(cli, { exit: 'usage', sentence: `--host ${wrong}: ALIAS=ADDRESS or NAME=ADDRESS@OUTLET is expected.` })
  }
  const { discoverDevice } = await import('../discover-device.ts')
  const found = await discoverDevice(cli, address, options)
  if (!found.ok) return fail(cli, found)
  const { renderInitialConfiguration } = await import('../../config/initial.ts')
  const { defaultGateway } = await import('../../app/default-gateway.ts')
  const { identity, setup } = found
  const hosts = options.host.map(parseHost)
  // With one outlet and one host there is nothing to guess.
  const only =
    identity.outlets.length === 1 && hosts.length === 1 && hosts[0]?.outlet === undefined ? hosts[0] : undefined
  const outlets = identity.outlets.map((outlet) => ({ ...outlet, host: (only ?? hostOn(outlet, hosts))?.name }))
  for (const host of hosts) warnUnmatched(cli, host, outlets)
  const used = outlets.filter(({ host }) => host !== undefined).map(({ outlet }) => outlet)
  const more = (await setup.sectionFor?.(used, found.settings)) ?? []
  const text = renderInitialConfiguration({
    device: {
      name: setup.name,
      driver: found.driver.driver,
      section: [...found.section, ...more.filter(({ key }) => !found.section.some((each) => each.key === key))],
      model: identity.model,
      numbering: setup.numbering,
      outlets,
    },
    addresses: Object.fromEntries(hosts.map((host) => [host.name, host.address])),
    gateway: options.gateway ?? defaultGateway(),
  })
  if (options.output === '-') {
    cli.terminal.raw(text)
    return 'ok'
  }
  // It names secrets and holds none; and copied as it is to /etc, the user of the service has to read it.
  const written = writeNew(options.output, text, 0o644)
  if (!written.ok) return fail(cli, written)
  cli.terminal.out(
    `${options.output} was written in mode dry-run: the watchdog watches and reports, but switches nothing.`,
  )
  if (setup.numbering !== undefined) cli.terminal.out(setup.numbering)
  cli.terminal.out(
    `Fill in what is commented out, then: proxmox-watchdog config check --devices --config ${options.output}`,
  )
  return 'ok'
}

const HOST = /^([^=]+)=([^=@]+)(?:@(.+))?$/

type Host = { readonly text: string; readonly name: string; readonly address: string; readonly outlet?: string }

function parseHost(text: string): Host {
  const [, name = '', address = '', outlet] = HOST.exec(text) ?? []
  return { text, name: name.trim(), address, outlet }
}

function hostOn({ outlet, alias }: InitialOutlet, hosts: readonly Host[]): Host | undefined {
  const isCalled = (host: Host) => host.outlet === undefined && host.name.toLowerCase() === alias?.trim().toLowerCase()
  return hosts.find((host) => host.outlet === outlet) ?? hosts.find(isCalled)
}

/** Such a host is not in the file: nobody but its owner knows which outlet feeds it. */
function warnUnmatched(cli: Cli, { text, name, outlet }: Host, outlets: readonly InitialOutlet[]): void {
  if (outlets.some(({ host }) => host === name)) return
  const aliases = outlets.flatMap(({ alias }) => alias?.trim() || [])
  const known = aliases.length === 0 ? 'none has a name' : `there are ${aliases.join(', ')}`
  const why = outlet === undefined ? `no outlet is called ${name} (${known})` : `there is no free outlet ${outlet}`
  cli.terminal.err(`--host ${text}: ${why}. Fill its address in under \`hosts\` by hand.`)
}

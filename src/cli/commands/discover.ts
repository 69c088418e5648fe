import { Command } from 'commander'
import { collectRepeatedOption, createIntegerParser, parseDurationOption } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { DeviceOptions } from '../discover-device.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = DeviceOptions & { readonly wait: string; readonly json?: boolean }

const PASSWORD_HINT =
  '\nPasswords and tokens cannot be passed as arguments. Enter them at the prompt, or set an environment variable such as KASA_PASSWORD.'

/** Adds the options that `discover`, `init` and `setup` need to connect to a device that is not configured yet. */
export function addDeviceOptions(command: Command, withPasswordHint = true): Command {
  const port = createIntegerParser(1, 65_535)
  return command
    .option(
      '--driver <name>',
      'the kind of device, such as shelly or tasmota; defaults to kasa if you specify an address',
    )
    .option('--username <name>', 'the username; for Kasa, the TP-Link account (or KASA_USERNAME)')
    .option('--port <port>', 'TCP port, if it is not the default', port)
    .option('--legacy-port <port>', 'TCP port of the legacy Kasa protocol', port)
    .option(
      '--set <key=value>',
      'any other driver setting, such as timeout=10s; may be repeated',
      collectRepeatedOption,
    )
    .addHelpText('after', withPasswordHint ? PASSWORD_HINT : '')
}

export function discoverCommand(cli: Cli): Command {
  const discover = new Command('discover')
    .description('list the outlets of a power device; without an address, search the local network')
    .argument('[address]')
    .option('--wait <duration>', 'how long to wait for devices to respond', '3s')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog discover\n  proxmox-watchdog discover 192.168.1.205\n  proxmox-watchdog discover 192.168.1.206 --driver shelly',
    )
  return addDeviceOptions(discover).action(async (address: string | undefined, options: Options) =>
    cli.setExitStatus(await (address === undefined ? searchNetwork(cli, options) : showDevice(cli, address, options))),
  )
}

async function showDevice(cli: Cli, address: string, options: Options): Promise<ExitStatus> {
  const { discoverDevice } = await import('../discover-device.ts')
  const found = await discoverDevice(cli, address, options)
  if (!found.ok) return fail(cli, found)
  const { terminal } = cli
  if (options.json === true) {
    terminal.out(JSON.stringify(found.identity, null, 2))
    return 'ok'
  }
  const { renderTable } = await import('../text/table.ts')
  const { sanitizeLine } = await import('../text/paint.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  const { stateStyle } = await import('../render/power.ts')
  const { formatWatts } = await import('../../api/text/power.ts')
  const { identity, setup } = found
  terminal.out(
    sanitizeLine(
      `${address}: ${identity.model}, ${identity.transport ?? 'unknown protocol'}, device id ${identity.deviceId}`,
    ),
  )
  const columns = [
    { title: 'OUTLET', alignRight: identity.outlets.every(({ outlet }) => /^\d+$/.test(outlet)) },
    ...(setup.label === undefined ? [] : [{ title: 'LABEL' }]),
    { title: 'ALIAS' },
    { title: 'STATE' },
    { title: 'POWER', alignRight: true },
  ]
  const rows = identity.outlets.map(({ outlet, alias, state, watts }) => [
    outlet,
    ...(setup.label === undefined ? [] : [setup.label(outlet)]),
    alias ?? '',
    { text: state, style: stateStyle(state) },
    formatWatts(watts),
  ])
  terminal.out(renderTable(columns, rows, createCanvas(terminal)).join('\n'))
  const driver = options.driver === undefined ? '' : ` --driver ${options.driver}`
  terminal.err(`To create a configuration for this device, run \`proxmox-watchdog init ${address}${driver}\`.`)
  return 'ok'
}

async function searchNetwork(cli: Cli, options: Options): Promise<ExitStatus> {
  const waitDuration = await parseDurationOption('--wait', options.wait)
  if (!waitDuration.ok) return fail(cli, waitDuration)
  const { discoverNetwork, listLocalNetworks } = await import('../discover-network.ts')
  const found = await discoverNetwork(listLocalNetworks(waitDuration.ms), options.driver)
  if (!found.ok) return fail(cli, found)
  const { terminal } = cli
  if (options.json === true) {
    terminal.out(JSON.stringify(found.devices, null, 2))
    return 'ok'
  }
  for (const error of found.errors) terminal.err(error)
  if (found.devices.length === 0) {
    terminal.out(
      'No power device was found on the local network. Some devices cannot be discovered automatically: try again with an address and --driver.',
    )
    return 'no'
  }
  const { renderTable } = await import('../text/table.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  const columns = [
    { title: 'ADDRESS' },
    { title: 'DRIVER' },
    { title: 'MODEL' },
    { title: 'PROTOCOL', dropPriority: 1 },
    { title: 'ALIAS' },
    { title: 'DEVICE ID', dropPriority: 1 },
  ]
  const rows = found.devices.map(({ address, driver, model, protocol, alias, deviceId }) => [
    address,
    driver,
    model,
    protocol ?? '',
    alias ?? '',
    deviceId ?? '',
  ])
  terminal.out(renderTable(columns, rows, createCanvas(terminal)).join('\n'))
  for (const { address, model, unusable } of found.devices) {
    if (unusable !== undefined) terminal.out(`${address} (${model}) cannot be used: ${unusable}`)
  }
  terminal.err('To list a device’s outlets, run `proxmox-watchdog discover ADDRESS --driver DRIVER`.')
  return 'ok'
}

import { Command } from 'commander'
import type { UpsStatusResponse } from '../../api/ups.ts'
import { parseDurationOption, rejectUnknownSubcommands } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { sendOrder } from '../orders.ts'
import type { BatteryTestOptions } from '../ups/control.ts'
import type { PlanOptions } from '../ups/plan.ts'

type Options = { readonly json?: boolean }

const NOTIFY_TIMEOUT_MS = 5_000

const NOTIFY_EPILOGUE = `
For upsmon.conf: NOTIFYCMD "/usr/bin/proxmox-watchdog ups notify". The message is ignored, and each UPS is polled
immediately. Exits with 69 if the watchdog is not running.`

export function upsCommand(cli: Cli): Command {
  const ups = new Command('ups').description('show and control the UPSes and the power failure plan')
  rejectUnknownSubcommands(ups, ups.command('status', { isDefault: true }))
    .description('show each UPS and any power failure in progress')
    .option('--json', 'print JSON')
    .action(async (options: Options) => cli.setExitStatus(await showUps(cli, options, 'renderUps')))
  ups
    .command('history')
    .description('show the reports of past power failures')
    .option('--json', 'print JSON')
    .action(async (options: Options) => cli.setExitStatus(await showUps(cli, options, 'renderUpsHistory')))
  addPlanCommand(ups, cli)
  addPostponeCommand(ups, cli)
  addRehearseCommand(ups, cli)
  addTestCommand(ups, cli)
  addControlCommands(ups, cli)
  ups
    .command('notify')
    .description('poll each UPS now; use this as NOTIFYCMD in upsmon.conf')
    .argument('[message...]', 'the message from upsmon, which is ignored')
    .addHelpText('after', NOTIFY_EPILOGUE)
    .action(async () => cli.setExitStatus(await triggerUpsPoll(cli)))
  return ups
}

const PLAN_EPILOGUE = `
Simulates a power failure using the real shutdown logic and measured timings. Nothing is contacted or
changed. Exits with 1 if the plan has a serious risk, or a host would lose power while running.

Examples:
  proxmox-watchdog ups plan
  proxmox-watchdog ups plan --mains-back-after 6m
  proxmox-watchdog ups plan --runtime 8m          if the battery lasted 8 minutes
  proxmox-watchdog state export now.json && proxmox-watchdog ups plan now.json`

function addSimulationOptions(command: Command): Command {
  return command
    .option('--ups <name...>', 'the UPSes that lose mains power (default: all)')
    .option(
      '--mains-back-after <duration>',
      'how long the simulated power failure lasts (default: until everything has shut down)',
    )
    .option('--runtime <duration>', 'battery runtime to assume (default: what the UPS reports)')
    .option('--json', 'print JSON')
}

function addPlanCommand(ups: Command, cli: Cli): void {
  addSimulationOptions(ups.command('plan'))
    .description('show what would happen if mains power failed now, or what happens next in the current power failure')
    .argument('[file]', 'a file written by `state export`; - for standard input')
    .addHelpText('after', PLAN_EPILOGUE)
    .action(async (file: string | undefined, options: PlanOptions) => {
      const { showPowerFailurePlan } = await import('../ups/plan.ts')
      cli.setExitStatus(await showPowerFailurePlan(cli, file, options))
    })
}

const POSTPONE_EPILOGUE = `
You can only delay shutdown stages that are triggered by time on battery, and only if enough runtime remains. A low
battery or a forced shutdown will still shut everything down at once. Exits with 1 if nothing can be postponed.

Example:
  proxmox-watchdog ups postpone 15m`

function addPostponeCommand(ups: Command, cli: Cli): void {
  ups
    .command('postpone')
    .description('delay the next shutdown stage in the current power failure')
    .argument('<duration>', 'how long to delay it, such as 15m')
    .addHelpText('after', POSTPONE_EPILOGUE)
    .action(async (text: string) => {
      const delay = await parseDurationOption('ups postpone', text)
      cli.setExitStatus(delay.ok ? await sendOrder(cli, { order: 'postpone', forMs: delay.ms }) : fail(cli, delay))
    })
}

function addRehearseCommand(ups: Command, cli: Cli): void {
  addSimulationOptions(ups.command('rehearse'))
    .description('check that each UPS, API, shell and outlet is ready for a power failure, without changing anything')
    .addHelpText('after', '\nExits with 1 if a check fails.')
    .action(async (options: PlanOptions) => {
      const { rehearsePowerFailure } = await import('../ups/plan.ts')
      cli.setExitStatus(await rehearsePowerFailure(cli, options))
    })
}

function addTestCommand(ups: Command, cli: Cli): void {
  ups
    .command('test')
    .description('run a UPS battery test')
    .argument('[ups]', 'which UPS, if there are several')
    .option('--deep', 'run a deep test, which lasts until the battery is low')
    .option('--stop', 'stop a running test')
    .option('--yes', 'do not ask for confirmation')
    .action(async (name: string | undefined, options: BatteryTestOptions) => {
      const { testBattery } = await import('../ups/control.ts')
      cli.setExitStatus(await testBattery(cli, await resolveUpsName(cli, name), options))
    })
}

function addControlCommands(ups: Command, cli: Cli): void {
  ups
    .command('set')
    .description('set a writable UPS variable, such as battery.charge.low')
    .argument('<variable>')
    .argument('<value>')
    .option('--ups <name>', 'which UPS, if there are several')
    .addHelpText('after', '\nThe login needs `actions = SET` in upsd.users.')
    .action(async (variable: string, value: string, options: { readonly ups?: string }) => {
      const { setUpsVariable } = await import('../ups/control.ts')
      const ups = await resolveUpsName(cli, options.ups)
      cli.setExitStatus(await setUpsVariable(cli, variable, value, { ups }))
    })
  ups
    .command('fsd')
    .description('set forced shutdown (FSD) in upsd: everything on the UPS shuts down now')
    .argument('[ups]', 'which UPS, if there are several')
    .option('--yes', 'do not ask for confirmation')
    .addHelpText('after', '\nThe login needs `upsmon primary` or `actions = FSD` in upsd.users.')
    .action(async (name: string | undefined, options: { readonly yes?: boolean }) => {
      const { forceUpsShutdown } = await import('../ups/control.ts')
      cli.setExitStatus(await forceUpsShutdown(cli, await resolveUpsName(cli, name), options))
    })
}

/**
 * Returns the UPS name as it is spelled in the configuration. If the watchdog is not running, the name is returned
 * unchanged and the command reports the error later.
 */
async function resolveUpsName(cli: Cli, name: string | undefined): Promise<string | undefined> {
  if (name === undefined) return undefined
  const { resolveClient } = await import('../client.ts')
  const { canonicalName } = await import('../names.ts')
  const found = await resolveClient(cli)
  return found.ok ? canonicalName(found.client, 'ups', name) : name
}

async function showUps(
  cli: Cli,
  options: Options,
  rendererName: 'renderUps' | 'renderUpsHistory',
): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('ups')
  if (!reply.ok) return fail(cli, reply)
  cli.terminal.out(
    options.json === true
      ? JSON.stringify(reply.value, null, 2)
      : await renderUpsResponse(cli, reply.value, rendererName),
  )
  return 'ok'
}

async function renderUpsResponse(
  cli: Cli,
  response: UpsStatusResponse,
  rendererName: 'renderUps' | 'renderUpsHistory',
): Promise<string> {
  const render = await import('../render/ups.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  return render[rendererName](response, createCanvas(cli.terminal))
}

async function triggerUpsPoll(cli: Cli): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('lookAtUps', { timeoutMs: NOTIFY_TIMEOUT_MS })
  return reply.ok ? 'ok' : fail(cli, reply)
}

import { Command } from 'commander'
import { rejectUnknownSubcommands } from '../arguments.ts'
import type { Cli } from '../cli.ts'
import type { SwitchOptions } from '../outlets/outlets.ts'
import type { SwitchAction } from '../outlets/progress.ts'
import type { OutletVerifyOptions } from '../outlets/verify.ts'

const TARGET_ARGUMENT_HELP = 'a host, or DEVICE/OUTLET'
const EXAMPLES = `
Examples:
  proxmox-watchdog outlets list
  proxmox-watchdog outlets verify pve1 --by-load
  proxmox-watchdog outlets verify pve1 --drain
  proxmox-watchdog outlets off pve3 --for 2h --reason "new disk"
  proxmox-watchdog outlets cycle strip/4 --protected --yes

Commands that switch an outlet ask for confirmation first. \`cycle\` and \`verify\` print every step and report the
result in their exit code (docs/exit-codes.md). Ctrl-C only stops the output; the power operation will continue.`

export function outletsCommand(cli: Cli): Command {
  const outlets = new Command('outlets')
    .description('list outlets and switch them manually')
    .addHelpText('after', EXAMPLES)
  rejectUnknownSubcommands(outlets, outlets.command('list', { isDefault: true }))
    .description('list every outlet with its host, state, power draw and protection')
    .option('--json', 'print JSON')
    .action(async (options: { json?: boolean }) => {
      const { listOutlets } = await import('../outlets/outlets.ts')
      cli.setExitStatus(await listOutlets(cli, options))
    })
  addSwitchCommand(cli, outlets, 'on', 'turn an outlet on, and cancel any request to keep it off')
  addSwitchCommand(cli, outlets, 'off', 'turn an outlet off for a set time or until it is turned on again')
    .option('--for <duration>', 'turn the outlet back on after this time, such as 2h')
    .option('--until-released', 'keep the outlet off until you run `outlets on TARGET`')
  addSwitchCommand(cli, outlets, 'cycle', 'turn an outlet off, wait, and turn it back on').option(
    '--hold <duration>',
    'how long the outlet stays off',
  )
  addSwitchCommand(cli, outlets, 'verify', 'run a supervised power cycle to confirm that the outlet powers the host')
    .option('--drain', 'migrate the guests off the host first, and back afterwards (docs/proving-recovery.md)')
    .option(
      '--by-load',
      'load the host’s CPU and check that the outlet’s power draw rises; cuts no power, and works in dry-run',
    )
    .option(
      '--accept-risk',
      'with --drain: turn off an unverified outlet even though it might power a different machine',
    )
    .option('--plan', 'with --drain or --by-load: only show the plan')
    .option('--no-wait', 'with --drain or --by-load: return once the test has started')
  return outlets
}

function addSwitchCommand(cli: Cli, outlets: Command, action: SwitchAction, description: string): Command {
  return outlets
    .command(action)
    .description(description)
    .argument('<target>', action === 'verify' ? 'a host' : TARGET_ARGUMENT_HELP)
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--protected', 'allow switching a protected outlet')
    .option('--reason <text>', 'the reason to record in the event history', 'by hand')
    .action(async (target: string, options: SwitchOptions & OutletVerifyOptions) => {
      if (options.drain || options.byLoad || options.acceptRisk || options.plan || options.wait === false) {
        const { runOutletVerification } = await import('../outlets/verify.ts')
        return cli.setExitStatus(await runOutletVerification(cli, target, options))
      }
      const { switchOutlet } = await import('../outlets/outlets.ts')
      cli.setExitStatus(await switchOutlet(cli, action, target, options))
    })
}

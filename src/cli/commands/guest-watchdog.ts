import { Command, Option } from 'commander'
import { GUEST_SYSTEMS, WATCHDOG_ACTIONS } from '../../core/state/features/guests.ts'
import type { Cli } from '../cli.ts'
import type { GuestWatchdogSubcommand } from '../guest-watchdog.ts'

export function guestWatchdogCommand(cli: Cli): Command {
  const command = new Command('watchdog').description('manage the watchdog device that resets a VM when it hangs')
  const addSubcommand = (verb: GuestWatchdogSubcommand, description: string) =>
    command
      .command(verb)
      .description(description)
      .argument('<guest>', 'the name or ID of the VM')
      .option('--cluster <name>', 'the cluster to use, if the guest name or ID exists in more than one')
      .option('--json', 'print JSON')
      .action(async (guest: string, _options, self: Command) => {
        const { runGuestWatchdog } = await import('../guest-watchdog.ts')
        // Use optsWithGlobals(), because the parent command `guests` also defines --cluster and --json and consumes
        // them first.
        cli.setExitStatus(await runGuestWatchdog(cli, verb, guest, self.optsWithGlobals()))
      })
  const osOption = () =>
    new Option('--os <system>', 'print the setup commands for this guest operating system').choices(GUEST_SYSTEMS)
  addSubcommand(
    'status',
    'show the watchdog device, its driver, whether the guest is feeding it, and the remaining setup steps',
  ).addOption(osOption())
  addSubcommand('enable', 'add an i6300esb device; takes effect the next time the VM starts')
    .addOption(
      new Option(
        '--action <action>',
        'the action to take when the watchdog expires; defaults to reset for a new device',
      ).choices(WATCHDOG_ACTIONS),
    )
    .option('--inside', 'also use the guest agent to configure systemd in the VM to feed the watchdog device')
    .addOption(osOption())
    .addHelpText('after', '\nExample:\n  proxmox-watchdog guests watchdog enable web1 --inside')
  addSubcommand('disable', 'remove the device; takes effect the next time the VM starts')
  addSubcommand('test', 'crash the VM’s kernel and verify that the watchdog device recovers the VM').option(
    '--confirm <name>',
    'skip the confirmation prompt by specifying the VM’s name',
  )
  return command
}

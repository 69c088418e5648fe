import { Command, Option } from 'commander'
import { GUEST_SYSTEMS, WATCHDOG_ACTIONS } from '../../core/state/features/guests.ts'
import type { Cli } from '../cli.ts'
import type { Verb } from '../guest-watchdog.ts'

export function guestWatchdogCommand(cli: Cli): Command {
  const command = new Command('watchdog').description('the watchdog of a VM, which resets it when it hangs')
  const add = (verb: Verb, description: string) =>
    command
      .command(verb)
      .description(description)
      .argument('<guest>', 'its name or number')
      .option('--cluster <name>', 'if several clusters have such a guest')
      .option('--json', 'as JSON')
      .action(async (guest: string, _options, self: Command) => {
        const { runGuestWatchdog } = await import('../guest-watchdog.ts')
        // The parent command `guests` also defines --cluster and --json, and consumes them in any position.
        cli.end(await runGuestWatchdog(cli, verb, guest, self.optsWithGlobals()))
      })
  const system = () => new Option('--os <system>', 'print the lines to paste for this system').choices(GUEST_SYSTEMS)
  add('status', 'its device, its driver, who feeds it, and what is left to do').addOption(system())
  add('enable', 'add an i6300esb device, from the next start of the VM')
    .addOption(new Option('--action <action>', 'when it expires; a new device resets').choices(WATCHDOG_ACTIONS))
    .option('--inside', 'also make systemd in the guest feed it, through the guest agent')
    .addOption(system())
    .addHelpText('after', '\nExample:\n  proxmox-watchdog guests watchdog enable web1 --inside')
  add('disable', 'remove the device, from the next start of the VM')
  add('test', 'crash the kernel of the VM, and verify that its watchdog brings it back').option(
    '--confirm <name>',
    'the name of the VM, instead of typing it',
  )
  return command
}

import { Argument, Command } from 'commander'
import { collectRepeatedOption, numberArgument } from '../arguments.ts'
import type { Cli } from '../cli.ts'
import { type SetupOptions, STEPS, type Step } from '../setup/options.ts'
import { addDeviceOptions } from './discover.ts'

const EPILOGUE = `
Without options, setup asks for everything it needs. In a script, use the options to answer its questions. Secrets are read from files, or from standard input if the file is -.

Examples:
  sudo proxmox-watchdog setup
  sudo proxmox-watchdog setup power
  sudo proxmox-watchdog setup --address 192.168.1.105 --fingerprint AB:CD:... --token-file token --channel-file webhook --skip page --yes`

export function setupCommand(cli: Cli): Command {
  const port = numberArgument(1, 65_535)
  const setup = new Command('setup')
    .description('set up the watchdog by answering questions, or repeat one step')
    .addArgument(new Argument('[step]', 'the step to repeat; `act` ends the dry run').choices([...STEPS, 'act']))
    .option('--skip <steps>', 'the steps to leave out, separated by commas')
    .option('-y, --yes', 'write the changes without asking, and accept outlets that are named after their hosts')
    .option('--no-start', 'do not start or reload the watchdog')
    .optionsGroup('Proxmox:')
    .option('--address <address>', 'the address of one node, with its port if that is not 8006')
    .option('--fingerprint <sha256>', 'the fingerprint of that node’s certificate')
    .option('--admin <user@realm>', 'the administrator who creates the token; root@pam by default')
    .option('--password-file <file>', 'the administrator’s password, which is not stored')
    .option('--otp-file <file>', 'the administrator’s one-time code or recovery key')
    .option('--token-file <file>', 'an existing token: its secret, or what `pveum user token add` printed')
    .option('--token-id <user@realm!name>', 'the token to create or use; watchdog@pve!watchdog by default')
    .option('--replace-token', 'recreate the token if it already exists and its secret is unknown')
    .option('--revoke-privileges', 'allow revoking privileges that no feature needs')
    .option(
      '--grant-later',
      'continue even if the token lacks privileges; `proxmox role` prints the commands that grant them',
    )
    .option('--cluster <name>', 'the name of a new cluster in the configuration; its own name by default')
    .option('--match-by-name', 'match hosts to nodes by name, even if their addresses differ')
    .option('--no-match-by-name', 'treat a host and a node with different addresses as different machines')
    .option('--remove-nodes', 'remove the nodes that have left the cluster')
    .option('--runs-on <host>', 'the host on which this machine runs, which must never be power-cycled')
    .option('--hosts <name=address,...>', 'the machines to watch if Proxmox is skipped')
    .optionsGroup('Notifications:')
    .option('--channel-file <file>', 'the address of a Discord or Slack webhook or an ntfy topic, or a channel URL')
    .option('--channel-type <type>', 'ntfy, discord, slack or webhook, if the address does not show it')
    .option('--heartbeat-file <file>', 'the ping address of Healthchecks, Uptime Kuma or a similar service')
    .optionsGroup('Power:')
    .option('--device <address>', 'the address of a power strip, plug, PDU or BMC')
  addDeviceOptions(setup, false)
    .option('--device-password-file <file>', 'the password or token of the device')
    .option('--outlet <host=outlet>', 'the outlet that powers a host; may be repeated', collectRepeatedOption)
    .option('--outlet-role <role>', 'if the host already has another device: replace, supply or fallback')
    .option('--protect <outlets>', 'the outlets that must never be switched, separated by commas')
    .optionsGroup('UPS:')
    .option('--ups <address>', 'the address of upsd, with its port if that is not 3493')
    .option('--ups-name <name>', 'the UPS, if upsd has several')
    .option('--ups-user <name>', 'a user of upsd with `upsmon secondary`')
    .option('--ups-password-file <file>', 'the password of that user')
    .option('--ups-hosts <hosts>', 'the hosts that the UPS powers, separated by commas; all by default')
    .option('--ups-last <host>', 'the host that shuts down last')
    .option('--ups-after <first,last>', 'when the other hosts and the last one shut down; 5m,15m by default')
    .option('--ups-wake <host=mac,...>', 'the MAC addresses for Wake-on-LAN of the hosts that have no outlet')
    .optionsGroup('Updates:')
    .option('--ssh-for <features>', 'what to enable over SSH: updates, node-package, or both with a comma')
    .option('--ssh-port <port>', 'the port of sshd on the nodes', port)
    .optionsGroup('The page:')
    .option('--page-user <name>', 'the name of the login; admin by default')
    .option('--page-password-file <file>', 'the password of that login')
    .option('--listen <who>', 'who can reach the page: local, network, or an address of this machine')
    .option('--page-port <port>', 'the port of the page; 8000 by default', port)
    .addHelpText('after', EPILOGUE)
  return setup.action(async (step: Step | 'act' | undefined, options: SetupOptions) => {
    const { runSetup } = await import('../setup/run.ts')
    const prompts = cli.terminal.canAsk ? (await import('../setup/terminal-prompts.ts')).terminalPrompts() : undefined
    cli.end(await runSetup(cli, step, options, prompts))
  })
}

import { Argument, Command } from 'commander'
import { collectRepeatedOption, createIntegerParser, explainRemovedChoice } from '../arguments.ts'
import type { Cli } from '../cli.ts'
import { SETUP_STEPS, type SetupOptions, type StepArgument } from '../setup/options.ts'
import { addDeviceOptions } from './discover.ts'

const EPILOGUE = `
The first time, setup asks for everything it needs. After that, it begins with a menu of your settings, unless you name a step or pass an option. In a script, use the options to answer its questions. Secrets are read from files, or from standard input if the file is -.

Examples:
  sudo proxmox-watchdog setup
  sudo proxmox-watchdog setup hosts --hosts nas=192.168.1.20
  sudo proxmox-watchdog setup power
  sudo proxmox-watchdog setup power --replace strip
  sudo proxmox-watchdog setup notifications --remove discord
  sudo proxmox-watchdog setup thresholds --limit storageFull --for storage=local-zfs --value 95
  sudo proxmox-watchdog setup --address 192.168.1.105 --fingerprint AB:CD:... --token-file token --channel-file webhook --skip page --yes`

export function setupCommand(cli: Cli): Command {
  const port = createIntegerParser(1, 65_535)
  const stepArgument = new Argument('[step]', 'the step to repeat; `act` turns off dry-run mode').choices([
    ...SETUP_STEPS,
    'act',
  ])
  const setup = new Command('setup')
    .description('set up the watchdog interactively, or repeat one setup step')
    .addArgument(explainRemovedChoice(stepArgument, 'updates', 'ssh'))
    .option('--skip <steps>', 'the steps to skip, separated by commas')
    .option('-y, --yes', 'write the changes without asking, and accept outlets that are named after their hosts')
    .option('--no-start', 'do not start or reload the watchdog')
    .option('--remove <name>', 'remove a node, host, channel, heartbeat, power device or UPS; name its step too')
    .option('--replace <name>', 'put what the step adds in the place of this node, channel, power device or UPS')
    .optionsGroup('Proxmox (up to --token-id also for `setup pbs`):')
    .option('--address <address>', 'the address of one node, including the port if it is not 8006')
    .option('--fingerprint <sha256>', 'the certificate fingerprint of the node at --address')
    .option('--admin <user@realm>', 'the administrator who creates the token; root@pam by default')
    .option('--password-file <file>', 'the administrator’s password, which is not stored')
    .option('--otp-file <file>', 'the administrator’s one-time code or recovery key')
    .option('--token-file <file>', 'an existing token: its secret, or the output of `pveum user token add`')
    .option('--token-id <user@realm!name>', 'the token to create or use; watchdog@pve!watchdog by default')
    .option('--replace-token', 'create a new token, switch the watchdog to it, and then delete the old one')
    .option('--revoke-privileges', 'allow revoking privileges that no feature needs')
    .option(
      '--grant-later',
      'continue even if the token lacks privileges; `proxmox role` prints the commands that grant them',
    )
    .option('--after-grant', 'ask the last questions of a first setup that ran with --grant-later')
    .option(
      '--cluster <name>',
      'the name of a new cluster, by default its Proxmox name; or the cluster for --replace-token',
    )
    .option('--match-by-name', 'match hosts to nodes by name, even if their addresses differ')
    .option('--no-match-by-name', 'treat a host and a node with different addresses as different machines')
    .option('--remove-nodes', 'remove the nodes that have left the cluster')
    .option('--runs-on <host>', 'the host that the watchdog runs on; it will never be power-cycled')
    .option('--runs-in <id>', 'the guest that the watchdog runs in, or none if that is on none of the hosts')
    .option('--repairs-on <node>', 'record that install.sh has turned on the repairs of the node package there')
    .option(
      '--accept-self-cut',
      'power-cycle hosts that may carry the watchdog, if their outlets turn on by themselves',
    )
    .option('--no-accept-self-cut', 'undo --accept-self-cut')
    .option(
      '--hosts <name=address,...>',
      'hosts to add that Proxmox does not list, such as a router or a NAS; also for `setup hosts`',
    )
    .option('--may-be-off <hosts>', 'the hosts and Backup Servers that are often off on purpose, separated by commas')
    .option('--always-on <hosts>', 'the hosts for which to undo --may-be-off')
    .option('--watch-applications', 'try the common web ports of each guest, and watch the applications that respond')
    .option('--no-watch-applications', 'undo or decline --watch-applications')
    .option('--restart-guests', 'bring back guests that were running before a failure; includes --start-missed')
    .option('--no-restart-guests', 'undo or decline --restart-guests')
    .option('--reset-hung-vms', 'reset VMs that hang or panic, which loses their unsaved data')
    .option('--no-reset-hung-vms', 'undo or decline --reset-hung-vms')
    .option('--start-failed-services', 'start Proxmox’s own services, such as pvestatd, if they fail')
    .option('--no-start-failed-services', 'undo or decline --start-failed-services')
    .option('--start-missed', 'start guests that failed to start with their node')
    .option('--no-start-missed', 'undo --start-missed')
    .option('--agent-privileges', 'undo --no-agent-privileges')
    .option('--no-agent-privileges', 'do without guest agents; before Proxmox VE 9, access to them is root in the VMs')
    .optionsGroup('Notifications:')
    .option(
      '--channel-file <file>',
      'a Discord webhook, Slack webhook, random ntfy topic or other notification channel URL',
    )
    .option(
      '--channel-type <type>',
      'the channel type (ntfy, discord, slack or webhook), if it cannot be detected from the URL',
    )
    .option('--heartbeat-file <file>', 'the ping URL for Healthchecks, Uptime Kuma or a similar service')
    .option(
      '--ring <when>',
      'when-needed rings only if a failure needs you, and is the default; critical rings for every critical alert',
    )
    .option(
      '--quiet-hours <hours>',
      'when to hold back warnings and notices: 22:00-07:00, 22-7 or 10pm-7am, optionally followed by a time zone, or none',
    )
    .optionsGroup('Power:')
    .option('--device <address>', 'the address of a power strip, plug, PDU or BMC, or the name of a configured one')
  addDeviceOptions(setup, false)
    .option('--device-password-file <file>', 'the device’s password or token')
    .option('--outlet <host=outlet>', 'the outlet that powers a host; may be repeated', collectRepeatedOption)
    .option(
      '--outlet-role <role>',
      'the outlet’s role if the host already has a power device: replace, supply or fallback',
    )
    .option('--protect <outlets>', 'the outlets that must never be switched, separated by commas')
    .option('--cycle-wedged-hosts', 'also power-cycle a host whose kernel responds while its services do not')
    .option('--no-cycle-wedged-hosts', 'undo --cycle-wedged-hosts')
    .optionsGroup('UPS:')
    .option('--ups <address>', 'the address of upsd, including the port if it is not 3493')
    .option('--ups-name <name>', 'the UPS, if upsd has several')
    .option('--ups-user <name>', 'a upsd user with the `upsmon secondary` role')
    .option('--ups-password-file <file>', 'the upsd user’s password')
    .option('--ups-hosts <hosts>', 'the hosts that the UPS powers, separated by commas; all by default')
    .option('--ups-last <host>', 'the host that shuts down last')
    .option('--ups-timing <battery|clock>', 'what decides when the hosts shut down; battery for a first UPS')
    .option(
      '--ups-after <first,last>',
      'time on battery before shutdown: one value for most hosts and one for the --ups-last host; implies --ups-timing clock, whose default is 5m,15m',
    )
    .option(
      '--ups-stay-up',
      'keep the watchdog’s host up until the battery is low; the default unless you have written stages',
    )
    .option('--ups-wake <host=mac,...>', 'Wake-on-LAN MAC addresses for hosts that have no outlet')
    .optionsGroup('SSH:')
    .option(
      '--ssh-for <features>',
      'what to enable over SSH: updates, node-package, storage-wait or, for a lone node, timer; separated by commas',
    )
    .option('--ssh-port <port>', 'the nodes’ SSH port', port)
    .option('--reset-hung-cards', 'let the nodes reset a network card that hangs; includes the node package')
    .option('--no-reset-hung-cards', 'undo --reset-hung-cards')
    .optionsGroup('Web page:')
    .option('--page-user <name>', 'the username for the web page; admin by default')
    .option('--page-password-file <file>', 'the password for the web page')
    .option('--listen <who>', 'where the web page listens: local, network, or one of this machine’s addresses')
    .option('--page-port <port>', 'the web page’s port; 8000 by default', port)
    .option('--page-url <url>', 'the URL to which messages link; by default this machine’s address on the network')
    .optionsGroup('Thresholds:')
    .option('--limit <key>', 'the limit to change, such as storageFull')
    .option('--for <subject>', 'what it applies to, such as guest=104 or node=pve1,storage=local; all by default')
    .option('--value <value>', 'the new limit, or `default` to remove yours')
    .optionsGroup('Docker (only for `setup docker`):')
    .option('--docker-hosts <name=url,...>', 'the Docker hosts to add, with addresses as in DOCKER_HOST')
    .addHelpText('after', EPILOGUE)
  return setup.action(async (step: StepArgument | undefined, options: SetupOptions) => {
    const { lab, config } = cli.globalOptions()
    const runSetup =
      lab !== undefined && config === undefined
        ? (await import('../setup/in-lab.ts')).runSetupInLab
        : (await import('../setup/run.ts')).runSetup
    const prompts = cli.terminal.canPrompt
      ? (await import('../setup/terminal-prompts.ts')).createTerminalPrompts()
      : undefined
    cli.setExitStatus(await runSetup(cli, step, options, prompts))
  })
}

import { Command, InvalidArgumentError } from 'commander'
import { createIntegerParser, rejectUnknownSubcommands } from '../arguments.ts'
import type { Cli } from '../cli.ts'

const parseId = (text: string): number => {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('Expected a number from the ID column.')
}
const parseIdOrRisk = (text: string): number | string => (/^[a-z]/.test(text) ? text : parseId(text))
const collectIds = (text: string, previous: readonly number[] = []): readonly number[] => [...previous, parseId(text)]
const CHANNEL_OPTION_HELP = 'only for this channel'

const EXAMPLES = `
Examples:
  proxmox-watchdog alerts list
  proxmox-watchdog alerts ack 17 --comment "on my way"
  proxmox-watchdog alerts silence 17 --for 12h
  proxmox-watchdog alerts silence host=nas --for 2h --comment "new disks"
  proxmox-watchdog alerts silence alertname=PveGuestDown guest=104 --for 1h
  proxmox-watchdog alerts ignore 17 --comment "a test VM that needs no backup"
  proxmox-watchdog alerts ignore one-channel
  proxmox-watchdog alerts drill`

export function alertsCommand(cli: Cli): Command {
  const alerts = new Command('alerts')
    .description('list, acknowledge, silence and ignore alerts, and test their delivery')
    .addHelpText('after', EXAMPLES)
  addListCommands(cli, alerts)
  addAckAndSilenceCommands(cli, alerts)
  addDeadLetterCommands(cli, alerts)
  addTestCommands(cli, alerts)
  return alerts
}

function addListCommands(cli: Cli, alerts: Command): void {
  rejectUnknownSubcommands(alerts, alerts.command('list', { isDefault: true }))
    .description('list firing alerts')
    .option('--all', 'include resolved alerts')
    .option('--limit <count>', 'the maximum number to show, newest first', createIntegerParser(1, 1000), 100)
    .option('--json', 'print JSON')
    .action(async (options) => {
      const { listAlerts } = await import('../alerts.ts')
      cli.setExitStatus(await listAlerts(cli, options))
    })
  alerts
    .command('show')
    .description('show an alert with its labels, timeline and notifications')
    .argument('<id>', 'the ID of the alert', parseId)
    .option('--json', 'print JSON')
    .action(async (id: number, options) => {
      const { showAlert } = await import('../alerts.ts')
      cli.setExitStatus(await showAlert(cli, id, options))
    })
}

function addAckAndSilenceCommands(cli: Cli, alerts: Command): void {
  alerts
    .command('ack')
    .description('acknowledge an alert and the others of its problem: stops reminders and escalation')
    .argument('<id>', 'the ID of the alert', parseId)
    .option('--comment <text>', 'a note shown with the alert')
    .action(async (id: number, options) => {
      const { acknowledgeAlert } = await import('../alerts.ts')
      cli.setExitStatus(await acknowledgeAlert(cli, id, options))
    })
  alerts
    .command('unack')
    .description('take back an acknowledgement: reminders come again')
    .argument('<id>', 'the ID of the alert', parseId)
    .action(async (id: number) => {
      const { unacknowledgeAlert } = await import('../alerts.ts')
      cli.setExitStatus(await unacknowledgeAlert(cli, id))
    })
  alerts
    .command('silence')
    .description('temporarily mute matching alerts, or the problem of an alert; they are still recorded')
    .argument(
      '<matcher...>',
      'name=value, name!=value, name=~pattern or name!~pattern; all must match; guest= takes a number or a name; or the ID of an alert',
    )
    .requiredOption('--for <duration>', 'how long the silence lasts, such as 2h')
    .option('--comment <text>', 'the reason for the silence')
    .action(async (matchers: string[], options) => {
      const { createSilence } = await import('../alerts.ts')
      cli.setExitStatus(await createSilence(cli, matchers, options))
    })
  alerts
    .command('ignore')
    .description('stop reporting an alert for its guest, disk, storage or node, or accept a risk, until you undo it')
    .argument('<id>', 'the ID of the alert, or the name of a risk', parseIdOrRisk)
    .option('--comment <text>', 'why it is fine')
    .action(async (id: number | string, options) => {
      const { ignoreAlert } = await import('../alerts.ts')
      cli.setExitStatus(await ignoreAlert(cli, id, options))
    })
  alerts
    .command('silences')
    .alias('ignored')
    .description('list what is silenced or ignored, by whom and why')
    .option('--json', 'print JSON')
    .action(async (options) => {
      const { listSilences } = await import('../alerts.ts')
      cli.setExitStatus(await listSilences(cli, options))
    })
  alerts
    .command('unsilence')
    .alias('unignore')
    .description('end a silence or an ignore rule now; alerts that are still firing will be sent')
    .argument('<id>', 'the ID from `alerts silences`, or the name of an accepted risk', parseIdOrRisk)
    .action(async (id: number | string) => {
      const { removeAcceptance, removeSilence } = await import('../alerts.ts')
      cli.setExitStatus(await (typeof id === 'string' ? removeAcceptance(cli, id) : removeSilence(cli, id)))
    })
}

function addDeadLetterCommands(cli: Cli, alerts: Command): void {
  alerts
    .command('dead')
    .description('list undelivered messages that have expired or were permanently rejected')
    .option('--channel <name>', CHANNEL_OPTION_HELP)
    .option('--limit <count>', 'the maximum number to show, newest first', createIntegerParser(1, 1000), 100)
    .option('--json', 'print JSON')
    .action(async (options) => {
      const { listDeadLetters } = await import('../alerts.ts')
      cli.setExitStatus(await listDeadLetters(cli, options))
    })
  alerts
    .command('replay')
    .description('retry delivery of the undelivered messages that `alerts dead` lists')
    .argument('[id...]', 'the IDs of the undelivered messages', collectIds)
    .option('--channel <name>', 'retry all undelivered messages for this channel')
    .option('--all', 'retry all undelivered messages')
    .action(async (ids: readonly number[], options) => {
      const { replayDeadLetters } = await import('../alerts.ts')
      cli.setExitStatus(await replayDeadLetters(cli, ids, options))
    })
}

function addTestCommands(cli: Cli, alerts: Command): void {
  alerts
    .command('test')
    .description('send a test message through each channel; exits with 0 only if all accept it')
    .option('--channel <name>', 'test only this channel')
    .option(
      '--ring',
      'ring as a critical alert does; alertmanager channels, and commands and webhooks without `sends: problems`, get the ordinary test',
    )
    .option('--json', 'print JSON')
    .action(async (options) => {
      const { testChannels } = await import('../alerts.ts')
      cli.setExitStatus(await testChannels(cli, options))
    })
  alerts
    .command('drill')
    .description('send a test alert along every delivery path; exits with 0 only if it arrives')
    .option('--channel <name>', 'test only this channel')
    .option('--json', 'print JSON')
    .action(async (options) => {
      const { runAlertDrill } = await import('../alerts.ts')
      cli.setExitStatus(await runAlertDrill(cli, options))
    })
}

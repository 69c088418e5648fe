import { Command, Help } from 'commander'
import { VERSION } from '../version.ts'
import { createIntegerParser } from './arguments.ts'
import type { Cli } from './cli.ts'
import { tokensCommand, usersCommand } from './commands/accounts.ts'
import { alertmanagerCommand } from './commands/alertmanager.ts'
import { alertsCommand } from './commands/alerts.ts'
import { auditCommand } from './commands/audit.ts'
import { backupsCommand } from './commands/backups.ts'
import { clusterCommand } from './commands/cluster.ts'
import { configCommand } from './commands/config.ts'
import { devicesCommand } from './commands/devices.ts'
import { discoverCommand } from './commands/discover.ts'
import { eventsCommand } from './commands/events.ts'
import { explainCommand } from './commands/explain.ts'
import { guestsCommand } from './commands/guests.ts'
import { healthCommand } from './commands/health.ts'
import { historyCommand } from './commands/history.ts'
import { imagesCommand } from './commands/images.ts'
import { initCommand } from './commands/init.ts'
import { inventoryCommand } from './commands/inventory.ts'
import { labCommand } from './commands/lab.ts'
import { lockoutCommand } from './commands/lockout.ts'
import { maintenanceCommand } from './commands/maintenance.ts'
import { nodeWatchdogCommand } from './commands/node-watchdog.ts'
import { nodesCommand } from './commands/nodes.ts'
import { outletsCommand } from './commands/outlets.ts'
import { patchingCommand } from './commands/patching.ts'
import { pauseCommand } from './commands/pause.ts'
import { planCommand } from './commands/plan.ts'
import { proxmoxCommand } from './commands/proxmox.ts'
import { reloadCommand } from './commands/reload.ts'
import { reportCommand } from './commands/report.ts'
import { resumeCommand } from './commands/resume.ts'
import { runCommand } from './commands/run.ts'
import { setupCommand } from './commands/setup.ts'
import { startCommand } from './commands/start.ts'
import { stateCommand } from './commands/state.ts'
import { statusCommand } from './commands/status.ts'
import { supportCommand } from './commands/support.ts'
import { uninstallCheckCommand } from './commands/uninstall-check.ts'
import { updatesCommand } from './commands/updates.ts'
import { upsCommand } from './commands/ups.ts'
import { whatIfCommand } from './commands/what-if.ts'
import { whyCommand } from './commands/why.ts'

/** The commands grouped by task, in the order of `help --all`. Each command loads its dependencies only when it runs. */
const COMMAND_GROUPS: Readonly<Record<string, readonly ((cli: Cli) => Command)[]>> = {
  'Run the watchdog': [runCommand, reloadCommand, startCommand, labCommand],
  'Set up': [
    setupCommand,
    discoverCommand,
    initCommand,
    configCommand,
    proxmoxCommand,
    nodesCommand,
    usersCommand,
    tokensCommand,
  ],
  'See what is happening': [
    statusCommand,
    explainCommand,
    eventsCommand,
    healthCommand,
    clusterCommand,
    guestsCommand,
    backupsCommand,
    historyCommand,
    whyCommand,
  ],
  'Control power and recovery': [
    pauseCommand,
    resumeCommand,
    maintenanceCommand,
    lockoutCommand,
    outletsCommand,
    devicesCommand,
    upsCommand,
    nodeWatchdogCommand,
  ],
  'Manage alerts': [alertsCommand, alertmanagerCommand],
  'Update hosts and guests': [updatesCommand, patchingCommand, inventoryCommand, imagesCommand],
  'Check and troubleshoot': [
    auditCommand,
    whatIfCommand,
    reportCommand,
    supportCommand,
    planCommand,
    stateCommand,
    uninstallCheckCommand,
  ],
}

/** The commands that the owner of one node needs. `--help` lists only these. */
const EVERYDAY_COMMANDS = [
  'setup',
  'status',
  'events',
  'guests',
  'backups',
  'alerts',
  'pause',
  'resume',
  'support',
  'lab',
  'help',
]

const EPILOGUE = `
Most commands talk to the running watchdog over the socket in its state directory. Exit codes: docs/exit-codes.md.`

/**
 * Builds the command tree and returns the root command. The caller must make `cli.globals` return the root command's
 * options.
 */
export function buildProgram(cli: Cli): Command {
  const program = new Command('proxmox-watchdog')
    .description('Keeps a Proxmox VE cluster alive: finds dead hosts, power-cycles them safely, and explains why.')
    .option('--config <file>', 'the configuration file (or PROXMOX_WATCHDOG_CONFIG)')
    .option('--state-directory <directory>', 'the watchdog’s state directory; overrides the configuration')
    .option('--lab <number>', 'which lab to use, if you are running several', createIntegerParser(1, 9))
    .version(VERSION, '-V, --version')
    .addHelpText('after', EPILOGUE)
    .showHelpAfterError('(use --help for usage)')
  for (const [title, commands] of Object.entries(COMMAND_GROUPS)) {
    program.commandsGroup(`${title}:`)
    for (const createCommand of commands) program.addCommand(createCommand(cli))
  }
  program.addCommand(helpCommand(program))
  return program.configureHelp({ formatHelp: formatEverydayHelp })
}

/** The other commands are not marked as hidden, because commander would then not suggest them after a typo. */
function formatEverydayHelp(program: Command, help: Help): string {
  const commands = EVERYDAY_COMMANDS.flatMap((name) => program.commands.filter((command) => command.name() === name))
  help.visibleCommands = () => commands
  help.groupItems = (_, visible) =>
    Map.groupBy(visible, (item) => (item instanceof Command ? 'Everyday commands:' : 'Options:'))
  return Help.prototype.formatHelp.call(help, program, help)
}

/** commander's own `help` command takes no options. */
function helpCommand(program: Command): Command {
  return new Command('help')
    .description('show help for a command; `help --all` lists every command')
    .argument('[command]')
    .option('--all', 'list every command')
    .allowExcessArguments()
    .action((name: string | undefined, { all }: { all?: boolean }) => {
      if (all) program.configureHelp({ ...program.configureHelp(), formatHelp: Help.prototype.formatHelp })
      if (name === undefined) return program.help()
      const command = program.commands.find((each) => each.name() === name || each.aliases().includes(name))
      return command === undefined ? program.help({ error: true }) : command.help()
    })
}

import type { Argument, Command, Option } from 'commander'
import type { Cli } from './cli.ts'
import { buildProgram } from './program.ts'

/** Renders docs/cli.md from the same command tree that parses the command line. */
export function renderCliReference(): string {
  const program = buildProgram(NULL_CLI)
  const lines = [
    '# Command line',
    '',
    'Generated from the commands in `src/cli` by `npm run generate`; do not edit. Exit codes: [exit-codes.md](exit-codes.md).',
    '',
    program.description(),
    '',
    'For the equivalents of the Proxmox tools, see [native-monitoring-guide.md](native-monitoring-guide.md).',
    '',
    'Output is wrapped to the terminal width. Piped output is wrapped only if `COLUMNS` is set, as it is under `watch`.',
    '',
    'Global options:',
    '',
    ...optionRows(program.options),
    '',
  ]
  const groups = [...Map.groupBy(program.commands, (command) => command.helpGroup().replace(/:$/, ''))]
  const link = (command: Command) => `[${command.name()}](#${command.name()})`
  lines.push('| task | commands |', '|---|---|')
  lines.push(...groups.map(([title, commands]) => `| ${title} | ${commands.map(link).join(', ')} |`), '')
  for (const [title, commands] of groups) {
    lines.push(`## ${title}`, '', ...commands.flatMap((command) => commandSection(command, 'proxmox-watchdog', 3)))
  }
  return `${lines.join('\n').trimEnd()}\n`
}

export const NULL_CLI: Cli = {
  terminal: {
    out: () => {},
    raw: () => {},
    err: () => {},
    drawScreen: () => {},
    writeStatusLine: () => {},
    interactive: false,
    canPrompt: false,
    colour: false,
    columns: () => 0,
    rows: () => 0,
  },
  env: {},
  globalOptions: () => ({}),
  setExitStatus: () => {},
}

function commandSection(command: Command, parent: string, depth: number): string[] {
  const name = `${parent} ${command.name()}`
  const parameters = command.registeredArguments.map(argumentPlaceholder)
  const lines = [
    `${'#'.repeat(depth)} ${name.replace('proxmox-watchdog ', '')}`,
    '',
    `\`${[name, ...parameters, ...(command.commands.length > 0 ? ['COMMAND'] : []), ...(command.options.length > 0 ? ['[options]'] : [])].join(' ')}\``,
    '',
    `${toSentence(command.description())}`,
    '',
  ]
  const describedArguments = command.registeredArguments.filter(({ description }) => description !== '')
  if (describedArguments.length + command.options.length > 0) {
    lines.push(...describedArguments.map(argumentRow), ...optionRows(command.options), '')
  }
  const epilogue = helpEpilogue(command)
  if (epilogue !== '') lines.push('```text', epilogue, '```', '')
  for (const sub of command.commands) lines.push(...commandSection(sub, name, depth + 1))
  return lines
}

/** Returns the text added by `addHelpText`. commander exposes it only by printing it. */
function helpEpilogue(command: Command): string {
  let printed = ''
  command.configureOutput({
    writeOut: (text) => {
      printed += text
    },
  })
  command.outputHelp()
  return printed.slice(command.helpInformation().length).trim()
}

function argumentPlaceholder(argument: Argument): string {
  const name = argument.name().toUpperCase()
  return argument.required ? name : `[${name}]`
}

function argumentRow(argument: Argument): string {
  return `- \`${argument.name().toUpperCase()}\`: ${argument.description}`
}

function optionRows(options: readonly Option[]): string[] {
  return options.map(({ flags, description, defaultValue }) => {
    const hasNoDefault = defaultValue === undefined || (Array.isArray(defaultValue) && defaultValue.length === 0)
    return `- \`${flags}\`: ${description}${hasNoDefault ? '' : ` (default: ${JSON.stringify(defaultValue)})`}`
  })
}

function toSentence(text: string): string {
  return `${text.slice(0, 1).toUpperCase()}${text.slice(1)}${text.endsWith('?') ? '' : '.'}`
}

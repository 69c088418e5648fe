import type { Command, Option } from 'commander'

const DOCUMENTED_FILES = [
  [
    '/etc/proxmox-watchdog/config.yaml',
    'The configuration. Use config.example.yaml in the same directory as a starting point.',
  ],
  ['/etc/proxmox-watchdog/environment', "The secrets that the configuration refers to, one NAME='value' per line."],
  ['/var/lib/proxmox-watchdog', 'The state directory.'],
  ['/usr/share/doc/proxmox-watchdog/docs', 'The manual.'],
] as const

const escapeRoff = (text: string) =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll(/^(?=[.'])/gm, '\\&')
const formatRoffItem = (term: string, text: string) => `.TP\n.B ${escapeRoff(term)}\n${escapeRoff(text)}`
const formatOptionItems = (options: readonly Option[]) =>
  options.map(({ flags, description }) => formatRoffItem(flags, `${description}.`))

/**
 * Generates the proxmox-watchdog(1) man page from the CLI's command definitions. The page leaves the details of each
 * command to `--help`.
 */
export function renderManPage(program: Command, version: string, date: Date): string {
  const commands = program.commands.map((command) => {
    const argumentNames = command.registeredArguments.map((argument) =>
      argument.required ? argument.name() : `[${argument.name()}]`,
    )
    const subcommands = command.commands.map((sub) => sub.name()).join('|')
    return formatRoffItem(
      [command.name(), subcommands, ...argumentNames].filter(Boolean).join(' '),
      `${command.description()}.`,
    )
  })
  return `${[
    `.TH PROXMOX\\-WATCHDOG 1 "${date.toISOString().slice(0, 10)}" "proxmox\\-watchdog ${version}"`,
    '.SH NAME',
    'proxmox\\-watchdog \\- finds dead Proxmox VE hosts and power\\-cycles them safely',
    '.SH SYNOPSIS',
    '.B proxmox\\-watchdog\n[options] \\fICOMMAND\\fR [\\fIarguments\\fR]',
    '.SH DESCRIPTION',
    escapeRoff(program.description()),
    '.PP',
    escapeRoff('Most commands talk to the running service, and need root or a user in the group proxmox-watchdog.'),
    escapeRoff('`proxmox-watchdog help COMMAND` describes one in full.'),
    '.SH COMMANDS',
    ...commands,
    '.SH OPTIONS',
    ...formatOptionItems(program.options),
    '.SH FILES',
    ...DOCUMENTED_FILES.map(([path, text]) => formatRoffItem(path, text)),
    '.SH EXIT STATUS',
    escapeRoff(
      '0 on success or if the answer is yes, and 1 if the answer is no. docs/exit-codes.md lists the other codes.',
    ),
    '.SH SEE ALSO',
    '.BR systemctl (1),\n.BR journalctl (1),\n.BR fping (8)',
  ].join('\n')}\n`
}

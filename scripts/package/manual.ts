import type { Command, Option } from 'commander'

const FILES = [
  ['/etc/proxmox-watchdog/config.yaml', 'The configuration; config.example.yaml beside it is one to begin with.'],
  ['/etc/proxmox-watchdog/environment', "Secrets that the configuration names, one NAME='value' a line."],
  ['/var/lib/proxmox-watchdog', 'The state.'],
  ['/usr/share/doc/proxmox-watchdog/docs', 'The manual.'],
] as const

const plain = (text: string) =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll(/^(?=[.'])/gm, '\\&')
const item = (term: string, text: string) => `.TP\n.B ${plain(term)}\n${plain(text)}`
const options = (list: readonly Option[]) => list.map(({ flags, description }) => item(flags, `${description}.`))

/** Generates the proxmox-watchdog(1) man page from the commands. The details of each command are in its `--help`. */
export function manual(program: Command, version: string, date: Date): string {
  const commands = program.commands.map((command) => {
    const words = command.registeredArguments.map((argument) =>
      argument.required ? argument.name() : `[${argument.name()}]`,
    )
    const subcommands = command.commands.map((sub) => sub.name()).join('|')
    return item([command.name(), subcommands, ...words].filter(Boolean).join(' '), `${command.description()}.`)
  })
  return `${[
    `.TH PROXMOX\\-WATCHDOG 1 "${date.toISOString().slice(0, 10)}" "proxmox\\-watchdog ${version}"`,
    '.SH NAME',
    'proxmox\\-watchdog \\- finds dead Proxmox VE hosts and power\\-cycles them safely',
    '.SH SYNOPSIS',
    '.B proxmox\\-watchdog\n[options] \\fICOMMAND\\fR [\\fIarguments\\fR]',
    '.SH DESCRIPTION',
    plain(program.description()),
    '.PP',
    plain('Most commands ask the running service, and need root or a user in the group proxmox-watchdog.'),
    plain('`proxmox-watchdog help COMMAND` describes one in full.'),
    '.SH COMMANDS',
    ...commands,
    '.SH OPTIONS',
    ...options(program.options),
    '.SH FILES',
    ...FILES.map(([path, text]) => item(path, text)),
    '.SH EXIT STATUS',
    plain(
      '0 if it is done or the answer is yes, 1 if the answer is no. The others are in docs/exit-codes.md of the manual.',
    ),
    '.SH SEE ALSO',
    '.BR systemctl (1),\n.BR journalctl (1),\n.BR fping (8)',
  ].join('\n')}\n`
}

import { capitalize } from '../../format.ts'
import { type Face, formatWords, type Words } from '../../words.ts'

/** The commands that the page can replace, each with what to do there. `NAME` stands for the command's argument. */
export const PAGE_STEPS: Readonly<Record<string, string>> = {
  'proxmox-watchdog why NAME': 'see NAME',
  'proxmox-watchdog explain NAME': 'see NAME',
  'proxmox-watchdog what-if': 'open the host',
  'proxmox-watchdog audit': 'open the audit',
  'proxmox-watchdog updates status': 'see the update',
  'proxmox-watchdog updates resume': 'press “Resume update”',
  'proxmox-watchdog updates abort': 'press “Abort update”',
  'proxmox-watchdog outlets on NAME': 'press “Turn on” for NAME',
  'proxmox-watchdog outlets cycle NAME': 'press “Power-cycle” for NAME',
  'proxmox-watchdog lockout clear NAME': 'press “Clear lockout” for NAME',
  'proxmox-watchdog devices accept NAME': 'press “Accept device” for NAME',
  'proxmox-watchdog node-watchdog arm NAME': 'press “Arm” for NAME',
  'proxmox-watchdog pause': 'press “Pause”',
  'proxmox-watchdog resume': 'press “Resume”',
  'proxmox-watchdog resume NAME': 'press “Resume” for NAME',
  'proxmox-watchdog alerts drill': 'press “Run a drill”',
  'qm resume NAME': 'press “Resume” for guest NAME',
}

/** Replaces the commands in a line with steps on the page, if it has such steps and the message links to it. */
export function formatCommands(line: string, hasPage: boolean): string {
  return line.replace(/\b([Rr]un) `([^`]+)`/g, (advice, verb: string, command: string) => {
    const step = hasPage ? findPageStep(command) : undefined
    if (step === undefined) return advice
    return `${verb === 'Run' ? capitalize(step) : step} in the web UI`
  })
}

/** Prints the lines of a message for a person. */
export function formatMessageLines(lines: readonly Words[], hasPage: boolean, face?: Face): string[] {
  return lines.map((line) => formatCommands(formatWords(line, face), hasPage))
}

function findPageStep(command: string): string | undefined {
  const [, start, name = ''] = /^(.+) (\S+)$/.exec(command) ?? []
  if (start === undefined) return undefined
  return PAGE_STEPS[command] ?? PAGE_STEPS[`${start} NAME`]?.replace('NAME', () => name)
}

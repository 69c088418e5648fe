import { COMMAND_NAMES, findRefusal } from './command-line.ts'
import { PLACEHOLDER } from './strings.ts'

/** The programs of others that our advice names. Anything else that it says to run has to be a command of ours. */
const OTHER_PROGRAMS = [
  /qm|pct|pve[a-z]+|ha-manager|corosync-[a-z-]+|ceph|proxmox-[a-z]+-[a-z]+|vzdump/,
  /zpool|zfs|lvs|lvextend|lvconvert|mdadm|du|cat|chmod|chown|chgrp/,
  /apt|apt-get|dpkg|dkms|update-initramfs|[a-z]+ctl|ifreload|ifdown|chronyc/,
  /docker|npm|patch-guests|ntfy|upsc|upsd|upsmon/,
  // These are a command of Tasmota, and the configuration key that holds the owner's own command.
  /PowerLock0|command$/,
]
  .map(({ source }) => source)
  .join('|')

const OTHER_COMMAND = new RegExp(`^(?:sudo )?(?:${OTHER_PROGRAMS}|${PLACEHOLDER})(?: |$)`)
const UNMARKED_COMMAND = new RegExp(`\\b[Rr]un ['"]?(?:sudo )?(?:proxmox-watchdog|${OTHER_PROGRAMS}) (?!as )\\S+`, 'g')
const PROGRAM = /^(?:sudo )?proxmox-watchdog /

/** A text may name a command, as in "`outlets verify` tests an outlet", without giving its arguments. */
export type Advised = { readonly args: string; readonly isOnlyNamed?: boolean }

/** Finds the commands that follow "run" without backticks. */
export function listUnmarkedCommands(text: string): string[] {
  return text.replaceAll(/`[^`]+`/g, '``').match(UNMARKED_COMMAND) ?? []
}

/** Finds our commands in a text: in backticks, in `<code>`, on a line of their own, or at its end after a colon. */
export function listCommands(text: string): Advised[] {
  const marked = [...text.matchAll(/(\b[Rr]un\s)?(?:`([^`]+)`|<code>([^<]+)<\/code>)/g)].flatMap(
    ([, verb, quoted, tagged = '']) => readCode((quoted ?? tagged).replaceAll(/\s+/g, ' '), verb !== undefined),
  )
  const unmarked = [...text.matchAll(/(?:^ +|: )((?:sudo )?proxmox-watchdog(?: \S+?)+?)\.?(?:$| {2})/gm)]
  // A string that begins with the program's name may also be a sentence about it, or a title.
  const whole = PROGRAM.test(text) ? readCode(text, true).filter(({ args }) => startsWithCommand(args)) : []
  return [...marked, ...unmarked.flatMap(([, code = '']) => readCode(code, true)), ...whole]
}

const startsWithCommand = (args: string) => COMMAND_NAMES.includes(args.split(' ')[0] ?? '')

/** Finds our commands in a line for the shell. They may lack the program's name. */
export function readCode(code: string, isAdvised: boolean): Advised[] {
  const [first = '', ...others] = code.split(/ (?:&&|\|) /).map((part) => part.replace(/ [>#] .*/, ''))
  return [first, ...others.filter((part) => PROGRAM.test(part))].flatMap((command) => {
    const args = command.replace(PROGRAM, '')
    // The code that supplies the whole command is read for itself.
    if (args.startsWith(PLACEHOLDER)) return []
    if (PROGRAM.test(command) || (isAdvised && !OTHER_COMMAND.test(command))) return [{ args }]
    return startsWithCommand(args) && args.includes(' ') ? [{ args, isOnlyNamed: true }] : []
  })
}

/** Returns why the command line refuses a command, if it does. */
export function describeRefusal({ args, isOnlyNamed }: Advised): string | undefined {
  const refusal = findRefusal(args)
  if (refusal === undefined || (isOnlyNamed && /missing|^commander\.help$/i.test(refusal.code))) return undefined
  return `${args}: ${refusal.message}`
}

import { scryptSync } from 'node:crypto'
import { basename } from 'node:path'

/**
 * This file decides which parts of a configured command are safe to show. Command arguments may contain a password, so
 * they must not leak into device IDs. Those IDs appear in the unauthenticated API, the log, events and the state.
 */

/**
 * The scrypt parameters. They make each hash take a few milliseconds, which slows down brute-force attacks on a short
 * password in a command's arguments.
 */
const SCRYPT_COST = { N: 4096, r: 8, p: 1 } as const
const SALT = 'proxmox-watchdog: the words of a command'

/**
 * Returns a stable ID for a command, made of a hash of its arguments and the program name, such as `9f3ac1d2 (outlet)`.
 */
export function computeCommandId(argv: readonly string[]): string {
  const hash = scryptSync(JSON.stringify(argv), SALT, 4, SCRYPT_COST).toString('hex')
  return `${hash} (${basename(argv[0] ?? '')})`
}

/** Removes the credentials and the query from an address, so that `admin:pw@10.0.0.5/x?key=1` becomes `10.0.0.5/x`. */
export function addressWithoutSecrets(address: string): string {
  return address.replace(/[?#].*$/s, '').replace(/^([a-z][a-z0-9+.-]*:\/\/)?.*@/is, '$1')
}

const NON_SECRET_ARGUMENT_PATTERN =
  /^(?:on|off|status|identify|true|false|\d{1,5}|\/[^?@=]*|[\w-]+(?:\.[\w-]+)+(?::\d+)?)$/i
const MIN_SECRET_LENGTH = 4

/** Returns the parts of a command's arguments that may be secret and must be redacted from the program's output. */
export function secretArguments(args: readonly string[]): string[] {
  const values = args.flatMap((arg) => [
    ...listSecretCandidates(arg),
    ...(/\s/.test(arg) ? scriptArguments(arg).flatMap(listSecretCandidates) : []),
  ])
  return values.filter((value) => value.length >= MIN_SECRET_LENGTH && !NON_SECRET_ARGUMENT_PATTERN.test(value))
}

function listSecretCandidates(arg: string): string[] {
  const value = arg.startsWith('-') ? optionValue(arg) : arg
  if (value === undefined) return []
  const parts = /^[a-z][a-z0-9+.-]*:\/\/|[@?]/i.test(value) ? extractUrlSecrets(value) : []
  // The text after `=` or `:` may be a secret on its own, such as `password` in `--user me:password`.
  return [
    value,
    ...parts,
    ...(/^\w+=(.*)$/s.exec(value)?.slice(1) ?? []),
    ...(/^[^:/]+:(.*)$/s.exec(value)?.slice(1) ?? []),
  ]
}

/**
 * Returns the value attached to an option, as in `--password=x` or `-ps3cret`. Returns undefined for an argument such
 * as `-verbose`, which could be a multi-letter option name.
 */
function optionValue(arg: string): string | undefined {
  return /=(.*)$/s.exec(arg)?.[1] ?? /^-[a-z](?=.*[^a-z-])(.+)$/is.exec(arg)?.[1]
}

/**
 * Matches one shell word, including any quotes. It is used to split inline scripts, such as
 * `sh -c 'curl -u me:password ...'`.
 */
const SHELL_WORD_PATTERN = /(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s'"\\;|&()<>])+/gs

/**
 * Splits an inline shell script into words and removes their quotes. The names of the programs that it runs are
 * omitted.
 */
function scriptArguments(script: string): string[] {
  const argv = [...script.matchAll(SHELL_WORD_PATTERN)].filter(({ index, 0: word }) => {
    return /^\w+=/.test(word) || !/(?:^|[;|&(\n])\s*$/.test(script.slice(0, index))
  })
  return argv.map(([word]) => word.replace(/'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/gs, '$1$2$3'))
}

function extractUrlSecrets(address: string): string[] {
  const login = /^(?:[a-z][a-z0-9+.-]*:\/\/)?([^/]*)@/i.exec(address)?.[1] ?? ''
  const query = /\?([^#]*)/.exec(address)?.[1] ?? ''
  return [...login.split(':'), ...query.split('&').map((pair) => pair.replace(/^[^=]*=/, ''))]
}

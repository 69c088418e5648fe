import { scryptSync } from 'node:crypto'
import { basename } from 'node:path'

/**
 * What people may see of a command that they have configured. Its words may hold a password, so nobody is shown them:
 * ids are in the open API, the log, events and the state.
 */

/** Costs a guess some milliseconds, so that a short password in the words is not found by trying. */
const COST = { N: 4096, r: 8, p: 1 } as const
const SALT = 'proxmox-watchdog: the words of a command'

/** The same for the same words: a hash of them and the program's name, such as `9f3ac1d2 (outlet)`. */
export function commandIdentity(words: readonly string[]): string {
  const hash = scryptSync(JSON.stringify(words), SALT, 4, COST).toString('hex')
  return `${hash} (${basename(words[0] ?? '')})`
}

/** An address without the login before it and the tokens behind it: `admin:pw@10.0.0.5/x?key=1` is `10.0.0.5/x`. */
export function publicAddress(address: string): string {
  return address.replace(/[?#].*$/s, '').replace(/^([a-z][a-z0-9+.-]*:\/\/)?.*@/is, '$1')
}

const PUBLIC = /^(?:on|off|status|identify|true|false|\d{1,5}|\/[^?@=]*|[\w-]+(?:\.[\w-]+)+(?::\d+)?)$/i
const MIN_SECRET = 4

/** The parts of a command's arguments that a program may repeat in what it prints, and nobody is to read there. */
export function secretWords(args: readonly string[]): string[] {
  const values = args.flatMap((word) => [
    ...valuesOf(word),
    ...(/\s/.test(word) ? inScript(word).flatMap(valuesOf) : []),
  ])
  return values.filter((value) => value.length >= MIN_SECRET && !PUBLIC.test(value))
}

function valuesOf(word: string): string[] {
  const value = word.startsWith('-') ? ofOption(word) : word
  if (value === undefined) return []
  const parts = /^[a-z][a-z0-9+.-]*:\/\/|[@?]/i.test(value) ? loginAndTokens(value) : []
  // `--user me:password`
  return [
    value,
    ...parts,
    ...(/^\w+=(.*)$/s.exec(value)?.slice(1) ?? []),
    ...(/^[^:/]+:(.*)$/s.exec(value)?.slice(1) ?? []),
  ]
}

/** Of `--password=x`, and of `-px`, unless that may be an option of several letters. */
function ofOption(word: string): string | undefined {
  return /=(.*)$/s.exec(word)?.[1] ?? /^-[a-z](?=.*[^a-z-])(.+)$/is.exec(word)?.[1]
}

/** A word of a script that stands in an argument (`sh -c 'curl -u me:password ...'`), with its quotes. */
const SCRIPT_WORD = /(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s'"\\;|&()<>])+/gs

/** The words of such a script without the programs that it calls. */
function inScript(script: string): string[] {
  const words = [...script.matchAll(SCRIPT_WORD)].filter(({ index, 0: word }) => {
    return /^\w+=/.test(word) || !/(?:^|[;|&(\n])\s*$/.test(script.slice(0, index))
  })
  return words.map(([word]) => word.replace(/'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/gs, '$1$2$3'))
}

function loginAndTokens(address: string): string[] {
  const login = /^(?:[a-z][a-z0-9+.-]*:\/\/)?([^/]*)@/i.exec(address)?.[1] ?? ''
  const query = /\?([^#]*)/.exec(address)?.[1] ?? ''
  return [...login.split(':'), ...query.split('&').map((pair) => pair.replace(/^[^=]*=/, ''))]
}

/**
 * Ids as they were until version 0.1: `command ["/usr/local/bin/outlet","--password","hunter2"]`. What a sentence cut
 * short has left of one is dropped with all that follows it.
 */
const WHOLE = /command (\["(?:[^"\\]|\\.)*"(?:,"(?:[^"\\]|\\.)*")*\])/g
const BEGUN = /command \[(?:\\*"|&quot;|&#34;)[\s\S]*$/
const FENCE = /\bfence_\w+(?: \w+=\S+)*/g

/** A text of an earlier version with the ids that this one gives. */
export function withoutConfiguredWords(text: string): string {
  return text
    .replace(WHOLE, (_, words: string) => commandIdentity(JSON.parse(words)))
    .replace(BEGUN, 'a command')
    .replace(FENCE, (id) =>
      /[@?]/.test(id) ? id.replace(/=(\S+)/g, (_, value: string) => `=${publicAddress(value)}`) : id,
    )
}

import { type Argument, type Command, InvalidArgumentError } from 'commander'
import { closestMatch } from '../config/problems/closest-match.ts'
import type { TimeZoneCalendar } from '../core/history/calendar.ts'
import type { Failure, Result } from '../core/result.ts'
import { DAY_MS } from '../core/time.ts'
import type { ExitStatus } from './exit-codes.ts'

const MAX_DURATION_MS = 366 * DAY_MS

type ParsedDuration = Result<{ ms: number }, Failure<{ exit: ExitStatus }>>

/**
 * Parses a duration option such as `2h` into milliseconds. The parser is imported lazily because zod is slow to load.
 */
export async function parseDurationOption(option: string, text: string): Promise<ParsedDuration> {
  const { parseDuration } = await import('../config/values.ts')
  const ms = parseDuration(text)
  if (ms !== undefined && ms >= 1000 && ms <= MAX_DURATION_MS) return { ok: true, ms: Math.round(ms) }
  const sentence = `${option} ${text}: expected a duration from 1s to 366d, such as 90s, 30m or 2h.`
  return { ok: false, exit: 'usage', sentence }
}

/** Returns a commander parser for a whole number from `min` to `max`. */
export function createIntegerParser(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (/^\d+$/.test(text) && value >= min && value <= max) return value
    throw new InvalidArgumentError(`Expected a whole number from ${min} to ${max}.`)
  }
}

/** Makes the error for a choice that `argument` no longer has name the choice that replaces it. */
export function explainRemovedChoice(argument: Argument, removed: string, current: string): Argument {
  const parseChoice = argument.parseArg
  return argument.argParser((text, previous) => {
    if (text === removed) throw new InvalidArgumentError(`It is now called ${current}.`)
    return parseChoice?.(text, previous)
  })
}

/** Collects the values of a repeatable commander option. */
export function collectRepeatedOption(text: string, previous: readonly string[] = []): string[] {
  return [...previous, text]
}

/** A calendar that uses this machine's time zone, or the time zone set in the TZ variable. */
export const localCalendar: TimeZoneCalendar = {
  toLocalTime(wallMs) {
    const date = new Date(wallMs)
    return {
      year: date.getFullYear(),
      month: date.getMonth() + 1,
      day: date.getDate(),
      hour: date.getHours(),
      minute: date.getMinutes(),
      second: date.getSeconds(),
      weekday: date.getDay(),
    }
  },
  toWallMs: ({ year, month, day, hour, minute, second }) =>
    new Date(year, month - 1, day, hour, minute, second).getTime(),
}

/**
 * Makes a command group (such as `outlets`) report a misspelled subcommand as an unknown command. Otherwise commander
 * would pass the word to the default subcommand (`outlets list`) and report "too many arguments".
 */
export function rejectUnknownSubcommands(group: Command, defaultCommand: Command): Command {
  return defaultCommand.allowExcessArguments().hook('preAction', ({ args }) => {
    const [subcommand] = args
    if (subcommand === undefined) return
    const suggestion = closestMatch(
      subcommand,
      group.commands.map((command) => command.name()),
    )
    const hint = suggestion === undefined ? '' : `\n(Did you mean ${suggestion}?)`
    group.error(`error: unknown command '${subcommand}'${hint}`, { code: 'commander.unknownCommand' })
  })
}

import { type Command, InvalidArgumentError } from 'commander'
import { nearest } from '../config/problems/nearest.ts'
import type { Calendar } from '../core/history/calendar.ts'
import type { Failure, Result } from '../core/result.ts'
import type { Exit } from './exit-codes.ts'

const MAX_MS = 366 * 86_400_000

type Parsed = Result<{ ms: number }, Failure<{ exit: Exit }>>

/** `2h` of an option as milliseconds. Asked for within the action: reading durations brings zod, which takes its time. */
export async function durationOf(option: string, text: string): Promise<Parsed> {
  const { parseDuration } = await import('../config/values.ts')
  const ms = parseDuration(text)
  if (ms !== undefined && ms >= 1000 && ms <= MAX_MS) return { ok: true, ms: Math.round(ms) }
  const sentence = `${option} ${text}: a duration such as 90s, 30m or 2h is expected, from 1s to 366d.`
  return { ok: false, exit: 'usage', sentence }
}

/** For commander: a whole number from `min` to `max`. */
export function numberArgument(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (/^\d+$/.test(text) && value >= min && value <= max) return value
    throw new InvalidArgumentError(`A whole number from ${min} to ${max} is expected.`)
  }
}

/** For commander: an option that may be repeated. */
export function collect(text: string, before: readonly string[] = []): string[] {
  return [...before, text]
}

/** The calendar of whoever types the command: the time zone of this machine, or TZ. */
export const localCalendar: Calendar = {
  civil(wallMs) {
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
  wallMs: ({ year, month, day, hour, minute, second }) =>
    new Date(year, month - 1, day, hour, minute, second).getTime(),
}

/**
 * What a group does without a word after it: `outlets` is `outlets list`. commander would take a misspelt command for one
 * argument too many of the default.
 */
export function refuseWords(group: Command, byDefault: Command): Command {
  return byDefault.allowExcessArguments().hook('preAction', ({ args }) => {
    const [word] = args
    if (word === undefined) return
    const near = nearest(
      word,
      group.commands.map((each) => each.name()),
    )
    const hint = near === undefined ? '' : `\n(Did you mean ${near}?)`
    group.error(`error: unknown command '${word}'${hint}`, { code: 'commander.unknownCommand' })
  })
}

import * as clack from '@clack/prompts'
import { wrap } from '../../core/layout.ts'
import { sanitizeForTerminal, sanitizeLine } from '../text/paint.ts'
import type { Choice, Prompts, Tone } from './dialogue.ts'

/** The width of the guide line that the library draws to the left of all text. */
const GUIDE_COLUMNS = 4

/** Returns prompts for the terminal. All text is sanitized, because it can contain names from devices and servers. */
export function terminalPrompts(): Prompts {
  const output = process.stderr
  // Serial consoles and some container shells report a terminal size of zero.
  output.columns ||= 80
  output.rows ||= 24
  const common = (message: string) => ({ output, message: sanitizeLine(message) })
  const options = (choices: readonly Choice[]) =>
    choices.map(({ value, label, hint }) => ({ value, label: sanitizeLine(label), hint: hint && sanitizeLine(hint) }))
  const answered = async <Value>(asked: Promise<Value>) => {
    const answer = await asked
    return typeof answer === 'symbol' ? undefined : (answer as Exclude<Value, symbol>)
  }
  const typed = async (asked: Promise<string | symbol | undefined>) => answered(asked.then((text) => text ?? ''))
  const printers: Readonly<Record<Exclude<Tone, 'copy'>, (text: string, options: { output: typeof output }) => void>> =
    {
      title: clack.intro,
      heading: clack.log.step,
      plain: clack.log.message,
      good: clack.log.success,
      warning: clack.log.warn,
      error: clack.log.error,
      end: clack.outro,
    }
  return {
    text: (message, initialValue) => typed(clack.text({ ...common(message), initialValue })),
    secret: (message) => typed(clack.password(common(message))),
    confirm: (message, initialValue) => answered(clack.confirm({ ...common(message), initialValue })),
    select: (message, choices, initialValue) =>
      answered(clack.select({ ...common(message), options: options(choices), initialValue })),
    multiselect: (message, choices, initialValues) =>
      answered(clack.multiselect({ ...common(message), options: options(choices), initialValues, required: false })),
    print(tone, text) {
      if (tone === 'copy') return void output.write(`\n${sanitizeForTerminal(text)}\n\n`)
      const lines = text
        .split('\n')
        .map((line) => wrap(line, output.columns - GUIDE_COLUMNS, /^ */.exec(line)?.[0] ?? ''))
      printers[tone](sanitizeForTerminal(lines.join('\n')), { output })
    },
  }
}

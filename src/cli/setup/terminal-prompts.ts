import { clearLine, createInterface, cursorTo } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { MultiSelectPrompt } from '@clack/core'
import * as clack from '@clack/prompts'
import { formatList } from '../../core/format.ts'
import { wrap } from '../../core/layout.ts'
import { sanitizeForTerminal, sanitizeLine } from '../text/paint.ts'
import type { Choice, MessageStyle, Prompts } from './dialogue.ts'
import { drawQrCode } from './qr-code.ts'

/** The width of the margin in which @clack/prompts draws a vertical line to the left of all text. */
const GUTTER_WIDTH = 4

/** Returns prompts for the terminal. All text is sanitized, because it can contain names from devices and servers. */
export function createTerminalPrompts(
  input: Readable = process.stdin,
  output: Writable & { columns?: number; rows?: number; hasColors?: () => boolean } = process.stderr,
): Prompts {
  // Serial consoles and some container shells report a terminal size of zero.
  output.columns ||= 80
  output.rows ||= 24
  const commonOptions = (message: string) => ({ input, output, message: sanitizeLine(message) })
  const options = (choices: readonly Choice[]) =>
    choices.map(({ value, label, hint }) => ({ value, label: sanitizeLine(label), hint: hint && sanitizeLine(hint) }))
  const awaitAnswer = async <Value>(prompt: Promise<Value>) => {
    const answer = await prompt
    return typeof answer === 'symbol' ? undefined : (answer as Exclude<Value, symbol>)
  }
  const awaitText = async (prompt: Promise<string | symbol | undefined>) =>
    awaitAnswer(prompt.then((text) => text ?? ''))
  const printers: Readonly<
    Record<Exclude<MessageStyle, 'copy' | 'qr-code'>, (text: string, options: { output: typeof output }) => void>
  > = {
    title: clack.intro,
    heading: clack.log.step,
    plain: clack.log.message,
    good: clack.log.success,
    warning: clack.log.warn,
    error: clack.log.error,
    end: clack.outro,
  }
  return {
    text: (message, initialValue) => awaitText(clack.text({ ...commonOptions(message), initialValue })),
    secret: (message) => awaitText(clack.password(commonOptions(message))),
    // `clack.confirm` ends at the first `y` or `n`, so the Enter after it would answer the next question.
    async confirm(message, initial) {
      const answer = await awaitText(
        clack.text({
          ...commonOptions(`${message} ${initial ? '[Y/n]' : '[y/N]'}`),
          defaultValue: initial ? 'yes' : 'no',
          validate: (text) => (/^(?:\s*(?:y|yes|n|no)\s*)?$/i.test(text ?? '') ? undefined : 'Type y or n.'),
        }),
      )
      return answer === undefined ? undefined : /y/i.test(answer)
    },
    select: (message, choices, initialValue) =>
      awaitAnswer(clack.select({ ...commonOptions(message), options: options(choices), initialValue })),
    multiselect: (message, choices, initialValues) =>
      awaitAnswer(askCheckboxes({ ...commonOptions(message), options: options(choices), initialValues })),
    wait: (progress) => showProgress(input, output, progress),
    print(tone, text) {
      if (tone === 'copy') return void output.write(`\n${sanitizeForTerminal(text)}\n\n`)
      if (tone === 'qr-code') return void output.write(`\n${drawQrCode(text, output.hasColors?.() === true)}\n`)
      const lines = text
        .split('\n')
        .map((line) => wrap(line, (output.columns ?? 0) - GUTTER_WIDTH, /^ */.exec(line)?.[0] ?? ''))
      printers[tone](sanitizeForTerminal(lines.join('\n')), { output })
    },
  }
}

/** `clack.spinner` cannot be skipped, and exits the process on Ctrl-C. */
async function showProgress(input: Readable, output: Writable, progress: AsyncIterable<string>) {
  output.write(`${clack.S_BAR}\n`)
  const line = createInterface({ input, output, terminal: true })
  let isSkipped = false
  let isCancelled = false
  line.on('line', () => {
    isSkipped = true
  })
  // Ctrl-C and Ctrl-D both close the interface.
  line.on('close', () => {
    isCancelled = true
  })
  try {
    for await (const text of progress) {
      if (isSkipped || isCancelled) break
      const prompt = `${clack.symbol('active')}  ${sanitizeLine(text)} (Enter to skip) `
      if (prompt === line.getPrompt()) continue
      line.setPrompt(prompt)
      line.prompt()
    }
    if (!isSkipped) {
      // The last figure would look as if the work had stopped there.
      cursorTo(output, 0)
      clearLine(output, 0)
    }
    return isCancelled ? undefined : !isSkipped
  } finally {
    line.close()
  }
}

type CheckboxQuestion = {
  readonly input: Readable
  readonly output: Writable & { columns?: number }
  readonly message: string
  readonly options: Choice[]
  readonly initialValues: readonly string[]
}

/**
 * Asks for any number of choices. `clack.multiselect` marks the cursor inside the checkbox, where it looks like a tick
 * if TERM is `linux`. Here the cursor has its own column, and the selection is also stated in words.
 */
function askCheckboxes({ input, output, message, options, initialValues }: CheckboxQuestion) {
  const wrapLines = (text: string) => wrap(text, (output.columns ?? 0) - GUTTER_WIDTH, '').split('\n')
  return new MultiSelectPrompt({
    input,
    output,
    options,
    initialValues: [...initialValues],
    render() {
      const selected = options.filter(({ value }) => this.value?.includes(value))
      const [firstLine, ...question] = wrapLines(message)
      const summary = wrapLines(
        selected.length === 0 ? 'Nothing is selected.' : `Selected: ${formatList(selected.map(({ label }) => label))}.`,
      )
      const frame = (lines: readonly string[]) =>
        [
          clack.S_BAR,
          `${clack.symbol(this.state)}  ${firstLine}`,
          ...[...question, ...lines].map((line) => `${clack.S_BAR}  ${line}`),
        ].join('\n')
      if (this.state === 'submit') return frame(summary)
      if (this.state === 'cancel') return frame([])
      const footer = [...summary, ...wrapLines('Up and Down move, Space selects or clears, Enter continues.')]
      const rows = clack.limitOptions({
        output,
        options,
        cursor: this.cursor,
        columnPadding: GUTTER_WIDTH,
        rowPadding: frame(footer).split('\n').length + 1,
        style: (option, hasCursor) =>
          `${hasCursor ? '>' : ' '} [${selected.includes(option) ? 'x' : ' '}] ${option.label}${option.hint ? ` (${option.hint})` : ''}`,
      })
      return `${frame([...rows, ...footer])}\n`
    },
  }).prompt()
}

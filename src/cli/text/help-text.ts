import { displayWidth, wrap } from '../../core/layout.ts'

/**
 * Help texts are wrapped at 120 columns in the source code. When reflowing, a line of at least this length is assumed
 * to be wrapped and is joined with the next line.
 */
const MIN_WRAPPED_LINE_LENGTH = 90

/** Reflows a help text for the terminal. Paragraphs are rewrapped, and examples keep their own lines. */
export function reflowHelpText(text: string, columns: number): string {
  const lines: string[] = []
  let isContinuation = false
  for (const line of text.split('\n')) {
    const isProse = /^\S/.test(line)
    if (isContinuation && isProse) lines.push(`${lines.pop()} ${line}`)
    else lines.push(line)
    isContinuation = isProse && line.length >= MIN_WRAPPED_LINE_LENGTH
  }
  return lines
    .map((line) =>
      EXAMPLE_COMMAND_PATTERN.test(line) ? wrapCommand(line, columns) : wrap(line, columns, getHangingIndent(line)),
    )
    .join('\n')
}

/**
 * Matches a line of help text that is an example command and nothing else. Lines with a description after the command
 * do not match, because they are not meant to be copied.
 */
const EXAMPLE_COMMAND_PATTERN = /^ {2}\S+(?: \S+)+$/
const QUOTED_STRING_PATTERN = /"[^"]*"|'[^']*'/g
const NO_BREAK_SPACE = '\u00a0'

/** Wraps a command with shell line continuations so that it can be copied. Quoted strings are never split. */
function wrapCommand(line: string, columns: number): string {
  if (displayWidth(line) <= columns) return line
  const protectedLine = line.replaceAll(QUOTED_STRING_PATTERN, (quoted) => quoted.replaceAll(' ', NO_BREAK_SPACE))
  return wrap(protectedLine, columns === 0 ? 0 : columns - 2, '    ')
    .replaceAll('\n', ' \\\n')
    .replaceAll(NO_BREAK_SPACE, ' ')
}

function getHangingIndent(line: string): string {
  const leadingSpaces = /^ */.exec(line)?.[0] ?? ''
  return leadingSpaces === '' ? '' : `${leadingSpaces}  `
}

import { type Edit, MISSING_DASH_MESSAGE } from './edits.ts'
import { isImprovement, type TextChecker, type ValidationOutcome } from './repair.ts'

/**
 * A mistake that recurs throughout a file, such as syntax from another format or line numbers copied from an editor.
 */
type RecurringMistake = { readonly description: string; readonly fix: (lines: readonly string[]) => readonly string[] }

/**
 * The fix for the first occurrence of a recurring mistake. `additionalOccurrences` is the number of other lines with
 * the same mistake.
 */
export type RecurringFix = Edit & { readonly additionalOccurrences: number }

const replaceInEachLine = (pattern: RegExp, replacement: string) => (lines: readonly string[]) =>
  lines.map((line) => line.replace(pattern, replacement))

const RECURRING_MISTAKES: readonly RecurringMistake[] = [
  { description: 'the text was copied with its line numbers; remove them', fix: stripLineNumbers },
  { description: 'the text was copied with a prefix on each line; remove it', fix: stripLinePrefix },
  { description: 'this line is a shell command; delete it', fix: stripShellCommands },
  { description: 'the text contains HTML copied from a web page', fix: decodeHtmlEntities },
  { description: 'comments must start with `#`', fix: replaceInEachLine(/^(\s*|[^"']*\s)(?:\/\/|;)(?=\s|$)/, '$1#') },
  {
    description: 'list entries must start with `- `',
    fix: replaceInEachLine(/^(\s*)(?:[*+•·‣◦▪]|\d+[.)])\s+(?=\S)/, '$1- '),
  },
  { description: 'a space is missing after the dash', fix: replaceInEachLine(/^(\s*)-(?=[\w"'{])/, '$1- ') },
  { description: MISSING_DASH_MESSAGE, fix: replaceInEachLine(/^( *) {2}(?=name:\s)/, '$1- ') },
  { description: 'the line is indented with a tab, but YAML allows only spaces', fix: replaceTabsWithSpaces },
  {
    description: 'a line must not end with a comma or a semicolon',
    fix: replaceInEachLine(/(?<=[^\s,;])[,;]\s*$/, ''),
  },
  {
    description: 'a key and its value must be separated by a colon and a space',
    fix: replaceInEachLine(/^(\s*(?:- +)*[A-Za-z]\w*)\s*=\s*/, '$1: '),
  },
  {
    description: 'the keys of a list entry must line up with its first key, not with the dash',
    fix: reindentEntryKeys,
  },
]

/** Fixes the mistakes that must be corrected in many lines at once. Line numbers are preserved. */
export function fixRecurringMistakes(
  text: string,
  checker: TextChecker,
): { readonly fixes: readonly RecurringFix[]; readonly text: string } {
  const fixes: RecurringFix[] = []
  let lines: readonly string[] = text.split('\n')
  let currentResult: ValidationOutcome | undefined
  for (const { description, fix } of RECURRING_MISTAKES) {
    const fixedLines = fix(lines)
    const changedIndexes = fixedLines.flatMap((line, index) => (line === lines[index] ? [] : [index]))
    const [index] = changedIndexes
    if (index === undefined) continue
    currentResult ??= checker.load(text)
    const editedResult = checker.load(fixedLines.join('\n'))
    if (!isImprovement(editedResult, currentResult)) continue
    fixes.push({
      index,
      line: fixedLines[index] as string,
      description,
      additionalOccurrences: changedIndexes.length - 1,
    })
    lines = fixedLines
    currentResult = editedResult
  }
  return { fixes, text: lines.join('\n') }
}

const isNonBlank = (line: string) => line.trim() !== ''

/** Removes line numbers copied from an editor, `cat -n` or `grep -n`. */
function stripLineNumbers(lines: readonly string[]): readonly string[] {
  const numbers = lines.filter(isNonBlank).map((line) => Number(/^\s*(\d+)(?=[\s:|]|$)/.exec(line)?.[1]))
  const isAscending = numbers.every((number, index) => index === 0 || number > (numbers[index - 1] as number))
  return isAscending && numbers.length > 1 ? lines.map((line) => line.replace(/^\s*\d+(?:[\s:|]|$)/, '')) : lines
}

/** Removes a prefix from every line, such as `>` from a quoted mail or `+` from a diff. */
function stripLinePrefix(lines: readonly string[]): readonly string[] {
  const prefix = /^[>+|]/.exec(lines.find(isNonBlank) ?? '')?.[0]
  if (prefix === undefined || !lines.filter(isNonBlank).every((line) => line.startsWith(prefix))) return lines
  const hasSpaceAfterPrefix = lines.every((line) => line.length < 2 || line[1] === ' ')
  return lines.map((line) => line.slice(hasSpaceAfterPrefix ? 2 : 1))
}

/** Removes pasted shell commands, such as `$ sudo nano FILE` or the `cat > FILE <<EOF` and `EOF` lines of a heredoc. */
function stripShellCommands(lines: readonly string[]): readonly string[] {
  const heredocTerminator = lines.flatMap((line) => /<<-?\s*["']?(\w+)/.exec(line)?.[1] ?? [])[0]
  return lines.map((line) =>
    line === heredocTerminator || /<<-?\s*["']?\w+|^(?:\S+@\S+[:~]\S*)?[$#] ?(?:sudo|cat|nano|vi|vim)\s/.test(line)
      ? ''
      : line,
  )
}

const HTML_ENTITIES: Readonly<Record<string, string>> = {
  nbsp: ' ',
  quot: '"',
  amp: '&',
  lt: '<',
  gt: '>',
  apos: "'",
  '#39': "'",
  '#x27': "'",
  '#160': ' ',
}

function decodeHtmlEntities(lines: readonly string[]): readonly string[] {
  return lines.map((line) =>
    line
      .replace(/<br ?\/?>$/, '')
      .replaceAll(/&(#?\w{2,5});/g, (entity, name: string) => HTML_ENTITIES[name] ?? entity),
  )
}

function replaceTabsWithSpaces(lines: readonly string[]): readonly string[] {
  return lines.map((line) => line.replace(/^\t+/, (tabs) => '  '.repeat(tabs.length)).replace(/^(\s*-)\t+/, '$1 '))
}

/**
 * Fixes list entries whose keys are wrongly aligned with the entry's dash. These keys and their children are indented
 * by two more spaces.
 */
function reindentEntryKeys(lines: readonly string[]): readonly string[] {
  let dashColumn = 0
  let isShifted = false
  return lines.map((line) => {
    const [, indent = '', dash] = /^( *)(- )?/.exec(line) ?? []
    if (!isNonBlank(line)) return line
    if (dash !== undefined && !(isShifted && indent.length > dashColumn)) {
      dashColumn = indent.length
      isShifted = false
    } else if (indent.length < dashColumn || dashColumn === 0) {
      dashColumn = 0
      isShifted = false
    } else if (indent.length === dashColumn) isShifted = true
    return isShifted ? `  ${line}` : line
  })
}

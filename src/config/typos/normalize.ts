/**
 * Matches invisible characters such as byte order marks, direction marks and soft hyphens, but not zero-width joiners.
 */
const INVISIBLE_CHARACTERS = /(?![\u200c\u200d])\p{Cf}/gu
const UNICODE_SPACES = /(?! )\p{Zs}/gu
const HYPHENS = /[\u2010\u2011]/g
/** Matches an en dash or minus sign that a word processor substituted for the `-` of a list entry. */
const LIST_DASHES = /^( *)[\u2012-\u2015\u2212](?= )/gm
/** Matches a line of YAML such as `mode: act`, `hosts:` or `- name: pve1`. */
const YAML_SETTING_LINE = /^\s*(?:- +)*["']?[\w.-]+["']?\s*:(?:\s|$)|^\s*- /
const CODE_FENCE_LINE = /^\s*(?:```|~~~)[\w-]*\s*$/

/**
 * Normalizes text pasted from a web page, chat or word processor. It replaces unusual spaces and line endings, and
 * removes invisible characters and code fences. Line numbers are preserved.
 */
export function normalizePastedText(text: string): string {
  const normalized = text
    .replaceAll(/\r\n?|[\u0085\u2028\u2029]/g, '\n')
    .replaceAll(INVISIBLE_CHARACTERS, '')
    .replaceAll(UNICODE_SPACES, ' ')
    .replaceAll(HYPHENS, '-')
    .replaceAll(LIST_DASHES, '$1-')
  return stripCodeFence(normalized)
}

/** Removes a Markdown code fence and the text outside it. Does nothing if a line outside the fence looks like YAML. */
function stripCodeFence(text: string): string {
  const lines = text.split('\n')
  const fences = lines.flatMap((line, index) => (CODE_FENCE_LINE.test(line) ? [index] : []))
  const [from, to = lines.length] = fences
  if (from === undefined || fences.length > 2) return text
  const isOutside = (index: number) => index <= from || index >= to
  const isProse = lines.every((line, index) => !isOutside(index) || !YAML_SETTING_LINE.test(line))
  return isProse ? lines.map((line, index) => (isOutside(index) ? '' : line)).join('\n') : text
}

const FULL_WIDTH_CHARACTERS = /[\uff01-\uff5e]/g
const QUOTED_WORD_PATTERN = /^(?:["“”„‟«»]([^"“”„‟«»]*)["“”„‟«»]|['‘’‚‛‹›`]([^'‘’‚‛‹›`]*)['‘’‚‛‹›`])$/
const DASHES = /[\u2012-\u2015\u2212]/g

/**
 * Normalizes a keyword, name or address. It strips surrounding spaces and quotes, and converts typographic dashes and
 * full-width letters to ASCII. Do not use it for free text.
 */
export function normalizeWord(text: string): string {
  const normalized = text
    .replaceAll(INVISIBLE_CHARACTERS, '')
    .replaceAll(FULL_WIDTH_CHARACTERS, (letter) => String.fromCharCode(letter.charCodeAt(0) - 0xfee0))
    .replaceAll(HYPHENS, '-')
    .trim()
  const [, double, single] = QUOTED_WORD_PATTERN.exec(normalized) ?? []
  const word = (double ?? single ?? normalized).trim()
  // Typographic dashes are converted only in a single word. Text with several words is left unchanged.
  return /\s/.test(word) ? word : word.replaceAll(DASHES, '-')
}

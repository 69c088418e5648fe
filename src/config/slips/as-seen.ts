/** Marks of byte order and direction, soft hyphens, places to break a line: all but the joiners within letters. */
const UNSEEN = /(?![\u200c\u200d])\p{Cf}/gu
const BLANKS = /(?! )\p{Zs}/gu
const HYPHENS = /[\u2010\u2011]/g
/** An en dash or a minus where a list has its `-`: what a text editor makes of one. */
const LIST_DASHES = /^( *)[\u2012-\u2015\u2212](?= )/gm
/** `mode: act`, `hosts:` and `- name: pve1`. */
const SETTING = /^\s*(?:- +)*["']?[\w.-]+["']?\s*:(?:\s|$)|^\s*- /
const FENCE = /^\s*(?:```|~~~)[\w-]*\s*$/

/**
 * A text as it looks on the screen: copied from a web page, a chat or a word processor it holds blanks that are none to
 * YAML, characters that nobody sees, line ends of old systems, and the fence that it stood in. Lines keep their numbers.
 */
export function asSeen(text: string): string {
  const plain = text
    // UTF-16 without its mark, taken for UTF-8.
    .replaceAll('\0', '')
    .replaceAll(/\r\n?|[\u0085\u2028\u2029]/g, '\n')
    .replaceAll(UNSEEN, '')
    .replaceAll(BLANKS, ' ')
    .replaceAll(HYPHENS, '-')
    .replaceAll(LIST_DASHES, '$1-')
  return withoutFence(plain)
}

/** With what people say before and after it, as long as that is not a setting. */
function withoutFence(text: string): string {
  const lines = text.split('\n')
  const fences = lines.flatMap((line, index) => (FENCE.test(line) ? [index] : []))
  const [from, to = lines.length] = fences
  if (from === undefined || fences.length > 2) return text
  const isOutside = (index: number) => index <= from || index >= to
  const isProse = lines.every((line, index) => !isOutside(index) || !SETTING.test(line))
  return isProse ? lines.map((line, index) => (isOutside(index) ? '' : line)).join('\n') : text
}

const FULL_WIDTH = /[\uff01-\uff5e]/g
const QUOTED = /^(?:["“”„‟«»]([^"“”„‟«»]*)["“”„‟«»]|['‘’‚‛‹›`]([^'‘’‚‛‹›`]*)['‘’‚‛‹›`])$/
const DASHES = /[\u2012-\u2015\u2212]/g

/**
 * A keyword, a name or an address as it was meant: without blanks and quotes of a word processor around it, its dashes and
 * letters those of a keyboard. Not for text that people read.
 */
export function plainWord(text: string): string {
  const plain = text
    .replaceAll(UNSEEN, '')
    .replaceAll(FULL_WIDTH, (letter) => String.fromCharCode(letter.charCodeAt(0) - 0xfee0))
    .replaceAll(HYPHENS, '-')
    .trim()
  const [, double, single] = QUOTED.exec(plain) ?? []
  const word = (double ?? single ?? plain).trim()
  // Between words a dash is a dash.
  return /\s/.test(word) ? word : word.replaceAll(DASHES, '-')
}

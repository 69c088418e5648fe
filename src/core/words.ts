import { formatGuestName } from './format.ts'

// A text keeps the parts that depend on where and when it is read, so that no later code has to search it for them.

/** Advice that a face words in its own way. */
export type Action = {
  /** The order that a button would give. `target` is its host. An order for the alert's own guest has none. */
  readonly order?: string
  readonly target?: string
  /** The words for a reader who has no such button. */
  readonly text: string
  /** The words that lead to the button, such as `Press`. */
  readonly lead?: string
  /** Replaces `text` for a reader who is on the page. */
  readonly onPage?: string
}

/** The place where a text names the guest that it is about, such as `web1 (100)`. */
export type GuestMark = { readonly guestTitle: string }

type Phrase = string | Action | GuestMark

/** A text without actions and marks is always a string. */
export type Words = string | readonly Phrase[]

/** Where a text is read. The default is a face without buttons, such as the terminal or a webhook. */
export type Face = {
  readonly isPage?: boolean
  /** `name` is how the text refers to the button, such as `“Start” under this message`. */
  readonly button?: Pick<Action, 'target'> & { readonly order: string; readonly name: string }
}

export const PAGE: Face = { isPage: true }

const isAction = (phrase: Phrase): phrase is Action => typeof phrase !== 'string' && 'text' in phrase
const isMark = (phrase: Phrase): phrase is GuestMark => typeof phrase !== 'string' && 'guestTitle' in phrase
const listPhrases = (text: Words): readonly Phrase[] => (typeof text === 'string' ? [text] : text)

function toWords(phrases: readonly Phrase[]): Words {
  const joined: Phrase[] = []
  for (const phrase of phrases) {
    const last = joined.at(-1)
    if (typeof phrase === 'string' && typeof last === 'string') joined[joined.length - 1] = last + phrase
    else if (phrase !== '') joined.push(phrase)
  }
  const [only = ''] = joined
  return joined.length <= 1 && typeof only === 'string' ? only : joined
}

/** The tag for a template whose values may be `Words`. A plain template would lose their actions and marks. */
export function words(strings: TemplateStringsArray, ...values: readonly (Words | number)[]): Words {
  return toWords(
    strings.flatMap((string, index) => {
      const value = values[index] ?? ''
      return [string, ...listPhrases(typeof value === 'number' ? String(value) : value)]
    }),
  )
}

/** Joins the texts that are not empty. */
export function joinWords(texts: readonly (Words | undefined)[], separator = ' '): Words {
  const present = texts.filter((text): text is Words => text !== undefined && text !== '')
  if (present.every((text) => typeof text === 'string')) return present.join(separator)
  return toWords(present.flatMap((text, index) => [index === 0 ? '' : separator, ...listPhrases(text)]))
}

export const action = (fields: Action): Words => [fields]

export const markGuest = (guest: Parameters<typeof formatGuestName>[0]): Words => [
  { guestTitle: formatGuestName(guest) },
]

export function formatWords(text: Words, face: Face = {}): string {
  return typeof text === 'string' ? text : text.map((phrase) => formatPhrase(phrase, face)).join('')
}

function formatPhrase(phrase: Phrase, { isPage, button }: Face): string {
  if (typeof phrase === 'string') return phrase
  if (isMark(phrase)) return phrase.guestTitle
  if (button !== undefined && isForButton(phrase, button)) return `${phrase.lead} ${button.name}`
  return isPage ? (phrase.onPage ?? phrase.text) : phrase.text
}

const isForButton = ({ order, target }: Action, button: NonNullable<Face['button']>) =>
  order === button.order && target === button.target

/** Returns the text as the page has it, or undefined if that is the same as everywhere else. */
export function formatOnlyForPage(text: Words | undefined, face = PAGE): string | undefined {
  if (text === undefined) return undefined
  const onPage = formatWords(text, face)
  return onPage === formatWords(text) ? undefined : onPage
}

export const isSameWords = (a: Words | undefined, b: Words | undefined): boolean =>
  a === undefined || b === undefined ? a === b : formatWords(a) === formatWords(b)

export const pointsToButton = (text: Words, button: NonNullable<Face['button']>) =>
  listPhrases(text).some((phrase) => isAction(phrase) && isForButton(phrase, button))

/** Returns a text's last action, and the words before it. */
export function findLastAction(text: Words): { readonly before: Words; readonly action: Action } | undefined {
  const phrases = listPhrases(text)
  const found = phrases.findLast(isAction)
  return found && { before: toWords(phrases.slice(0, phrases.lastIndexOf(found))), action: found }
}

/** Rewords the plain parts of a text. `index` is 0 for the part with which the text begins. */
export function mapStrings(text: Words, reword: (part: string, index: number) => string): Words {
  if (typeof text === 'string') return reword(text, 0)
  return toWords(text.map((phrase, index) => (typeof phrase === 'string' ? reword(phrase, index) : phrase)))
}

/** Gives the guest of a text another name. */
export function renameGuest(text: Words, guestTitle: string): Words {
  return typeof text === 'string' ? text : text.map((phrase) => (isMark(phrase) ? { guestTitle } : phrase))
}

/** Turns the marks into plain text, once the guest's name is settled. */
export function withoutMarks(text: Words): Words {
  return typeof text === 'string' ? text : toWords(text.map((phrase) => (isMark(phrase) ? phrase.guestTitle : phrase)))
}

/** Lets a text about one guest speak of several. `guests` is a list such as `web1 (100) and db (101)`. */
export function forEachGuest(text: Words, guests: string): Words {
  const phrases = listPhrases(text)
  const index = phrases.findIndex(isMark)
  return index < 0 ? text : toWords(phrases.with(index, index === 0 ? `Each of ${guests}` : guests))
}

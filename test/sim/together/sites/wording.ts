// The judge reads what a post says about a node or guest with these functions.

export const word = (name: string) => new RegExp(`\\b${name}\\b`)
const TROUBLE =
  'down|off|dead|hung|wedged|frozen|stuck|no sign of life|stopped|was killed|rebooted|restarted|fenced|lost|left|not (?:\\w+ )?(?:respond|com|start|run|back)|power-cycl|cannot|given up'

/** Matches a sentence which says that something is wrong with a node or guest. Naming it as a place is not enough. */
export function saysTrouble(name: string): RegExp {
  const subject = `(?<!\\b(?:(?<!given up )on|from|to|via) )\\b${name}\\b`
  const sameSentence = '(?:(?!\\. )[^\\n])*'
  return new RegExp(`${subject}${sameSentence}\\b(?:${TROUBLE})|\\b(?:${TROUBLE})${sameSentence}${subject}`, 'i')
}

/** Matches the end of a shortened list of guests, as in `wiki (102) and 3 more`. */
const GUEST_COUNT = /(?<=\(\d+\) and |\(\d+\).*\((?:and|likewise) )\d+ more/g

export const countsGuests = (text: string) => text.search(GUEST_COUNT) >= 0

/**
 * Returns those of the guests that are `down` which a post counts instead of naming them. A count says nothing about any
 * of them unless it covers them all, or all on the nodes whose guests the post names.
 */
export function listCountedGuests<Guest extends { name: string; node: string }>(
  text: string,
  down: readonly Guest[],
): Guest[] {
  // A title and its details can have the same list, which begins with the same guest.
  const countByList = new Map<string | undefined, number>()
  for (const sentence of text.split(/\n|\. /)) {
    const more = sentence.match(GUEST_COUNT)?.find((words) => saysTrouble(words).test(sentence))
    if (more !== undefined) countByList.set(/\(\d+\)/.exec(sentence)?.[0], Number.parseInt(more, 10))
  }
  const count = countByList.values().reduce((sum, each) => sum + each, 0)
  const { named = [], unnamed = [] } = Object.groupBy(down, ({ name }) => (word(name).test(text) ? 'named' : 'unnamed'))
  const neighbours = unnamed.filter(({ node }) => named.some((guest) => guest.node === node))
  return [unnamed, neighbours].find((guests) => guests.length <= count) ?? []
}

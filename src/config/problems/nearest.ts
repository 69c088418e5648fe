const MAX_WORD_LENGTH = 64

/** Ignores case and separators, so that `failure_threshold`, `Failure-Threshold` and `failureThreshold` are equal. */
function normalize(word: string): string {
  return word.toLowerCase().replaceAll(/[-_\s]/g, '')
}

/** Returns the edit distance between `a` and `b`. Swapping two adjacent letters counts as one edit. */
function editDistance(a: string, b: string): number {
  let beforeLast: number[] = []
  let last = Array.from({ length: b.length + 1 }, (_, j) => j)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const replaced = (last[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1)
      let best = Math.min(replaced, (last[j] as number) + 1, (row[j - 1] as number) + 1)
      const swapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]
      if (swapped) best = Math.min(best, (beforeLast[j - 2] as number) + 1)
      row.push(best)
    }
    beforeLast = last
    last = row
  }
  return last[b.length] as number
}

function countMissingLetters(wanted: string, offered: string): number {
  let missing = 0
  for (const letter of wanted) if (!offered.includes(letter)) missing += 1
  return missing
}

/** Returns the candidate closest to `word`, or undefined if none is close. */
export function closestMatch(word: string, candidates: readonly string[]): string | undefined {
  const wanted = normalize(word)
  if (wanted === '' || wanted.length > MAX_WORD_LENGTH) return undefined
  let best: { readonly candidate: string; readonly distance: number } | undefined
  for (const candidate of candidates) {
    const offered = normalize(candidate)
    if (offered.length > MAX_WORD_LENGTH) continue
    const begins = wanted.length >= 3 && (offered.startsWith(wanted) || wanted.startsWith(offered))
    const maxDistance = Math.max(1, Math.floor(Math.max(wanted.length, offered.length) / 3))
    // Each letter that is missing from the candidate needs at least one edit. Counting those letters is much cheaper
    // than computing the edit distance, and rules out most candidates.
    if (!begins && countMissingLetters(wanted, offered) > maxDistance) continue
    const distance = editDistance(wanted, offered)
    const near = distance <= maxDistance
    // Any two one-letter names are one edit apart, which does not make them similar.
    const alike = distance < Math.max(wanted.length, offered.length)
    if ((!near && !begins) || !alike) continue
    const weight = begins ? Math.min(distance, 1) : distance
    if (best === undefined || weight < best.distance) best = { candidate, distance: weight }
  }
  return best?.candidate
}

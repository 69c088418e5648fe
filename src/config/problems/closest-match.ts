const MAX_WORD_LENGTH = 64

/**
 * Lowercases a word and removes its separators, so that `failure_threshold`, `Failure-Threshold` and `failureThreshold`
 * compare as equal.
 */
function normalize(word: string): string {
  return word.toLowerCase().replaceAll(/[-_\s]/g, '')
}

/** Returns the edit distance between `a` and `b`. Swapping two adjacent letters counts as one edit. */
function editDistance(a: string, b: string): number {
  let secondLastRow: number[] = []
  let lastRow = Array.from({ length: b.length + 1 }, (_, j) => j)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const substitutionCost = (lastRow[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1)
      let best = Math.min(substitutionCost, (lastRow[j] as number) + 1, (row[j - 1] as number) + 1)
      const isTransposition = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]
      if (isTransposition) best = Math.min(best, (secondLastRow[j - 2] as number) + 1)
      row.push(best)
    }
    secondLastRow = lastRow
    lastRow = row
  }
  return lastRow[b.length] as number
}

function countMissingLetters(normalizedWord: string, normalizedCandidate: string): number {
  let missing = 0
  for (const letter of normalizedWord) if (!normalizedCandidate.includes(letter)) missing += 1
  return missing
}

/** Returns the candidate closest to `word`, or undefined if none is close. */
export function closestMatch(word: string, candidates: readonly string[]): string | undefined {
  const normalizedWord = normalize(word)
  if (normalizedWord === '' || normalizedWord.length > MAX_WORD_LENGTH) return undefined
  let best: { readonly candidate: string; readonly distance: number } | undefined
  for (const candidate of candidates) {
    const normalizedCandidate = normalize(candidate)
    if (normalizedCandidate.length > MAX_WORD_LENGTH) continue
    const isPrefixMatch =
      normalizedWord.length >= 3 &&
      (normalizedCandidate.startsWith(normalizedWord) || normalizedWord.startsWith(normalizedCandidate))
    const maxDistance = Math.max(1, Math.floor(Math.max(normalizedWord.length, normalizedCandidate.length) / 3))
    // Fast path: skip candidates that lack too many of the word's letters. Each missing letter costs at least one edit.
    if (!isPrefixMatch && countMissingLetters(normalizedWord, normalizedCandidate) > maxDistance) continue
    const distance = editDistance(normalizedWord, normalizedCandidate)
    const isClose = distance <= maxDistance
    // Reject a candidate if every letter has to be edited. Otherwise any two one-letter names would be considered
    // similar, since they are only one edit apart.
    const hasOverlap = distance < Math.max(normalizedWord.length, normalizedCandidate.length)
    if ((!isClose && !isPrefixMatch) || !hasOverlap) continue
    const weight = isPrefixMatch ? Math.min(distance, 1) : distance
    if (best === undefined || weight < best.distance) best = { candidate, distance: weight }
  }
  return best?.candidate
}

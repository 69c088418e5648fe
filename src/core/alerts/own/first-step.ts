/** Removes the advice of an alert from a text that includes it. */
export function withoutFirstStep(sentence: string, firstStep: string): string {
  return sentence.replace(` ${firstStep}`, '')
}

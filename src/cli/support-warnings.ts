/** Warns that a support file holds free text. `what` names that text, such as `3 journals`. */
export function formatTextWarning(what: string): string {
  return `It also holds ${what}, in which only known names and addresses are replaced. Read them before you post the file.`
}

export function describeSentences(hasSentences: boolean): string {
  return hasSentences
    ? formatTextWarning('sentences')
    : 'Sentences, such as messages and errors, are left out; --sentences adds them.'
}

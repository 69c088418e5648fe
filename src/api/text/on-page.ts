/** Messages and `status` send their reader to the web UI. On the page, the reader is already there. */
export function rewordForPage(text: string): string {
  return text.replaceAll(' in the watchdog’s web UI.', '.').replaceAll('in the watchdog’s web UI', 'here')
}

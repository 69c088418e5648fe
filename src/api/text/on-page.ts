/** Messages and `status` send their reader to the web UI. On the page, the reader is already there. */
export const rewordForPage = (text: string) => text.replaceAll('in the watchdog’s web UI', 'here')

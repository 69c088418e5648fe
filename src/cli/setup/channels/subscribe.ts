import type { Dialogue } from '../dialogue.ts'

const CHOICES = [
  { value: 'android', label: 'Show a QR code for Android' },
  { value: 'iphone', label: 'Show a QR code for an iPhone' },
  { value: 'done', label: 'I have subscribed', hint: 'a test ring follows' },
] as const

/** Shows a new ntfy topic, and waits until the owner has subscribed. A ring that came earlier would not sound. */
export async function helpSubscribe(dialogue: Dialogue, server: string, topic: string): Promise<void> {
  dialogue.print(
    'plain',
    'All messages will go to a new topic. Subscribe to it on every phone, and keep it to yourself:',
  )
  dialogue.print('copy', `${server.replace(/\/$/, '')}/${topic}`)
  let choice = await dialogue.select('How do you want to subscribe?', CHOICES)
  while (choice !== 'done') {
    // The app for the iPhone opens no links, and its form takes only the bare name of a topic.
    const link = choice === 'android' ? toAndroidLink(server, topic) : undefined
    dialogue.print('qr-code', link ?? topic)
    await dialogue.text(
      link === undefined
        ? 'Scan it, copy the text, and paste it under + in ntfy. Then press Enter'
        : 'Scan it, and open the link with ntfy. Then press Enter',
    )
    choice = await dialogue.select('Another phone?', CHOICES, { initialValue: 'done' })
  }
}

/**
 * Returns the link that subscribes the app for Android (DetailActivity.kt in ntfy-android), or undefined for a server
 * under a path, which such a link cannot name.
 */
export function toAndroidLink(server: string, topic: string): string | undefined {
  const { protocol, host, pathname } = new URL(server)
  if (pathname !== '/') return undefined
  return `ntfy://${host}/${topic}${protocol === 'http:' ? '?secure=false' : ''}`
}

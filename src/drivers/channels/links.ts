import type { Message, MessageAlert } from '../../ports/notifier.ts'
import { alertLines } from './format.ts'

const MAX_URL_LENGTH = 400

/** Returns the alert's URLs that can be shown as links, each with a label. */
export function alertLinks(alert: MessageAlert): { readonly label: string; readonly address: string }[] {
  const found = [
    { word: 'Open', address: safeWebUrl(alert.pageUrl) },
    { word: 'Runbook', address: safeWebUrl(alert.runbookUrl) },
    { word: 'Source', address: safeWebUrl(alert.link) },
  ]
  return found.flatMap(({ word: label, address }) => (address === undefined ? [] : [{ label, address }]))
}

/**
 * Returns the text lines of an alert, leaving out the URLs that are shown as links. A value that is not a web URL stays
 * in the text.
 */
export function linesWithoutLinks(alert: MessageAlert, message: Message): string[] {
  const { pageUrl, runbookUrl, link, ...rest } = alert
  const nonLinkFields = {
    ...(pageUrl === undefined || safeWebUrl(pageUrl) !== undefined ? {} : { pageUrl }),
    ...(runbookUrl === undefined || safeWebUrl(runbookUrl) !== undefined ? {} : { runbookUrl }),
    ...(link === undefined || safeWebUrl(link) !== undefined ? {} : { link }),
  }
  return alertLines({ ...rest, ...nonLinkFields }, message)
}

/**
 * Encodes a web URL so that it is safe in any markup. Returns undefined if the URL is invalid, is too long or contains
 * credentials. Credentials could disguise the real host, as in `https://bank@elsewhere`.
 */
export function safeWebUrl(text: string | undefined): string | undefined {
  const url = URL.parse(text ?? '')
  if (url === null || !/^https?:$/.test(url.protocol) || url.username !== '' || url.password !== '') return undefined
  const address = url.href.replace(/[^A-Za-z0-9\-._~:/?#@!$&+,;=%[\]]/g, percentEncode)
  return address.length <= MAX_URL_LENGTH ? address : undefined
}

/** Percent-encodes one character. A serialized URL contains only ASCII, so one byte is enough. */
function percentEncode(character: string): string {
  return `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
}

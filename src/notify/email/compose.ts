import { createHash } from 'node:crypto'
import MailComposer from 'nodemailer/lib/mail-composer'
import type { Message, MessageAlert } from '../../ports/notifier.ts'
import { linesWithoutLinks, links } from '../links.ts'
import { COLOURS, cutBytes, mark, oneLine, plainText, titleLine } from '../wording.ts'
import type { EmailSettings } from './driver.ts'

/** Longer subjects are cut by mail programs anyway. */
const MAX_SUBJECT = 180
/** Of the plain form, which is what is tried where the server said that a message is too large. */
const MAX_PLAIN_BYTES = 64 * 1024

/** The whole message, MIME and all, ready for DATA. `plain`: without the HTML, and cut where it is very long. */
export async function compose(
  message: Message,
  { from, to }: Pick<EmailSettings, 'from' | 'to'>,
  plain: boolean,
): Promise<Buffer> {
  const { messageId, threadId } = idsOf(message, from)
  const text = `${titleLine(message)}\n\n${plainText(message)}\n\n-- \n${oneLine(message.sender)}\n`
  const composer = new MailComposer({
    from: { name: oneLine(message.sender), address: from },
    to: [...to],
    subject: titleLine(message, MAX_SUBJECT),
    text: plain ? cutBytes(text, MAX_PLAIN_BYTES) : text,
    ...(plain ? {} : { html: htmlOf(message) }),
    messageId,
    inReplyTo: threadId,
    references: [threadId],
    date: new Date(message.createdMs),
    headers: headersOf(message),
    disableFileAccess: true,
    disableUrlAccess: true,
  })
  return new Promise((resolve, reject) => {
    composer.compile().build((error, bytes) => (error === null ? resolve(bytes) : reject(error)))
  })
}

function urgent({ kind, status, severity }: Message): boolean {
  return kind === 'alerts' && status === 'firing' && (severity === 'critical' || severity === 'emergency')
}

/** RFC 3834: nobody's absence note answers it. `Importance` is of RFC 2156; the others are for the rules of mail programs. */
function headersOf(message: Message): Record<string, string> {
  const { kind, status, severity } = message
  return {
    'Auto-Submitted': 'auto-generated',
    'X-Auto-Response-Suppress': 'All',
    ...(urgent(message) ? { Importance: 'high', 'X-Priority': '1 (Highest)' } : {}),
    'X-Watchdog-Kind': kind,
    'X-Watchdog-Status': status,
    'X-Watchdog-Severity': severity,
  }
}

const SAFE = /^[A-Za-z0-9-]{1,120}$/

export type Ids = {
  /** The same for every try of a message: whoever gets it twice can tell. */
  readonly messageId: string
  /**
   * The same for all messages of a thread. No message has it: which of them arrives first is not known, and mail
   * programs gather those that refer to the same one, whether they have it or not (RFC 5256, REFERENCES).
   */
  readonly threadId: string
}

/** Message-IDs (RFC 5322, 3.6.4) at the domain of the sender. */
export function idsOf({ key, thread }: Pick<Message, 'key' | 'thread'>, from: string): Ids {
  const domain = from.slice(from.lastIndexOf('@') + 1)
  return { messageId: `<${word(key)}@${domain}>`, threadId: `<thread-${word(thread)}@${domain}>` }
}

function word(text: string): string {
  return SAFE.test(text) ? text : createHash('sha256').update(text).digest('hex').slice(0, 32)
}

const FONT = 'font-family:system-ui,-apple-system,Segoe UI,Roboto,sans-serif;font-size:15px;line-height:1.45'
const QUIET = 'margin:6px 0 0;font-size:12px;opacity:.75'

/**
 * The message as HTML with inline styles. Neither text nor background has a colour of its own, so that it can be read
 * in dark mode; only a bar beside each alert shows its severity. Nothing is loaded from anywhere.
 */
function htmlOf(message: Message): string {
  const late = message.late === undefined ? '' : `<p style="margin:0 0 12px"><em>${escaped(message.late)}</em></p>`
  return [
    '<!doctype html><html><head><meta charset="utf-8"><meta name="color-scheme" content="light dark">',
    `<meta name="supported-color-schemes" content="light dark"><title>${escaped(titleLine(message))}</title></head>`,
    `<body style="margin:0;padding:12px;${FONT}">`,
    `<h1 style="margin:0 0 12px;font-size:18px">${escaped(titleLine(message))}</h1>`,
    late,
    ...message.alerts.map((alert) => alertHtml(alert, message)),
    `<p style="${QUIET}">${escaped(message.sender)}</p></body></html>`,
  ].join('\n')
}

function alertHtml(alert: MessageAlert, message: Message): string {
  const colour = COLOURS[alert.status === 'resolved' ? 'resolved' : alert.severity]
  const labels = Object.entries(alert.labels).map(([name, value]) => `${name}=${value}`)
  return [
    `<div style="margin:0 0 12px;padding:2px 0 2px 12px;border-left:4px solid #${colour.toString(16).padStart(6, '0')}">`,
    `<p style="margin:0;font-weight:600">${escaped(`${mark(alert)} ${alert.summary}`)}</p>`,
    ...linesWithoutLinks(alert, message).map((line) => `<p style="margin:4px 0 0">${escaped(line)}</p>`),
    ...links(alert).map(({ word, address }) => {
      const url = escaped(address)
      return `<p style="margin:4px 0 0">${word}: <a href="${url}">${url}</a></p>`
    }),
    ...(labels.length === 0 ? [] : [`<p style="${QUIET}">${labels.map(escaped).join('<br>')}</p>`]),
    '</div>',
  ].join('\n')
}

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
}

/** Text from outside as one line of text, whatever it holds. */
function escaped(text: string): string {
  return oneLine(text).replace(/[&<>"']/g, (character) => ENTITIES[character] ?? '')
}

import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { parseMail } from '../../../../test/peers/mail.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import type { Message } from '../../../ports/notifier.ts'
import { buildMessageIds, composeMail } from './compose.ts'

const ADDRESSES = { from: 'watchdog@example.org', to: ['anna@example.org', 'ben@example.net'] }

async function mailOf(message: Message, plain = false) {
  return parseMail((await composeMail(message, ADDRESSES, plain)).toString('utf8'))
}

describe('the mail of a message', () => {
  it('the mail headers carry the sender, subject and severity', async () => {
    const mail = await mailOf(sampleMessage({ title: 'pve3 is down – größer' }))
    expect(mail.header('from')).toBe('watchdog <watchdog@example.org>')
    expect(mail.header('to')).toBe('anna@example.org, ben@example.net')
    expect(mail.header('subject')).toBe('🔥 CRITICAL pve3 is down – größer')
    expect(mail.header('date')).toBe('Sun, 01 Mar 2026 02:11:00 +0000')
    expect(mail.header('auto-submitted')).toBe('auto-generated')
    expect(mail.header('x-watchdog-status')).toBe('firing')
    expect(mail.header('x-watchdog-severity')).toBe('critical')
    expect(mail.header('mime-version')).toBe('1.0')
  })

  it('a mail is marked urgent only while a critical alert fires', async () => {
    for (const [own, urgent] of [
      [{ severity: 'critical' }, true],
      [{ severity: 'emergency' }, true],
      [{ severity: 'warning' }, false],
      [{ severity: 'critical', status: 'resolved' }, false],
      [{ severity: 'critical', kind: 'test' }, true],
      [{ severity: 'info', status: 'notice', kind: 'test' }, false],
    ] as const) {
      const names = (await mailOf(sampleMessage(own))).headers.map(([name]) => name)
      expect(['x-priority', 'importance'].every((name) => names.includes(name))).toBe(urgent)
    }
  })

  it('a mail has the same Message-ID on every attempt and refers to its thread', async () => {
    const [first, again] = [await mailOf(sampleMessage()), await mailOf(sampleMessage(), true)]
    expect(first.header('message-id')).toBe('<n42-mail@example.org>')
    expect(again.header('message-id')).toBe('<n42-mail@example.org>')
    const resolved = await mailOf(sampleMessage({ key: 'n43-mail', status: 'resolved' }))
    expect(resolved.header('message-id')).toBe('<n43-mail@example.org>')
    for (const mail of [first, resolved]) {
      expect(mail.header('references')).toBe('<thread-incident-7@example.org>')
      expect(mail.header('in-reply-to')).toBe('<thread-incident-7@example.org>')
    }
  })

  it('any key yields a valid Message-ID', () => {
    const { messageId, threadId } = buildMessageIds({ key: 'a b>\r\nX: y', thread: 'ü'.repeat(400) }, 'me@example.org')
    for (const id of [messageId, threadId]) expect(id).toMatch(/^<[\w-]{32,39}@example\.org>$/)
    expect(buildMessageIds({ key: 'a>b', thread: 't' }, 'me@e.org')).not.toEqual(
      buildMessageIds({ key: 'a<b', thread: 't' }, 'me@e.org'),
    )
  })
})

describe('the text and HTML parts', () => {
  it('the text and HTML parts have the same content', async () => {
    const late = 'delivered 3 h late: the channel did not answer'
    const mail = await mailOf(sampleMessage({ late }))
    expect(mail.parts.map(({ type }) => type)).toEqual(['text/plain', 'text/html'])
    for (const { text } of mail.parts) {
      for (const words of [
        late,
        '🔥 CRITICAL',
        'fired 2026-03-01 03:10',
        'No probe of pve3',
        'A power cycle has begun.',
        'https://example.org/runbook#host-down',
      ]) {
        expect(text).toContain(words)
      }
    }
    expect(mail.parts[1]?.text).toContain('<a href="https://example.org/runbook#host-down">')
  })

  it('the HTML sets no colours except for the severity bar', async () => {
    const alerts = [sampleAlert(), sampleAlert({ status: 'resolved', endsMs: Date.UTC(2026, 2, 1, 2, 25) })]
    const html = (await mailOf(sampleMessage({ alerts }))).parts[1]?.text ?? ''
    expect(html).toContain('border-left:4px solid #dc2626')
    expect(html).toContain('border-left:4px solid #16a34a')
    expect(html.replace(/border-left:[^"]*/g, '')).not.toMatch(/(?:[^-]|background-)color:|#[0-9a-f]{6}"|bgcolor/)
    expect(html).not.toMatch(/<(?:img|link|script|style)|url\(|src=/)
  })

  it('the plain form has only the text part, truncated if it is very long', async () => {
    const alerts = Array.from({ length: 2_000 }, (_, at) => sampleAlert({ incident: at, description: 'ß'.repeat(100) }))
    const plain = await mailOf(sampleMessage({ alerts }), true)
    expect(plain.parts.map(({ type }) => type)).toEqual(['text/plain'])
    expect(Buffer.byteLength(plain.parts[0].text.replaceAll('\r\n', '\n'))).toBeLessThanOrEqual(66_000)
    const whole = await mailOf(sampleMessage({ alerts }))
    expect(whole.parts[0]?.text.match(/No probe|ßßß/g)?.length).toBeGreaterThanOrEqual(2_000)
  })

  it('only web URLs become links in a mail', async () => {
    const alerts = [sampleAlert({ runbookUrl: 'javascript:alert(1)', link: 'https://h/?a="><script>' })]
    const html = (await mailOf(sampleMessage({ alerts }))).parts[1]?.text ?? ''
    expect(html).not.toContain('href="javascript')
    expect(html).not.toContain('<script')
  })
})

describe('untrusted text', () => {
  const EVIL = 'x\r\nBcc: victim@example.com\r\n\r\n<img src=x onerror=alert(1)>\u2028"\'&\u0000\ud800'

  it('untrusted text cannot add a header, a MIME part or markup', async () => {
    const alert = sampleAlert({
      summary: EVIL,
      description: EVIL,
      labels: { alertname: EVIL },
      runbookUrl: EVIL,
      link: EVIL,
    })
    const message = sampleMessage({ title: EVIL, sender: EVIL, late: EVIL, key: EVIL, thread: EVIL, alerts: [alert] })
    const [mail, calm] = [await mailOf(message), await mailOf(sampleMessage())]
    expect(mail.headers.map(([name]) => name)).toEqual(calm.headers.map(([name]) => name))
    expect(mail.header('subject')).toContain('Bcc: victim@example.com')
    expect(mail.parts.map(({ type }) => type)).toEqual(['text/plain', 'text/html'])
    expect(mail.parts[1]?.text).not.toContain('<img')
    expect(mail.parts[1]?.text).toContain('&lt;img')
  })

  it('arbitrary text leaves the structure of the mail intact', async () => {
    const names = (await mailOf(sampleMessage())).headers.map(([name]) => name)
    const text = fc.string({ unit: 'binary', maxLength: 300 })
    await fc.assert(
      fc.property(text, text, text, async (title, summary, value) => {
        const alerts = [sampleAlert({ summary, labels: { [title]: value } })]
        const mail = await mailOf(sampleMessage({ title, sender: value, alerts }))
        expect(mail.headers.map(([name]) => name)).toEqual(names)
        expect(mail.parts).toHaveLength(2)
        expect(mail.parts[1]?.text).not.toMatch(/<(?!\/?(?:!doctype|html|head|meta|title|body|h1|p|em|div|a|br)\b)/i)
      }),
      { numRuns: 100 },
    )
  })
})

import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { MARKUP_INJECTIONS } from '../../../../test/support/drivers/channels/markup.ts'
import {
  alertMarker,
  findAlertMarkers,
  numberedMessage,
} from '../../../../test/support/drivers/channels/numbered-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { parseHtml } from '../../../../test/support/emulators/channels/telegram-html.ts'
import { oneLine } from '../format.ts'
import { type Post, splitIntoTelegramPosts } from './layout.ts'

function shownBy({ text, parse_mode }: Post): string {
  if (parse_mode === undefined) return text
  const parsed = parseHtml(text)
  if (!parsed.ok) throw new Error(parsed.description)
  return parsed.text
}

describe('the posts of a message', () => {
  it('Telegram posts respect the limit, keep all alerts in order and are the same when resumed', async () => {
    await fc.assert(
      fc.property(numberedMessage, fc.boolean(), (message, plain) => {
        const parts = [...splitIntoTelegramPosts(0, message, plain)]
        let from = 0
        for (const [index, { alertCount, body }] of parts.entries()) {
          const shown = shownBy(body)
          expect(shown.length).toBeGreaterThan(0)
          expect(shown.length).toBeLessThanOrEqual(4096)
          expect(findAlertMarkers(shown)).toEqual(
            Array.from({ length: alertCount }, (_, nth) => alertMarker(from + nth)),
          )
          if (index > 0) expect([...splitIntoTelegramPosts(from, message, plain)]).toEqual(parts.slice(index))
          from += alertCount
        }
        expect(from).toBe(message.alerts.length)
      }),
      { numRuns: 60, endOnFailure: true },
    )
  })

  it('escapes do not count towards the length of a Telegram post', () => {
    const message = sampleMessage({ alerts: [sampleAlert({ description: '&'.repeat(5000) })] })
    const [post] = splitIntoTelegramPosts(0, message, false)
    expect(shownBy(post!.body).length).toBeGreaterThan(4000)
    expect(post!.body.text.length).toBeGreaterThan(15_000)
  })

  it('many long alerts take only a few Telegram posts', () => {
    const alert = sampleAlert({ description: '<&>'.repeat(10_000) })
    const posts = (count: number) => {
      return [
        ...splitIntoTelegramPosts(0, sampleMessage({ alerts: Array.from({ length: count }, () => alert) }), false),
      ].length
    }
    expect([1, 5, 10, 100, 1000].map(posts)).toEqual([1, 5, 5, 13, 125])
  })

  it.each(MARKUP_INJECTIONS)('Telegram posts show %j literally', (text) => {
    const alert = sampleAlert({ summary: `x ${text}`, description: text })
    const message = sampleMessage({ title: text, late: text, alerts: [alert] })
    for (const plain of [false, true]) {
      for (const { body } of splitIntoTelegramPosts(0, message, plain)) {
        const shown = shownBy(body)
        expect(shown.replaceAll('\u2060', '')).toContain(oneLine(text))
        expect(shown).not.toMatch(/(?<!\w)@[A-Za-z]/)
        if (!plain) {
          expect(parseHtml(body.text)).toMatchObject({ links: ['https://example.org/runbook#host-down'] })
          expect(body.text.replace(/<\/?b>|<a href="[^"<>]*">|<\/a>/g, '')).not.toMatch(/[<>]/)
        }
      }
    }
  })

  it('a link in a Telegram post is rendered as a link and cannot inject markup', () => {
    const runbookUrl = 'https://example.org/?a=1&b="><b>x</b>'
    const [post] = splitIntoTelegramPosts(0, sampleMessage({ alerts: [sampleAlert({ runbookUrl })] }), false)
    expect(parseHtml(post!.body.text)).toMatchObject({ links: ['https://example.org/?a=1&b=%22%3E%3Cb%3Ex%3C/b%3E'] })
    const [plain] = splitIntoTelegramPosts(0, sampleMessage({ alerts: [sampleAlert({ runbookUrl })] }), true)
    expect(plain!.body.text.split('\n').at(-1)).toBe('Runbook: https://example.org/?a=1&b=%22%3E%3Cb%3Ex%3C/b%3E')
  })
})

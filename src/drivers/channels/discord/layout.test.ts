import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { MARKUP_INJECTIONS } from '../../../../test/support/drivers/channels/markup.ts'
import {
  alertMarker,
  findAlertMarkers,
  numberedMessage,
} from '../../../../test/support/drivers/channels/numbered-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { findFormError } from '../../../lab/servers/channels/discord-validation.ts'
import { oneLine } from '../format.ts'
import { buildEmbed, embedLength, splitIntoPosts } from './layout.ts'

const MENTION = ['everyone', ...Array.from({ length: 9 }, (_, nth) => `role:12345678901234567${nth}`)]

/** Returns the unescaped markup that Discord would interpret. The watchdog itself uses only bold headings and links. */
function markupIn(text: string): string {
  return text.replace(/\\[^A-Za-z0-9\s]/g, '').replace(/[^*_~|`[\]<>@\\]|(?<!:)\/\/|:(?!\/\/)/gs, '')
}

function shownAs(text: string): string {
  return text.replace(/\\([^A-Za-z0-9\s])/g, '$1')
}

describe('the posts of a message', () => {
  it('Discord posts respect every limit, keep all alerts in order and are the same when resumed', async () => {
    await fc.assert(
      fc.property(numberedMessage, fc.boolean(), (message, isPlainText) => {
        const parts = [...splitIntoPosts(0, { message, isPlainText, mention: MENTION })]
        expect(parts.length).toBeGreaterThan(0)
        let from = 0
        for (const [index, { alertCount, body }] of parts.entries()) {
          expect(findFormError({ ...body, embeds: [...body.embeds] })).toBeUndefined()
          expect(body.content.trim() !== '' || body.embeds.length > 0).toBe(true)
          if (index > 0)
            expect([...splitIntoPosts(from, { message, isPlainText, mention: MENTION })]).toEqual(parts.slice(index))
          expect(findAlertMarkers(body)).toEqual(
            Array.from({ length: alertCount }, (_, nth) => alertMarker(from + nth)),
          )
          from += alertCount
        }
        expect(from).toBe(message.alerts.length)
      }),
      { numRuns: 60, endOnFailure: true },
    )
  })

  it('the weekly report is one Discord post that notifies nobody', () => {
    const layout = { message: sampleMessage({ kind: 'report' }), isPlainText: false, mention: MENTION }
    const posts = [...splitIntoPosts(0, layout)].map(({ body }) => body)
    expect(posts).toMatchObject([{ flags: 4096, allowed_mentions: { parse: [], roles: [] } }])
  })

  it.each([580, 1500, 5900])('labels and links never crowd out the text of an embed of %i characters', (max) => {
    const labels = Object.fromEntries(Array.from({ length: 40 }, (_, nth) => [`label${nth}`, '*'.repeat(2000)]))
    const runbookUrl = `https://example.org/${'x'.repeat(350)}`
    const alert = sampleAlert({ labels, runbookUrl, link: runbookUrl, description: 'd'.repeat(9000) })
    const embed = buildEmbed(alert, sampleMessage(), max)
    expect(embedLength(embed)).toBeLessThanOrEqual(max)
    expect(embedLength(embed)).toBeGreaterThan(max * 0.6)
    expect(embed.description.length).toBeGreaterThan(max / 5)
    expect(embed.fields.length).toBeGreaterThan(0)
  })

  it('many long alerts take only a few Discord posts', () => {
    const alert = sampleAlert({ description: '*'.repeat(10_000), labels: { host: 'x'.repeat(2000) } })
    const posts = (count: number, isPlainText: boolean) => {
      const message = sampleMessage({ alerts: Array.from({ length: count }, () => alert) })
      return [...splitIntoPosts(0, { message, isPlainText, mention: [] })].length
    }
    expect([1, 5, 10, 100, 1000].map((count) => posts(count, false))).toEqual([1, 5, 5, 10, 100])
    expect(posts(100, true)).toBeLessThanOrEqual(25)
  })

  it.each(MARKUP_INJECTIONS)('Discord posts show %j literally', (text) => {
    const alert = sampleAlert({ summary: `x ${text}`, description: text, labels: { [text]: text }, runbookUrl: text })
    const message = sampleMessage({ title: text, late: text, alerts: [alert] })
    for (const isPlainText of [false, true]) {
      const [post] = splitIntoPosts(0, { message, isPlainText, mention: [] })
      const { content = '', embeds = [] } = post?.body ?? {}
      const [head = '', ...lines] = content.split('\n')
      expect(markupIn(head)).toBe('****')
      const said = [
        ...lines,
        ...embeds.flatMap(({ title, description, fields }) => [
          title,
          ...description.split('\n'),
          ...fields.flatMap(({ name, value }) => [name, value]),
        ]),
      ]
      for (const line of said) {
        expect(markupIn(line)).toBe('')
        expect(line).not.toMatch(/^(?:-?#|[-+*] |>)/)
        expect(line).not.toMatch(/https?:\/\//)
      }
      const all = said.map(shownAs).join('\n')
      expect(all).toContain(oneLine(text))
    }
  })

  it('a link in a Discord post is rendered as a link and cannot inject markup', () => {
    const runbookUrl = 'https://example.org/a_b) [evil](https://evil.example/*'
    const message = sampleMessage({ alerts: [sampleAlert({ runbookUrl, link: 'https://example.org/g' })] })
    const [post] = splitIntoPosts(0, { message, isPlainText: false, mention: [] })
    expect(post?.body.embeds[0]?.description.split('\n').at(-1)).toBe(
      '[Runbook](https://example.org/a_b%29%20[evil]%28https://evil.example/%2A) · [Source](https://example.org/g)',
    )
  })
})

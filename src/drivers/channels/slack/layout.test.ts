import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { MARKUP_INJECTIONS } from '../../../../test/support/drivers/channels/markup.ts'
import { numberedMessage } from '../../../../test/support/drivers/channels/numbered-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { findSlackError } from '../../../../test/support/emulators/channels/slack-validation.ts'
import { oneLine } from '../format.ts'
import { splitIntoSlackPosts } from './layout.ts'

const MENTION = Array.from({ length: 10 }, (_, nth) => `group:S12345678901234567${nth}`)

describe('the posts of a message', () => {
  it('Slack posts respect every limit and are the same when resumed', async () => {
    await fc.assert(
      fc.property(numberedMessage, fc.boolean(), (message, isPlainText) => {
        const parts = [...splitIntoSlackPosts(0, { message, isPlainText, mention: MENTION })]
        let from = 0
        for (const [index, { alertCount, body }] of parts.entries()) {
          expect(findSlackError(body)).toBeUndefined()
          if (body.blocks === undefined) expect(body.text.length).toBeLessThanOrEqual(4000)
          if (index > 0)
            expect([...splitIntoSlackPosts(from, { message, isPlainText, mention: MENTION })]).toEqual(
              parts.slice(index),
            )
          from += alertCount
        }
        expect(from).toBe(message.alerts.length)
      }),
      { numRuns: 60, endOnFailure: true },
    )
  })

  it('many long alerts take only a few Slack posts', () => {
    const runbookUrl = `https://example.org/?${'a&'.repeat(150)}`
    const alert = sampleAlert({ description: '<&>'.repeat(10_000), runbookUrl, link: runbookUrl })
    for (const [count, max] of [
      [1, 1],
      [10, 6],
      [100, 30],
      [300, 90],
    ] as const) {
      const message = sampleMessage({ alerts: Array.from({ length: count }, () => alert) })
      const parts = [...splitIntoSlackPosts(0, { message, isPlainText: false, mention: [] })]
      for (const { body } of parts) expect(findSlackError(body)).toBeUndefined()
      expect(parts.length).toBeLessThanOrEqual(max)
    }
  })

  it('many short alerts do not exceed the block limit of a Slack post', () => {
    const alerts = Array.from({ length: 100 }, () => sampleAlert({ description: '', timeline: [] }))
    const message = sampleMessage({ alerts, late: 'late' })
    for (const { body } of splitIntoSlackPosts(0, { message, isPlainText: false, mention: MENTION })) {
      expect(findSlackError(body)).toBeUndefined()
      expect(body.blocks?.length).toBeGreaterThan(25)
    }
  })

  it.each(MARKUP_INJECTIONS)('Slack posts show %j literally', (text) => {
    const message = sampleMessage({
      title: text,
      late: text,
      alerts: [sampleAlert({ summary: `x ${text}`, description: text })],
    })
    for (const isPlainText of [false, true]) {
      for (const { body } of splitIntoSlackPosts(0, { message, isPlainText, mention: [] })) {
        expect(body.mrkdwn).toBe(false)
        const said = [body.text]
        for (const block of body.blocks ?? []) {
          // The only markup is the watchdog's own row of links.
          if (block.type === 'header' || block.type === 'section') {
            expect(block.text.type).toBe('plain_text')
            said.push(block.text.text)
          }
        }
        expect(said.join('')).not.toMatch(/[<>]|&(?!amp;|lt;|gt;)/)
        const shown = said.join('\n').replaceAll('&lt;', '<').replaceAll('&gt;', '>').replaceAll('&amp;', '&')
        expect(shown).toContain(oneLine(text))
      }
    }
  })
})

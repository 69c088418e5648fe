import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { hostileMessage, missingAlertIndexes } from '../../../test/support/drivers/channels/hostile-message.ts'
import { sampleAlert, sampleMessage } from '../../../test/support/drivers/channels/sample-message.ts'
import { composeReportMessage } from '../../core/alerts/delivery/compose.ts'
import { splitIntoTextParts, type TextLimits } from './text-parts.ts'

const characters: TextLimits = { maxTitleSize: 100, maxText: 1000, measure: (text) => text.length }
const bytes: TextLimits = {
  maxTitleSize: 250,
  maxText: 4096,
  measure: (text) => Buffer.byteLength(JSON.stringify(text)) - 2,
}

const many = (count: number, description = 'No probe has answered.') =>
  sampleMessage({
    title: `${count} alerts`,
    alerts: Array.from({ length: count }, (_, index) =>
      sampleAlert({ summary: `guest ${index} is down`, description }),
    ),
  })

describe('text parts', () => {
  it('a weekly report that is too long for a post ends after a whole line, and says where the rest is', () => {
    const lines = ['a', 'b', 'c', 'd'].map((letter) => `${letter.repeat(300)}.`)
    const message = composeReportMessage({ id: '1', title: 'Week 1', lines }, { sender: 'pi' }, 0)
    expect(splitIntoTextParts(message, characters).map(({ text }) => text)).toEqual([
      [...lines.slice(0, 3), 'For the rest, run `proxmox-watchdog report`.', '', '— pi'].join('\n'),
    ])
  })

  it('a message that fits is one post with its details and sender', () => {
    expect(splitIntoTextParts(sampleMessage({ late: 'delivered 3 h late' }), characters)).toMatchObject([
      {
        title: '🔥 CRITICAL pve3 is down',
        text: [
          'delivered 3 h late',
          '',
          'fired 2026-03-01 03:10',
          'No probe of pve3 has answered for 90 s.',
          '2026-03-01 03:10 A power cycle has begun.',
          'Runbook: https://example.org/runbook#host-down',
          '',
          '— watchdog',
        ].join('\n'),
        startIndex: 0,
        endIndex: 1,
      },
    ])
  })

  it('a post includes the summary if it differs from the title', () => {
    const [part] = splitIntoTextParts(sampleMessage({ title: 'trouble' }), characters)
    expect(part?.text).toContain('🔥 CRITICAL pve3 is down\nfired')
  })

  it('a post without alerts still names the sender', () => {
    expect(splitIntoTextParts(sampleMessage({ alerts: [], title: 'a test' }), characters)).toEqual([
      { title: '🔥 CRITICAL a test', text: '— watchdog', startIndex: 0, endIndex: 0, alerts: [] },
    ])
  })

  it('alerts are shortened rather than spread over many posts', () => {
    const long = 'x'.repeat(5000)
    expect(splitIntoTextParts(many(1, long), characters)).toHaveLength(1)
    expect(splitIntoTextParts(many(5, long), characters).length).toBeLessThanOrEqual(3)
    const parts = splitIntoTextParts(many(50, long), characters)
    expect(parts.length).toBeLessThanOrEqual(13)
    expect(parts[1]?.title).toMatch(/^🔥 CRITICAL 50 alerts \(\d+–\d+ of 50\)$/)
    expect(
      missingAlertIndexes(
        parts.map(({ text }) => text),
        many(50, long),
      ),
    ).toEqual([])
  })

  it('an alert is not split across posts', () => {
    const parts = splitIntoTextParts(many(12, ''), characters)
    expect(parts.length).toBeGreaterThan(1)
    expect(parts.flatMap(({ text }) => text.match(/Runbook: \S+/g) ?? [])).toHaveLength(12)
  })

  it.each([
    ['characters', characters],
    ['bytes', bytes],
  ])('posts respect the limits and keep all alerts in order, measured in %s', async (_, limits) => {
    await fc.assert(
      fc.property(hostileMessage, (message) => {
        const parts = splitIntoTextParts(message, limits)
        for (const { title, text } of parts) {
          expect(limits.measure(title)).toBeLessThanOrEqual(limits.maxTitleSize)
          expect(limits.measure(text)).toBeLessThanOrEqual(limits.maxText)
          expect(text.trim()).not.toBe('')
          expect(title).not.toMatch(/[\r\n]/)
          expect(title.isWellFormed() && text.isWellFormed()).toBe(true)
        }
        expect(
          missingAlertIndexes(
            parts.map(({ text }) => text),
            message,
          ),
        ).toEqual([])
        expect(parts.map(({ startIndex }) => startIndex)).toEqual([
          0,
          ...parts.slice(0, -1).map(({ endIndex }) => endIndex),
        ])
        expect(parts.at(-1)?.endIndex).toBe(message.alerts.length)
      }),
      { numRuns: 150 },
    )
  })

  it('splitting resumes where an earlier attempt ended', async () => {
    await fc.assert(
      fc.property(hostileMessage, (message) => {
        const [first, ...rest] = splitIntoTextParts(message, characters)
        if (first !== undefined && rest.length > 0)
          expect(splitIntoTextParts(message, characters, first.endIndex)).toEqual(rest)
      }),
      { numRuns: 100 },
    )
  })
})

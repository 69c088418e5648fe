import { describe, expect, it } from 'vitest'
import type { Event } from '../../api/events.ts'
import { SwitchProgress } from './progress.ts'

const subject = { target: 'pve1', host: 'pve1', outlets: [] }
const event = (code: string, over: Partial<Event> = {}): Event => ({
  at: '2025-03-01T12:00:00.000Z',
  code,
  severity: 'info',
  sentence: code,
  host: 'pve1',
  operation: 'plan-1',
  ...over,
})

function exitAfter(
  wanted: 'on' | 'off' | 'cycle' | 'verify',
  codes: readonly string[],
  operation: string | undefined = 'plan-1',
) {
  const progress = new SwitchProgress(subject, wanted, operation)
  for (const code of codes) progress.handleEvent(event(code))
  return progress.exit
}

describe('Progress', () => {
  it.each([
    ['cycle', ['cycle-planned', 'cycle-begun', 'outlets-off', 'outlets-turning-on', 'cycle-done'], 'ok'],
    ['cycle', ['cycle-planned', 'cycle-abandoned'], 'abandoned'],
    ['cycle', ['cycle-planned', 'cycle-begun', 'cycle-cut-short', 'switched-on'], 'cutShort'],
    ['cycle', ['cycle-planned', 'cycle-begun', 'cycle-cut-short', 'cycle-failed'], 'failed'],
    ['cycle', ['cycle-planned', 'cycle-failed', 'cycle-fallback', 'cycle-planned', 'cycle-done'], 'ok'],
    ['cycle', ['cycle-planned', 'cycle-begun', 'on-failed'], undefined],
    ['off', ['switched-off'], undefined],
    ['off', ['switched-off', 'outlets-off'], 'ok'],
    ['on', ['switched-on'], 'ok'],
    ['verify', ['cycle-planned', 'cycle-done'], undefined],
    ['verify', ['cycle-planned', 'cycle-done', 'mapping-verified'], 'ok'],
    ['verify', ['cycle-planned', 'cycle-done', 'mapping-unproven'], 'unproven'],
    ['verify', ['cycle-planned', 'mapping-suspect', 'cycle-cut-short', 'switched-on'], 'unproven'],
  ] as const)('a request for %s has the expected exit status after the events %j', (wanted, codes, exit) => {
    expect(exitAfter(wanted, codes)).toBe(exit)
  })

  it('Progress learns the ID of its operation from the event that announces it', () => {
    expect(exitAfter('cycle', ['cycle-planned', 'cycle-done'], undefined)).toBe('ok')
  })

  it('Progress ignores the events of other hosts and operations', () => {
    const progress = new SwitchProgress(subject, 'cycle', 'plan-1')
    expect(progress.handleEvent(event('cycle-done', { host: 'pve2', operation: 'plan-2' }))).toBe(false)
    expect(progress.handleEvent(event('storm', { host: undefined, operation: undefined }))).toBe(false)
    expect(progress.exit).toBeUndefined()
  })
})

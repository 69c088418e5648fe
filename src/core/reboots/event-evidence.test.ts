import { describe, expect, it } from 'vitest'
import { night } from '../../../test/sim/power/story.ts'
import type { Event } from '../state/types.ts'
import { classifyReboot } from './classify.ts'
import { extractEventEvidence, extractSharedCut } from './event-evidence.ts'
import { getRebootSeverity, isExpectedReboot } from './severity.ts'
import { REBOOT_CAUSES, type RebootCause } from './types.ts'

const MINUTE = 60_000
const DIED = 1_000 * MINUTE
const window = { fromMs: DIED, untilMs: DIED + 10 * MINUTE }
const event = (code: Event['code'], afterMs: number, about: Partial<Event> = {}): Event => ({
  code,
  severity: 'info',
  at: { wallMs: DIED + afterMs, bootId: 'boot', monoMs: 0 },
  sentence: `${code} of ${about.host}`,
  ...about,
})

describe('evidence from the event history', () => {
  it('a power cycle by the watchdog counts only for the same host and time window', () => {
    const cycle = event('cycle-begun', 4 * MINUTE, { host: 'pve1', operation: 'plan-7' })
    expect(extractEventEvidence('pve1', window, [cycle])).toEqual({
      ownCycle: { operation: 'plan-7', reason: 'cycle-begun of pve1' },
    })
    expect(extractEventEvidence('pve2', window, [cycle])).toEqual({})
    expect(extractEventEvidence('pve1', window, [event('cycle-begun', -10 * MINUTE, { host: 'pve1' })])).toEqual({})
    expect(extractEventEvidence('pve1', window, [event('cycle-begun', 20 * MINUTE, { host: 'pve1' })])).toEqual({})
    expect(extractEventEvidence('pve1', window, [event('cycle-would-begin', MINUTE, { host: 'pve1' })])).toEqual({})
  })

  it('the cut that a pair has shared explains only the reboot in its time window', () => {
    const explains = (minutes: number) => {
      const lastCut = { at: event('cycle-begun', minutes * MINUTE).at, operation: 'plan-7' }
      return extractSharedCut({ host: 'pve1', cycleTimes: [], lastCut }, window).ownCycle !== undefined
    }
    expect([-10, 4, 20].map(explains)).toEqual([false, true, false])
  })

  it('a manually switched outlet is found in the event history', () => {
    const off = event('person-switched-off', -MINUTE, { host: 'pve1', outlet: 'strip/1' })
    expect(extractEventEvidence('pve1', window, [off])).toEqual({ outletOff: 'person-switched-off of pve1' })
  })
})

describe('the severity of a reboot', () => {
  it('the severity of a reboot depends on its cause', () => {
    const causes = Object.keys(REBOOT_CAUSES) as RebootCause[]
    const of = (severity: string) => causes.filter((cause) => getRebootSeverity({ cause }) === severity)
    expect(of('info')).toEqual(['own-cycle', 'timer-test', 'clean-reboot', 'clean-shutdown', 'update'])
    expect(of('warning')).toEqual(['power-loss', 'hard-reset', 'cannot-tell'])
    expect(causes.filter((cause) => isExpectedReboot({ cause }))).toEqual(of('info'))
  })
})

it('a node without a journal has not rebooted unexpectedly if the power failure plan shut it down', () => {
  const site = night()
  site.world.mains(false)
  site.until(() => site.has('power-node-off', 'pve3'), 30 * 60)
  const nowMs = site.now().wallMs
  const causeOf = (node: string) => {
    const external = extractEventEvidence(node, { fromMs: nowMs - MINUTE, untilMs: nowMs + 10 * MINUTE }, site.events)
    return classifyReboot({ node, external }).cause
  }
  expect([causeOf('pve3'), causeOf('pve1')]).toEqual(['clean-shutdown', 'cannot-tell'])
})

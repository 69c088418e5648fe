import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { addMs, type Instant } from '../../time.ts'
import { computeFingerprint } from '../fingerprint.ts'
import {
  adjustRecordAfterResume,
  FIRST_HEARTBEAT_TIMEOUT_MS,
  heartbeatTimeoutMs,
  markMissingIfOverdue,
  msUntilHeartbeatTimeout,
  newSenderRecord,
  recordHeartbeat,
  resolveSenderAlerts,
  UNKNOWN_PERIOD_TIMEOUT_MS,
  withoutSubmittedUpdates,
} from './sender-tracking.ts'
import { buildSenderStatus } from './status.ts'
import type { ExpectedSender, ReceivedHeartbeat, SenderRecord } from './types.ts'

const START: Instant = { wallMs: 1.7e12, bootId: 'boot', monoMs: 5_000_000 }
const HEALTHY: ReceivedHeartbeat = { isHealthy: true, reasons: [] }
const MINUTE = 60_000
const past = (ms: number) => addMs(START, ms)

const SITE: ExpectedSender = { name: 'site' }

/** Simulates heartbeats at these milliseconds after the start, with a check every few seconds and one at the end. */
function run(
  expectation: ExpectedSender,
  beatsMs: readonly number[],
  endMs: number,
  from: SenderRecord = newSenderRecord(expectation.name, START),
  stepMs = 5_000,
): SenderRecord {
  let watched = from
  const beats = beatsMs.toSorted((a, b) => a - b)
  for (let ms = 0; ; ms = Math.min(ms + stepMs, endMs)) {
    while (beats[0] !== undefined && beats[0] <= ms) {
      watched = recordHeartbeat(expectation, watched, HEALTHY, past(beats.shift() ?? 0))
    }
    watched = markMissingIfOverdue(expectation, watched, START, past(ms))
    if (ms >= endMs) return watched
  }
}

const every = (ms: number, count: number, fromMs = 0) =>
  Array.from({ length: count }, (_, index) => fromMs + index * ms)
const alertsOf = ({ owed }: SenderRecord) => owed.map(({ status, labels }) => `${status} ${labels.alertname}`)

describe('a sender whose heartbeats stop', () => {
  test('a sender is missing after three periods, and recovers with its next heartbeat', () => {
    const quiet = run(SITE, every(5 * MINUTE, 6), 25 * MINUTE + 3 * 5 * MINUTE)
    expect(alertsOf(quiet)).toEqual(['firing HeartbeatMissing'])
    expect(run(SITE, every(5 * MINUTE, 6), 25 * MINUTE + 3 * 5 * MINUTE - 5_000).owed).toEqual([])
    const alert = quiet.missing
    expect(alert).toMatchObject({
      source: 'deadman',
      severity: 'critical',
      startsMs: past(25 * MINUTE).wallMs,
      labels: { alertname: 'HeartbeatMissing', heartbeat: 'site', severity: 'critical' },
    })
    expect(alert?.fingerprint).toBe(computeFingerprint(alert?.labels ?? {}))
    expect(alert?.annotations.description).toBe(
      'No heartbeat from site for 15 min. A heartbeat is expected every 5 min. The sender is down or cannot reach this watchdog, and may be unable to send its own alerts.',
    )
    const back = recordHeartbeat(SITE, quiet, HEALTHY, past(50 * MINUTE))
    expect(back.missing).toBeUndefined()
    expect(back.owed.at(-1)).toEqual({ ...alert, status: 'resolved', endsMs: past(50 * MINUTE).wallMs })
  })

  test('a sender may be late by at least a minute and a half', () => {
    expect(alertsOf(run(SITE, every(30_000, 10), 4.5 * MINUTE + 115_000))).toEqual([])
    expect(alertsOf(run(SITE, every(30_000, 10), 4.5 * MINUTE + 120_000))).toEqual(['firing HeartbeatMissing'])
  })

  test('a missing sender is reported once, however long the outage lasts', () => {
    expect(alertsOf(run(SITE, every(MINUTE, 5), 6 * 60 * MINUTE))).toEqual(['firing HeartbeatMissing'])
  })

  test('a sender has a timeout of 15 minutes while its period is unknown', () => {
    expect(heartbeatTimeoutMs(SITE, run(SITE, [0, MINUTE], MINUTE))).toBe(UNKNOWN_PERIOD_TIMEOUT_MS)
    expect(alertsOf(run(SITE, [0, MINUTE], 16 * MINUTE - 5_000))).toEqual([])
    const quiet = run(SITE, [0, MINUTE], 16 * MINUTE)
    expect(alertsOf(quiet)).toEqual(['firing HeartbeatMissing'])
    expect(quiet.missing?.annotations.description).toContain('interval is not known yet')
  })

  test('a configured period and grace time override the learned ones', () => {
    expect(heartbeatTimeoutMs({ ...SITE, intervalMs: 10_000 }, run(SITE, [0], 0))).toBe(100_000)
    expect(heartbeatTimeoutMs({ ...SITE, intervalMs: MINUTE, graceMs: 5_000 }, run(SITE, [0], 0))).toBe(65_000)
    expect(heartbeatTimeoutMs({ ...SITE, graceMs: 0 }, run(SITE, every(MINUTE, 4), 3 * MINUTE))).toBe(MINUTE)
    expect(heartbeatTimeoutMs({ ...SITE, intervalMs: 3_600_000 }, newSenderRecord('site', START))).toBe(3 * 3_600_000)
  })
})

describe('a sender that never sent a heartbeat', () => {
  test('a sender without any heartbeat is reported after half an hour as possibly not configured', () => {
    expect(alertsOf(run(SITE, [], FIRST_HEARTBEAT_TIMEOUT_MS - 5_000))).toEqual([])
    const forgotten = run(SITE, [], FIRST_HEARTBEAT_TIMEOUT_MS)
    expect(forgotten.missing?.annotations).toEqual({
      summary: 'site has never sent a heartbeat',
      description:
        'The watchdog has been waiting 30 min for the first heartbeat from site. Check that the sender calls /heartbeats/site. The sender may not have been set up yet.',
    })
    const byAlert = { ...SITE, alertMatchers: ['alertname="Watchdog"', 'cluster="a"'] }
    expect(run(byAlert, [], FIRST_HEARTBEAT_TIMEOUT_MS).missing?.annotations.description).toContain(
      'Check that the alert matching alertname="Watchdog" and cluster="a" is routed to /hooks/alertmanager.',
    )
  })

  test('a sender that was never seen recovers with its first heartbeat', () => {
    expect(alertsOf(run(SITE, [40 * MINUTE], 40 * MINUTE))).toEqual([
      'firing HeartbeatMissing',
      'resolved HeartbeatMissing',
    ])
  })
})

describe('an unhealthy sender', () => {
  const ill = (...reasons: string[]): ReceivedHeartbeat => ({ isHealthy: false, reasons, sender: 'pve-watch-1' })

  test('an unhealthy sender is reported with its reasons, updated when they change, and resolved when it recovers', () => {
    let watched = recordHeartbeat(
      SITE,
      newSenderRecord('site', START),
      ill('The outbox is stuck.', 'A drill failed.'),
      past(0),
    )
    expect(watched.ill?.annotations).toEqual({
      summary: 'site reports that it is unhealthy',
      description: 'site (pve-watch-1) reports: The outbox is stuck. A drill failed.',
    })
    watched = recordHeartbeat(SITE, watched, ill('The outbox is stuck.'), past(MINUTE))
    expect(watched.owed).toHaveLength(2)
    expect(watched.ill?.startsMs).toBe(START.wallMs)
    watched = recordHeartbeat(SITE, watched, HEALTHY, past(2 * MINUTE))
    expect(alertsOf(watched)).toEqual(['firing HeartbeatIll', 'firing HeartbeatIll', 'resolved HeartbeatIll'])
    expect(watched.ill).toBeUndefined()
  })

  test('an unhealthy sender is not reported again just because a duration in its reasons grows', () => {
    const first = recordHeartbeat(SITE, newSenderRecord('site', START), ill('Nobody was reached for 11 min.'), past(0))
    expect(recordHeartbeat(SITE, first, ill('Nobody was reached for 12 min.'), past(MINUTE)).owed).toHaveLength(1)
  })

  test('an unhealthy sender is not reported again because the stored alert has another wording', () => {
    const first = recordHeartbeat(SITE, newSenderRecord('site', START), ill('A drill failed.'), past(0))
    const reworded = { ...first, ill: first.ill && { ...first.ill, annotations: { description: 'Other words.' } } }
    expect(recordHeartbeat(SITE, reworded, ill('A drill failed.'), past(MINUTE)).owed).toHaveLength(1)
  })

  test('an unhealthy sender can also go missing, and is still unhealthy when it returns', () => {
    let watched = recordHeartbeat(SITE, newSenderRecord('site', START), ill('x'), past(0))
    watched = markMissingIfOverdue(SITE, watched, START, past(UNKNOWN_PERIOD_TIMEOUT_MS))
    watched = recordHeartbeat(SITE, watched, ill('x'), past(UNKNOWN_PERIOD_TIMEOUT_MS + MINUTE))
    expect(alertsOf(watched)).toEqual(['firing HeartbeatIll', 'firing HeartbeatMissing', 'resolved HeartbeatMissing'])
    expect(watched.ill).toBeDefined()
  })

  test('the reasons of a sender are limited to single lines of bounded length', () => {
    const many = Array.from({ length: 500 }, (_, index) => `reason ${index}`)
    const watched = recordHeartbeat(
      SITE,
      newSenderRecord('site', START),
      { isHealthy: false, reasons: ['a\nb\u202e\u0000c', '💥'.repeat(10_000), ...many], sender: 'x\r\ny' },
      past(0),
    )
    const text = watched.ill?.annotations.description ?? ''
    expect(text).toMatch(/^site \(x y\) reports: a b c 💥/u)
    expect(text).toMatch(/reason 7 And 492 more\.$/)
    expect(text.isWellFormed()).toBe(true)
    expect(text.length).toBeLessThan(1_000)
    const none = recordHeartbeat(SITE, newSenderRecord('site', START), { isHealthy: false, reasons: [' \n'] }, past(0))
    expect(none.ill?.annotations.description).toBe('site reports: No reason was given.')
  })
})

describe('downtime of the watchdog', () => {
  const usual = run(SITE, every(MINUTE, 10), 9 * MINUTE)

  test('after downtime of the watchdog, each sender gets one more period, and at least two minutes', () => {
    const back = addMs(past(9 * MINUTE), 3_600_000)
    const watched = adjustRecordAfterResume(usual, back)
    expect(msUntilHeartbeatTimeout(SITE, watched, back, back)).toBe(120_000)
    expect(markMissingIfOverdue(SITE, watched, back, addMs(back, 119_999)).missing).toBeUndefined()
    expect(markMissingIfOverdue(SITE, watched, back, addMs(back, 120_000)).missing).toBeDefined()
  })

  test("the watchdog's own downtime is not learned as an interval", () => {
    const back = addMs(past(9 * MINUTE), 3_600_000)
    const watched = recordHeartbeat(SITE, adjustRecordAfterResume(usual, back), HEALTHY, addMs(back, 1_000))
    expect(watched.intervalsMs).toEqual(usual.intervalsMs)
    expect(recordHeartbeat(SITE, watched, HEALTHY, addMs(back, 61_000)).intervalsMs.at(-1)).toBe(MINUTE)
  })

  test('a timeout still expires after the watchdog reboots with a wrong clock', () => {
    for (const wallMs of [0, START.wallMs + 9 * MINUTE, 4e12]) {
      const boot: Instant = { wallMs, bootId: 'next', monoMs: 1_000 }
      const watched = adjustRecordAfterResume(usual, boot)
      expect(msUntilHeartbeatTimeout(SITE, watched, boot, boot)).toBeGreaterThanOrEqual(120_000)
      expect(markMissingIfOverdue(SITE, watched, boot, addMs(boot, 3 * MINUTE)).missing).toBeDefined()
    }
  })

  test('firing alerts and the start of an expectation survive a restart', () => {
    const missing = run(SITE, [], FIRST_HEARTBEAT_TIMEOUT_MS)
    const boot: Instant = { wallMs: START.wallMs + 3_600_000, bootId: 'next', monoMs: 0 }
    expect(adjustRecordAfterResume(missing, boot)).toMatchObject({ missing: missing.missing, owed: missing.owed })
    expect(markMissingIfOverdue(SITE, adjustRecordAfterResume(missing, boot), boot, boot).owed).toHaveLength(1)
    const waiting = adjustRecordAfterResume(newSenderRecord('site', START), boot)
    expect(markMissingIfOverdue(SITE, waiting, boot, addMs(boot, UNKNOWN_PERIOD_TIMEOUT_MS)).missing).toBeDefined()
  })
})

describe('clocks', () => {
  test('a wall clock jump neither causes nor hides a missing heartbeat', () => {
    const usual = run(SITE, every(MINUTE, 10), 9 * MINUTE)
    for (const jumpMs of [-86_400_000, 86_400_000]) {
      const at = (ms: number): Instant => ({ ...past(ms), wallMs: past(ms).wallMs + jumpMs })
      expect(markMissingIfOverdue(SITE, usual, START, at(10 * MINUTE)).missing).toBeUndefined()
      const missing = markMissingIfOverdue(SITE, usual, START, at(12 * MINUTE)).missing
      expect(missing?.startsMs).toBe(at(9 * MINUTE).wallMs)
      const beat = recordHeartbeat(SITE, usual, HEALTHY, at(10 * MINUTE))
      expect(beat.intervalsMs.at(-1)).toBe(MINUTE)
    }
  })

  test('a delayed heartbeat does not move the time of the last heartbeat backwards', () => {
    const usual = run(SITE, every(MINUTE, 10), 9 * MINUTE)
    const watched = recordHeartbeat(SITE, usual, HEALTHY, past(2 * MINUTE))
    expect(watched.last).toEqual(usual.last)
    expect(watched.intervalsMs).toEqual(usual.intervalsMs)
  })
})

describe('a period that changes', () => {
  test('a change to a longer period causes only one alert', () => {
    const beats = [...every(MINUTE, 30), ...every(5 * MINUTE, 30, 34 * MINUTE)]
    expect(alertsOf(run(SITE, beats, 150 * MINUTE))).toEqual(['firing HeartbeatMissing', 'resolved HeartbeatMissing'])
  })

  test('a period is learned even if it exceeds the initial timeout', () => {
    const beats = every(4 * 60 * MINUTE, 12)
    expect(alertsOf(run(SITE, beats, 40 * 60 * MINUTE, undefined, 60_000)).length).toBeLessThanOrEqual(4)
    expect(alertsOf(run(SITE, beats, 44 * 60 * MINUTE + 12 * 60 * MINUTE, undefined, 60_000)).at(-1)).toBe(
      'firing HeartbeatMissing',
    )
  })
})

describe('stored records', () => {
  test('alerts resolve when a sender is no longer expected, and submitted updates leave the record', () => {
    let watched = recordHeartbeat(SITE, newSenderRecord('site', START), { isHealthy: false, reasons: [] }, past(0))
    watched = markMissingIfOverdue(SITE, watched, START, past(UNKNOWN_PERIOD_TIMEOUT_MS))
    const ended = resolveSenderAlerts(watched, past(UNKNOWN_PERIOD_TIMEOUT_MS).wallMs)
    expect(alertsOf(ended).slice(-2)).toEqual(['resolved HeartbeatMissing', 'resolved HeartbeatIll'])
    expect(withoutSubmittedUpdates(ended, new Set(ended.owed.slice(0, 3))).owed).toEqual(ended.owed.slice(3))
    expect(withoutSubmittedUpdates(ended, new Set())).toBe(ended)
  })

  test('the record of a sender survives a round trip through JSON', () => {
    const watched = run(SITE, every(MINUTE, 5), 60 * MINUTE)
    expect(JSON.parse(JSON.stringify(watched))).toEqual(watched)
  })

  test('the status of a sender is described in a sentence', () => {
    const at = past(10 * MINUTE)
    const sentence = (watched: SenderRecord, expectation = SITE) =>
      buildSenderStatus(expectation, watched, START, at).sentence
    expect(sentence(newSenderRecord('site', START))).toBe(
      'site has not sent a heartbeat yet. It will be reported as missing unless a heartbeat arrives within 20 min.',
    )
    const usual = run(SITE, every(MINUTE, 10), 9 * MINUTE)
    expect(sentence(usual)).toBe(
      'site is healthy; it sends a heartbeat every 1 min (learned). It will be reported as missing unless a heartbeat arrives within 2 min.',
    )
    expect(sentence(usual, { name: 'site', intervalMs: 120_000 })).toContain('every 2 min (configured)')
    expect(sentence(run(SITE, [0], 0))).toContain('the watchdog is still learning its heartbeat interval')
    expect(buildSenderStatus(SITE, usual, START, at)).toMatchObject({
      state: 'well',
      lastMs: past(9 * MINUTE).wallMs,
      periodMs: MINUTE,
      dueMs: past(12 * MINUTE).wallMs,
    })
    const missing = markMissingIfOverdue(SITE, usual, START, past(20 * MINUTE))
    expect(buildSenderStatus(SITE, missing, START, past(20 * MINUTE))).toMatchObject({
      state: 'missing',
      sentence: missing.missing?.annotations.description,
    })
    expect(buildSenderStatus(SITE, missing, START, at)).not.toHaveProperty('dueMs')
  })
})

describe('arbitrary sender behaviour', () => {
  const period = fc.integer({ min: 15, max: 800 }).map((seconds) => seconds * 1000)
  // A slot describes one heartbeat: its delay as a fraction of the period, its number of copies, and whether it is
  // lost.
  const slots = fc.array(
    fc.record({
      late: fc.double({ min: 0, max: 0.1, noNaN: true }),
      copies: fc.array(fc.integer({ min: 0, max: 4_000 }), { maxLength: 2 }),
      lost: fc.boolean(),
    }),
    { minLength: 8, maxLength: 40 },
  )
  /** The first few heartbeats arrive, and after that at most one in any four is lost. */
  function beatsOf(ms: number, course: typeof slots extends fc.Arbitrary<infer T> ? T : never): number[] {
    let lostAt = 0
    return course.flatMap(({ late, copies, lost }, index) => {
      if (lost && index - lostAt >= 4) {
        lostAt = index
        return []
      }
      const at = index * ms + late * ms
      return [at, ...copies.map((copy) => at + copy)]
    })
  }

  test('the timeout accounts for a last heartbeat that lengthens the learned period', () => {
    // The period is 43 s, with jitter and two losses. The last heartbeat, just after a check, raises it to 45.9 s.
    const beats = [0, 45_866, 86_000, 129_000, 215_000, 260_866, 301_000, 387_003]
    const living = run(SITE, beats, 387_003, undefined, 4_300)
    expect(living.last).toEqual(past(387_003))
    expect(heartbeatTimeoutMs(SITE, living)).toBe(3 * 45_866)
    expect(alertsOf(run(SITE, beats, 387_003 + 3 * 45_866 - 1, undefined, 4_300))).toEqual([])
    expect(alertsOf(run(SITE, beats, 387_003 + 3 * 45_866, undefined, 4_300))).toEqual(['firing HeartbeatMissing'])
  })

  test('a lost heartbeat, jitter and duplicates never cause an alert, but a real stop does so in time', async () => {
    await fc.assert(
      fc.property(period, slots, (ms, course) => {
        const beats = beatsOf(ms, course)
        const lastMs = Math.max(...beats)
        const stepMs = Math.max(1_000, Math.floor(ms / 10))
        const living = run(SITE, beats, lastMs, undefined, stepMs)
        expect(alertsOf(living)).toEqual([])
        const allowed = heartbeatTimeoutMs(SITE, { ...living, last: START })
        // The guarantee is three real periods, or one period and a minute and a half, plus jitter.
        expect(allowed).toBeLessThanOrEqual(Math.max(UNKNOWN_PERIOD_TIMEOUT_MS, 3 * 1.3 * ms, 1.3 * ms + 90_000))
        const dead = run(SITE, beats, lastMs + allowed + 2 * stepMs, undefined, stepMs)
        expect(alertsOf(dead)).toEqual(['firing HeartbeatMissing'])
      }),
      { numRuns: 300 },
    )
  })

  test('after three regular heartbeats, a stop is detected within about three periods', async () => {
    await fc.assert(
      fc.property(period, fc.integer({ min: 3, max: 30 }), (ms, count) => {
        const living = run(SITE, every(ms, count), ms * (count - 1), undefined, ms)
        const known = ms * (count - 1) >= 90_000
        expect(heartbeatTimeoutMs(SITE, living)).toBe(known ? Math.max(3 * ms, ms + 90_000) : UNKNOWN_PERIOD_TIMEOUT_MS)
      }),
    )
  })
})

import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { hasRebootedSince } from './boot-change.ts'

const MINUTE = 60_000

describe('reboot detection', () => {
  it('a reboot is detected by the boot ID, whatever the uptime', () => {
    expect(hasRebootedSince({ bootId: 'a', uptimeS: 500 }, { bootId: 'b', uptimeS: 515 }, 15_000)).toBe(true)
    expect(hasRebootedSince({ bootId: 'a', uptimeS: 500 }, { bootId: 'a', uptimeS: 3 }, 15_000)).toBe(false)
  })

  it('without a boot ID, a reboot is detected by a lower uptime', () => {
    expect(hasRebootedSince({ bootId: 'a', uptimeS: 500 }, { uptimeS: 40 }, 15_000)).toBe(true)
    expect(hasRebootedSince({ uptimeS: 500 }, { uptimeS: 495 }, 0)).toBe(false)
  })

  it('a reboot is detected if the uptime started after the last poll, even if it is now higher', () => {
    expect(hasRebootedSince({ uptimeS: 60 }, { uptimeS: 300 }, 20 * MINUTE)).toBe(true)
    expect(hasRebootedSince({ uptimeS: 60 }, { uptimeS: 1_260 }, 20 * MINUTE)).toBe(false)
  })

  it('a machine that was paused for a while does not count as rebooted', () => {
    expect(hasRebootedSince({ uptimeS: 5_000 }, { uptimeS: 5_010 }, 10 * MINUTE)).toBe(false)
  })

  it('a reboot is never detected on a running machine, and always on one that had been up for a minute or more', async () => {
    const jitter = fc.integer({ min: -3, max: 3 })
    await fc.assert(
      fc.property(fc.nat(1e7), fc.nat(1e6), jitter, (uptimeS, passedS, error) => {
        const now = { uptimeS: Math.max(0, uptimeS + passedS + error) }
        expect(hasRebootedSince({ uptimeS }, now, passedS * 1000)).toBe(false)
      }),
    )
    await fc.assert(
      fc.property(fc.integer({ min: 70, max: 1e7 }), fc.nat(1e6), fc.nat(1e6), (uptimeS, deadS, sinceS) => {
        expect(hasRebootedSince({ uptimeS }, { uptimeS: sinceS }, (deadS + sinceS) * 1000)).toBe(true)
      }),
    )
  })
})

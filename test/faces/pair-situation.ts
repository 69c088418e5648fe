import { failure } from '../../src/core/result.ts'
import { addMs, type Instant } from '../../src/core/time.ts'
import type { InstanceStatus, PairControl, PairStatus } from '../../src/ports/pair.ts'

const REFUSAL = 'wd2 does not lead. Ask wd1.'

/** Returns the pair status of wd2, which follows wd1 while wd3 is not responding. */
export function followerPair(now: Instant, more: Partial<PairStatus> = {}): PairControl {
  const hostVerdicts = { pve1: { verdict: 'up', answerMs: 0.4, loss: 0.05 } } as const
  const usual = { version: '1.0.0', problems: [], differences: [], lastSeenAt: now, hostVerdicts }
  const instances: InstanceStatus[] = [
    { ...usual, name: 'wd1', role: 'leader' },
    { ...usual, name: 'wd2', role: 'follower' },
    { ...usual, name: 'wd3', role: 'not-responding', lastSeenAt: addMs(now, -720_000), hostVerdicts: {} },
  ]
  const leader = { name: 'wd1', url: 'https://wd1.example.org', since: addMs(now, -76 * 3_600_000) }
  const degradation = 'wd3 is not responding.'
  return {
    getRefusalReason: () => REFUSAL,
    permit: async () => failure('not-leader', REFUSAL),
    status: () => ({ name: 'wd2', role: 'follower', leader, degradation, unreplicatedRowCount: 0, instances, ...more }),
  }
}

import { describe, expect, it } from 'vitest'
import { ago, NOON } from '../../../test/faces/clock.ts'
import { healthySiteState, hostNow, POLICY } from '../../../test/faces/situation.ts'
import { applyChanges } from '../../../test/support/core/apply-changes.ts'
import { decide } from '../decide.ts'
import { findReaddressedHosts } from './readdressed-hosts.ts'

const moved = {
  ...POLICY,
  hosts: POLICY.hosts.map((host) => (host.name === 'pve2' ? { ...host, address: '192.168.1.206' } : host)),
}

describe('hosts that a reload readdresses', () => {
  it('findReaddressedHosts returns hosts with a changed address or changed probes, but not new hosts', () => {
    const [first, ...others] = POLICY.hosts
    const fewer = { ...POLICY, hosts: [{ ...(first as (typeof POLICY.hosts)[0]), channels: [] }, ...others] }
    expect(findReaddressedHosts(POLICY, moved)).toEqual(['pve2'])
    expect(findReaddressedHosts(POLICY, fewer)).toEqual(['pve1'])
    expect(findReaddressedHosts({ ...POLICY, hosts: others }, POLICY)).toEqual([])
    expect(findReaddressedHosts(POLICY, POLICY)).toEqual([])
  })

  it('a readdressed host is not power-cycled because of failures at its old address', () => {
    const dead = {
      ...healthySiteState(),
      policy: moved,
      liveHosts: { ...healthySiteState().liveHosts, pve2: hostNow('pve2', 'down', 3) },
    }
    const decision = decide(dead, { kind: 'configured', policy: moved, readdressedHosts: ['pve2'] }, NOON)
    expect(decision.effects).toEqual([])
    const after = applyChanges(dead, decision.changes)
    expect(after.liveHosts.pve2).toBeUndefined()
    const round = [{ ...hostNow('pve2', 'down').latest.icmp, sentAt: ago(0), receivedAt: NOON, round: 121 }]
    const next = decide(after, { kind: 'round', round: 121, evidence: round as never }, NOON)
    expect(next.events.map(({ code }) => code)).not.toContain('cycle-planned')
  })
})

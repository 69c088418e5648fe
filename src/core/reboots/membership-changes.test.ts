import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { parseMembershipChanges } from './membership-changes.ts'

const said = (text: string, who = 'corosync[70]') => `Nov 20 18:58:44 pve1 ${who}:   ${text}`
const LEFT = said('[TOTEM ] A new membership (1.15) was formed. Members left: 2')
const FAILED = said('[TOTEM ] Failed to receive the leave message. failed: 2')
const JOINED = said('[TOTEM ] A new membership (1.19) was formed. Members joined: 2')

describe('a member that leaves', () => {
  it('a member left cleanly if no failure message follows by the next poll', () => {
    expect(parseMembershipChanges([LEFT], [])).toEqual({ departedNodeIds: [], joined: [], pending: [2] })
    expect(parseMembershipChanges([], [2])).toEqual({ departedNodeIds: [2], joined: [], pending: [] })
  })

  it('a member without a leave message died, however the lines are split between polls', () => {
    expect(parseMembershipChanges([LEFT, FAILED], [])).toEqual({ departedNodeIds: [], joined: [], pending: [] })
    expect(parseMembershipChanges([FAILED], [2])).toEqual({ departedNodeIds: [], joined: [], pending: [] })
  })

  it('a member that leaves and rejoins at once was only restarted', () => {
    expect(parseMembershipChanges([LEFT, JOINED], [])).toEqual({ departedNodeIds: [], joined: [2], pending: [] })
    expect(parseMembershipChanges([JOINED], [2])).toEqual({ departedNodeIds: [], joined: [2], pending: [] })
    const both = said('[TOTEM ] A new membership (1.19) was formed. Members joined: 3 left: 2 4')
    expect(parseMembershipChanges([both], [])).toEqual({ departedNodeIds: [], joined: [3], pending: [2, 4] })
  })

  it("only corosync's lines count as membership changes", () => {
    expect(
      parseMembershipChanges([said('[TOTEM ] A new membership (1.15) was formed. Members left: 2', 'app[1]')], []),
    ).toEqual({
      departedNodeIds: [],
      joined: [],
      pending: [],
    })
  })

  it('the recorded quorum loss shows a member that was cut off', () => {
    const recorded = new URL('../../../test/golden/reboots/recorded-quorum-loss-fence/prev.txt', import.meta.url)
    const lines = readFileSync(recorded, 'utf8').split('\n')
    expect(parseMembershipChanges(lines, [])).toMatchObject({ departedNodeIds: [], pending: [] })
  })
})

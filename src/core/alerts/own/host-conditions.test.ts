import { test } from 'vitest'
import { playExample } from '../../../../test/own-alerts/example.ts'
import type { Rig } from '../../../../test/own-alerts/rig.ts'

const labels = { host: 'pve2', cluster: 'home' }
const seenOnlyByPeers = (rig: Rig) => rig.host('pve2', { verdict: 'wedged', failures: 9, contradictedSince: rig.now })

test('the alert of a wedged host that only its peers see does not say that its kernel answers', () => {
  playExample({
    name: 'ProxmoxHostWedged',
    labels,
    begin: seenOnlyByPeers,
    why: 'It is not responding to probes, but the other nodes still see it as a member of the cluster',
    end: (rig) => rig.host('pve2', { verdict: 'down', contradictedSince: undefined }),
    over: 'pve2 is now down: its kernel has stopped responding too.',
  })
})

test('a host that was down and is still seen by its peers is not said to answer again', () => {
  playExample({
    name: 'ProxmoxHostDown',
    labels,
    begin: (rig) => rig.host('pve2', { verdict: 'down', failures: 3 }),
    why: 'The host is unreachable after 3 failed checks',
    end: seenOnlyByPeers,
    over: 'pve2 is now considered wedged: it is not responding to probes, but the other nodes still see it as a member of the cluster.',
  })
})

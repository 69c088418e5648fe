import { expect, test } from 'vitest'
import { healthySiteState, hostNow } from '../../../test/faces/situation.ts'
import { formatWords } from '../words.ts'
import { adviseOnGuards } from './remedies.ts'

const describeRemedy = (state, host, codes) => formatWords(adviseOnGuards(state, host, codes))

test.each([
  ['wedged', 'run `proxmox-watchdog outlets cycle pve2`.'],
  ['unmapped', 'use its reset or power button.'],
  ['mapping-suspect', 'use its reset or power button.'],
])('the advice for a wedged member of a cluster names the service first, and then the reset (%s)', (guard, reset) => {
  const refusals = [guard, 'peers-see-it'].map((code) => ({ code, sentence: '' }))
  const liveHosts = { pve2: { ...hostNow('pve2', 'wedged', 0), wedgedRounds: 3, refusals } }
  expect(describeRemedy({ ...healthySiteState(), liveHosts }, 'pve2', [guard])).toMatch(
    new RegExp(`\`systemctl start pveproxy\`. If you cannot, .*${reset}$`),
  )
})

test.each([
  [
    'drops the connection',
    'silence',
    /^pve2 is running.*the firewall\. If they are in order, check pveproxy at its console\.$/,
  ],
  ['refuses the connection', 'life', /systemctl start pveproxy/],
])('the firewall is suspected only if the watchdog’s own node does not reply (it %s)', (_, says, advice) => {
  const site = healthySiteState()
  const channels = [{ name: 'https:8006', proves: 'userland' }]
  const policy = { ...site.policy, hosts: site.policy.hosts.map((host) => ({ ...host, channels, runsHere: true })) }
  const pve2 = { ...hostNow('pve2', 'wedged', 0), wedgedRounds: 3, latest: { icmp: { says: 'life' }, web: { says } } }
  expect(describeRemedy({ ...site, policy, liveHosts: { pve2 } }, 'pve2', ['wedged', 'runs-here'])).toMatch(advice)
})

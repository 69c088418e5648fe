import { expect, test } from 'vitest'
import { healthySiteState, hostNow } from '../../../test/faces/situation.ts'
import { describeRemedy } from './remedies.ts'

test.each([
  ['wedged', 'run proxmox-watchdog outlets cycle pve2.'],
  ['unmapped', 'use its reset or power button.'],
  ['mapping-suspect', 'use its reset or power button.'],
])('the advice for a wedged member of a cluster names the service first, and then the reset (%s)', (guard, reset) => {
  const refusals = [guard, 'peers-see-it'].map((code) => ({ code, sentence: '' }))
  const liveHosts = { pve2: { ...hostNow('pve2', 'wedged', 0), wedgedRounds: 3, refusals } }
  expect(describeRemedy({ ...healthySiteState(), liveHosts }, 'pve2', [guard])).toMatch(
    new RegExp(`systemctl start pveproxy. If you cannot log in.*${reset}$`),
  )
})

import { expect, test } from 'vitest'
import { describeRisk } from '../../../../src/core/risk-catalog/risk.ts'
import { INSIDE, NAS, open } from '../guest-night.ts'

test('a single node on a plug, beside a NAS without one, is advised neither to get a plug nor to use HA', async () => {
  const nas = { name: 'nas', address: '192.0.2.20', cluster: 'storage', probes: ['icmp'] }
  const prepare = ({ surroundings }) => {
    const { configure } = surroundings
    surroundings.configure = (home) => ({ ...configure(home), hosts: [...configure(home).hosts, nas] })
  }
  const { site, wait } = await open({ ...INSIDE, ...NAS }, { prepare })
  await wait(5)
  const risks = site.watchdog.inProcess(() => site.watchdog.daemon.risks().map(describeRisk).join('\n'))
  expect(risks).toContain('If pve1 hangs, it cannot be power-cycled')
  expect(risks).not.toMatch(/No host has a power device|\bHA\b/)
})

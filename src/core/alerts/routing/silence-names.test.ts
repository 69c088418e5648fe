import { expect, test } from 'vitest'
import { nameSilence } from './silence-names.ts'

const clusters = [{ cluster: 'main', guests: [{ id: 'qemu/101', vmid: 101, name: 'postgres' }] }]

test.each([
  ['53/udp', 'port 53/udp'],
  ['8096', 'port 8096'],
  ['192.0.2.9:443', '192.0.2.9:443'],
])('the ignore rule for the application %s has a name after its alert has ended', (id, name) => {
  const matchers = ['alertname="PveApplicationDown"', 'cluster="main"', 'guest="qemu/101"', `application="${id}"`]
  expect(nameSilence({ matchers, isIgnoreRule: true }, { firing: [], clusters })).toBe(
    `PveApplicationDown for ${name} in postgres (101)`,
  )
})

test.each([
  [['cluster="main"', 'guest="qemu/101"', 'source="proxmox-watchdog"'], 'PveGuestDown for postgres (101)'],
  [['host="pve1"', 'source="proxmox-watchdog"'], 'PveGuestDown for host pve1'],
  [['host="pve1"'], 'alerts that match alertname="PveGuestDown" and severity="critical" and host="pve1"'],
])('a silence with %j is called "%s" after its alert has ended', (labels, name) => {
  const matchers = ['alertname="PveGuestDown"', 'severity="critical"', ...labels]
  expect(nameSilence({ matchers }, { firing: [], clusters })).toBe(name)
})

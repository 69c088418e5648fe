import dns from 'node:dns'
import { expect, onTestFinished, test } from 'vitest'
import { lookUpDriver, REGISTRIES } from '../../../../src/app/registry.ts'
import { plainText } from '../../../../src/drivers/channels/format.ts'
import { resolveName } from '../../../../src/io/dns/address-book.ts'
import { systemDns } from '../../../../src/io/dns/system.ts'
import { isAddressUp } from '../../../../src/lab/world/cluster/serving.ts'
import type { Notifier } from '../../../../src/ports/notifier.ts'
import { fakeSendFailure } from '../../../support/engine/alert-channel.ts'
import { deepTest } from '../../../support/sampling.ts'
import { THREE_NODES } from '../night.ts'
import { MINUTE_MS, Site } from '../site.ts'

/** The address of the guest `app` (102) on pve1. */
const NAME_SERVER = '192.0.2.102'

/** Opens a site whose name server is a guest. `ntfy` is addressed by name, and `siren` is a local channel. */
function open() {
  const channels = [
    { name: 'ntfy', type: 'ntfy', topic: 'lab' },
    { name: 'siren', type: 'command', command: ['/bin/true'] },
  ]
  const alerts = { drill: { every: '0s' }, receivers: [{ name: 'all', chain: ['ntfy'] }] }
  const site = new Site({ ...THREE_NODES, settings: { channels, alerts } }, 1)
  const { watchdog } = site
  const rig = { site, isServerDown: false, hasUpstream: true, ntfy: [] as string[], siren: [] as string[] }
  const isUp = () => !rig.isServerDown && site.atThisMoment(() => isAddressUp(site.cluster, NAME_SERVER))
  const failAfter = (ms: number, code: string) => site.sleep(ms).then(() => Promise.reject({ code }))
  watchdog.replace(dns, 'getServers', () => [NAME_SERVER])
  watchdog.replace(systemDns, 'servers', () => [NAME_SERVER])
  watchdog.replace(systemDns, 'query', async () => (isUp() ? ['127.0.0.1'] : failAfter(6_000, 'ETIMEOUT')))
  watchdog.replace(systemDns, 'lookup', async () =>
    isUp() && rig.hasUpstream ? ['203.0.113.5'] : failAfter(10_000, 'EAI_AGAIN'),
  )
  for (const { name, type } of channels) {
    const send: Notifier['send'] = async ({ message }) => {
      if (name === 'ntfy' && !(await resolveName('ntfy.sh')).ok) return fakeSendFailure('unreachable')
      rig[name as 'ntfy' | 'siren'].push(plainText(message))
      return { ok: true }
    }
    const notifier = { name, type, edits: false, send, close: async () => {} }
    watchdog.replace(lookUpDriver(REGISTRIES.channels, type), 'create', async () => notifier)
  }
  onTestFinished(() => {
    watchdog.close()
  })
  return rig
}

const firing = ({ watchdog }: Site) =>
  Object.values(watchdog.daemon?.state().alerts ?? {})
    .filter(({ name, state }) => state === 'firing' && /Dns|Uplink/.test(name))
    .map(({ name, fired, raised }) => `${name} ${fired?.labels.severity}: ${raised?.sentence}`)

test('when the name server’s node hangs, an unused channel gets the alerts, also from a restarted watchdog', async () => {
  const { site, ntfy } = open()
  await site.pass(2 * MINUTE_MS)
  site.kill(5_000)
  site.act({ kind: 'hang', host: 'pve1' })
  await site.pass(2 * MINUTE_MS)
  expect(ntfy[0]).toContain('It does not respond to ping.')
  expect(site.faults).toEqual([])
})

test('a silent name server that is not watched as an application gets a warning after six minutes', async () => {
  const rig = open()
  const { site } = rig
  await site.pass(2 * MINUTE_MS)
  rig.isServerDown = true
  await site.pass(6 * MINUTE_MS)
  expect(firing(site)).toEqual([])
  await site.pass(2 * MINUTE_MS)
  expect(site.watchdog.daemon?.state().alerts['WatchdogDnsFailing/']?.fired?.summary).toBe(
    'The name server app (192.0.2.102) is down',
  )
  expect(firing(site)).toEqual([
    'WatchdogDnsFailing warning: The name server 192.0.2.102, which is guest app (102) on pve1, is not responding. The watchdog uses the addresses that it remembers.',
  ])
  rig.isServerDown = false
  expect(await site.pass(3 * MINUTE_MS, () => firing(site).length === 0)).toBe(true)
})

deepTest('a channel without any address is blamed on the name server, not on the internet connection', async () => {
  const rig = open()
  rig.isServerDown = true
  await rig.site.pass(8 * MINUTE_MS)
  expect(firing(rig.site)).toEqual([
    expect.stringMatching(/^WatchdogDnsFailing critical: .* Messages for ntfy are queued/),
  ])
  expect(rig.siren.join()).toContain('192.0.2.102')
  rig.isServerDown = false
  expect(await rig.site.pass(10 * MINUTE_MS, () => rig.ntfy.length > 0)).toBe(true)
})

deepTest('a name server that has lost its upstream servers is not called down, and is reported late', async () => {
  const rig = open()
  await rig.site.pass(MINUTE_MS)
  rig.hasUpstream = false
  await rig.site.pass(4 * MINUTE_MS)
  expect(firing(rig.site)).toEqual([])
  await rig.site.pass(4 * MINUTE_MS)
  expect(firing(rig.site)).toEqual([expect.stringContaining('app (102) on pve1, responds, but cannot resolve any')])
})

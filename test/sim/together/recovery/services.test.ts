import { describe, expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { deepTest, sample } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { countRequests, MAX_LONE_NODE_COST_MS } from '../request-counts.ts'
import { isRing } from '../sites/arrivals.ts'
import type { SiteSpec } from '../sites/traits.ts'

const LONE: SiteSpec = { nodes: '1' }
const PVESTATD = 'pvestatd.service - PVE Status Daemon'
const withoutConsent = ({ recovery }) => delete recovery.startFailedServices
const withRetry = (configuration) => Object.assign(configuration, { nodes: { retryServices: true } })

async function open(spec: SiteSpec, edit = undefined) {
  const audience = new Audience()
  const prepare = ({ surroundings }) => {
    const { configure } = surroundings
    surroundings.configure = (home) => {
      const configuration = structuredClone(configure(home))
      edit?.(configuration)
      return configuration
    }
  }
  const { site, wait } = await openSite(spec, prepare, audience)
  await wait(2)
  const posts = () => audience.on('slack')
  return {
    site,
    wait,
    posts,
    act: (how, service) => expect(site.act({ kind: `service-${how}`, host: 'pve1', service })).toBe(true),
    log: (message, identifier = 'systemd') =>
      site.atThisMoment(() => appendJournal(site.world, site.cluster, site.cluster.nodes[0], identifier, message)),
    text: () =>
      posts()
        .map(({ text }) => text)
        .join('\n'),
    hasRung: () => posts().some(isRing),
    countStarts: () => site.diary.filter((line) => /SENT .*\/services\//.test(line)).length,
    alert: (service) => site.watchdog.daemon.state().alerts[`PveServiceDown/main/pve1/${service}`]?.state,
    order: (request) => site.ask('an order', (daemon) => daemon.order({ by: 'anna', reason: '', ...request })),
  }
}

describe.each(['1', '3'] as const)('a site of %s', (nodes) => {
  test.each(sample(['pvestatd', 'pvescheduler', 'qmeventd', 'pveproxy', 'pvedaemon', 'pve-cluster']))(
    'a failed %s is named with its command within three minutes, and is not started without consent',
    async (service) => {
      const night = await open({ nodes }, withoutConsent)
      night.act('stop', service)
      await night.wait(3)
      expect(night.text()).toContain(`systemctl start ${service}`)
      await night.wait(5)
      expect(night.text()).not.toMatch(/power and network|restart it by hand/)
      expect([night.alert(service), night.countStarts()]).toEqual(['firing', 0])
      night.act('start', service)
      await night.wait(3)
      expect(night.alert(service)).toBe('quiet')
    },
  )
})

deepTest.each([0, 1.5, 3])(
  'without journals, a failure after %s minutes is also reported within three',
  async (minutes) => {
    const night = await open(LONE, ({ proxmox }) => Object.assign(proxmox[0], { journals: false }))
    await night.wait(minutes)
    night.act('break', 'pvescheduler')
    await night.wait(3)
    expect(night.text()).toContain('systemctl start pvescheduler')
  },
)

deepTest.each([0, 1.5, 3])(
  'a service that is stopped after %s minutes for four is not reported because another one fails meanwhile',
  async (minutes) => {
    const night = await open(LONE)
    await night.wait(minutes + 2)
    night.act('shutdown', 'pvescheduler')
    night.act('stop', 'qmeventd')
    await night.wait(4)
    night.act('start', 'pvescheduler')
    await night.wait(5)
    expect(night.text()).not.toContain('pvescheduler')
  },
)

deepTest('a service that stays stopped is reported within twelve minutes, and its start within one', async () => {
  const night = await open(LONE)
  await night.wait(2)
  night.act('shutdown', 'pvescheduler')
  await night.wait(12)
  expect(night.alert('pvescheduler')).toBe('firing')
  await night.wait(1.5)
  night.act('start', 'pvescheduler')
  await night.wait(1)
  expect(night.alert('pvescheduler')).toBe('quiet')
})

deepTest(
  'a service that is started seconds before its alert is due is not reported, even without journals',
  async () => {
    const night = await open(LONE, ({ proxmox }) => Object.assign(proxmox[0], { journals: false }))
    night.act('shutdown', 'pvescheduler')
    while (night.alert('pvescheduler') !== 'pending') await night.wait(0.05)
    await night.wait(6.9)
    night.act('start', 'pvescheduler')
    await night.wait(3)
    expect(night.text()).not.toContain('pvescheduler')
  },
)

test('a dead pvedaemon gets no all-clear when its node falls silent', async () => {
  const night = await open({ ...LONE, outlets: 'none' })
  night.act('stop', 'pvedaemon')
  await night.wait(3)
  night.site.act({ kind: 'hang', host: 'pve1' })
  await night.wait(3)
  expect(night.alert('pvedaemon')).toBe('firing')
})

deepTest('a pvedaemon that is stopped during maintenance is not reported', async () => {
  const night = await open(LONE)
  void night.order({ order: 'maintenance', host: 'pve1', forMs: 3_600_000 })
  night.act('shutdown', 'pvedaemon')
  await night.wait(4)
  expect(night.alert('pvedaemon')).not.toBe('firing')
})

describe('a closed port 8006', () => {
  test('a closed port rings on a lone node, where only the watchdog’s own guest is known to run', async () => {
    const night = await open({ ...LONE, watchdog: 'guest' })
    night.act('stop', 'pveproxy')
    await night.wait(3)
    expect(night.hasRung()).toBe(true)
    expect(night.text()).not.toMatch(/dogbox.* may be down/)
  })

  test.each([
    ['its node has no retry', undefined],
    [
      'only another node has the retry',
      (configuration) => Object.assign(withRetry(configuration).nodes, { hosts: ['pve2'] }),
    ],
    [
      'another service fails its probe too, as without a system disk',
      // The lab closes all HTTP ports of a node together.
      (configuration) =>
        Object.assign(withRetry(configuration).hosts[0], { probes: ['icmp', 'https', { http: { port: 9100 } }] }),
    ],
  ])('a closed port rings at once and names pveproxy if %s', async (_, edit) => {
    const night = await open({}, edit)
    night.act('stop', 'pveproxy')
    await night.wait(2)
    expect(night.posts().find(isRing)?.text).toMatch(/^.*pveproxy/)
  })

  test('a closed port rings after three minutes if its node has the retry', async () => {
    const night = await open({}, withRetry)
    night.act('stop', 'pveproxy')
    expect(await night.wait(3, night.hasRung), night.text()).toBe(false)
    await night.wait(0.75)
    expect(night.posts().find(isRing)?.text).toMatch(/^.*pveproxy/)
  })

  deepTest('a port that its node reopens within three minutes does not ring', async () => {
    const night = await open(LONE, withRetry)
    night.act('stop', 'pveproxy')
    await night.wait(2.6)
    night.act('start', 'pveproxy')
    expect(await night.wait(4, night.hasRung), night.text()).toBe(false)
  })

  test.each([0, 15])(
    'a closed port gets no all-clear and no second ring after the watchdog was away for %s minutes',
    async (minutes) => {
      const night = await open({})
      night.act('stop', 'pveproxy')
      await night.wait(5)
      night.site.kill(minutes * MINUTE)
      await night.wait(minutes + 5)
      expect(night.text()).not.toMatch(/RESOLVED|New since/)
      expect(night.posts().filter(isRing)).toHaveLength(1)
    },
  )

  test('a hang after a closed port gets a new post, even if a power cycle follows', async () => {
    const night = await open({})
    night.act('stop', 'pveproxy')
    await night.wait(4)
    night.site.act({ kind: 'hang', host: 'pve1' })
    await night.wait(2.5)
    expect(night.text()).toContain('pve1 is down')
  })

  deepTest(
    'two wedged hosts without an outlet send the owner neither to onWedged nor to the power supply',
    async () => {
      const night = await open({ outlets: 'none' })
      for (const host of ['pve1', 'pve2']) night.site.act({ kind: 'wedge', host })
      await night.wait(5)
      expect(night.text()).toContain('check those services and what they share')
      expect(night.text()).not.toMatch(/onWedged|power supply|responded .* ago/)
    },
  )
})

describe('starting a failed service', () => {
  test.each(['pvestatd', 'pvescheduler', 'qmeventd'])(
    'a killed %s is started once, with only a silent notice',
    async (service) => {
      const night = await open(LONE)
      night.act('stop', service)
      await night.wait(10)
      expect([night.countStarts(), night.alert(service)]).toEqual([1, undefined])
      expect(night.text()).toContain(`${service} had failed on pve1, and the watchdog has started it`)
      expect(night.posts().map(({ message }) => message.isSilent)).toEqual([true])
    },
  )

  test('a service that stays failed is reported, and gets three starts even if the watchdog is killed', async () => {
    const night = await open(LONE)
    night.act('break', 'pvestatd')
    await night.wait(3)
    expect(night.text()).toContain('systemctl start pvestatd')
    await night.wait(3)
    expect(night.countStarts()).toBe(2)
    night.site.kill(0)
    await night.wait(30)
    expect(night.countStarts()).toBe(3)
    expect(night.text()).not.toContain('has started it')
  })

  test('a service that a person has stopped is reported after seven minutes, and is left alone', async () => {
    const night = await open(LONE)
    night.act('shutdown', 'pvescheduler')
    await night.wait(6.5)
    expect(night.alert('pvescheduler')).toBe('pending')
    await night.wait(6)
    expect([night.alert('pvescheduler'), night.countStarts()]).toEqual(['firing', 0])
  })

  test.each([
    ['corosync is stopped', (night) => night.act('shutdown', 'corosync')],
    [
      'a person has stopped it in Proxmox',
      ({ site }) =>
        site.atThisMoment(() =>
          addTask(site.world, site.cluster, { node: 'pve1', type: 'srvstop', id: 'pvestatd', forMs: 0 }),
        ),
    ],
    ['its node is in HA’s maintenance mode', ({ site }) => site.act({ kind: 'node-maintenance', host: 'pve1' })],
    ['its node is in maintenance', (night) => night.order({ order: 'maintenance', host: 'pve1', forMs: 3_600_000 })],
  ])('a failed pvestatd is not started if %s', async (_, change) => {
    const night = await open({})
    void change(night)
    await night.wait(1)
    night.act('stop', 'pvestatd')
    await night.wait(4)
    expect(night.countStarts()).toBe(0)
  })

  test('a service that systemctl stop had to kill stays off, even if the watchdog restarts', async () => {
    const night = await open(LONE)
    night.log(`Stopping ${PVESTATD}...`)
    night.act('stop', 'pvestatd')
    night.log(`Stopped ${PVESTATD}.`)
    await night.wait(3)
    night.site.kill(0)
    await night.wait(3)
    expect([night.alert('pvestatd'), night.countStarts()]).toEqual(['firing', 0])
    night.act('start', 'pvestatd')
    night.act('stop', 'pvestatd')
    await night.wait(2)
    expect(night.countStarts()).toBe(1)
  })

  test('a service that was killed in a stop is reported and stays off if the journal has lost those lines', async () => {
    const night = await open(LONE)
    night.site.cluster.nodes[0].health.stoppedServices.set('pvescheduler', 'crashed')
    await night.wait(8)
    expect([night.alert('pvescheduler'), night.countStarts()]).toEqual(['firing', 0])
    expect(night.text()).toContain('systemctl start pvescheduler')
  })

  test('a service that was killed in a stop stays off on Proxmox VE 7, whose journal names no unit there', async () => {
    const night = await open({ ...LONE, version: '7.4' })
    night.log('Stopping PVE Status Daemon...')
    night.act('stop', 'pvestatd')
    night.log('Stopped PVE Status Daemon.')
    await night.wait(3)
    expect([night.alert('pvestatd'), night.countStarts()]).toEqual(['firing', 0])
  })

  test('a crashed service is started if the owner has turned the journals off', async () => {
    const night = await open(LONE, ({ proxmox }) => Object.assign(proxmox[0], { journals: false }))
    night.act('stop', 'pvestatd')
    await night.wait(4)
    expect(night.countStarts()).toBe(1)
  })

  test('a crashed service is started if the token may not read the journal', async () => {
    const night = await open(LONE)
    const { api } = night.site
    const serve = api.serve.bind(api)
    api.serve = (node, request, response, ...rest) => {
      if (!request.url.includes('/journal')) return serve(node, request, response, ...rest)
      response.writeHead(403, 'Permission check failed (/nodes/pve1, Sys.Syslog)', {})
      response.end(Buffer.from('{"data":null}'))
    }
    await night.wait(1)
    night.act('stop', 'pvestatd')
    await night.wait(4)
    expect(night.countStarts()).toBe(1)
  })

  test.each(['Reloading.', 'Reloading...', `Reloading ${PVESTATD}...`])(
    'a service that fails during an upgrade by hand is reported, and started only afterwards: %s',
    async (line) => {
      const night = await open(LONE)
      night.log(line)
      night.act('stop', 'pvestatd')
      await night.wait(3)
      night.site.kill(0)
      await night.wait(1)
      night.log(line)
      await night.wait(4)
      expect([night.alert('pvestatd'), night.countStarts()]).toEqual(['firing', 0])
      await night.wait(3)
      expect(night.countStarts()).toBe(1)
    },
  )

  test('a service that fails while apt is unpacking its first packages is started only afterwards', async () => {
    const night = await open(LONE)
    night.log('apt is about to run dpkg', 'proxmox-watchdog-apt')
    night.act('stop', 'pvestatd')
    await night.wait(4)
    expect([night.alert('pvestatd'), night.countStarts()]).toEqual(['firing', 0])
    await night.wait(3)
    expect(night.countStarts()).toBe(1)
  })

  deepTest('a service that fails after an earlier clean stop is started', async () => {
    const night = await open(LONE)
    night.log(`Stopping ${PVESTATD}...`)
    night.log(`Stopped ${PVESTATD}.`)
    night.act('stop', 'pvestatd')
    await night.wait(2)
    expect(night.countStarts()).toBe(1)
  })

  test('corosync and the daemons of HA are never started', async () => {
    const night = await open(LONE)
    for (const service of ['corosync', 'pve-ha-lrm', 'pve-ha-crm']) night.act('stop', service)
    await night.wait(4)
    expect(night.countStarts()).toBe(0)
  })

  test('a service that a person stops after the last poll is left alone', async () => {
    const night = await open(LONE)
    void night.order({ order: 'pause', target: '*' })
    night.act('stop', 'pvestatd')
    await night.wait(3, () => night.alert('pvestatd') === 'pending')
    night.act('shutdown', 'pvestatd')
    void night.order({ order: 'resume', target: '*' })
    await night.wait(3)
    expect(night.site.diary.join('\n')).toContain('pvestatd was left alone')
    expect(night.countStarts()).toBe(0)
  })

  test('dry-run mode records the start once, and reports the failed service', async () => {
    const night = await open(LONE)
    night.site.watchdog.configuredMode = 'dry-run'
    night.site.kill(0)
    night.act('stop', 'pvestatd')
    await night.wait(5)
    expect(night.site.diary.filter((line) => line.includes('service-would-start'))).toHaveLength(1)
    expect([night.alert('pvestatd'), night.countStarts()]).toEqual(['firing', 0])
  })
})

test('a single node that carries the watchdog stays within its cost, and a failure that its journal loses is reported within six minutes', async () => {
  const night = await open({ ...LONE, watchdog: 'guest' }, withoutConsent)
  const counts = countRequests(night.site)
  await night.wait(10)
  expect(counts.costMs / 10).toBeLessThan(MAX_LONE_NODE_COST_MS)
  night.site.cluster.nodes[0].health.stoppedServices.set('pvescheduler', 'crashed')
  await night.wait(6)
  expect(night.text()).toContain('systemctl start pvescheduler')
})

import { Endpoint } from '../../../src/clients/proxmox/api/endpoint.ts'
import { getGuestSystem } from '../../../src/lab/world/cluster/guest-system.ts'
import { completeGuestStart } from '../../../src/lab/world/cluster/guests.ts'
import { appendJournal } from '../../../src/lab/world/cluster/journal.ts'
import type { Site } from '../../sim/together/site.ts'
import { findGuest, type Scene, type Script } from './scene.ts'

// These failures really happen in the lab, because their advice depends on what the check finds.

const guest = 'minecraft'
const host = 'pve1'
const JELLYFIN = { port: 8096 }
const GITEA = { port: 3000 }

/** Returns a script for minecraft (103) with an agent and these applications, which ring. */
function withApplications(applications: object[], settings: object, play: Script['play'], fields = {}): Script {
  return {
    sections: { applications: { guests: [{ vmid: 103, checks: applications, ...settings }] } },
    prepare: (site) =>
      Object.assign(findGuest(site, guest), {
        ...{ agent: true, addresses: ['192.0.2.203'] },
        applications: applications.map(({ port }) => ({ port })),
        ...fields,
      }),
    play,
  }
}

/** Returns a script for minecraft (103) with an agent, "Start at boot" and these settings under `guests`. */
function withGuest(guests: object, play: Script['play'], fields = {}): Script {
  const prepare = (site) => Object.assign(findGuest(site, guest), { agent: true, onboot: true }, fields)
  return { sections: { guests }, prepare, play }
}

function killForMemory({ site, act }: Scene, cgroup: string): void {
  const { world, cluster } = site
  const line = `oom-kill:constraint=CONSTRAINT_MEMCG,oom_memcg=${cgroup},task_memcg=/lxc/103/ns/init.scope,task=systemd`
  site.atThisMoment(() => appendJournal(world, cluster, cluster.nodes[0], 'kernel', line))
  act('guest-stop', { guest })
}

/** The journal shows a kill before the slow polls of these sites show the stop, so there are two posts. */
async function readKill({ read }: Scene, name: string): Promise<void> {
  await read(name)
  await read(name)
}

/** Changes the first disk of the ZFS pool, which the lab can only do together with other faults of that disk. */
function changePoolMember(site: Site, fields: string): void {
  const callText = site.watchdog.replace(Endpoint.prototype, 'callText', async function (...request) {
    const reply = await callText.apply(this, request)
    if (!reply.ok) return reply
    const text = reply.value.text.replace('-part1","state":"ONLINE","read":0', `-part1",${fields}`)
    return { ...reply, value: { ...reply.value, text } }
  })
}

function failEveryStart(site: Site): void {
  const failing = findGuest(site, guest)
  site.onChange(() => {
    if (failing.startsAtMs !== undefined)
      completeGuestStart(site.world, site.cluster, failing, 'start failed: QEMU exited with code 1')
  })
}

const AS_CONTAINER = { type: 'lxc', id: 'lxc/103', agent: false }

export const STORIES: readonly Script[] = [
  withApplications([JELLYFIN], {}, async ({ act, read, phone }) => {
    act('application-die', { guest, survivesRestart: true })
    await read('An application is down')
    phone.press('Restart guest')
    await read('The restart of an application has not helped')
  }),
  withApplications(
    [JELLYFIN],
    {},
    async ({ act, wait, skip, read, phone }) => {
      act('application-die', { guest, survivesRestart: true })
      await wait(10, () => phone.buttons.length > 0)
      await wait(0.1)
      skip()
      phone.press('Restart guest')
      await read('The restart of a container has not helped its application')
    },
    AS_CONTAINER,
  ),
  withApplications([JELLYFIN], { restart: true }, async ({ act, read }) => {
    act('application-die', { guest })
    await read('A restart is announced')
  }),
  withApplications([JELLYFIN], { restart: true }, async ({ act, read }) => {
    act('guest-lock', { guest, lock: 'snapshot' })
    act('application-die', { guest })
    await read('A lock keeps an application from its restart')
  }),
  withApplications([JELLYFIN], { restart: true }, async ({ site, act, read }) => {
    void site.ask('a pause', (daemon) =>
      daemon.order({ order: 'pause', target: '*', by: 'anna', reason: 'work', forMs: 3_600_000 }),
    )
    act('application-die', { guest })
    await read('A pause withholds the restart of an application')
  }),
  withApplications([JELLYFIN, GITEA], {}, async ({ act, read }) => {
    act('application-die', { guest, ...JELLYFIN })
    act('application-die', { guest, ...GITEA })
    await read('Two applications are down')
  }),
  {
    ...withApplications([JELLYFIN, GITEA], {}, async ({ act, wait, skip, read }) => {
      // An application that was found is watched only after an hour.
      await wait(63)
      skip()
      act('application-die', { guest, ...JELLYFIN })
      act('application-die', { guest, ...GITEA })
      await read('One application rings, and one only warns')
    }),
    sections: { applications: { discover: true, guests: [{ vmid: 103, checks: [JELLYFIN] }] } },
  },
  withGuest({}, async ({ site, act, wait, read, phone }) => {
    act('guest-hang', { guest })
    await read('A VM hangs')
    const system = getGuestSystem(findGuest(site, guest))
    const { bootCount } = system
    phone.press('Reset VM')
    await wait(1, () => system.bootCount > bootCount)
    act('guest-hang', { guest })
    await read('The reset of a hung VM has not helped')
  }),
  withGuest({ recover: true }, async ({ act, read }) => {
    act('guest-lock', { guest, lock: 'snapshot' })
    act('guest-hang', { guest })
    await read('A lock keeps a hung VM from its reset', 120)
  }),
  withGuest({}, async ({ act, read }) => {
    act('guest-freeze', { guest, state: 'io-error' })
    await read('A VM is frozen by an I/O error')
  }),
  withGuest({}, async ({ act, read }) => {
    act('guest-freeze', { guest, state: 'paused' })
    await read('A VM is paused without a task')
  }),
  withGuest({}, async ({ act, read }) => {
    act('guest-freeze', { guest, state: 'guest-panicked' })
    await read('The kernel of a VM has panicked')
  }),
  withGuest({}, async ({ site, read }) => {
    site.change('minecraft falls asleep', () => (getGuestSystem(findGuest(site, guest)).haltReason = 'suspended'))
    await read('A VM has gone to sleep')
  }),
  withGuest({ restart: true }, async ({ site, act, read }) => {
    failEveryStart(site)
    act('guest-oom', { guest })
    await read('A killed VM is going to be started')
    await read('The start of a killed VM has failed')
  }),
  withGuest({}, async ({ site, act, wait, read }) => {
    failEveryStart(site)
    act('guest-stop', { guest })
    await wait(1)
    act('guest-start', { guest })
    await read('The start of a VM by its owner has failed')
  }),
  withGuest({}, async ({ site, act, wait, skip, read }) => {
    failEveryStart(site)
    act('reboot', { host })
    await wait(2)
    skip()
    await read('A VM has not started at boot')
  }),
  withGuest({}, async (scene) => {
    scene.act('guest-oom', { guest })
    await readKill(scene, 'The node has run out of memory')
  }),
  withGuest(
    {},
    async (scene) => {
      killForMemory(scene, '/lxc/103')
      await readKill(scene, 'A container has reached its memory limit')
    },
    AS_CONTAINER,
  ),
  withGuest(
    {},
    async (scene) => {
      killForMemory(scene, '/lxc')
      await readKill(scene, 'A cgroup has reached its memory limit')
    },
    AS_CONTAINER,
  ),
  {
    sections: { recovery: {} },
    async play({ act, read }) {
      act('service-break', { host, service: 'pvescheduler' })
      await read('A service has failed')
    },
  },
  {
    spec: { nodes: '3', outlets: 'none' },
    sections: { recovery: {} },
    async play({ act, read }) {
      act('service-break', { host: 'pve2', service: 'pve-cluster' })
      await read('A node has lost pve-cluster')
    },
  },
  {
    prepare: (site) => changePoolMember(site, '"state":"ONLINE","read":3'),
    play: ({ read }) => read('A pool has errors, and its data is intact'),
  },
  {
    prepare: (site) => changePoolMember(site, '"state":"OFFLINE","read":0'),
    play: ({ read }) => read('A disk was taken offline'),
  },
]

import { expect, test } from 'vitest'
import { getGuestSystem, resetGuest } from '../../../../src/lab/world/cluster/guest-system.ts'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { CHECKED, open } from '../applications/night.ts'
import { FIXED } from './known-failure.ts'

// Each title states the right behaviour. The assertions with `FIXED` hold today's wrong result, and fail once it is fixed.

const RESTART = { guests: [{ ...CHECKED, restart: true }] }

deepTest(
  'known failure: a guest that has ignored a reboot stays off if its owner powers it off from inside',
  async () => {
    const { wait, act, requests, guest } = await open(RESTART, { guest: { shutdownMs: 600 * MINUTE } })
    act('application-die')
    await wait(25)
    expect([requests(), guest.running]).toEqual([['reboot'], true])
    act('guest-stop')
    await wait(10, () => guest.running)
    expect([requests(), guest.running], FIXED).toEqual([['reboot', 'start'], true])
  },
)

/** Reboots a VM from inside, and returns what the watchdog asks of Proxmox until its slow application has started. */
async function rebootFromInside(lacksBalloon: boolean) {
  const { site, wait, act, requests, guest } = await open(RESTART)
  Object.assign(getGuestSystem(guest), { lacksBalloon })
  await wait(15)
  site.atThisMoment(() => resetGuest(site.world, site.cluster, guest))
  act('application-install', { port: 8096, startMs: 13 * MINUTE })
  await wait(14)
  return requests()
}

test('a slow application gets time to start after a reboot from inside that the balloon device shows', async () => {
  expect(await rebootFromInside(false)).toEqual([])
})

deepTest(
  'known failure: a slow application gets time to start after a reboot from inside without a balloon device',
  async () => {
    expect(await rebootFromInside(true), FIXED).toEqual(['reboot'])
  },
)

deepTest(
  'known failure: a service that systemctl stop had to kill stays off, although no journal is read',
  async () => {
    const prepare = ({ surroundings }) => {
      const { configure } = surroundings
      surroundings.configure = (home) => {
        const configuration = structuredClone(configure(home))
        configuration.proxmox[0].journals = false
        return configuration
      }
    }
    const { site, wait } = await open({}, { prepare })
    const log = (verb: string) =>
      appendJournal(
        site.world,
        site.cluster,
        site.cluster.nodes[0],
        'systemd',
        `${verb} pvestatd.service - PVE Status Daemon`,
      )
    site.atThisMoment(() => log('Stopping'))
    site.act({ kind: 'service-stop', host: 'pve1', service: 'pvestatd' })
    log('Stopped')
    await wait(5)
    expect(
      site.diary.filter((line) => /SENT .*\/services\/pvestatd\/start/.test(line)),
      FIXED,
    ).toHaveLength(1)
  },
)

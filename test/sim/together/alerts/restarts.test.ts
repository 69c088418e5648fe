import { describe, expect, test } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { isRing } from '../sites/arrivals.ts'

async function openHaSite() {
  const audience = new Audience()
  const { site, wait } = await openSite({ ha: 'yes', storage: 'ceph 3/2' }, undefined, audience)
  const findAlert = (name) => site.watchdog.daemon?.state().alerts[`${name}/main/pve3`]
  return { site, wait, findAlert, posts: () => audience.on('slack', 'post') }
}

describe('a restart of the watchdog while HA is about to reset a node', () => {
  async function restartInCountdown() {
    const night = await openHaSite()
    const { site, wait, findAlert } = night
    const isWarning = () => findAlert('PveFenceCountdown')?.state === 'firing'
    const hasEnded = () => site.watchdog.daemon !== undefined && !isWarning()
    // The warning is then read early in the countdown, which leaves time to regain the lock.
    await site.pass(8_000)
    site.act({ kind: 'partition', host: 'pve3' })
    expect(await wait(1, isWarning)).toBe(true)
    site.watchdog.kill(5_000)
    return { ...night, hasEnded }
  }

  test('the warning stays open until the countdown is over', async () => {
    const { wait, hasEnded } = await restartInCountdown()
    expect(await wait(1.5, hasEnded)).toBe(false)
    expect(await wait(1.5, hasEnded)).toBe(true)
  })

  test('the warning ends without a ring if the node regains its lock', async () => {
    const { site, wait, hasEnded, posts } = await restartInCountdown()
    expect(await wait(0.2, hasEnded)).toBe(false)
    site.act({ kind: 'rejoin', host: 'pve3' })
    expect(await wait(1, hasEnded)).toBe(true)
    await wait(5)
    expect(posts().filter(isRing)).toEqual([])
  })
})

describe('a restart of the watchdog after a loss of quorum has flapped', () => {
  /** The alert's ten minutes of cooldown have begun about three minutes ago. */
  async function flap() {
    const night = await openHaSite()
    const { site, wait, findAlert } = night
    for (let blip = 0; blip < 4; blip++) {
      site.act({ kind: 'partition', host: 'pve3' })
      await wait(0.6)
      site.act({ kind: 'rejoin', host: 'pve3' })
      await wait(3.4)
    }
    expect(findAlert('PveQuorumLost')).toMatchObject({ flapping: true, overSince: expect.anything() })
    return night
  }

  test.each([0, 4, 6])('it does not ring again %i minutes later, and the alert ends', async (minutes) => {
    const { site, wait, posts, findAlert } = await flap()
    await wait(minutes)
    const earlierCount = posts().length
    site.watchdog.kill(5_000)
    await wait(9)
    expect(posts().slice(earlierCount).filter(isRing)).toEqual([])
    expect(findAlert('PveQuorumLost')?.state).toBe('quiet')
  })

  test('it gives no all-clear if the quorum is lost unseen, just before the cooldown ends', async () => {
    const { site, wait, findAlert } = await flap()
    const remainingMs = findAlert('PveQuorumLost').overSince.wallMs + 10 * MINUTE - site.watchdog.daemon.now().wallMs
    const earlierCount = site.diary.length
    site.watchdog.kill(remainingMs - 1_000)
    await wait(remainingMs / MINUTE - 0.05)
    site.act({ kind: 'partition', host: 'pve3' })
    await wait(1)
    expect(site.watchdog.isRunning).toBe(true)
    expect(site.diary.slice(earlierCount).join('\n')).not.toContain('pve3 has quorum again')
  })

  test('a cooldown that has run out during a long stop ends at once, so that the next failure is a new one', async () => {
    const { site, wait, findAlert } = await flap()
    site.watchdog.kill(20 * MINUTE)
    await wait(20.5)
    expect(findAlert('PveQuorumLost').state).toBe('quiet')
  })
})

import { onTestFinished } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { Site } from '../site.ts'
import { buildLayout } from '../sites/build.ts'
import { connectChannels, replaceMachine } from '../sites/outside.ts'
import type { SiteSpec } from '../sites/traits.ts'

/** The message of an assertion that holds today's wrong result. */
export const FIXED = 'This story no longer fails. Turn it into an ordinary test.'

/** Returns a site whose watchdog has read everything once. `prepare` runs before the watchdog starts. */
export async function openSite(
  spec: SiteSpec,
  prepare?: (site: Site) => void,
  audience = new Audience(),
  settleMinutes = 3,
) {
  const site = new Site(buildLayout(spec), 0)
  onTestFinished(() => {
    for (const watchdog of site.watchdogs) watchdog.close()
  })
  site.observer = { inspect() {}, change() {} }
  replaceMachine(site, spec)
  connectChannels(site, audience)
  prepare?.(site)
  const wait = (minutes: number, isOver?: () => boolean) => site.pass(minutes * MINUTE, isOver)
  await wait(settleMinutes)
  return {
    site,
    wait,
    cuts: () => site.world.cuts.filter(({ by }) => by === 'command').map(({ host }) => host),
    stateOf: (host: string) => site.world.hosts.find(({ name }) => name === host)?.state,
    refusals: (host: string) => site.watchdog.daemon?.state().liveHosts[host]?.refusals.map(({ code }) => code),
  }
}

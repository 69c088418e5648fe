import { expect, test } from 'vitest'
import type { Site } from '../site.ts'
import type { Episode } from '../sites/episodes.ts'
import { playStory } from '../sites/night.ts'
import type { SiteSpec } from '../sites/traits.ts'

// In most ordinary nights, such a cause is over before an application would count as down.
const CAUSES: readonly (readonly [cause: string, site: SiteSpec, ...episodes: Episode[]])[] = [
  ['its NAS is away', { storage: 'nas', nasPower: 'mains' }, [0, 'nas is slow', '', 15], [0, 'nas reboots']],
  ['the watchdog’s switch is down', {}, [0, 'switch fails', '', 15]],
  ['its node hangs', { nodes: '3', outlets: 'none' }, [0, 'hang', 'pve3']],
  ['its node’s network card is dead', { nodes: '3', outlets: 'none' }, [0, 'card dies', 'pve3']],
  ['its guest is paused', {}, [0, 'guest paused', 'postgres'], [15, 'reload']],
]

test.each(CAUSES)('an application is not blamed if %s for a long time', async (_, traits, ...episodes) => {
  const site = { nodes: '1', ...traits, application: { guest: 'postgres', restart: true } } as const
  let probed: Site['probed'] = new Map()
  const { findings, idleEpisodeCount } = await playStory({ site, episodes }, (each) => (probed = each.probed))
  expect({ findings, idleEpisodeCount }).toEqual({ findings: [], idleEpisodeCount: 0 })
  expect(probed.has('http://192.0.2.80:8080/')).toBe(true)
})

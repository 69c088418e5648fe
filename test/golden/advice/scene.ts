import { expect } from 'vitest'
import { Audience } from '../../sim/problems/audience.ts'
import { Phone } from '../../sim/together/guests/phone.ts'
import { openSite } from '../../sim/together/open-faults/known-failure.ts'
import type { Site } from '../../sim/together/site.ts'
import type { SiteSpec } from '../../sim/together/sites/traits.ts'
import { formatEntry, Inbox, type Reading, readPage } from './faces.ts'

const TOKEN = { env: 'TOKEN' }
const CHANNELS = [
  { name: 'slack', type: 'slack', webhook: TOKEN },
  { name: 'ntfy', type: 'ntfy', topic: 'lab', answerTopic: 'answers', token: TOKEN, buttons: 'repair' },
  { name: 'webhook', type: 'webhook', url: TOKEN },
]

export type Script = {
  readonly spec?: SiteSpec
  /** These replace sections of the configuration that `setup` proposes. */
  readonly sections?: object
  /** Runs before the watchdog starts. */
  prepare?(site: Site): void
  play(scene: Scene): Promise<void>
}

export type Scene = {
  readonly site: Site
  readonly phone: Phone
  wait(minutes: number, isOver?: () => boolean): Promise<boolean>
  act(kind: string, fields: object): void
  /** Waits for the next post, and enters it in the table together with what the page then shows. */
  read(name: string, withinMinutes?: number): Promise<void>
  /** Leaves the posts so far out of the table. */
  skip(): void
}

export const findGuest = ({ cluster }: Site, name: string) => cluster.guests.find((guest) => guest.name === name)

/** Plays a script on a site without `http.url` and on one with it. Returns its entries of the table. */
export async function playOnAllFaces(script: Script): Promise<string[]> {
  const entries = new Map<string, Reading[]>()
  for (const hasPage of [false, true]) await play(script, hasPage, entries)
  return [...entries].map(([name, readings]) => formatEntry(name, readings))
}

async function play(script: Script, hasPage: boolean, entries: Map<string, Reading[]>): Promise<void> {
  const audience = new Audience()
  let phone: Phone
  const prepare = (site: Site) => {
    phone = new Phone(site, 'ntfy')
    site.nodes.withdrawUpdates()
    const { proxmox } = site.surroundings.configure(site.watchdog.home)
    site.watchdog.sections = {
      channels: CHANNELS,
      // The usual pace would only cost time.
      proxmox: proxmox.map((cluster) => ({ ...cluster, poll: '30s' })),
      rounds: { interval: '1h' },
      ...(hasPage && { http: { url: 'https://watchdog.example' } }),
      ...script.sections,
    }
    script.prepare?.(site)
  }
  const { site, wait } = await openSite(script.spec ?? { nodes: '1', outlets: 'none' }, prepare, audience)
  const inbox = new Inbox(audience, phone)
  await script.play({
    ...{ site, phone, wait },
    act: (kind, fields) => expect(site.act({ kind, ...fields }), kind).toBe(true),
    skip: () => void inbox.take(hasPage),
    async read(name, withinMinutes = 30) {
      expect(await wait(withinMinutes, () => inbox.hasPost), `a post for ${name}`).toBe(true)
      // The other channels may be a moment later.
      await wait(0.1)
      entries.getOrInsert(name, []).push(...inbox.take(hasPage), ...(hasPage ? await readPage(site) : []))
    },
  })
  expect(site.faults).toEqual([])
  site.watchdog.close()
}

import { expect } from 'vitest'
import { OCCASIONS } from '../../../src/app/setup/proposals.ts'
import { singleNodeLab } from '../../../src/lab/world/cluster/home-cluster.ts'
import { PageSite } from '../../page/page-site.ts'
import { until } from './until.ts'

/** A button can still be pressed after an edit has removed it, as on a phone that has not caught up. */
export type PhoneButton = { readonly label: string; press(): unknown; pressAsStranger(): unknown }

export type PhonePost = { readonly text: string; readonly isSilent: boolean; readonly buttons: readonly PhoneButton[] }

export type Phone = {
  /** The user that the record of a press must name, if the service reports one. */
  readonly user?: string
  readonly showsEdits?: boolean
  /** Returns the settings of the channel, apart from `name` and `buttons`. */
  configureChannel(site: PageSite): object
  /** Returns every post, oldest first. Its text includes the title. */
  listPosts(): readonly PhonePost[] | Promise<readonly PhonePost[]>
}

const CHANNEL = 'bedside'
const GUEST = { vmid: 105, name: 'immich', port: 22_283 }

/** Lets an application die, and checks that only the owner's first press outside a pause restarts its guest. */
export async function playButtonStory(phone: Phone): Promise<void> {
  await using site = await openSite(phone)
  const countRestarts = () => site.lab.world.clusters[0]?.tasks.filter(({ type }) => type === 'vzreboot').length
  // Presses travel in real time, so the lab is sped up only while we wait for the lab.
  site.slowDown()

  await site.lab.applyAction({ kind: 'application-die', guest: GUEST.name })
  const ring = await site.fastForward(() => waitForPost(phone, /CRITICAL.*immich/i))
  expect(ring).toMatchObject({
    isSilent: false,
    buttons: [{ label: 'Acknowledge' }, { label: expect.stringMatching(/^Restart/) }],
  })
  const [acknowledge, restart] = ring.buttons

  // Presses are read in order, so the answer to the owner shows that the stranger's press has been seen.
  await restart.pressAsStranger()
  await pressForAnswer(phone, acknowledge, /acknowledged/i)
  if (phone.showsEdits) {
    const edited = await site.fastForward(() => waitForPost(phone, /Acknowledged by/))
    expect(edited.buttons).toMatchObject([{ label: restart.label }])
  }
  expect(countRestarts()).toBe(0)

  await site.daemon.order({ order: 'pause', target: '*', forMs: 3_600_000, reason: 'repair', by: 'anna' })
  await pressForAnswer(phone, restart, /pause/i)
  expect(countRestarts()).toBe(0)
  await site.daemon.order({ order: 'resume', target: '*', by: 'anna' })

  const earlierEventCount = site.events.length
  await pressForAnswer(phone, restart, /restart|reboot/i)
  await pressForAnswer(phone, restart, /already/i)

  await site.fastForward(() => waitForPost(phone, /RESOLVED.*immich/i))
  expect(countRestarts()).toBe(1)
  const record = site.events.slice(earlierEventCount).find(({ sentence }) => sentence.includes(CHANNEL))
  expect(record?.sentence).toContain(phone.user ?? CHANNEL)
}

function openSite(phone: Phone): Promise<PageSite> {
  return PageSite.open({
    pace: 30,
    spec: singleNodeLab(),
    occasions: OCCASIONS,
    configure: (configuration, site) => {
      configuration.applications = { guests: [{ vmid: GUEST.vmid, checks: [{ port: GUEST.port }] }] }
      configuration.channels = [{ ...phone.configureChannel(site), name: CHANNEL, buttons: 'repair' }]
      configuration.report = undefined
    },
  })
}

async function pressForAnswer(phone: Phone, button: PhoneButton, pattern: RegExp): Promise<void> {
  const earlierCount = (await phone.listPosts()).length
  await button.press()
  expect(await waitForPost(phone, pattern, earlierCount)).toMatchObject({ isSilent: true, buttons: [] })
}

async function waitForPost(phone: Phone, pattern: RegExp, skippedCount = 0): Promise<PhonePost> {
  let posts: readonly PhonePost[] = []
  const find = () => posts.slice(skippedCount).find(({ text }) => pattern.test(text))
  await until(async () => {
    posts = await phone.listPosts()
    return find() !== undefined
  })
  return find() ?? expect.unreachable(`no new post matches ${pattern}: ${JSON.stringify(posts, undefined, 2)}`)
}

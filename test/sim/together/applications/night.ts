import { expect } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { SiteSpec } from '../sites/traits.ts'

// On these sites, minecraft (103) has an application on port 8096, and postgres (101) one on port 80.

export const ADDRESS = '192.0.2.203'
export const OTHER_ADDRESS = '192.0.2.201'
export const CHECKED = { vmid: 103, checks: [{ port: 8096 }] }
export const OTHER_CHECKED = { vmid: 101, checks: [{ port: 80 }] }

export async function open(
  applications,
  {
    spec = { nodes: '1' } as SiteSpec,
    guest = {},
    alerts = {},
    sections = {},
    prepare = undefined,
    audience = new Audience(),
    settleMinutes = undefined,
  } = {},
) {
  const find = ({ cluster }, vmid) => cluster.guests.find((each) => each.vmid === vmid)
  const { site, wait } = await openSite(
    spec,
    (site) => {
      Object.assign(find(site, 103), { agent: true, addresses: [ADDRESS], applications: [{ port: 8096 }] }, guest)
      Object.assign(find(site, 101), { agent: true, addresses: [OTHER_ADDRESS], applications: [{ port: 80 }] })
      if (sections.mode) site.watchdog.configuredMode = sections.mode
      const { configure } = site.surroundings
      site.surroundings.configure = (home) => {
        const configuration = configure(home)
        return { ...configuration, applications, alerts: { ...configuration.alerts, ...alerts }, ...sections }
      }
      prepare?.(site)
    },
    audience,
    settleMinutes,
  )
  const posts = () => audience.on('slack').flatMap(({ text }) => (/applicat|probes of|port 80/i.test(text) ? text : []))
  const daemon = () => site.watchdog.daemon
  const id = find(site, 103).id
  return {
    ...{ site, wait, posts, daemon },
    guest: find(site, 103),
    act: (kind, fields = {}) => expect(site.act({ kind, guest: id, ...fields })).toBe(true),
    guestPosts: () => audience.on('slack').flatMap(({ text }) => (text.includes('minecraft') ? text : [])),
    /** Returns the first word of each post about applications, such as CRITICAL. */
    levels: () => posts().map((text) => text.split(/\s/)[1]),
    /** Returns what the watchdog has asked of Proxmox, such as `reboot`. */
    requests: () =>
      site.diary.flatMap(
        (line) => /SENT (?:POST \S+\/status\/(\w+)|(DELETE))/.exec(line)?.slice(1).find(Boolean) ?? [],
      ),
    probedAt: (address) => [...site.probed.keys()].filter((target) => target.includes(`//${address}:`)),
    choose: (choice) => daemon().applicationChoices().choose({ cluster: 'main', guest: id, by: 'anna' }, choice),
  }
}

/** Asks the daemon something that takes virtual time. */
export async function ask({ site, wait }, question) {
  const answers = []
  void site.ask('the page', question).then((answer) => answers.push(answer))
  await wait(1, () => answers.length > 0)
  return answers[0]
}

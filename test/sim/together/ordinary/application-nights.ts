import { buildNight, type Happening, type SiteName } from './nights.ts'

/** Discovery watches an application once it has answered for an hour. */
const FOUND_MINUTE = 70
/** This outlasts the six minutes before an application is down, and the five before its guest is restarted. */
const PAST_RESTART = { watchMinutes: 13 }
/** Other warnings are repeated after four hours. */
const PAST_REMINDER = { watchMinutes: 255 }
const LONG_UPGRADE_MINUTES = 20

/** The guest that has the application is a VM, a VM under HA, or a container. */
const GUESTS = {
  'lone/outside': 'webshop',
  'three-ha/container': 'webshop',
  mini: 'jellyfin',
} satisfies Partial<Record<SiteName, string>>

const found = (guest: string) => ({ application: { guest } })
const withRestart = (guest: string) => ({ application: { guest, restart: true } })

const HAPPENINGS = {
  'app-dies': (guest) => ({ traits: withRestart(guest), episodes: () => [[0, 'application dies', guest]] }),
  'found-app-dies': (guest) => ({
    traits: found(guest),
    course: 'only warned',
    episodes: () => [[FOUND_MINUTE, 'application dies', guest]],
  }),
  'app-upgrade-4min': (guest) => ({
    traits: withRestart(guest),
    quiet: PAST_RESTART,
    episodes: () => [[0, 'application upgrade', guest, 4]],
  }),
  'app-upgrade-503': (guest) => ({
    traits: withRestart(guest),
    course: 'unseen',
    quiet: PAST_RESTART,
    episodes: () => [[0, 'application maintenance', guest, LONG_UPGRADE_MINUTES]],
  }),
  'app-upgrade-acknowledged': (guest) => ({
    traits: withRestart(guest),
    quiet: PAST_RESTART,
    episodes: () => [
      [0, 'application upgrade', guest, LONG_UPGRADE_MINUTES],
      [9, 'acknowledge', guest],
    ],
  }),
  'app-removed': (guest, site) => ({
    traits: found(guest),
    course: 'only warned',
    // A plain site would be reminded of its missing backup job.
    quiet: site === 'mini' ? PAST_REMINDER : PAST_RESTART,
    episodes: () => [[FOUND_MINUTE, 'application removed', guest]],
  }),
} satisfies Record<string, (guest: string, site: SiteName) => Happening>

const buildNights = (event: keyof typeof HAPPENINGS, ...sites: (keyof typeof GUESTS)[]) =>
  sites.map((site) =>
    buildNight(event, HAPPENINGS[event](GUESTS[site], site), { site, hardware: 'plain', delaySeconds: 12 }),
  )

export const APPLICATION_FAILURES = [
  ...buildNights('app-dies', 'lone/outside', 'three-ha/container', 'mini'),
  ...buildNights('found-app-dies', 'lone/outside', 'mini'),
]

export const APPLICATION_CHORES = [
  ...buildNights('app-upgrade-4min', 'lone/outside', 'mini'),
  ...buildNights('app-upgrade-503', 'lone/outside', 'mini'),
  ...buildNights('app-upgrade-acknowledged', 'three-ha/container', 'mini'),
  ...buildNights('app-removed', 'lone/outside', 'mini'),
]

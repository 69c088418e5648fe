import { guestsOf, isProvider } from './build.ts'
import { type Episode, type EventKind, MAINS_FAILURES } from './episodes.ts'
import type { Story } from './story.ts'

/** The share of the suitable stories that get each complication. */
const CHANCES = { quietHours: 0.25, silentUps: 0.2, guestFault: 0.4, witness: 0.75 }
const FAILURES_OF_GUESTS: readonly EventKind[] = ['hang', 'panic', 'guest killed', 'guest crashes', ...MAINS_FAILURES]
const SILENCES_OF_NODES: readonly EventKind[] = ['address lost', 'address changed', 'hang', 'card dies', 'route fails']

const pick = <T>(random: () => number, all: readonly T[]) => all[Math.floor(random() * all.length)] as T

/** Adds what makes harm easy to miss: quiet hours, a UPS that stops answering, and a guest that runs but does not work. */
export function complicate(plain: Story, random: () => number): Story {
  let story = plain
  if (random() < CHANCES.quietHours) story = { ...story, site: { ...story.site, quietMinutes: pick(random, [30, 60]) } }
  if (random() < CHANCES.silentUps) story = withSilentUps(story, random)
  if (random() < CHANCES.guestFault) story = withGuestFault(story, random)
  return story
}

/** Gives a guest of a node that falls silent an application, whose replies would show that the node lives. */
export function withWitness({ site, episodes }: Story, random: () => number): Story {
  const silent = episodes.filter(([, kind]) => SILENCES_OF_NODES.includes(kind)).map(([, , node]) => node)
  const guests = guestsOf(site).filter(
    (guest) => guest.type !== 'lxc' && !isProvider(guest) && silent.includes(guest.node),
  )
  if (guests.length === 0 || site.application !== undefined || random() >= CHANCES.witness) return { site, episodes }
  const application = { guest: pick(random, guests).name, ...(random() < 0.5 && { restart: false }) }
  return { site: { ...site, application }, episodes }
}

function insert(episodes: readonly Episode[], [minute, ...rest]: Episode): readonly Episode[] {
  const index = episodes.findLastIndex(([other]) => other < minute) + 1
  return episodes.toSpliced(index, 0, [Number(minute.toFixed(3)), ...rest])
}

/** The UPS stops answering on battery, for longer than that battery would last. */
function withSilentUps({ site, episodes }: Story, random: () => number): Story {
  const failure = episodes.find(([, kind]) => MAINS_FAILURES.includes(kind))
  if (site.upses === undefined || failure === undefined) return { site, episodes }
  const [minute, , , minutes = 0] = failure
  return { site, episodes: insert(episodes, [minute + random() * minutes, 'upsd silent', '', 45]) }
}

/** Strikes a VM that the story takes down, if there is one, and gives it what the watchdog needs to see the fault. */
function withGuestFault({ site, episodes }: Story, random: () => number): Story {
  const vms = guestsOf(site).filter((guest) => guest.type !== 'lxc' && !isProvider(guest))
  const struck = vms.filter(({ name, node }) =>
    episodes.some(([, kind, subject = '']) => FAILURES_OF_GUESTS.includes(kind) && ['', name, node].includes(subject)),
  )
  const guest = pick(random, struck.length > 0 ? struck : vms).name
  const minute = random() * ((episodes.at(-1)?.[0] ?? 0) + 5)
  const withAgent = { ...site, agent: guest }
  const withApplication = { ...site, application: { guest, restart: random() < 0.5 } }
  const atAnyTime = [
    { site: withAgent, episodes: insert(episodes, [minute, 'guest hangs', guest, pick(random, [8, 25])]) },
    { site: withApplication, episodes: insert(episodes, [minute, 'application dies', guest]) },
  ]
  const afterFailure = [
    { site: withAgent, episodes: insert(episodes, [0, 'guest sticks', guest]) },
    { site: withApplication, episodes: insert(episodes, [0, 'guest sticks', guest]) },
    { site: withApplication, episodes: insert(episodes, [0, 'application breaks', guest]) },
  ]
  return pick<Story>(random, struck.length > 0 ? [...atAnyTime, ...afterFailure] : atAnyTime)
}

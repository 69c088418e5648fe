import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import type { Guest } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { hasDeadApplication } from '../sites/applications.ts'
import type { Episode } from '../sites/episodes.ts'
import { DUSK_MS, type Night, playRival, playStory, type Rival } from '../sites/night.ts'
import { Downtime } from './downtime.ts'
import { type Intervention, recordInterventions } from './interventions.ts'
import type { OrdinaryNight } from './nights.ts'
import { isClosingPostDue, listCausedPosts, type Post } from './posts.ts'

export const PATIENCE_MS = 30 * MINUTE_MS
/** A site must stay whole for this long, so that a late cut or shutdown is seen. */
const CALM_MS = 4 * MINUTE_MS
const STEP_MS = 5_000

/** A machine, guest or application that does not run, or a setting that is not as it was in the evening. */
type Missing = { readonly name: string; readonly lacksStartAtBoot?: boolean }

/** `backAfterMs` counts from the end of the last episode. It is undefined if the thing did not come back. */
export type Gap = Missing & { readonly backAfterMs?: number }

type Figures = {
  readonly gaps: readonly Gap[]
  /** How long the average guest was down, from the start of the failure. */
  readonly downMs: number
  /** How often a node lost its power while it ran or shut down. */
  readonly hardStopCount: number
  /** The time from the start of the failure to the end of the last episode. */
  readonly failureMs: number
}

type RivalMeasurement = Figures & Pick<Night, 'diary'>

export type Measurement = RivalMeasurement &
  Pick<Night, 'findings' | 'excuses' | 'idleEpisodeCount'> & {
    readonly posts: readonly Post[]
    readonly interventions: readonly Intervention[]
    /** What the watchdog did after the measured time, such as when the owner had got up and started the nodes. */
    readonly laterInterventions: readonly Intervention[]
  }

export type Comparison = { readonly watched: Measurement } & Readonly<Record<Rival, RivalMeasurement>>

/** Plays a night with the watchdog, and with each rival. `mutate` changes the site that has the watchdog. */
export async function compareNight(night: OrdinaryNight, mutate?: (site: Site) => void): Promise<Comparison> {
  const watched = await measure(night, mutate)
  const alone = await measureRival(night, 'alone')
  const prepared = await measureRival(withFixedBlackout(night, watched.failureMs), 'prepared')
  return { watched, alone, prepared }
}

/** When a battery runs out depends on the player, but downtimes compare only if the mains return at the same time. */
function withFixedBlackout(night: OrdinaryNight, forMs: number): OrdinaryNight {
  const episodes = night.story.episodes.map((episode): Episode => {
    const [minute, kind] = episode
    return kind === 'battery runs out' ? [minute, 'blackout', '', forMs / MINUTE_MS] : episode
  })
  return { ...night, story: { ...night.story, episodes } }
}

export const listLeftDown = (gaps: readonly Gap[]) =>
  gaps.filter(({ backAfterMs }) => backAfterMs === undefined).map(({ name }) => name)

export async function measure(night: OrdinaryNight, mutate?: (site: Site) => void): Promise<Measurement> {
  let recorded: readonly Intervention[] = []
  let interventions: readonly Intervention[] = []
  let downtime: Downtime
  let figures!: Figures
  const prepare = (site: Site) => {
    recorded = recordInterventions(site)
    downtime = new Downtime(site, findStartMs(night))
    mutate?.(site)
  }
  const afterEpisodes = async (site: Site) => {
    figures = await takeFigures(site, night, downtime)
    interventions = [...recorded]
  }
  const isBack = ({ backAfterMs, lacksStartAtBoot }: Gap) => backAfterMs !== undefined || lacksStartAtBoot
  const isPostDue = (posts: Night['posts']) => figures.gaps.every(isBack) && isClosingPostDue(posts, findStartMs(night))
  const played = await playStory(night.story, prepare, { afterEpisodes, isPostDue })
  const { findings, excuses, diary, idleEpisodeCount } = played
  const posts = listCausedPosts(played.posts, findStartMs(night))
  const laterInterventions = recorded.slice(interventions.length)
  return { ...figures, findings, excuses, diary, idleEpisodeCount, posts, interventions, laterInterventions }
}

async function measureRival(night: OrdinaryNight, rival: Rival): Promise<RivalMeasurement> {
  let downtime: Downtime
  let figures!: Figures
  const prepare = (site: Site) => {
    downtime = new Downtime(site, findStartMs(night))
  }
  const afterEpisodes = async (site: Site) => {
    figures = await takeFigures(site, night, downtime)
  }
  const diary = await playRival(night.story, rival, prepare, { afterEpisodes })
  return { ...figures, diary }
}

/** A reboot before a failure belongs to the evening, and is not measured. */
function findStartMs({ story, quiet }: OrdinaryNight): number {
  const [minute = 0] = story.episodes.find(([, kind]) => quiet !== undefined || kind !== 'reboot') ?? []
  return DUSK_MS + Math.round(minute * MINUTE_MS)
}

async function takeFigures(site: Site, night: OrdinaryNight, downtime: Downtime): Promise<Figures> {
  const failureMs = site.time.nowMs - findStartMs(night)
  const gaps = await followGaps(site, night, downtime.guests)
  return { gaps, failureMs, downMs: downtime.readAverageMs(), hardStopCount: countHardStops(site) }
}

async function followGaps(site: Site, { quiet }: OrdinaryNight, guests: readonly Guest[]): Promise<Gap[]> {
  const gaps = new Map<string, Gap>()
  let wholeAfterMs = 0
  const endMs = () => (quiet ? quiet.watchMinutes * MINUTE_MS : Math.min(PATIENCE_MS, wholeAfterMs + CALM_MS))
  for (let elapsedMs = 0; elapsedMs < endMs(); elapsedMs += STEP_MS) {
    for (const missing of listMissing(site, guests)) {
      wholeAfterMs = elapsedMs + STEP_MS
      gaps.set(missing.name, { ...missing, backAfterMs: wholeAfterMs })
    }
    await site.pass(STEP_MS)
  }
  for (const missing of listMissing(site, guests)) gaps.set(missing.name, missing)
  return [...gaps.values()]
}

function listMissing({ world, cluster }: Site, guests: readonly Guest[]): Missing[] {
  // On older releases, HA is disarmed by setting its guests to `ignored`.
  const { mode, services } = cluster.ha
  const isHaArmed = mode === undefined && services.every(({ requestedState }) => requestedState !== 'ignored')
  const stoppedGuests = guests.filter((guest) => !isGuestServing(cluster, guest))
  return [
    ...world.hosts.filter(({ state }) => state !== 'up').map(({ name }) => ({ name })),
    ...stoppedGuests.map(({ name, onboot }) => ({ name, lacksStartAtBoot: !onboot })),
    ...guests.filter(hasDeadApplication).map(({ name }) => ({ name: `application of ${name}` })),
    ...cluster.nodes.flatMap(({ health }) => [...health.stoppedServices.keys()].map((name) => ({ name }))),
    ...(isHaArmed ? [] : [{ name: 'HA disarmed' }]),
    ...(cluster.cephFlags?.has('noout') ? [{ name: 'noout set' }] : []),
  ]
}

function countHardStops({ world, cluster }: Site): number {
  const nodes = cluster.nodes.map(({ name }) => name)
  const cuts = world.cuts.filter(({ host }) => nodes.includes(host))
  return cuts.filter(({ previousHostState }) => ['up', 'shutting-down'].includes(previousHostState)).length
}

import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { type Night, playStory } from '../sites/night.ts'
import { type Intervention, recordInterventions } from './interventions.ts'
import type { OrdinaryNight } from './nights.ts'

const PATIENCE_MS = 30 * MINUTE_MS
/** A site must stay whole for this long, so that a late cut or shutdown is seen. */
const CALM_MS = 4 * MINUTE_MS
const STEP_MS = 5_000

/** A machine or guest that does not run, or a setting that is not as it was in the evening. */
type Missing = { readonly name: string; readonly lacksStartAtBoot?: boolean }

/** `backAfterMs` counts from the end of the last episode. It is undefined if the thing did not come back. */
export type Gap = Missing & { readonly backAfterMs?: number }

export type Measurement = Pick<Night, 'findings' | 'excuses' | 'diary' | 'idleEpisodeCount'> & {
  readonly gaps: readonly Gap[]
  readonly interventions: readonly Intervention[]
  /** What the watchdog did after the measured time, such as when the owner had got up and started the nodes. */
  readonly laterInterventions: readonly Intervention[]
  /** How often a running node lost its power. */
  readonly hardStopCount: number
}

export type Comparison = { readonly watched: Measurement; readonly alone: Measurement }

/** Plays a night with the watchdog, and with Proxmox alone. `mutate` changes the site that has the watchdog. */
export async function compareNight(night: OrdinaryNight, mutate?: (site: Site) => void): Promise<Comparison> {
  return { watched: await measure(night, false, mutate), alone: await measure(night, true) }
}

export const listLeftDown = (gaps: readonly Gap[]) =>
  gaps.filter(({ backAfterMs }) => backAfterMs === undefined).map(({ name }) => name)

export async function measure(
  night: OrdinaryNight,
  isAlone: boolean,
  mutate?: (site: Site) => void,
): Promise<Measurement> {
  let recorded: readonly Intervention[] = []
  let interventions: readonly Intervention[] = []
  let gaps: readonly Gap[] = []
  let hardStopCount = 0
  const prepare = (site: Site) => {
    recorded = recordInterventions(site)
    mutate?.(site)
  }
  const afterEpisodes = async (site: Site) => {
    gaps = await followGaps(site, night)
    interventions = [...recorded]
    hardStopCount = countHardStops(site)
  }
  const { findings, excuses, diary, idleEpisodeCount } = await playStory(night.story, prepare, {
    isAlone,
    afterEpisodes,
  })
  const laterInterventions = recorded.slice(interventions.length)
  return { findings, excuses, diary, idleEpisodeCount, gaps, interventions, laterInterventions, hardStopCount }
}

async function followGaps(site: Site, { quiet }: OrdinaryNight): Promise<Gap[]> {
  const gaps = new Map<string, Gap>()
  let wholeAfterMs = 0
  const endMs = () => (quiet ? quiet.watchMinutes * MINUTE_MS : Math.min(PATIENCE_MS, wholeAfterMs + CALM_MS))
  for (let elapsedMs = 0; elapsedMs < endMs(); elapsedMs += STEP_MS) {
    for (const missing of listMissing(site)) {
      wholeAfterMs = elapsedMs + STEP_MS
      gaps.set(missing.name, { ...missing, backAfterMs: wholeAfterMs })
    }
    await site.pass(STEP_MS)
  }
  for (const missing of listMissing(site)) gaps.set(missing.name, missing)
  return [...gaps.values()]
}

/** Every machine and guest of these sites runs in the evening. */
function listMissing({ world, cluster }: Site): Missing[] {
  const stoppedGuests = cluster.guests.filter((guest) => !isGuestServing(cluster, guest))
  return [
    ...world.hosts.filter(({ state }) => state !== 'up').map(({ name }) => ({ name })),
    ...stoppedGuests.map(({ name, onboot }) => ({ name, lacksStartAtBoot: !onboot })),
    ...(cluster.ha.mode === undefined ? [] : [{ name: 'HA disarmed' }]),
    ...(cluster.cephFlags?.has('noout') ? [{ name: 'noout set' }] : []),
  ]
}

function countHardStops({ world, cluster }: Site): number {
  const nodes = cluster.nodes.map(({ name }) => name)
  return world.cuts.filter(({ host, previousHostState }) => nodes.includes(host) && previousHostState === 'up').length
}

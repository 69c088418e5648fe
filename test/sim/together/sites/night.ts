import { type Arrival, Audience } from '../../problems/audience.ts'
import { Phone } from '../guests/phone.ts'
import { MINUTE_MS, type Refusal, Site } from '../site.ts'
import { buildLayout } from './build.ts'
import { Chronicle } from './chronicle.ts'
import { removeClockBatteries } from './clock-battery.ts'
import { letDnsRing } from './dns-choice.ts'
import { describeEpisode } from './episodes.ts'
import { findException } from './exceptions.ts'
import { Faults } from './faults.ts'
import type { Finding } from './findings.ts'
import { isStartedBy } from './guest-rules.ts'
import { followProviderBoots } from './homelabs.ts'
import { WorldJudge } from './judge.ts'
import { type Outage, OutageLog } from './outages.ts'
import { findOutcome, type Outcome } from './outcome.ts'
import { connectChannels, replaceMachine } from './outside.ts'
import { Owner } from './owner.ts'
import { PageChoices } from './page-choices.ts'
import type { GuestRecord } from './promises/record.ts'
import type { Story } from './story.ts'
import { GATE_TIMEOUT_MINUTES, listStoragesOnMains, type SiteSpec, SUBJECT } from './traits.ts'
import { runUpsmonOnEveryNode, startNut } from './upsmon.ts'
import { watchGuests } from './watch.ts'

/** By this time the watchdog has read everything once, and its startup grace is over. */
export const DUSK_MS = 3 * MINUTE_MS
/** The judge looks at the world at least this often, also while no watchdog runs. */
const TICK_MS = 5_000

export type Night = {
  /** The findings that no exception covers. */
  readonly findings: readonly Finding[]
  /** The names of the exceptions that cover the others. */
  readonly excuses: readonly string[]
  readonly diary: readonly string[]
  /** The warnings that the owner read in the evening. */
  readonly warnings: readonly string[]
  /** The nodes and guests that are down when the owner gets up. */
  readonly stillDown: readonly string[]
  /** The outages of hosts, guests and applications until the owner gets up. */
  readonly outages: readonly Outage[]
  readonly guestRecord: GuestRecord
  readonly ownerUpAtMs: number
  /** The posts on the channel that cannot edit, until the owner gets up. */
  readonly posts: readonly Arrival[]
  /** The posts and edits on all channels, those of the morning included. */
  readonly arrivals: readonly Arrival[]
  /** The host of each cut by a watchdog. */
  readonly cuts: readonly string[]
  /** The hosts that a watchdog has tried to wake, and the guest of each start that it has requested. */
  readonly starts: readonly string[]
  /** Every change that a watchdog has sent, such as `wake pve1`. */
  readonly requests: readonly { readonly atMs: number; readonly request: string }[]
  readonly outcome: Outcome
  readonly refusals: readonly Refusal[]
  readonly hasCutDeadHost: boolean
  readonly episodeCount: number
  /** How many episodes were impossible at their moment. */
  readonly idleEpisodeCount: number
}

/** Proxmox without a watchdog. The prepared one has "Start at boot" on every running guest, and upsmon on every node. */
export type Rival = 'alone' | 'prepared'

/** What the judge knows of a night so far. */
export type Records = {
  readonly chronicle: Chronicle
  readonly audience: Audience
  readonly requests: Night['requests']
}

type Options = {
  /** Runs when the last episode is over, and may let time pass. The owner does not get up before it has resolved. */
  readonly afterEpisodes?: (site: Site, records: Records) => Promise<void>
  /** The owner sleeps up to 30 minutes longer while this holds for the posts so far. */
  readonly isPostDue?: (posts: Night['posts']) => boolean
}

/** Plays a story and the morning after it. */
export async function playStory(
  story: Story,
  mutate?: (site: Site) => void,
  { afterEpisodes, isPostDue }: Options = {},
): Promise<Night> {
  const spec = story.site
  const site = new Site(buildLayout(spec), 0)
  const audience = new Audience()
  const chronicle = new Chronicle(site)
  const judge = new WorldJudge(site, spec, chronicle, audience)
  const outageLog = new OutageLog(site, chronicle)
  try {
    for (const guest of site.cluster.guests) if (!guest.running) chronicle.noteStop(guest, true)
    site.observer = judge
    replaceMachine(site, spec)
    removeClockBatteries(site, spec)
    connectChannels(site, audience)
    const owner = new Owner(site, chronicle, spec.subject && new Phone(site, 'ntfy', { hasAudience: true }))
    startNut(site, spec)
    if (spec.runtime === 'missing') hideRuntime(site)
    if (spec.bootGate === 'installed') installBootGates(site, listStoragesOnMains(spec))
    // An open alert about updates would make each of these stories slower.
    if (spec.subject !== undefined) site.nodes.withdrawUpdates()
    mutate?.(site)
    startTicking(site, spec, () => {
      judge.inspect()
      outageLog.inspect()
    })
    if (spec.timer !== undefined) void owner.fitTimers(spec.timer === 'fragile')
    await site.pass(DUSK_MS)
    if (spec.subject === 'pihole') letDnsRing(site, SUBJECT)
    if (spec.onPage) new PageChoices(site, chronicle).setUp(spec)
    const warnings = [...owner.readWarnings(), ...audience.on('slack').map(({ text }) => text)]
    chronicle.isPredictedToStayOff = owner.isWarnedOfStayingOff()

    const idleEpisodeCount = await playEpisodes(site, story, chronicle, owner)
    const episodesEndedAtMs = site.time.nowMs
    await afterEpisodes?.(site, { chronicle, audience, requests: judge.requests })
    if (isPostDue) await site.pass(30 * MINUTE_MS, () => !isPostDue(audience.on('slack', 'post')))
    if (spec.subject === undefined) await morning(site, judge, episodesEndedAtMs)
    else await watchGuests({ site, chronicle, audience, story }, judge)
    const guestRecord = judge.checkPromises()
    const stillDown = [...site.cluster.nodes, ...site.cluster.guests].flatMap((each) =>
      chronicle.absenceOf(each) ? each.name : [],
    )
    const outcome = findOutcome({ site, spec, chronicle }, judge.isStorageUp)
    const posts = audience.on('slack', 'post')
    const outages = outageLog.list()
    const ownerUpAtMs = site.time.nowMs

    // The owner gets up and starts what is down. Whatever waited for that must then be restored too.
    chronicle.episodeTimesMs.push(site.time.nowMs)
    if (spec.subject === undefined && owner.getUp()) await morning(site, judge)
    for (const { name, host, address } of owner.listSelfResetting()) {
      if (host.state === 'up' && host.resetsAfterMs === undefined && site.network.hasRoute(address))
        judge.report('false promise', name, `${name} is said to reset itself, but uses softdog`)
    }
    for (const fault of site.faults) judge.report('internal error', 'watchdog', fault)
    return {
      findings: judge.findings.filter((finding) => findException(finding, warnings) === undefined),
      excuses: judge.findings.flatMap((finding) => findException(finding, warnings)?.name ?? []),
      diary: site.diary,
      warnings,
      stillDown,
      outages,
      guestRecord,
      ownerUpAtMs,
      posts,
      arrivals: audience.arrivals,
      cuts: site.world.cuts.filter(({ by }) => by === 'command').map(({ host }) => host),
      starts: listStarts(site),
      requests: judge.requests,
      outcome,
      refusals: site.refusals,
      hasCutDeadHost: site.world.cuts.some((cut) => cut.by === 'command' && cut.previousHostState !== 'standby'),
      episodeCount: story.episodes.length,
      idleEpisodeCount,
    }
  } finally {
    for (const watchdog of site.watchdogs) watchdog.close()
  }
}

function listStarts({ cluster, changes }: Site): string[] {
  const nodes = cluster.nodes.filter(({ name }) => changes.includes(`wake ${name}`))
  const guests = changes.flatMap((change) => cluster.guests.filter((guest) => isStartedBy(change, guest)))
  return [...nodes, ...guests].map(({ name }) => name)
}

/** Plays a story without a watchdog, which needs neither a judge nor a morning. Returns the diary. */
export async function playRival(
  story: Story,
  rival: Rival,
  mutate: (site: Site) => void,
  { afterEpisodes }: { readonly afterEpisodes?: (site: Site) => Promise<void> },
): Promise<readonly string[]> {
  const spec = story.site
  const site = new Site(buildLayout(spec), 0)
  const chronicle = new Chronicle(site)
  const inspect = () => chronicle.update(() => {})
  try {
    site.observer = { inspect, change() {} }
    for (const watchdog of site.watchdogs) Object.defineProperty(watchdog, 'isStartDue', { value: false })
    if (rival === 'prepared') prepareProxmox(site)
    else startNut(site, spec)
    mutate(site)
    startTicking(site, spec, inspect)
    await site.pass(DUSK_MS)
    await playEpisodes(site, story, chronicle, new Owner(site, chronicle))
    await afterEpisodes?.(site)
    return site.diary
  } finally {
    for (const watchdog of site.watchdogs) watchdog.close()
  }
}

function prepareProxmox(site: Site): void {
  for (const guest of site.cluster.guests) Object.assign(guest, { onboot: guest.running })
  if (site.world.upses.length > 0) void runUpsmonOnEveryNode(site)
}

function startTicking(site: Site, spec: SiteSpec, inspect: () => void): void {
  site.time.after(TICK_MS, () => startTicking(site, spec, inspect))
  site.atThisMoment(() => {
    if (spec.homelab !== undefined) followProviderBoots(site)
    inspect()
  })
}

function installBootGates(site: Site, storages: readonly string[]): void {
  for (const { name } of site.cluster.nodes)
    site.act({ kind: 'boot-gate', host: name, storages, timeoutMs: GATE_TIMEOUT_MINUTES * MINUTE_MS })
}

export function hideRuntime(site: Site): void {
  for (const { name } of site.world.upses)
    site.act({ kind: 'ups-says', ups: name, variables: { 'battery.runtime': '' } })
}

/** Lets time pass until the last episode is over. Returns how many had no effect. */
async function playEpisodes(site: Site, story: Story, chronicle: Chronicle, owner: Owner): Promise<number> {
  const faults = new Faults(site, story.site, chronicle)
  const effects: boolean[] = []
  for (const episode of story.episodes) {
    void site.sleep(episode[0] * MINUTE_MS).then(async () => {
      site.note(`EPISODE ${describeEpisode(episode)}`)
      chronicle.episodeTimesMs.push(site.time.nowMs)
      const hadEffect = await (faults.play(episode) ?? owner.play(episode))
      chronicle.episodeTimesMs.push(site.time.nowMs)
      effects.push(hadEffect)
    })
  }
  await site.pass(600 * MINUTE_MS, () => effects.length === story.episodes.length)
  return effects.filter((hadEffect) => !hadEffect).length
}

/** Waits until nothing is due any more, and then checks what is left. */
async function morning(site: Site, judge: WorldJudge, beganAtMs = site.time.nowMs): Promise<void> {
  const { time, world } = site
  // The longest waits of the watchdog are 15 minutes before it calls a host dead, and 45 before an update gives up.
  const patienceMinutes = () => {
    if (!site.watchdogs.some(({ isRunning }) => isRunning)) return 2
    // If upsd is off too, the plan waits until the batteries must be empty, which takes long without a load.
    if (judge.listLeftovers(true).length > 0) return judge.isUpsdDown ? 150 : 50
    // In a mass failure, the first power cycle comes after 30 minutes.
    if (world.hosts.filter(({ state }) => state === 'hung').length > 1) return 35
    return world.hosts.some(({ state }) => state !== 'up') || judge.listLeftovers(false).length > 0 ? 18 : 6
  }
  const isBooting = () => world.hosts.some((host) => host.state === 'booting' && host.remainingBootFailures === 0)
  const isCalm = () => time.nowMs - Math.max(beganAtMs, judge.activeAtMs) >= patienceMinutes() * MINUTE_MS
  while (site.faults.length === 0 && time.nowMs - beganAtMs < 240 * MINUTE_MS) {
    if (!judge.isWaiting && !isBooting() && isCalm()) break
    await site.pass(MINUTE_MS)
  }
  site.note('MORNING')
  if (site.faults.length === 0) judge.checkMorning()
}

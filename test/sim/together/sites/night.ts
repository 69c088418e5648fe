import { Audience } from '../../problems/audience.ts'
import { MINUTE_MS, Site } from '../site.ts'
import { buildLayout } from './build.ts'
import { Chronicle } from './chronicle.ts'
import { EXCEPTIONS } from './exceptions.ts'
import type { Finding } from './findings.ts'
import { WorldJudge } from './judge.ts'
import { connectChannels, replaceMachine } from './outside.ts'
import { Owner } from './owner.ts'
import type { Story } from './story.ts'
import { startPrimary } from './upsmon.ts'

/** By this time the watchdog has read everything once, and its startup grace is over. */
const DUSK_MS = 3 * MINUTE_MS
/** The judge looks at the world at least this often, also while no watchdog runs. */
const TICK_MS = 5_000

export type Night = {
  readonly findings: readonly Finding[]
  readonly diary: readonly string[]
  /** The warnings that the owner read in the evening. */
  readonly warnings: readonly string[]
  /** The nodes and guests that are down when the owner gets up. */
  readonly stillDown: readonly string[]
}

/** Plays a story and the morning after it, and returns the findings that no exception covers. */
export async function playStory(story: Story, mutate?: (site: Site) => void): Promise<Night> {
  const site = new Site(buildLayout(story.site), 0)
  const [audience, chronicle] = [new Audience(), new Chronicle(site)]
  const [judge, owner] = [new WorldJudge(site, story.site, chronicle, audience), new Owner(site, chronicle)]
  let warnings: readonly string[] = []
  let stillDown: readonly string[] = []
  try {
    site.observer = judge
    replaceMachine(site, story.site)
    connectChannels(site, audience)
    if (story.site.primary !== undefined) startPrimary(site, story.site)
    mutate?.(site)
    const tick = () => {
      site.time.after(TICK_MS, tick)
      site.atThisMoment(() => judge.inspect())
    }
    tick()
    if (story.site.timer !== undefined) void owner.fitTimers(story.site.timer === 'fragile')
    await site.pass(DUSK_MS)
    warnings = owner.readWarnings()
    let open = story.episodes.length
    for (const episode of story.episodes) {
      void site.sleep(episode[0] * MINUTE_MS).then(async () => {
        chronicle.episodeTimesMs.push(site.time.nowMs)
        await owner.play(episode)
        chronicle.episodeTimesMs.push(site.time.nowMs)
        open -= 1
      })
    }
    await site.pass(600 * MINUTE_MS, () => open === 0)
    await morning(site, judge)
    stillDown = [...site.cluster.nodes, ...site.cluster.guests].flatMap((each) =>
      chronicle.absenceOf(each) ? each.name : [],
    )
    // The owner gets up and starts what is down. Whatever waited for that must then be restored too.
    chronicle.episodeTimesMs.push(site.time.nowMs)
    if (owner.getUp()) await morning(site, judge)
    for (const { name, host, address } of owner.listSelfResetting()) {
      if (host.state === 'up' && host.resetsAfterMs === undefined && site.network.hasRoute(address))
        judge.report('false promise', name, `${name} is said to reset itself, but uses softdog`)
    }
    for (const fault of site.faults) judge.report('internal error', 'watchdog', fault)
  } finally {
    for (const watchdog of site.watchdogs) watchdog.close()
  }
  const isExcused = (finding: Finding) => {
    const posts = audience.on('slack').filter(({ atMs }) => atMs < finding.atMs)
    const told = [...warnings, ...posts.map(({ text }) => text)].join('\n')
    return EXCEPTIONS.some(({ applies }) => applies(finding, told))
  }
  return { findings: judge.findings.filter((finding) => !isExcused(finding)), diary: site.diary, warnings, stillDown }
}

/** Waits until nothing is due any more, and then checks what is left. */
async function morning(site: Site, judge: WorldJudge): Promise<void> {
  const { time, world } = site
  const beganAtMs = time.nowMs
  // The longest waits of the watchdog are 15 minutes before it calls a host dead, and 45 before an update gives up.
  const patienceMinutes = () => {
    if (!site.watchdogs.some(({ isRunning }) => isRunning)) return 2
    // If upsd is off too, the plan waits until the batteries must be empty, which takes long without a load.
    if (judge.listLeftovers(true).length > 0) return judge.isUpsdDown ? 150 : 50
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

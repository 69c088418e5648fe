import { activeUpdateRun } from '../../../src/core/queries/active-update.ts'
import type { Site } from './site.ts'

/** Changes and events that show that a feature has really acted. */
const SIGNS = {
  'dry-run': /-would-begin$/,
  shutdown: /^power-node-off$/,
  return: /^power-node-back$/,
  postponement: /^power-stage-postponed$/,
  'VM reset': /status\/reset/,
  snapshot: /^POST \S+\/snapshot /,
  rollback: /\/rollback/,
  'missed start': /^guest-started$/,
}

export const FEATURES = [
  ...(Object.keys(SIGNS) as (keyof typeof SIGNS)[]),
  ...(['recovery', 'disarm (freeze)', 'disarm (ignore)', 'pause', 'maintenance', 'kill'] as const),
  ...(['update', 'update of two nodes', 'recovery test'] as const),
  ...(['HA disarmed by hand', 'noout by hand', 'HA maintenance by hand'] as const),
]
export type Feature = (typeof FEATURES)[number]

/** Long-running work, and the features that are part of it. */
const OWN: Readonly<Record<string, readonly Feature[]>> = {
  'power failure': ['shutdown', 'return', 'postponement'],
  update: ['update', 'update of two nodes', 'recovery test'],
  disarm: ['disarm (freeze)', 'disarm (ignore)'],
  'hung host': ['recovery'],
  'patch run': ['snapshot', 'rollback'],
  'pause or maintenance': ['pause', 'maintenance'],
  'setting by hand': ['HA disarmed by hand', 'noout by hand', 'HA maintenance by hand'],
}

/** Records which features acted in a night, and what else was under way at that moment. */
export class Coverage {
  /** `FEATURE` for each that acted, and `FEATURE during WORK` for each overlap. */
  readonly seen = new Set<string>()
  readonly #site: Site

  constructor(site: Site) {
    this.#site = site
  }

  /** Records a change that was sent, or the code of an event. */
  note(sign: string): void {
    const operations = Object.values(this.#site.watchdog.daemon?.state().operations ?? {})
    const isRecovery = operations.some(
      ({ purpose, target }) => purpose === 'recovery' && sign === `outlet ${target} off`,
    )
    if (isRecovery) this.acted('recovery')
    if (/^ssh \w+ reboot/.test(sign)) this.acted(this.#site.layout.nodes.length > 2 ? 'update' : 'update of two nodes')
    for (const [feature, pattern] of Object.entries(SIGNS)) if (pattern.test(sign)) this.acted(feature as Feature)
  }

  acted(feature: Feature): void {
    this.seen.add(feature)
    for (const work of this.#underWay()) if (!OWN[work]?.includes(feature)) this.seen.add(`${feature} during ${work}`)
  }

  #underWay(): string[] {
    const { world, watchdog, judge } = this.#site
    const { daemon } = watchdog
    const isUnderWay = {
      'power failure': !world.mainsOn || world.hosts.some(({ state }) => state === 'standby'),
      update: daemon !== undefined && activeUpdateRun(daemon.state()) !== undefined,
      disarm: (daemon?.nodeWatchdogs()?.rows().length ?? 0) > 0,
      'hung host': world.hosts.some(({ state }) => state === 'hung'),
      'patch run': daemon?.patchRuns().some(({ state }) => state === 'running'),
      'pause or maintenance': judge.held.size > 0,
      'setting by hand': judge.byHand.size > 0,
    }
    return Object.entries(isUnderWay).flatMap(([work, is]) => (is ? [work] : []))
  }
}

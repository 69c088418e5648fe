import type { Site } from '../site.ts'

/** A change that the watchdog has sent. The subject is a node or a guest, or the whole request if its kind is `other`. */
export type Intervention = { readonly kind: 'cut' | 'start' | 'stop' | 'other'; readonly subject: string }

/** The first group of each pattern is the name of a node or a service, or the ID of a guest. */
const PATTERNS: readonly (readonly [Intervention['kind'], RegExp])[] = [
  ['cut', /^outlet (\w+) off/],
  ['cut', /\/(\d+)\/status\/reset/],
  ['start', /^wake (\w+)/],
  ['start', /\/nodes\/(\w+)\/wakeonlan/],
  ['start', /\/(\d+)\/status\/(?:start|resume|reboot)/],
  ['start', /\/ha\/resources\/\S+:(\d+) .*state=started/],
  ['start', /\/services\/(\w+)\/start/],
  ['stop', /\/nodes\/(\w+)\/status command=shutdown/],
]

/** Returns a list that grows with each change that a watchdog sends. The site's observer still sees them all. */
export function recordInterventions(site: Site): readonly Intervention[] {
  const interventions: Intervention[] = []
  const { observer } = site
  site.observer = {
    inspect: () => observer.inspect(),
    event: (code, host) => observer.event?.(code, host),
    change(change) {
      interventions.push(classify(site, change))
      observer.change(change)
    },
  }
  return interventions
}

function classify({ world, cluster }: Site, change: string): Intervention {
  for (const [kind, pattern] of PATTERNS) {
    const id = pattern.exec(change)?.[1]
    if (id === undefined) continue
    const subject = cluster.guests.find(({ vmid }) => `${vmid}` === id)?.name ?? id
    // Cycling the outlet of a node that has shut down is a way to start it.
    const isInStandby = world.hosts.some(({ name, state }) => name === subject && state === 'standby')
    return { kind: kind === 'cut' && isInStandby ? 'start' : kind, subject }
  }
  return { kind: 'other', subject: change }
}

import type { UpsGauge } from '../../../../src/lab/world/spec.ts'

/**
 * The ways in which sites differ, each with its variants and their weights. The weights favour common home sites. The
 * first variant of each trait is the plainest one, which the shrinker tries in place of the others.
 */
export const VARIANTS = {
  nodes: { 3: 38, 2: 24, 1: 24, 4: 8, 5: 6 },
  version: { '9.2': 50, '8.4': 35, '7.4': 15 },
  ha: { no: 50, yes: 50 },
  qdevice: { none: 35, outside: 30, node: 10, guest: 25 },
  storage: { local: 30, nas: 20, 'nas guest': 15, 'ceph 3/2': 17, 'ceph 2/2': 12, 'ceph 2/1': 6 },
  /** A NAS on the mains goes down in every blackout, and needs three minutes to boot. */
  nasPower: { own: 45, mains: 55 },
  /** In the quickest variant, a whole node stops between two polls of its journal, so often only its peers see that. */
  guestStop: { quick: 15, quickest: 35, slow: 50 },
  /** A pod runs in a VM that it cannot identify. */
  watchdog: { machine: 34, laptop: 11, guest: 41, pair: 10, pod: 4 },
  /** Whether HA manages the name server, the hub and the watchdog, if they are guests. */
  providers: { pinned: 50, 'under HA': 50 },
  router: { outside: 65, guest: 35 },
  nameServer: { outside: 60, guest: 40 },
  secondNameServer: { none: 60, outside: 40 },
  subnets: { one: 84, 'one node apart': 8, 'all nodes apart': 8 },
  upses: { none: 20, one: 60, two: 20 },
  battery: { large: 60, small: 25, 'too small': 15 },
  runtime: { reported: 85, missing: 15 },
  upsd: { outside: 50, node: 35, guest: 15 },
  /** `setup ups` proposes the watchdog's node for the last stage only in the run that has found that node. */
  upsSetUp: { 'at once': 50, later: 50 },
  outlets: { metered: 57, unmetered: 35, none: 8 },
  /** A slow meter measures only every five minutes, as one behind a hub may. */
  meter: { prompt: 70, slow: 30 },
  /** The cables of the last two nodes may be swapped. On a named strip, each outlet is called after its real node. */
  mapping: { right: 80, swapped: 12, 'swapped, named': 4, 'counted from 1, named': 4 },
  /** The names give the draw of each node when it is off and when it runs. */
  watts: {
    '4 and 60': 32,
    '0.5 and 6': 13,
    '6.5 and 9': 7,
    '2 and 25': 13,
    '8 and 45': 7,
    '14 and 90': 14,
    '25 and 140': 5,
    '32 and 140': 9,
  },
  /** Whether the last node has `mayBeOff`. */
  spare: { no: 88, yes: 12 },
  onWedged: { alert: 65, cycle: 35 },
  /** Whether the nodes have the package that restores a lost address. */
  rescue: { none: 80, installed: 20 },
  hub: { none: 75, outside: 10, guest: 15 },
  /** With "Last State", a node boots after a cut, but not after a shutdown and a cut. */
  firmware: { 'powers on': 55, 'stays off': 20, 'last state': 25 },
  /** Some network cards forget Wake-on-LAN without power, until the next boot sets it again. */
  wakeOnLan: { kept: 60, forgotten: 40 },
  /** The boot time of the last node. The others need at most a minute. */
  bootSeconds: { 60: 30, 30: 15, 120: 20, 240: 15, 360: 12, 590: 8 },
  /** The hardware timer of every node. A fragile one has passed its test, but its driver fails at the next boot. */
  timer: { none: 82, proved: 12, fragile: 6 },
  /** Whether upsmon runs as the primary beside upsd, set up as the manual says. */
  primary: { none: 35, upsmon: 65 },
  /** Whether the owner has left `ups.stayUp` on. */
  stayUp: { yes: 80, no: 20 },
  /** Older configurations also have their stages at 5 and 15 minutes, and wait five minutes for stable mains. */
  timing: { battery: 60, clock: 40 },
  /**
   * The guest without "start at boot" may be a container that binds a share of a NAS on the mains: an NFS storage, a
   * folder below it, a directory storage with `is_mountpoint`, or a path that does not reveal its storage.
   */
  bindMount: { none: 72, storage: 10, folder: 6, directory: 6, 'other path': 6 },
  /** That guest may also be a container with a fixed address. */
  address: { dhcp: 70, fixed: 30 },
  /** With tight memory, the last node has room for only one of its two large guests to be busy. */
  memory: { ample: 80, tight: 20 },
  /** Whether the nodes wait for a NAS on the mains before they start their guests. */
  bootGate: { none: 60, installed: 40 },
} as const

type Variants = typeof VARIANTS
export type Traits = { readonly [Trait in keyof Variants]: `${keyof Variants[Trait] & (string | number)}` }

export const GATE_TIMEOUT_MINUTES = 15

/** The things that may run on the cluster. */
export const SERVICES = ['watchdog', 'router', 'nameServer', 'qdevice', 'nas', 'upsd', 'hub'] as const
export type Service = (typeof SERVICES)[number]

/** Traits that are left out have their plainest variant. `on` has the node of each service, by default the first. */
export type SiteSpec = Partial<Traits> & {
  /** Replaces the usual guests and the boot time of each node. Random sites do not draw this. */
  readonly homelab?: {
    readonly guestCount: number
    readonly bootMinutes: readonly number[]
    readonly withoutOutlet?: string
  }
  /**
   * Gives a guest a web application. If `restart` is set, the configuration lists it, and allows or forbids a restart.
   * Otherwise the watchdog has to find it.
   */
  readonly application?: { readonly guest: string; readonly restart?: boolean }
  /**
   * Makes the site a mini PC, whose stories are about a guest of this kind. `mini-pc.ts` describes that site. A `pihole`
   * is also its name server.
   */
  readonly subject?: 'vm' | 'bare-vm' | 'container' | 'pihole' | 'docker-vm'
  /** Allows the watchdog to restart that guest for its application, or to reset the VM that has none. */
  readonly restarts?: true
  /** The configuration does not list that guest. Its owner lets it ring on the page, and allows restarts there. */
  readonly onPage?: true
  /** Gives this VM a guest agent. */
  readonly agent?: string
  /** Quiet hours last this long from the start of the simulation. */
  readonly quietMinutes?: number
  readonly on?: Partial<Record<Service, string>>
  /** Older configurations have no `runsIn`, so the watchdog has to find its guest. Random sites do not draw this. */
  readonly runsIn?: 'missing'
  /** How the UPSes lie. Random sites draw only `sagging`. */
  readonly gauge?: UpsGauge
  /** Older configurations ring for every critical alert. Random sites do not draw this. */
  readonly ring?: 'critical'
}

const PLAIN = {
  ...Object.fromEntries(Object.entries(VARIANTS).map(([trait, variants]) => [trait, Object.keys(variants)[0]])),
  // JavaScript sorts numeric keys, so these are not the first ones.
  ...{ nodes: '3', bootSeconds: '60' },
} as Traits

/** One node with the watchdog inside, and without a plug or a UPS. */
export const MINI_PC = { nodes: '1', watchdog: 'guest', outlets: 'none' } as const
/** The names of the guest that the stories of a mini PC are about, and of the one beside it. */
export const [SUBJECT, NEIGHBOUR] = ['photos', 'wiki']

export const traitsOf = (spec: SiteSpec): Traits => ({ ...PLAIN, ...spec })
export const nodesOf = (spec: SiteSpec) =>
  Array.from({ length: Number(traitsOf(spec).nodes) }, (_, index) => `pve${index + 1}`)

export function listServicesOnCluster(spec: SiteSpec): Service[] {
  const traits = { ...traitsOf(spec), nas: spec.storage === 'nas guest' ? 'guest' : 'outside' }
  return SERVICES.filter((service) => ['guest', 'node', 'pair', 'pod'].includes(traits[service]))
}

export function listStoragesOnMains(spec: SiteSpec): string[] {
  const { storage, nasPower, bindMount } = traitsOf(spec)
  return [...(storage === 'nas' && nasPower === 'mains' ? ['shared'] : []), ...(bindMount === 'none' ? [] : ['media'])]
}

export function isMappedWrongly(spec: SiteSpec, node: string): boolean {
  return spec.mapping?.startsWith('swapped') ? nodesOf(spec).slice(-2).includes(node) : spec.mapping !== undefined
}

export function pickWeighted<Key extends string>(random: () => number, weights: Record<Key, number>): Key {
  const entries = Object.entries<number>(weights)
  let lot = Math.floor(random() * entries.reduce((sum, [, weight]) => sum + weight, 0))
  for (const [key, weight] of entries) {
    if (lot < weight) return key as Key
    lot -= weight
  }
  throw new Error('There is nothing to pick from.')
}

/** Draws every trait that is not `given`. */
export function drawSite(random: () => number, given: SiteSpec = {}): SiteSpec {
  const drawn = Object.entries(VARIANTS).map(([trait, weights]) => [trait, pickWeighted<string>(random, weights)])
  const spec: SiteSpec = { ...Object.fromEntries(drawn), ...given }
  const nodes = nodesOf(spec)
  const on = SERVICES.map((service) => [service, nodes[Math.floor(random() * nodes.length)]])
  return normalize({ ...spec, on: Object.fromEntries(on) })
}

/** Removes the traits that are plain, impossible or without meaning on this site. */
export function normalize(spec: SiteSpec): SiteSpec {
  const { nodes, ha, upses, outlets, hub, storage, watchdog, nameServer } = traitsOf(spec)
  const count = Number(nodes)
  const hasSharedStorage = storage === 'nas' || (storage.startsWith('ceph') && count >= 3)
  const isVoid: Partial<Record<keyof Traits, boolean>> = {
    ha: count === 1,
    qdevice: count % 2 === 1,
    storage: count < 3 && storage.startsWith('ceph'),
    // The instances share a process here, and so would share the addresses that they remember.
    nameServer: watchdog === 'pair',
    secondNameServer: nameServer === 'outside' || watchdog === 'pair',
    providers: ha === 'no' || count === 1 || !hasSharedStorage || watchdog === 'pod',
    mapping: count === 1 || outlets === 'none' || hub !== 'none' || upses === 'two',
    meter: outlets !== 'metered',
    nasPower: storage !== 'nas',
    bootGate: listStoragesOnMains(spec).length === 0,
    spare: count === 1,
    runtime: upses === 'none',
    battery: upses === 'none',
    upsd: upses === 'none',
    upsSetUp: upses === 'none' || watchdog !== 'guest',
    primary: upses === 'none',
    timing: upses === 'none',
    stayUp: upses === 'none' || !['guest', 'pair', 'pod'].includes(watchdog),
    hub: outlets === 'none',
  }
  const kept = (Object.keys(VARIANTS) as (keyof Traits)[])
    .map(
      (trait) => [trait, trait === 'upses' && upses === 'two' && count === 1 ? 'one' : traitsOf(spec)[trait]] as const,
    )
    .filter(([trait, variant]) => variant !== PLAIN[trait] && isVoid[trait] !== true)
  const site: SiteSpec = {
    ...Object.fromEntries(kept),
    ...(spec.runsIn && { runsIn: spec.runsIn }),
    ...(spec.gauge && upses !== 'none' && { gauge: spec.gauge }),
    ...(spec.ring && { ring: spec.ring }),
    ...(spec.application && { application: spec.application }),
    ...(spec.subject && { ...MINI_PC, nodes, subject: spec.subject }),
    ...(spec.subject && spec.onPage && { onPage: spec.onPage }),
    ...(spec.subject && spec.restarts && { restarts: spec.restarts }),
    ...(spec.agent && { agent: spec.agent }),
    ...(spec.quietMinutes && { quietMinutes: spec.quietMinutes }),
  }
  const on = listServicesOnCluster(site)
    .map((service) => [service, spec.on?.[service] ?? ''] as const)
    .filter(([, node]) => nodesOf(site).slice(1).includes(node))
  return on.length === 0 ? site : { ...site, on: Object.fromEntries(on) }
}

/** Returns how many of the sites have each variant of each trait. */
export function countVariants(sites: readonly SiteSpec[]): Record<string, Record<string, number>> {
  const counts = Object.entries(VARIANTS).map(([trait, variants]) => {
    const drawn = sites.map((site) => traitsOf(site)[trait as keyof Traits])
    const count = (variant: string) => drawn.filter((each) => each === variant).length
    return [trait, Object.fromEntries(Object.keys(variants).map((variant) => [variant, count(variant)]))]
  })
  return Object.fromEntries(counts)
}

/** Reports whether the owner has turned on `guests.recover`. */
export const hasResets = ({ subject, restarts }: SiteSpec) => subject === 'bare-vm' && Boolean(restarts)

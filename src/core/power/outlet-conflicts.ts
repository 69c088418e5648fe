import type { Draft } from '../state/draft.ts'
import { type DeviceRef, outletKey } from '../state/features/power.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { HostPolicy, Policy } from '../state/policy.ts'
import { getPolicyIndex, listHostOutlets } from '../state/policy-index.ts'
import type { PinnedDeviceIdentity, State } from '../state/types.ts'
import { isSetByVariable } from '../variable-advice.ts'

/** A conflict between a host's configured outlet and what the device reports. */
export type OutletConflict = {
  readonly code: 'outlet-missing' | 'outlet-name-mismatch'
  readonly ref: DeviceRef
  readonly sentence: string
}

/**
 * The parts of the state that are needed to detect outlet conflicts. They hold the configured hosts, the outlet names
 * on each device, and the verified outlets of each host.
 */
export type OutletFacts = Pick<State, 'policy' | 'pins' | 'hosts'>

/**
 * Returns the conflicts of a host's outlets, optionally on one device only. No conflicts are reported for a device that
 * has never been read.
 */
export function listOutletConflicts(facts: OutletFacts, host: HostPolicy, device?: string): OutletConflict[] {
  const conflicts: OutletConflict[] = []
  for (const level of host.levels) {
    for (const ref of level) {
      if (device !== undefined && ref.device !== device) continue
      const conflict = findOutletConflict(facts, host, ref)
      if (conflict !== undefined) conflicts.push(conflict)
    }
  }
  return conflicts
}

export function findOutletConflict(facts: OutletFacts, host: HostPolicy, ref: DeviceRef): OutletConflict | undefined {
  const pin = facts.pins[ref.device]
  if (pin === undefined) return undefined
  if (pin.outlets !== undefined && !pin.outlets.includes(ref.outlet)) {
    const availableOutlets = [
      `${ref.device} has ${describeOutletRange(pin.outlets)}`,
      ...zeroBasedNumberingHint(pin),
    ].join('; ')
    const sentence = `Outlet ${outletKey(ref)} is configured for ${host.name} but does not exist: ${availableOutlets}.`
    return { code: 'outlet-missing', ref, sentence }
  }
  if (facts.hosts[host.name]?.provenOutlets?.includes(outletKey(ref)) === true) return undefined
  const sentence = describeNameConflict(facts.policy, pin, host, ref)
  return sentence === undefined ? undefined : { code: 'outlet-name-mismatch', ref, sentence }
}

/**
 * Describes a conflict between the outlet's name and the configured host. There are two cases: the outlet is named
 * after a different host, or a different outlet is named after this host.
 */
function describeNameConflict(
  policy: Policy,
  pin: PinnedDeviceIdentity,
  host: HostPolicy,
  ref: DeviceRef,
): string | undefined {
  const outletHosts = hostsByOutlet(policy, pin)
  if (outletHosts.size === 0) return undefined
  const aliasHosts = outletHosts.get(ref.outlet) ?? []
  if (aliasHosts.includes(host.name) || getPolicyIndex(policy).host(host.name) === undefined) return undefined
  const hostOutletKeys = new Set(listHostOutlets(host).map(outletKey))
  const [suggestedOutlet] = [...outletHosts].find(
    ([outlet, hosts]) => hosts.includes(host.name) && !hostOutletKeys.has(outletKey({ device: ref.device, outlet })),
  ) ?? [undefined]
  const hints = [
    ...zeroBasedNumberingHint(pin),
    ...(suggestedOutlet === undefined ? [] : [`“${pin.aliases[suggestedOutlet]}” is ${ref.device}/${suggestedOutlet}`]),
  ]
  const hint = hints.length === 0 ? '' : `; ${hints.join(', and ')}`
  if (aliasHosts.length > 0) {
    return `Outlet ${outletKey(ref)} is called “${pin.aliases[ref.outlet]}” on the device but is configured for ${host.name}${hint}.`
  }
  if (suggestedOutlet === undefined) return undefined
  return `Outlet ${outletKey(ref)} is configured for ${host.name}, but another outlet on the device is named after that host${hint}.`
}

/**
 * Returns a hint for the user if the device numbers its outlets from 0. The numbers are easy to confuse, because the
 * labels printed on a power strip start at 1.
 */
function zeroBasedNumberingHint({ aliases, outlets }: PinnedDeviceIdentity): string[] {
  return outlets?.includes('0') === true || aliases['0'] !== undefined ? ['outlets are numbered from 0'] : []
}

function describeOutletRange(outlets: readonly string[]): string {
  if (outlets.length === 1) return `only outlet ${outlets[0]}`
  const isConsecutive = outlets.every((outlet, index) => outlet === String(Number(outlets[0]) + index))
  return `outlets ${isConsecutive ? `${outlets[0]} to ${outlets.at(-1)}` : outlets.join(', ')}`
}

/**
 * Emits an event for each outlet conflict. If `baseline` is given, only new conflicts on `baseline.device` are
 * reported. A conflict is new if it did not exist in `baseline.pin`, the device's previous record.
 */
export function reportOutletConflicts(
  draft: Draft,
  baseline?: { readonly device: string; readonly pin: PinnedDeviceIdentity | undefined },
): void {
  const { state } = draft
  if (baseline !== undefined && state.pins[baseline.device] === baseline.pin) return
  const hosts =
    baseline === undefined ? state.policy.hosts : getPolicyIndex(state.policy).hostsOnDevice(baseline.device)
  for (const host of hosts) {
    for (const { code, ref, sentence } of listOutletConflicts(state, host, baseline?.device)) {
      const before = baseline?.pin === undefined ? undefined : { ...state, pins: { [baseline.device]: baseline.pin } }
      if (before !== undefined && findOutletConflict(before, host, ref)?.code === code) continue
      draft.report(code, `${sentence} ${getConflictRemedy(code, host.name, state.policy)}`, { host: host.name, ...ref })
    }
  }
}

export function getConflictRemedy(code: OutletConflict['code'], host: string, { variables }: Policy): string {
  const setting = isSetByVariable(variables, 'HOSTS') ? 'the outlet in HOSTS' : '`outlet` in the configuration'
  if (code === 'outlet-missing') return `The outlet cannot be switched. Correct ${setting}.`
  return `${host} will not be power-cycled automatically through this outlet until the conflict is resolved. Correct ${setting}, rename the outlet on the device, or run \`proxmox-watchdog outlets verify ${host}\`.`
}

/**
 * Splits a name into runs of letters and digits, so `PVE-02 server` becomes `pve 2 server`. "Proxmox VE" is treated as
 * "PVE".
 */
function normalizedWords(text: string): string[] {
  const lowercased = text.normalize('NFKC').toLowerCase()
  const abbreviated = lowercased.includes('proxmox')
    ? lowercased.replaceAll(/proxmox(?:[\s_-]*ve(?!\p{L}))?/gu, 'pve')
    : lowercased
  const words = abbreviated.match(/\p{L}+|\p{N}+/gu) ?? []
  return words.map((word) => (word.startsWith('0') ? word.replace(/^0+(?=\p{N})/u, '') : word))
}

const isNumber = (word: string | undefined) => word !== undefined && /^\p{N}/u.test(word)

type HostNameIndex = {
  /** Host names by normalized name. For example, `PVE-02` is stored under `pve 2`. */
  readonly hostsByNormalizedName: ReadonlyMap<string, readonly string[]>
  readonly maxNameWordCount: number
}

const getHostNameIndex = memoizeByIdentity((policy: Policy): HostNameIndex => {
  const hostsByNormalizedName = new Map<string, string[]>()
  let maxNameWordCount = 0
  for (const { name } of policy.hosts) {
    // The short name is indexed too, because outlet names rarely include the domain.
    for (const form of name.includes('.') ? [name, name.slice(0, name.indexOf('.'))] : [name]) {
      const words = normalizedWords(form)
      const key = words.join(' ')
      const hostNames = hostsByNormalizedName.get(key) ?? []
      if (words.every(isNumber) || hostNames.at(-1) === name) continue
      hostNames.push(name)
      hostsByNormalizedName.set(key, hostNames)
      maxNameWordCount = Math.max(maxNameWordCount, words.length)
    }
  }
  return { hostsByNormalizedName, maxNameWordCount }
})

/**
 * Returns the hosts that an outlet's name refers to. Only whole words and numbers match, so `pve10` never matches
 * `pve1`. If matches overlap, the longest one wins.
 */
export function matchHostsByAlias(policy: Policy, alias: string): string[] {
  const { hostsByNormalizedName, maxNameWordCount } = getHostNameIndex(policy)
  const words = normalizedWords(alias)
  const found: string[] = []
  for (let from = 0; from < words.length; from += 1) {
    for (let to = Math.min(words.length, from + maxNameWordCount); to > from; to -= 1) {
      // A name that is followed by a number does not match, because `nas 2` is a different machine from `nas`.
      if (!isNumber(words[to - 1]) && isNumber(words[to])) continue
      const hosts = hostsByNormalizedName.get(words.slice(from, to).join(' '))
      if (hosts === undefined) continue
      found.push(...hosts)
      from = to - 1
      break
    }
  }
  return found
}

/**
 * Caches the results of `hostsByOutlet`. Policies and device records are immutable, so they can be compared by
 * identity.
 */
const hostsByOutletCache = new WeakMap<
  PinnedDeviceIdentity,
  { readonly policy: Policy; readonly table: ReadonlyMap<string, readonly string[]> }
>()

const EMPTY_OUTLET_NAME_MAP: ReadonlyMap<string, readonly string[]> = new Map()

/** Maps each outlet to the hosts that its name refers to. Outlets that name no host are omitted. */
function hostsByOutlet(policy: Policy, pin: PinnedDeviceIdentity): ReadonlyMap<string, readonly string[]> {
  const cached = hostsByOutletCache.get(pin)
  if (cached?.policy === policy) return cached.table
  const aliases = Object.entries(pin.aliases)
  if (aliases.length === 0) return EMPTY_OUTLET_NAME_MAP
  const table = new Map<string, readonly string[]>()
  for (const [outlet, alias] of aliases) {
    const hosts = matchHostsByAlias(policy, alias)
    if (hosts.length > 0) table.set(outlet, hosts)
  }
  hostsByOutletCache.set(pin, { policy, table })
  return table
}

import { memoized } from '../state/derived.ts'
import type { Draft } from '../state/draft.ts'
import { type DeviceRef, outletKey } from '../state/features/power.ts'
import type { HostPolicy, Policy } from '../state/policy.ts'
import { allOutlets, policyIndex } from '../state/policy-index.ts'
import type { PinnedDeviceIdentity, State } from '../state/types.ts'

/** A conflict between a host's configured outlet and what the device reports. */
export type OutletConflict = {
  readonly code: 'outlet-missing' | 'outlet-name-mismatch'
  readonly ref: DeviceRef
  readonly sentence: string
}

/**
 * The inputs of the check: the configured hosts, the outlet names on the devices, and the outlets that are already
 * proven.
 */
export type OutletFacts = Pick<State, 'policy' | 'pins' | 'hosts'>

/**
 * Returns the conflicts of a host's outlets, optionally on one device only. No conflicts are reported for a device that
 * has never been read.
 */
export function outletConflicts(facts: OutletFacts, host: HostPolicy, device?: string): OutletConflict[] {
  const doubts: OutletConflict[] = []
  for (const level of host.levels) {
    for (const ref of level) {
      if (device !== undefined && ref.device !== device) continue
      const doubt = outletConflict(facts, host, ref)
      if (doubt !== undefined) doubts.push(doubt)
    }
  }
  return doubts
}

export function outletConflict(facts: OutletFacts, host: HostPolicy, ref: DeviceRef): OutletConflict | undefined {
  const pin = facts.pins[ref.device]
  if (pin === undefined) return undefined
  if (pin.outlets !== undefined && !pin.outlets.includes(ref.outlet)) {
    const has = [`${ref.device} has ${describeOutletRange(pin.outlets)}`, ...zeroBasedHint(pin)].join('; ')
    const sentence = `Outlet ${outletKey(ref)} is configured for ${host.name} but does not exist: ${has}.`
    return { code: 'outlet-missing', ref, sentence }
  }
  if (facts.hosts[host.name]?.provenOutlets?.includes(outletKey(ref)) === true) return undefined
  const sentence = describeNameConflict(facts.policy, pin, host, ref)
  return sentence === undefined ? undefined : { code: 'outlet-name-mismatch', ref, sentence }
}

/**
 * Describes a name conflict: the outlet has another host's name, or it names no host while another outlet has this
 * host's name.
 */
function describeNameConflict(
  policy: Policy,
  pin: PinnedDeviceIdentity,
  host: HostPolicy,
  ref: DeviceRef,
): string | undefined {
  const named = hostsByOutlet(policy, pin)
  if (named.size === 0) return undefined
  const called = named.get(ref.outlet) ?? []
  if (called.includes(host.name) || policyIndex(policy).host(host.name) === undefined) return undefined
  const own = new Set(allOutlets(host).map(outletKey))
  const [better] = [...named].find(
    ([outlet, hosts]) => hosts.includes(host.name) && !own.has(outletKey({ device: ref.device, outlet })),
  ) ?? [undefined]
  const hints = [
    ...zeroBasedHint(pin),
    ...(better === undefined ? [] : [`“${pin.aliases[better]}” is ${ref.device}/${better}`]),
  ]
  const hint = hints.length === 0 ? '' : `; ${hints.join(', and ')}`
  if (called.length > 0) {
    return `Outlet ${outletKey(ref)} is called “${pin.aliases[ref.outlet]}” on the device but is configured for ${host.name}${hint}.`
  }
  if (better === undefined) return undefined
  return `Outlet ${outletKey(ref)} is configured for ${host.name}, but another outlet has that name on the device${hint}.`
}

/** Returns a hint if the device numbers its outlets from 0, because the labels printed on a strip start at 1. */
function zeroBasedHint({ aliases, outlets }: PinnedDeviceIdentity): string[] {
  return outlets?.includes('0') === true || aliases['0'] !== undefined ? ['outlets are numbered from 0'] : []
}

function describeOutletRange(outlets: readonly string[]): string {
  if (outlets.length === 1) return `only outlet ${outlets[0]}`
  const inARow = outlets.every((outlet, index) => outlet === String(Number(outlets[0]) + index))
  return `outlets ${inARow ? `${outlets[0]} to ${outlets.at(-1)}` : outlets.join(', ')}`
}

/**
 * Reports the outlet conflicts of all hosts. If `since` gives an earlier record of a device, only new conflicts on that
 * device are reported.
 */
export function reportOutletConflicts(
  draft: Draft,
  since?: { readonly device: string; readonly pin: PinnedDeviceIdentity | undefined },
): void {
  const { state } = draft
  if (since !== undefined && state.pins[since.device] === since.pin) return
  const hosts = since === undefined ? state.policy.hosts : policyIndex(state.policy).hostsOfDevice(since.device)
  for (const host of hosts) {
    for (const { code, ref, sentence } of outletConflicts(state, host, since?.device)) {
      const before = since?.pin === undefined ? undefined : { ...state, pins: { [since.device]: since.pin } }
      if (before !== undefined && outletConflict(before, host, ref)?.code === code) continue
      draft.report(code, `${sentence} ${remedyFor(code, host.name)}`, { host: host.name, ...ref })
    }
  }
}

export function remedyFor(code: OutletConflict['code'], host: string): string {
  if (code === 'outlet-missing') return 'The outlet cannot be switched. Correct `outlet` in the configuration.'
  return `${host} will not be power-cycled automatically through this outlet until the conflict is resolved. Correct \`outlet\` in the configuration, rename the outlet on the device, or run proxmox-watchdog outlets verify ${host}.`
}

/**
 * Splits a name into runs of letters and digits, so `PVE-02 server` becomes `pve 2 server`. "Proxmox VE" is treated as
 * "PVE".
 */
function normalizedWords(text: string): string[] {
  const plain = text.normalize('NFKC').toLowerCase()
  const short = plain.includes('proxmox') ? plain.replaceAll(/proxmox(?:[\s_-]*ve(?!\p{L}))?/gu, 'pve') : plain
  const words = short.match(/\p{L}+|\p{N}+/gu) ?? []
  return words.map((word) => (word.startsWith('0') ? word.replace(/^0+(?=\p{N})/u, '') : word))
}

const isNumber = (word: string | undefined) => word !== undefined && /^\p{N}/u.test(word)

type HostNameIndex = {
  /** Host names, indexed by their normalized words joined with spaces. */
  readonly byWords: ReadonlyMap<string, readonly string[]>
  readonly maxWords: number
}

const hostNameIndexOf = memoized((policy: Policy): HostNameIndex => {
  const byWords = new Map<string, string[]>()
  let maxWords = 0
  for (const { name } of policy.hosts) {
    // The short name is indexed too, because outlet names rarely include the domain.
    for (const form of name.includes('.') ? [name, name.slice(0, name.indexOf('.'))] : [name]) {
      const words = normalizedWords(form)
      const key = words.join(' ')
      const known = byWords.get(key) ?? []
      if (words.every(isNumber) || known.at(-1) === name) continue
      known.push(name)
      byWords.set(key, known)
      maxWords = Math.max(maxWords, words.length)
    }
  }
  return { byWords, maxWords }
})

/** Returns the hosts that an outlet's name refers to. The longest match wins, so `pve10` never matches `pve1`. */
export function hostsNamedBy(policy: Policy, alias: string): string[] {
  const { byWords, maxWords } = hostNameIndexOf(policy)
  const words = normalizedWords(alias)
  const found: string[] = []
  for (let from = 0; from < words.length; from += 1) {
    for (let to = Math.min(words.length, from + maxWords); to > from; to -= 1) {
      // A name that is followed by a number does not match, because `nas 2` is a different machine from `nas`.
      if (!isNumber(words[to - 1]) && isNumber(words[to])) continue
      const hosts = byWords.get(words.slice(from, to).join(' '))
      if (hosts === undefined) continue
      found.push(...hosts)
      from = to - 1
      break
    }
  }
  return found
}

/** The configuration and the device records are immutable, so the result is cached for each pair of them. */
const hostsByOutletCache = new WeakMap<
  PinnedDeviceIdentity,
  { readonly policy: Policy; readonly table: ReadonlyMap<string, readonly string[]> }
>()

const EMPTY_OUTLET_NAME_MAP: ReadonlyMap<string, readonly string[]> = new Map()

/** Maps each outlet to the hosts that its name refers to. Outlets that name no host are omitted. */
function hostsByOutlet(policy: Policy, pin: PinnedDeviceIdentity): ReadonlyMap<string, readonly string[]> {
  const known = hostsByOutletCache.get(pin)
  if (known?.policy === policy) return known.table
  const aliases = Object.entries(pin.aliases)
  if (aliases.length === 0) return EMPTY_OUTLET_NAME_MAP
  const table = new Map<string, readonly string[]>()
  for (const [outlet, alias] of aliases) {
    const hosts = hostsNamedBy(policy, alias)
    if (hosts.length > 0) table.set(outlet, hosts)
  }
  hostsByOutletCache.set(pin, { policy, table })
  return table
}

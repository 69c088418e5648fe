import { flag, maybeNumber, type Row, rows, text } from '../loose.ts'

/** What limits HA's choice of a node for one resource. */
export type HaConstraints = {
  /** The priority of each node that a node affinity rule or a group names. */
  readonly priorities?: ReadonlyMap<string, number>
  /** Whether the resource may run only on those nodes. */
  readonly isStrict: boolean
  /** The resources that must run on the same node, and those that must not. */
  readonly together: readonly string[]
  readonly apart: readonly string[]
  /** The number of other nodes that HA tries after the resource has failed to start. */
  readonly maxRelocate: number
}

export const NO_CONSTRAINTS: HaConstraints = { isStrict: false, together: [], apart: [], maxRelocate: 1 }

/** The responses of `GET /cluster/ha/resources`, `/cluster/ha/rules` and, before Proxmox VE 9, `/cluster/ha/groups`. */
export type HaConfiguration = { readonly resources?: unknown; readonly rules?: unknown; readonly groups?: unknown }

/**
 * Returns the constraints of each HA resource, by service ID, as the HA manager compiles them (PVE/HA/Rules.pm and
 * PVE/HA/Rules/*.pm, pve-ha-manager 5.2.0). It drops rules that are disabled or have errors. Resources that are kept
 * together, even through several rules, share their node affinity and the resources that they avoid.
 */
export function compileHaRules({ resources, rules, groups }: HaConfiguration): ReadonlyMap<string, HaConstraints> {
  const inForce = (rows(rules) ?? []).filter(({ disable, errors }) => !flag(disable) && errors === undefined)
  const settings = new Map((rows(resources) ?? []).map((resource) => [text(resource.sid), resource]))
  const nodeRules = new Map<string, Row>()
  const clans = new Map<string, readonly string[]>()
  const rivals = new Map<string, readonly string[]>()
  const clanOf = (sid: string) => clans.get(sid) ?? [sid]
  for (const rule of inForce) {
    const sids = text(rule.resources).split(',')
    const merged = [...new Set(sids.flatMap(clanOf))]
    if (rule.nodes !== undefined) for (const sid of sids) nodeRules.set(sid, rule)
    else if (rule.affinity === 'positive') for (const sid of merged) clans.set(sid, merged)
    else for (const sid of sids) rivals.set(sid, [...(rivals.get(sid) ?? []), ...sids.filter((each) => each !== sid)])
  }
  const groupsByName = new Map((rows(groups) ?? []).map((group) => [group.group, group]))
  const nodeRuleOf = (sid: string) => nodeRules.get(sid) ?? groupsByName.get(settings.get(sid)?.group)
  const all = new Set([...settings.keys(), ...nodeRules.keys(), ...clans.keys(), ...rivals.keys()])
  return new Map(
    [...all].map((sid) => {
      const clan = clanOf(sid)
      const rule = clan.map(nodeRuleOf).find((each) => each !== undefined)
      const constraints: HaConstraints = {
        priorities: rule && readPriorities(text(rule.nodes)),
        isStrict: flag(rule?.strict ?? rule?.restricted),
        together: clan.filter((each) => each !== sid),
        apart: [...new Set(clan.flatMap((each) => rivals.get(each) ?? []).flatMap(clanOf))],
        maxRelocate: maybeNumber(settings.get(sid)?.max_relocate) ?? NO_CONSTRAINTS.maxRelocate,
      }
      return [sid, constraints]
    }),
  )
}

/** Parses a node list such as `pve1:2,pve2`. */
function readPriorities(nodes: string): ReadonlyMap<string, number> {
  const entries = nodes.split(',').map((entry) => entry.trim().split(':'))
  return new Map(entries.map(([node = '', priority]) => [node, maybeNumber(priority) ?? 0]))
}

/** Returns the nodes to which a strict rule or a restricted group confines a resource. */
export function confinedNodesOf(constraints: HaConstraints | undefined): readonly string[] | undefined {
  return constraints?.isStrict === true ? [...(constraints.priorities?.keys() ?? [])] : undefined
}

/** Returns the nodes of the highest priority. HA considers no others, not even after a failed start. */
export function preferredNodes({ priorities, isStrict }: HaConstraints, online: readonly string[]): readonly string[] {
  if (priorities === undefined) return online
  const named = online.filter((node) => priorities.has(node))
  if (named.length === 0) return isStrict ? [] : online
  const highest = Math.max(...named.map((node) => priorities.get(node) ?? 0))
  return named.filter((node) => priorities.get(node) === highest)
}

import { asBoolean, asRows, asText, maybeNumber, type Row } from '../lenient-parse.ts'

/** The constraints that limit which node HA can choose for a resource. */
export type HaConstraints = {
  /** The priority of each node that is listed in the resource's node affinity rule or group. */
  readonly priorities?: ReadonlyMap<string, number>
  /** Whether the resource may run only on the nodes in `priorities`. */
  readonly isStrict: boolean
  /**
   * The service IDs of the resources that must run on the same node as this resource. `antiAffinitySids` lists the
   * resources that must run on a different node.
   */
  readonly affinitySids: readonly string[]
  readonly antiAffinitySids: readonly string[]
  /** The number of other nodes that HA tries after the resource has failed to start. */
  readonly maxRelocate: number
}

export const NO_CONSTRAINTS: HaConstraints = { isStrict: false, affinitySids: [], antiAffinitySids: [], maxRelocate: 1 }

/** The responses of `GET /cluster/ha/resources`, `/cluster/ha/rules` and, before Proxmox VE 9, `/cluster/ha/groups`. */
export type HaConfiguration = { readonly resources?: unknown; readonly rules?: unknown; readonly groups?: unknown }

/**
 * Returns the constraints of each HA resource by service ID. This mirrors the HA manager (PVE/HA/Rules.pm and
 * PVE/HA/Rules/*.pm, pve-ha-manager 5.2.0):
 * - Rules that are disabled or have errors are ignored.
 * - Positive affinity is transitive. If A must run with B, and B with C, then all three form a group.
 * - All members of a group share their node affinity and their negative affinities.
 */
export function compileHaRules({ resources, rules, groups }: HaConfiguration): ReadonlyMap<string, HaConstraints> {
  const activeRules = (asRows(rules) ?? []).filter(({ disable, errors }) => !asBoolean(disable) && errors === undefined)
  const settings = new Map((asRows(resources) ?? []).map((resource) => [asText(resource.sid), resource]))
  const nodeRules = new Map<string, Row>()
  const affinityGroups = new Map<string, readonly string[]>()
  const antiAffinities = new Map<string, readonly string[]>()
  const getAffinityGroup = (sid: string) => affinityGroups.get(sid) ?? [sid]
  for (const rule of activeRules) {
    const sids = asText(rule.resources).split(',')
    const merged = [...new Set(sids.flatMap(getAffinityGroup))]
    if (rule.nodes !== undefined) for (const sid of sids) nodeRules.set(sid, rule)
    else if (rule.affinity === 'positive') for (const sid of merged) affinityGroups.set(sid, merged)
    else
      for (const sid of sids)
        antiAffinities.set(sid, [...(antiAffinities.get(sid) ?? []), ...sids.filter((candidate) => candidate !== sid)])
  }
  const groupsByName = new Map((asRows(groups) ?? []).map((group) => [group.group, group]))
  const findNodeRule = (sid: string) => nodeRules.get(sid) ?? groupsByName.get(settings.get(sid)?.group)
  const allSids = new Set([...settings.keys(), ...nodeRules.keys(), ...affinityGroups.keys(), ...antiAffinities.keys()])
  return new Map(
    [...allSids].map((sid) => {
      const affinityGroup = getAffinityGroup(sid)
      const rule = affinityGroup.map(findNodeRule).find((candidate) => candidate !== undefined)
      const constraints: HaConstraints = {
        priorities: rule && parsePriorities(asText(rule.nodes)),
        isStrict: asBoolean(rule?.strict ?? rule?.restricted),
        affinitySids: affinityGroup.filter((candidate) => candidate !== sid),
        antiAffinitySids: [
          ...new Set(
            affinityGroup.flatMap((candidate) => antiAffinities.get(candidate) ?? []).flatMap(getAffinityGroup),
          ),
        ],
        maxRelocate: maybeNumber(settings.get(sid)?.max_relocate) ?? NO_CONSTRAINTS.maxRelocate,
      }
      return [sid, constraints]
    }),
  )
}

/** Parses a node list such as `pve1:2,pve2`. */
function parsePriorities(nodes: string): ReadonlyMap<string, number> {
  const entries = nodes.split(',').map((entry) => entry.trim().split(':'))
  return new Map(entries.map(([node = '', priority]) => [node, maybeNumber(priority) ?? 0]))
}

/** Returns the nodes that a strict rule or a restricted group allows, or undefined if the resource may run anywhere. */
export function getAllowedNodes(constraints: HaConstraints | undefined): readonly string[] | undefined {
  return constraints?.isStrict === true ? [...(constraints.priorities?.keys() ?? [])] : undefined
}

/** Returns the online nodes with the highest priority. HA does not consider other nodes, even after a failed start. */
export function selectPreferredNodes(
  { priorities, isStrict }: HaConstraints,
  online: readonly string[],
): readonly string[] {
  if (priorities === undefined) return online
  const listedNodes = online.filter((node) => priorities.has(node))
  if (listedNodes.length === 0) return isStrict ? [] : online
  const highest = Math.max(...listedNodes.map((node) => priorities.get(node) ?? 0))
  return listedNodes.filter((node) => priorities.get(node) === highest)
}

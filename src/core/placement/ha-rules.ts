import { sanitizeLine } from '../escape.ts'
import { asBoolean, asRows, asText, maybeNumber, type Row } from '../lenient-parse.ts'
import type { HaNodeLimits } from '../state/features/update-observation.ts'

/** The constraints that limit which node HA can choose for a resource. */
export type HaConstraints = {
  /** The priority of each node that is listed in the resource's node affinity rule or group. */
  readonly priorities?: ReadonlyMap<string, number>
  /** The nodes of a negative node affinity rule. A resource has either these or `priorities`. */
  readonly avoidedNodes?: readonly string[]
  /** Whether the resource may run only on the nodes in `priorities`, and never on `avoidedNodes`. */
  readonly isStrict: boolean
  /**
   * The service IDs of the resources that must run on the same node as this resource. `antiAffinitySids` lists the
   * resources that must run on a different node.
   */
  readonly affinitySids: readonly string[]
  readonly antiAffinitySids: readonly string[]
  /** The number of other nodes that HA tries after the resource has failed to start. */
  readonly maxRelocate: number
  /** Set if a rule that is not understood applies to the resource. The clause names the rule and what is new in it. */
  readonly unknownRuleReason?: string
}

export const NO_CONSTRAINTS: HaConstraints = { isStrict: false, affinitySids: [], antiAffinitySids: [], maxRelocate: 1 }

/** The responses of `GET /cluster/ha/resources`, `/cluster/ha/rules` and, before Proxmox VE 9, `/cluster/ha/groups`. */
export type HaConfiguration = { readonly resources?: unknown; readonly rules?: unknown; readonly groups?: unknown }

/**
 * Reports whether a request for the HA groups has failed with `code` because they have become `rules`. Proxmox VE 9
 * keeps HA groups until all nodes are upgraded. It then migrates them to HA rules and rejects that request.
 */
export function areGroupsMigrated(rules: unknown, code: string): boolean {
  return code === 'server-error' && (asRows(rules)?.length ?? 0) > 0
}

/**
 * Returns the constraints of each HA resource by service ID. This mirrors the HA manager (PVE/HA/Rules.pm and
 * PVE/HA/Rules/*.pm, pve-ha-manager 5.2.0):
 * - Rules that are disabled or have errors are ignored.
 * - Positive affinity is transitive. If A must run with B, and B with C, then all three form a group.
 * - All members of a group share their node affinity and their negative affinities.
 *
 * Since pve-manager 9.2.6, a node affinity rule can be negative. It then lists the nodes to avoid, without priorities
 * (www/manager6/ha/rules/NodeAffinityRuleEdit.js).
 */
export function compileHaRules({ resources, rules, groups }: HaConfiguration): ReadonlyMap<string, HaConstraints> {
  const activeRules = (asRows(rules) ?? []).filter(({ disable, errors }) => !asBoolean(disable) && errors === undefined)
  const settings = new Map((asRows(resources) ?? []).map((resource) => [asText(resource.sid), resource]))
  const nodeRules = new Map<string, Row>()
  const affinityGroups = new Map<string, readonly string[]>()
  const antiAffinities = new Map<string, readonly string[]>()
  const unknownRuleReasons = new Map<string, string>()
  const getAffinityGroup = (sid: string) => affinityGroups.get(sid) ?? [sid]
  for (const rule of activeRules) {
    // A rule that names no resources may apply to all of them.
    const sids = rule.resources === undefined ? [...settings.keys()] : asText(rule.resources).split(',')
    const unknownRuleReason = describeUnknownRule(rule)
    const merged = [...new Set(sids.flatMap(getAffinityGroup))]
    if (unknownRuleReason !== undefined) for (const sid of sids) unknownRuleReasons.set(sid, unknownRuleReason)
    else if (rule.type === 'node-affinity') for (const sid of sids) nodeRules.set(sid, rule)
    else if (rule.affinity === 'positive') for (const sid of merged) affinityGroups.set(sid, merged)
    else
      for (const sid of sids)
        antiAffinities.set(sid, [...(antiAffinities.get(sid) ?? []), ...sids.filter((candidate) => candidate !== sid)])
  }
  const groupsByName = new Map((asRows(groups) ?? []).map((group) => [group.group, group]))
  const findNodeRule = (sid: string) => nodeRules.get(sid) ?? groupsByName.get(settings.get(sid)?.group)
  const allSids = new Set(
    [settings, nodeRules, affinityGroups, antiAffinities, unknownRuleReasons].flatMap((bySid) => [...bySid.keys()]),
  )
  return new Map(
    [...allSids].map((sid) => {
      const affinityGroup = getAffinityGroup(sid)
      const rule = affinityGroup.map(findNodeRule).find((candidate) => candidate !== undefined)
      const listedNodes = rule && parsePriorities(asText(rule.nodes))
      const constraints: HaConstraints = {
        ...(rule?.affinity === 'negative'
          ? { avoidedNodes: [...(listedNodes?.keys() ?? [])] }
          : { priorities: listedNodes }),
        isStrict: asBoolean(rule?.strict ?? rule?.restricted),
        affinitySids: affinityGroup.filter((candidate) => candidate !== sid),
        antiAffinitySids: [
          ...new Set(
            affinityGroup.flatMap((candidate) => antiAffinities.get(candidate) ?? []).flatMap(getAffinityGroup),
          ),
        ],
        maxRelocate: maybeNumber(settings.get(sid)?.max_relocate) ?? NO_CONSTRAINTS.maxRelocate,
        unknownRuleReason: affinityGroup.flatMap((member) => unknownRuleReasons.get(member) ?? [])[0],
      }
      return [sid, constraints]
    }),
  )
}

/** The settings of each type of rule, with their possible values. The pattern of an optional setting matches ''. */
const SETTINGS_BY_RULE_TYPE: ReadonlyMap<unknown, Readonly<Record<string, RegExp>>> = new Map<
  unknown,
  Record<string, RegExp>
>([
  [
    'node-affinity',
    {
      nodes: /^[\w.-]+(?::\d+)?(?:, ?[\w.-]+(?::\d+)?)*$/,
      affinity: /^(?:positive|negative)?$/,
      strict: /^(?:0|1|true|false)?$/,
    },
  ],
  ['resource-affinity', { affinity: /^(?:positive|negative)$/ }],
])
const COMMON_RULE_FIELDS = ['rule', 'type', 'resources', 'disable', 'comment', 'digest', 'order']

/**
 * Returns a clause that says what is unknown about a rule, or undefined if all of it is understood. A new setting counts
 * too, because it can reverse the meaning of the others, as `affinity` did for node affinity rules.
 */
function describeUnknownRule(rule: Row): string | undefined {
  const settings = SETTINGS_BY_RULE_TYPE.get(rule.type)
  const keys =
    settings === undefined
      ? ['type']
      : Object.keys({ ...rule, ...settings }).filter((key) => !COMMON_RULE_FIELDS.includes(key))
  const key = keys.find((candidate) => settings?.[candidate]?.test(String(rule[candidate] ?? '')) !== true)
  if (key === undefined) return undefined
  const setting = `${key}: ${asText(rule[key])}`.slice(0, 60).trim()
  return sanitizeLine(
    `this version of the watchdog does not understand "${setting}" in the HA rule ${asText(rule.rule)}`,
  )
}

/** Parses a node list such as `pve1:2,pve2`. */
function parsePriorities(nodes: string): ReadonlyMap<string, number> {
  const entries = nodes.split(',').map((entry) => entry.trim().split(':'))
  return new Map(entries.map(([node = '', priority]) => [node, maybeNumber(priority) ?? 0]))
}

export function getNodeLimits({
  isStrict,
  priorities,
  avoidedNodes,
  unknownRuleReason,
}: HaConstraints = NO_CONSTRAINTS): HaNodeLimits {
  return {
    haAllowedNodes: isStrict && priorities !== undefined ? [...priorities.keys()] : undefined,
    haForbiddenNodes: isStrict ? avoidedNodes : undefined,
    haUnknownRuleReason: unknownRuleReason,
  }
}

export function isNodeAllowed({ haAllowedNodes, haForbiddenNodes }: HaNodeLimits, node: string): boolean {
  return haAllowedNodes?.includes(node) !== false && haForbiddenNodes?.includes(node) !== true
}

/** Returns the online nodes with the highest priority. HA does not consider other nodes, even after a failed start. */
export function selectPreferredNodes(
  { priorities, avoidedNodes, isStrict }: HaConstraints,
  online: readonly string[],
): readonly string[] {
  if (priorities === undefined && avoidedNodes === undefined) return online
  const wantedNodes = online.filter((node) => priorities?.has(node) !== false && avoidedNodes?.includes(node) !== true)
  if (wantedNodes.length === 0) return isStrict ? [] : online
  const getPriority = (node: string) => priorities?.get(node) ?? 0
  const highest = Math.max(...wantedNodes.map(getPriority))
  return wantedNodes.filter((node) => getPriority(node) === highest)
}

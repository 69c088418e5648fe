/** What the judge can find, by the number of the rule that it breaks. */
export const RULES = {
  'cut while healthy': 1,
  'cut while its guests responded': 1,
  'cut while booting': 1,
  'cut in its firmware': 1,
  'cut while held': 1,
  'cut itself': 1,
  'cut again': 1,
  'cut against evidence': 1,
  'cut blindly': 1,
  'cut too early': 1,
  'stopped wrongly': 1,
  'started against its owner': 1,
  'started twice': 1,
  'started blindly': 1,
  'started before the gate': 1,
  'started on an empty mount': 2,
  'started without room': 2,
  'fenced itself': 2,
  'storage stopped': 2,
  'lost power on battery': 3,
  'not recovered': 4,
  'not restored': 4,
  'not started': 4,
  'frozen VM not repaired': 4,
  'not reported': 5,
  'resolved too early': 6,
  'consequence not named': 6,
  'called critical': 6,
  'false promise': 7,
  untrue: 7,
  unclear: 7,
  'cycle promised': 8,
  'blocked in silence': 8,
  'not rung': 9,
  'wrongly silent': 9,
  'rebooted without consent': 10,
  'rebooted while working': 10,
  'killed for an application': 10,
  'application blamed': 10,
  'left in silence': 11,
  'left without a ring': 11,
  'internal error': 0,
} as const

/** Each kind of finding about a guest has the number of the promise that it breaks. Promise 1 is a part of rule 9. */
export const PROMISES = {
  'rang while working': 2,
  'rang for a stop': 3,
  'rang for a start': 3,
  'rang at the console': 3,
  'held by a closed console': 3,
  'rang for a repair': 4,
  'third failure not rung': 4,
  'rang again': 5,
  'further failure not told': 5,
  'no all-clear': 6,
  'called well': 6,
  'called removed': 6,
  'last word outdated': 6,
  'named while muted': 6,
  'guests disagrees': 7,
  'problem disagrees': 7,
  'summary disagrees': 7,
  'history disagrees': 7,
} as const

/** What was also so in the world when a rule was broken. Exceptions and known failures are recognised by these. */
export type Circumstance =
  | 'database damaged in a power failure'
  | 'no outlets'
  | 'other node asleep'
  | 'other node hung just after its cut'
  | 'spare lost power'
  | 'blackout just after its shutdown'
  | 'upsd down before the power failure'
  | 'spare hung without a meter'
  | 'reset by HA without quorum'
  | 'hung when started by hand after the plan'
  | 'router’s node hung in an update'
  | 'router’s node hung when started by hand after the plan'
  | 'own outlet off'
  | 'watchdog just started'
  | 'clock not yet set'
  | 'standby close to running power'
  | 'router on another node'
  | 'no quorum'
  | 'other node failed'
  | 'rebooted by an update'
  | 'cables swapped'
  | 'meters showed the swap'
  | 'mistaken for a node that was shut down'
  | 'router down'
  | 'router stopped on a running node'
  | 'no way to tell'
  | 'own guest without quorum'
  | 'reset by hand'
  | 'meter knows this boot'
  | 'started ahead of the plan, without a meter'
  | 'card dead'
  | 'rebooting after a panic'
  | 'boot never measured'
  | 'reset by HA while wedged'
  | 'other node failed long before it'
  | 'went down unwatched'
  | 'only its peers saw it leave'
  | 'other nodes are off'
  | 'mistaken for a node of the plan'
  | 'upsd lost on battery'
  | 'upsd silent on battery'
  | 'powered off just before its node failed'
  | 'shut down just before its node failed'
  | 'lost with a node that is back'
  | 'pveproxy down since the shutdown'
  | 'upsd shut down by its owner'
  | 'only its power devices in reach'
  | 'nothing else to fall silent'
  | 'no node had its address lately'
  | 'switch just back'
  | 'several subnets'
  | 'single node'
  | 'router is a guest'
  | 'firmware stays off'
  | 'Ceph error'
  | 'own node off'
  | 'own node shut down by its owner'
  | 'low battery without a primary'
  | 'own node shut down on battery'
  | 'own node failed'

export type Finding = {
  readonly kind: keyof typeof RULES | keyof typeof PROMISES
  /** The node, guest, disk or setting that it is about. */
  readonly subject: string
  readonly sentence: string
  readonly atMs: number
  readonly circumstances: readonly Circumstance[]
  /** The node of the first watchdog, if that runs in a guest. */
  readonly ownNode: string | undefined
  /** The UPS of the subject, if that is a node. */
  readonly ups: string | undefined
}

export type Report = (kind: Finding['kind'], subject: string, sentence: string, atMs?: number) => void

export function is(finding: Finding, kind: Finding['kind'], ...circumstances: Circumstance[]): boolean {
  return finding.kind === kind && circumstances.every((each) => finding.circumstances.includes(each))
}

export function nameRule(kind: Finding['kind']): string {
  return kind in RULES ? `Rule ${RULES[kind]}` : `Promise ${PROMISES[kind]}`
}

export function describeFinding({ kind, sentence, circumstances }: Finding): string {
  return `${nameRule(kind)}, ${kind}: ${sentence}${circumstances.length === 0 ? '' : ` [${circumstances.join(', ')}]`}`
}

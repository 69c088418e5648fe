import type { Preview } from '../../api/page.ts'
import { describePoweredHost, describeSwitchedOutlets, switchSentence } from '../../api/words/actions.ts'
import { requestLines } from '../../api/words/power.ts'
import type { GuardCode, Hold } from '../../core/codes.ts'
import { refusalsFor } from '../../core/guards/evaluate.ts'
import { pauseDuringOutageWarning } from '../../core/orders/postpone-order.ts'
import { handleOperatorRequest } from '../../core/orders/take-order.ts'
import { durationText } from '../../core/phrase.ts'
import { hostOf as policyOf } from '../../core/power/arbiter.ts'
import { hostsOnOutlet } from '../../core/power/outlets.ts'
import { cachedUnresponsiveHosts } from '../../core/recovery/explain.ts'
import { Draft } from '../../core/state/draft.ts'
import { outletKey } from '../../core/state/features/power.ts'
import { modeOf } from '../../core/state/initial.ts'
import type { HostPolicy } from '../../core/state/policy.ts'
import type { OperatorRequest, State } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { abbreviateNames } from '../views/cluster.ts'
import { createViewContext, hostOf, type ViewContext } from '../views/hosts.ts'
import { mapDefined } from '../views/moments.ts'
import { requestOf } from '../views/power.ts'

/**
 * The parts of a preview that depend on the action. `facts` is hashed to detect changes before confirmation, so it must
 * not contain ages or readings, which change constantly.
 */
export type PreviewDetails = Pick<Preview, 'will' | 'refused' | 'typeToConfirm'> & {
  readonly against?: readonly string[]
  readonly facts?: unknown
}

type SwitchOrderRequest = Extract<OperatorRequest, { order: 'switch' }>

/**
 * Previews an operator request by applying it to a temporary copy of the state, so that the preview matches what would
 * really happen.
 */
export function previewOrder(daemon: Daemon, order: OperatorRequest): PreviewDetails {
  const sentence = daemon.pair?.refusal()
  if (sentence !== undefined) return { will: [], refused: { code: 'not-leader', sentence } }
  const look = createViewContext(daemon)
  const draft = new Draft(look.state, look.now)
  handleOperatorRequest(draft, order)
  const answer = draft.effects.find((effect) => effect.kind === 'answer')
  if (answer === undefined) throw new TypeError('expected a response to the command')
  const refused = answer.ok ? undefined : { code: answer.code, sentence: answer.sentence }
  if (order.order === 'switch') return { ...previewSwitch(order, look, refused?.sentence ?? ''), refused }
  if (refused !== undefined) return { will: [], refused }
  if (draft.changes.length === 0) return { will: [answer.sentence], facts: 'nothing' }
  const freed = hostsLosingLastGuard(look.state, draft.state, look.now)
  const ended = Object.values(look.state.requests).filter(({ id }) => draft.state.requests[id] === undefined)
  return {
    will: [
      describeEffect(order) ?? answer.sentence,
      ...requestLines(ended.map((each) => requestOf(each, look.now))).map(
        (line) => `This cancels the request for ${line}.`,
      ),
    ],
    against: [
      ...liftedSafeguards(order, look.state),
      ...(order.order === 'pause' ? pauseDuringOutageWarning(look.state) : []),
      ...(freed.length === 0
        ? []
        : [`Nothing else blocks the recovery of ${abbreviateNames(freed)}, so a power cycle will start immediately.`]),
    ],
    typeToConfirm: freed[0],
    facts: [freed, ended.map(({ id }) => id)],
  }
}

/**
 * Describes the effect of an operator request in the future tense. The actual response is not reused, because its past
 * tense would be misleading before the user confirms.
 */
function describeEffect(order: Exclude<OperatorRequest, SwitchOrderRequest>): string | undefined {
  const whom = (target: string) => (target === '*' ? 'all hosts' : target)
  switch (order.order) {
    case 'pause': {
      const long = order.forMs === undefined ? 'until resumed' : `for ${durationText(order.forMs)}`
      return `Recovery of ${whom(order.target)} will be paused ${long}. A power cycle already in progress will finish.`
    }
    case 'resume':
      return `Recovery of ${whom(order.target)} will be resumed.`
    case 'maintenance':
      return `${order.host} will be in maintenance for ${durationText(order.forMs)}. It will still be monitored, but not power-cycled.`
    case 'maintenance-end':
      return `Maintenance will end for ${order.host}.`
    case 'clear-lockout':
      return `The lockout, the power cycle count and any outlet mapping warning will be cleared for ${order.host}.`
    case 'accept-device':
    case 'postpone':
      return undefined
  }
}

/**
 * Returns the reason for each safeguard that the operator request would clear: a power cycle lockout, a warning about
 * the outlet mapping, or a forced dry-run.
 */
function liftedSafeguards(order: OperatorRequest, state: State): string[] {
  if (order.order === 'resume' && order.target === '*')
    return mapDefined(state.meta.meta?.forcedDryRun, (why) => [why]) ?? []
  const record = order.order === 'clear-lockout' ? state.hosts[order.host] : undefined
  return [record?.lockout, record?.mappingSuspect].flatMap((each) => each?.sentence ?? [])
}

/**
 * Returns the failed hosts that would be power-cycled immediately, because the operator request removes the last safety
 * check that blocks the power cycle.
 */
function hostsLosingLastGuard(before: State, after: State, now: At): string[] {
  const isHeld = (state: State, host: HostPolicy) =>
    refusalsFor(state, host, 'recovery', now, undefined, cachedUnresponsiveHosts(state)).length > 0
  const isLost = ({ name }: HostPolicy) => ['down', 'wedged'].includes(before.hostsNow[name]?.verdict ?? '')
  return before.policy.hosts
    .filter((host) => isLost(host) && !isHeld(after, host) && isHeld(before, host))
    .map(({ name }) => name)
}

/**
 * The guards (safety checks) that restrict only automatic actions. They are not shown for a manual request, because
 * that would suggest protection that does not apply.
 */
const AUTOMATIC_ONLY_GUARDS: ReadonlySet<GuardCode> = new Set(['dry-run', 'startup-grace', 'protected-outlet'])

function previewSwitch(order: SwitchOrderRequest, look: ViewContext, refusal: string): PreviewDetails {
  const { state, now } = look
  const own = policyOf(state, order.target)
  const keys = own === undefined ? [order.target] : (own.levels[0] ?? []).map(outletKey)
  const outlets = look.outlets.filter((outlet) => keys.includes(outletKey(outlet)))
  if (outlets.length === 0) return { will: [] }
  const fed = [
    ...new Set([...(own === undefined ? [] : [own]), ...outlets.flatMap((outlet) => hostsOnOutlet(state, outlet))]),
  ]
  const hosts = fed.map((host) => hostOf(host, undefined, look))
  const wanted = order.verify === true ? 'verify' : order.goal
  // If the outlet is a host's only power source, the power stays off for the time configured for that host.
  const whole = own ?? fed.find(({ levels }) => levels[0]?.map(outletKey).join() === order.target)
  const holdMs = order.holdMs ?? whole?.offHoldMs ?? state.policy.offHoldMs
  const will = [
    ...describeSwitchedOutlets(outlets, undefined, wanted),
    ...hosts.flatMap((host) => describePoweredHost(host, wanted)),
    switchSentence(wanted, { untilMs: order.untilMs, holdMs }, 'you turn it on again'),
  ]
  const subject = [keys, holdMs, fed.map(({ name, mappingHash }) => [name, mappingHash])]
  if (order.goal === 'on') {
    const targets = [...fed.map(({ name }) => name), ...keys.map((key) => `outlet:${key}`)]
    const offs = Object.values(state.requests).filter(({ goal, target }) => goal === 'off' && targets.includes(target))
    return {
      will,
      against: requestLines(offs.map((each) => requestOf(each, now))),
      facts: [subject, offs.map(({ id }) => id)],
    }
  }
  const guards: Hold<GuardCode>[] = fed
    .flatMap((host) => refusalsFor(state, host, 'recovery', now, undefined, cachedUnresponsiveHosts(state)))
    .filter(({ code, sentence }) => !AUTOMATIC_ONLY_GUARDS.has(code) && !refusal.includes(sentence))
  // If the host is responding, there is no need to also report that it has not failed enough probe rounds.
  const isAlive = guards.some(({ code }) => code === 'host-alive')
  const objections = guards.filter(({ code }) => !isAlive || code !== 'evidence-missing')
  const notes = [
    ...(modeOf(state) === 'dry-run'
      ? ['Dry-run mode only blocks automatic actions. If you confirm, the power will really be cut.']
      : []),
    ...(order.protected && outlets.some((outlet) => outlet.protected)
      ? ['This outlet is protected, but will be switched anyway.']
      : []),
  ]
  return {
    will,
    against: [...new Set([...notes, ...objections.map(({ sentence }) => sentence)])],
    typeToConfirm: fed[0]?.name ?? order.target,
    facts: [subject, notes, hosts.map(({ verdict }) => verdict), objections.map(({ code }) => code)],
  }
}

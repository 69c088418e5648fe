import type { Hold } from '../../codes.ts'
import { asClause, durationText, guestTitle } from '../../phrase.ts'
import { hostOf } from '../../power/arbiter.ts'
import { Draft } from '../../state/draft.ts'
import type { BootFacts, PendingUpgrade } from '../../state/features/update-host.ts'
import type { UpdateObservation } from '../../state/features/update-observation.ts'
import type { HostUpdate, Placement, UpdateRun, UpdatesPolicy } from '../../state/features/updates.ts'
import type { State } from '../../state/types.ts'
import { type At, elapsedMs, later } from '../../time.ts'
import {
  clusterBlockers,
  packageManagerBlockers,
  powerFailureBlocker,
  serviceBlockers,
  updateStartBlockers,
} from '../checks.ts'
import { type InspectedHostContext, inspectedHostContextOf, isWatchdogHost } from '../host-context.ts'
import { placeGuests } from '../placement.ts'
import { isProofDue, whyUpdateSkipsProof } from '../proof/monthly.ts'
import { describeWork, SETTLE_MS, UpdateRunEditor, withResult } from '../run-edit.ts'
import { otherNodeOfTwoNodeCluster } from '../site.ts'
import { advanceHostUpdate } from '../step.ts'
import { guestsStartedByReboot, usesKernelTrialBoot } from '../steps/reboot.ts'
import { msUntilNextWindow } from '../windows.ts'
import { HostModel } from './model.ts'
import type { HostForecast, UpdateForecast } from './types.ts'

/** Generous limits on the number of simulated decisions, per host and per guest. */
const MAX_DECISIONS_PER_HOST = 100
const MAX_DECISIONS_PER_GUEST = 10
/**
 * An update recomputes the migration targets of all remaining guests after each migration, which takes quadratic time
 * to simulate. Above this number of guests, the forecast keeps the first targets.
 */
const MAX_GUESTS_FOR_REPLANNING = 20

/**
 * The input of an update forecast. `observation` must include the packages and migration constraints of every host in `run`.
 */
export type UpdateForecastInput = {
  readonly state: State
  readonly policy: UpdatesPolicy
  readonly run: UpdateRun
  readonly observation: UpdateObservation
  readonly now: At
}

/**
 * Simulates a run with the real decision code. Guests return after each host, so every host starts from the current
 * state of the cluster.
 */
export function forecastUpdate(question: UpdateForecastInput): UpdateForecast {
  const { state, policy, run, observation, now } = question
  const hosts: HostForecast[] = []
  let takesMs = 0
  for (const host of run.hosts) {
    const forecast = forecastHost(question, host, takesMs)
    const isObserved = forecast.canary && forecast.steps.length > 0 && host !== run.hosts.at(-1)
    const pauseMs = isObserved ? (policy.canary?.pauseMs ?? 0) : 0
    const what = `monitor the first updated host for ${durationText(pauseMs)}`
    const pause = pauseMs === 0 ? [] : [{ atMs: takesMs + forecast.takesMs, step: 'observing', what } as const]
    hosts.push({ ...forecast, steps: [...forecast.steps, ...pause], takesMs: forecast.takesMs + pauseMs })
    takesMs += forecast.takesMs + pauseMs
  }
  const all = hosts.flatMap(({ objections }) => objections)
  const bySentence = Map.groupBy(all, ({ sentence }) => sentence)
  const power = powerFailureBlocker(state, now)
  const isShared = ({ sentence }: Hold) => sentence === power?.sentence || (bySentence.get(sentence)?.length ?? 0) > 1
  return {
    securityOnly: run.securityOnly,
    startsInMs: run.ignoresWindows ? 0 : msUntilNextWindow(policy.windows, observation.minuteOfWeek),
    takesMs,
    objections: uniqueByMessage([...(power === undefined ? [] : [power]), ...all.filter(isShared)]),
    hosts: hosts.map((host) => ({ ...host, objections: host.objections.filter((each) => !isShared(each)) })),
  }
}

function forecastHost(question: UpdateForecastInput, update: HostUpdate, startMs: number): HostForecast {
  const { state, policy, observation, now } = question
  const { host } = update
  const about = { host, canary: policy.canary?.host === host, runsWatchdog: isWatchdogHost(state, host) }
  const unplayed = { ...about, rebootReasons: [], guests: [], steps: [], takesMs: 0, warnings: [] }
  const seen = inspectedHostContextOf(state, observation, update)
  if (!seen.ok) return { ...unplayed, objections: uniqueByMessage([seen]) }
  const { context } = seen
  if (context.checked?.ok !== true) {
    return { ...unplayed, objections: [{ code: 'apt', sentence: context.checked?.sentence ?? '', lasting: true }] }
  }
  const { pending } = context.checked
  const { boot, objections, ...played } = simulateHostUpdate(question, update, context, pending, startMs)
  // The simulation ignores temporary blocking conditions, so those are checked against the real cluster.
  const passing = [
    ...clusterBlockers(state, context, now),
    ...updateStartBlockers(state, policy, context, now),
    ...packageManagerBlockers(context),
    ...serviceBlockers(context),
  ]
  const survivor =
    policy.twoNodes === 'disarm-ha' ? otherNodeOfTwoNodeCluster(context.site, context.node.node) : undefined
  const warnings = [...context.facts.problems, ...pending.problems].filter(({ blocks }) => blocks === 'nothing')
  return {
    ...about,
    ...played,
    packages: pending.packages,
    ifRebootHangs: boot && describeHungRebootOutcome(question, context, boot),
    objections: uniqueByMessage([...objections, ...(played.steps.length > 0 ? passing : [])]),
    warnings: [
      ...uniqueByMessage(warnings).map(({ sentence }) => sentence),
      ...(boot === undefined ? [] : describeProof(question, context, played.guests)),
      ...(boot === undefined || survivor === undefined
        ? []
        : [
            `While ${host} reboots, ${survivor} will have no quorum: its guests will keep running, but none can be started, and HA will not protect them. A QDevice avoids this (docs/rolling-updates.md).`,
          ]),
      ...(boot === undefined ? [] : guestsStartedByReboot(context)).map(
        ({ name, guest }) =>
          `${guestTitle(name, guest)} is stopped but has onboot set, so it will start after the reboot and then be shut down again. Turn onboot off if it must not start.`,
      ),
    ],
  }
}

/**
 * An update editor for forecasts. It records blocking conditions instead of waiting or stopping, so that the simulation
 * continues.
 */
class ForecastRunEditor extends UpdateRunEditor {
  readonly objections: Hold[] = []

  override isBlockedBy(objections: readonly Hold[]): boolean {
    this.objections.push(...objections)
    return false
  }
}

function simulateHostUpdate(
  question: UpdateForecastInput,
  update: HostUpdate,
  context: InspectedHostContext,
  pending: PendingUpgrade,
  startMs: number,
) {
  const { observation } = question
  // The forecast does not model outlets, so it describes a recovery test instead of simulating it.
  const policy = { ...question.policy, proveRecoveryAfterMs: undefined }
  const model = new HostModel(context, pending)
  const onMains = { ...question.state, powerOutages: {}, policy: { ...question.state.policy, ups: undefined } }
  const objections: Hold[] = []
  const steps: HostForecast['steps'][number][] = []
  let run: UpdateRun = { ...question.run, hosts: [update], surveyed: true, ignoresWindows: true }
  let { now } = question
  let blocked: readonly Placement[] | undefined
  let boot: BootFacts | undefined
  const maxTurns = MAX_DECISIONS_PER_HOST + MAX_DECISIONS_PER_GUEST * context.site.guests.length
  for (let turn = 0; turn < maxTurns && run.ended === undefined && run.paused === undefined; turn += 1) {
    const { step, work } = run.hosts[0] as HostUpdate
    if (step === 'entering-maintenance')
      blocked ??= removeBlockingGuests(policy, context, model, work?.rebootReasons.length !== 0)
    const edit = new ForecastRunEditor(new Draft({ ...onMains, updateRuns: { [run.id]: run } }, now), policy, run.id)
    const hosts = { [context.host]: { ...context, inspected: { ok: true, facts: model.facts } as const } }
    advanceHostUpdate(edit, { ...observation, sites: { [update.cluster]: model.site }, hosts })
    objections.push(...edit.objections)
    const [effect] = edit.draft.effects
    const { lastAction } = edit.run
    if (effect?.kind === 'update-action' && lastAction !== undefined) {
      const next = effect.action.work
      const batch =
        'guest' in next && edit.host.guests.length > MAX_GUESTS_FOR_REPLANNING
          ? model.remainingGuestActions(edit.host)
          : []
      const isInBatch = batch.some((work) => describeWork(work, update) === lastAction.what)
      if (next.do === 'reboot') boot = model.facts.boot
      for (const work of isInBatch ? batch : [next]) {
        steps.push({ atMs: startMs + elapsedMs(question.now, now), step, what: describeWork(work, update) })
        now = later(now, model.carryOut(work, edit.host.guests))
      }
      edit.set({
        lastAction: withResult(new Draft(onMains, now), lastAction, { outcome: 'done', code: 'done', sentence: '' }),
      })
    } else if (edit.run.turn === run.turn) now = later(now, SETTLE_MS)
    run = edit.run
  }
  const stuck = run.paused ?? run.waiting
  const { guests, work } = run.hosts[0] as HostUpdate
  return {
    steps,
    boot,
    takesMs: elapsedMs(question.now, now),
    rebootReasons: work?.rebootReasons ?? [],
    guests: [...(blocked ?? []), ...guests.map(({ step, returns, ...placement }) => placement)],
    objections: [...objections, ...(stuck === undefined ? [] : [stuck])],
  }
}

/**
 * Removes the guests that block the host from the model, so that the rest of its update can be shown, and returns them.
 */
function removeBlockingGuests(
  policy: UpdatesPolicy,
  context: InspectedHostContext,
  model: HostModel,
  reboots: boolean,
): Placement[] {
  const { placements } = placeGuests(policy, { ...context, site: model.site }, reboots)
  const placed = new Set(placements.filter(({ handling }) => handling !== 'blocked').map(({ guest }) => guest))
  model.remove(({ guest }) => !placed.has(guest))
  return placements.filter(({ handling }) => handling === 'blocked')
}

function describeProof(
  { state, policy, now }: UpdateForecastInput,
  context: InspectedHostContext,
  guests: readonly Placement[],
): string[] {
  const host = hostOf(state, context.host)
  if (host === undefined || !isProofDue(state, policy, host, now)) return []
  const { facts } = context
  const boot = { ...facts.boot, runningKernel: facts.boot.nextKernel, fallbackKernel: undefined }
  const why = whyUpdateSkipsProof(
    state,
    host,
    { ...context, facts: { ...facts, boot, rebootReasons: [] } },
    guests,
    now,
  )
  if (why !== undefined) return [`A recovery test of ${host.name} is due, but will be skipped. ${why}`]
  return [`After the reboot, ${host.name} will be power-cycled once to test its recovery.`]
}

function describeHungRebootOutcome(
  { state, policy }: UpdateForecastInput,
  context: InspectedHostContext,
  boot: BootFacts,
): string {
  const why = boot.noOneShot === undefined ? '' : `: ${asClause(boot.noOneShot)}`
  const kernel =
    boot.runningKernel === boot.nextKernel
      ? ''
      : usesKernelTrialBoot(policy, boot)
        ? ` A power cycle will bring the host back with kernel ${boot.runningKernel}.`
        : ` You would need the console to go back to kernel ${boot.runningKernel}${why}.`
  if (context.runsWatchdog)
    return `If the reboot hangs, the watchdog may be down with it and unable to alert you.${kernel}`
  const cycles = policy.onHungReboot === 'cycle' && hostOf(state, context.host)?.levels.length !== 0
  const then = cycles ? `${context.host} will be power-cycled` : 'you will be alerted'
  return `If the reboot hangs, ${then} after ${durationText(policy.rebootDeadlineMs)}.${kernel}`
}

function uniqueByMessage(objections: readonly Hold[]): Hold[] {
  return [...new Map(objections.map(({ code, sentence, lasting }) => [sentence, { code, sentence, lasting }])).values()]
}

import type { Hold } from '../../codes.ts'
import { formatDurationText, formatGuestName, stripFinalPeriod } from '../../format.ts'
import type { Draft } from '../../state/draft.ts'
import type { HardwareTimer } from '../../state/features/hardware-timer.ts'
import type { UpdateObservation } from '../../state/features/update-observation.ts'
import type { Placement } from '../../state/features/updates.ts'
import { runningGuestsOnNode } from '../cluster-state.ts'
import type { HostContext, InspectedHostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-editor.ts'
import { guestsToKeepStopped, hasRejoined } from '../steps/reboot.ts'

// A timer test drains a node as a recovery test does, and then hands over to the node package. The node reboots, lets
// its timer fire before HA or any guest starts, boots again and records the result, all without the watchdog.

export const TIMER_RISK = 'a node that stalls for about ten seconds is reset, and a faulty timer resets a healthy one'

export const TIMER_STATE_TEXTS: Readonly<Record<HardwareTimer['state'], string>> = {
  off: 'It is not enabled.',
  pending: 'It is enabled, and will be used from the next boot.',
  active: 'It is in use.',
  ending: 'It is disabled, but stays in use until the next boot.',
  fallback: 'It failed its check at this boot, so softdog is in use. It will be tried again at the next boot.',
  braked: 'The node has turned it off by itself.',
  disarmed: 'It is not in use.',
  unknown: 'Its state is unknown.',
}

/** Returns why the node's timer can be neither enabled nor tested. */
export function timerBlockers(host: string, timer: HardwareTimer | undefined): Hold[] {
  const refuse = (code: string, sentence: string) => [{ code, sentence, lasting: true }]
  if (timer === undefined)
    return refuse(
      'no-package',
      `${host} needs the current node package. Run \`proxmox-watchdog nodes install ${host}\`.`,
    )
  if (timer.state === 'disarmed')
    return refuse(
      'disarmed',
      `The watchdog of ${host} is disarmed for good. To use a timer, first run \`proxmox-watchdog node-watchdog arm ${host}\`.`,
    )
  if (timer.name !== undefined) return []
  return refuse('no-timer', `No hardware timer was found on ${host}. Its firmware may have a setting that enables one.`)
}

/** Stores what a node has reported about its timer, and tells the operator if the node has given the timer up. */
export function recordTimer(draft: Draft, host: string, { state, name, problem, proof }: HardwareTimer): void {
  const before = draft.state.hosts[host]?.timer
  const timer = state === 'off' ? undefined : { state, name, problem, proof }
  if (JSON.stringify(timer) === JSON.stringify(before)) return
  draft.updateHostRecord(host, { timer })
  if ((state !== 'fallback' && state !== 'braked') || state === before?.state) return
  const sentence = `${host} no longer uses its hardware timer, and softdog cannot reset a hung kernel: ${stripFinalPeriod(problem ?? 'it gave no reason')}. For details, run \`proxmox-watchdog node-watchdog hardware ${host}\`.`
  draft.report('timer-lost', sentence, { host })
}

export function isLoneNode({ clusterState }: HostContext): boolean {
  return clusterState.nodes.length === 1
}

/** A lone node stops and starts its guests itself, because the watchdog or its network may be one of them. */
export function placeLoneGuests({ clusterState, node }: HostContext): Placement[] {
  return runningGuestsOnNode(clusterState, node.node).map(({ guest, name }) => {
    const sentence = `${formatGuestName({ name, guest })} is shut down, and started again afterwards.`
    return { guest, name, handling: 'with-host', sentence }
  })
}

const buildTestAction = ({ run }: UpdateRunEditor) => ({ do: 'timer-test', id: `test-${run.startedS}` }) as const

export function startTimerTest(editor: UpdateRunEditor, context: InspectedHostContext): void {
  const { bootId, boot } = context.facts
  if (isLoneNode(context))
    editor.setGuests(placeLoneGuests(context).map((placement) => ({ ...placement, step: 'away', returns: 0 })))
  editor.send(buildTestAction(editor), {
    step: 'booting',
    since: editor.draft.now,
    reboot: { bootId, kernel: boot.runningKernel, cycles: 0 },
    keptStopped: guestsToKeepStopped(editor, context),
  })
}

/** Waits for the node's result. Nothing is restored before that, even after an abort, because a reset may yet come. */
export function awaitTimerTest(editor: UpdateRunEditor, observation: UpdateObservation): void {
  const { host } = editor.host
  const action = buildTestAction(editor)
  const inspected = observation.hosts[host]?.inspection
  const timer = inspected?.ok ? inspected.facts.timer : undefined
  const test = timer?.test?.id === action.id ? timer.test : undefined
  if (timer === undefined || test?.result === 'running') {
    const sentence = `${host} is testing its timer, and will boot two or three times. If it does not come back, check its console.`
    return editor.wait('booting', sentence, 3 * editor.policy.rebootDeadlineMs)
  }
  if (test === undefined && editor.isAwaitingActionEffect()) return
  // The result is written early in the boot, before watchdog-mux has the timer.
  if (!hasRejoined(editor, observation)) return
  recordTimer(editor.draft, host, timer)
  if (editor.isTestInProgress) {
    if (test?.result === 'passed' && timer.state === 'active' && timer.proof !== undefined) {
      const sentence = `${host} passed the timer test: ${timer.name} reset it after ${formatDurationText(timer.proof.resetMs)}. From now on it resets itself if it hangs.`
      editor.finishTest(true, 'proved', sentence)
    } else if (test === undefined) {
      editor.finishTest(false, 'not-started', editor.run.lastAction?.lastError ?? `${host} has no record of the test.`)
    } else {
      const reason = stripFinalPeriod(timer.problem ?? (test.problem || 'the node gave no reason'))
      const sentence = `The timer of ${host} is not proved: ${reason}. ${TIMER_STATE_TEXTS[timer.state]}`
      editor.finishTest(false, 'timer-failed', sentence)
    }
  }
  editor.goToStep('starting-guests', test ? {} : { keptStopped: undefined })
}

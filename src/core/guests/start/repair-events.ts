import { describeStop } from '../../cluster/guest-stops.ts'
import type { EventCode, Hold } from '../../codes.ts'
import { formatDurationText, formatGuestName } from '../../format.ts'
import type { Draft } from '../../state/draft.ts'
import type { ActionResult } from '../../state/features/cluster-actions.ts'
import type { GuestRepair, LossCause } from '../../state/features/guest-repairs.ts'
import type { EventFacts } from '../../state/types.ts'
import { reportMountWarning } from './mount-warning.ts'
import type { RepairCase } from './repair-holds.ts'

const EVIDENCE: Readonly<Record<LossCause, string>> = {
  'node-failure': 'It was running before its node booted, and no task has stopped it.',
  'power-failure': 'It was running until it was shut down on battery, and no task has stopped it since.',
  'boot-start': 'It is set to start at boot, has not run since the boot, and no task has stopped it.',
  'ha-error': 'HA is asked to run it, and has put it into the error state.',
  oom: 'The kernel logged the kill, no task has stopped it, and its node has enough free memory.',
  restart: 'The watchdog had asked it to reboot, and no task has stopped it since.',
  reset: 'The watchdog had stopped it in order to reset it, and no other task has stopped it.',
  crash: 'Its restarts are allowed, it runs one program, and it has stopped without a task or a recent console.',
  'io-error': 'QEMU reports the state io-error.',
}

/** Reports an event whose sentence begins with the guest and its loss, and continues with `rest`. */
function report(draft: Draft, code: EventCode, repair: GuestRepair, rest: string, facts?: EventFacts): void {
  const { cluster, guest, node, loss } = repair
  if (loss === undefined) return
  draft.report(code, `${formatGuestName(repair)} ${describeStop(loss, node)}${rest}`, {
    facts: { guest: `${cluster}/${guest}`, loss: loss.cause, ...facts },
  })
}

const getVerb = ({ loss, lastAction }: GuestRepair) =>
  loss?.cause === 'io-error' && lastAction !== 'start-guest' ? 'resume' : 'start'

export function reportAttempt(draft: Draft, code: 'guest-starting' | 'guest-would-start', repairCase: RepairCase) {
  const { repair, loss, purpose } = repairCase
  const basis = [
    `Guest: ${EVIDENCE[loss.cause]}`,
    `Storage: ${loss.hadStorageFault ? 'it was away or full, and is active now' : 'it is active'}.`,
    ...(purpose === 'guest-order' || purpose === 'late-start'
      ? []
      : ['Other guests: they leave it enough memory, and none has taken its place.']),
  ]
  if (code === 'guest-starting')
    report(draft, code, repair, `. The watchdog will ${getVerb(repair)} it now.`, { basis })
  else {
    const rest = `. In act mode, the watchdog would ${getVerb(repair)} it now.`
    report(draft, code, repair, rest, { basis, spared: [formatGuestName(repair)] })
  }
}

export function reportSuccess(draft: Draft, repair: GuestRepair): void {
  report(
    draft,
    'guest-started',
    repair,
    `. The watchdog has ${getVerb(repair) === 'start' ? 'started' : 'resumed'} it.`,
  )
  reportMountWarning(draft, repair)
}

/** `pauseMs` is undefined if there will be no further attempt. */
export function reportFailure(draft: Draft, repair: GuestRepair, result: ActionResult, pauseMs: number | undefined) {
  const next = pauseMs === undefined ? 'will not try again' : `will try again in ${formatDurationText(pauseMs)}`
  const rest = `, and the watchdog failed to ${getVerb(repair)} it. ${result.sentence} The watchdog ${next}.`
  report(draft, 'guest-start-failed', repair, rest)
}

export function reportHold(draft: Draft, repair: GuestRepair, { sentence }: Hold): void {
  report(draft, 'guest-not-started', repair, `. The watchdog will not ${getVerb(repair)} it. ${sentence}`)
}

import { isSilenced } from '../../cluster/guest-state.ts'
import { findLastReboot, isLoss, SAME_EVENT_S } from '../../cluster/guest-stops.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes, toWallMs } from '../../cluster/node-times.ts'
import { runsWatchdog } from '../../dependencies/queries.ts'
import { classifyAbsence } from '../../reboots/severity.ts'
import { nodeToHostName } from '../../state/node-hosts.ts'
import { MINUTE_S } from '../../time.ts'
import type { Surroundings } from './excuses.ts'
import type { Span } from './periods.ts'

// This file finds out afterwards for how long a failure kept a guest down while no watchdog was watching.

/** A guest that starts later than this after its node's boot may have run in between. */
const START_AFTER_BOOT_S = 15 * MINUTE_S

/** Lists the parts of `gap` in which a failure is known to have kept the guest down. They can overlap. */
export function listUnseenOutages(guest: GuestModel, surroundings: Surroundings, gap: Span): readonly Span[] {
  if (guest.running === undefined || isSilenced(guest)) return []
  return [findCurrentLoss(guest, surroundings), findNodeFailure(guest, surroundings)]
    .flatMap((span) => span ?? [])
    .concat(listPlanStops(guest, surroundings))
    .map(({ fromMs, untilMs }) => ({ fromMs: Math.max(fromMs, gap.fromMs), untilMs: Math.min(untilMs, gap.untilMs) }))
    .filter(({ fromMs, untilMs }) => fromMs < untilMs)
}

function findCurrentLoss(guest: GuestModel, surroundings: Surroundings): Span | undefined {
  const stop = surroundings.facts.guestRuns?.[guest.id]?.stop
  return isLoss(stop) ? { fromMs: toWallMs(surroundings.model, guest.node, stop.atS), untilMs: Infinity } : undefined
}

/** Returns the time from the node's last sign of life, if the guest went down with it. */
function findNodeFailure(guest: GuestModel, surroundings: Surroundings): Span | undefined {
  const { state, model, facts } = surroundings
  const { stop, failedS = 0 } = facts.guestRuns?.[guest.id] ?? {}
  const { nowS, bootedS = 0 } = getNodeTimes(model, guest.node)
  const isAfterBoot = (atS: number) => bootedS - SAME_EVENT_S < atS && atS < bootedS + START_AFTER_BOOT_S
  const isStillLost = stop?.cause === 'node-failure' || stop?.cause === 'power-failure'
  if (!isStillLost && !isAfterBoot(failedS)) return undefined
  const reboot = findLastReboot(guest.node, { model, reboots: facts.reboots })
  if (reboot === undefined) return undefined
  const cause = reboot.verdict.wasOnBattery ? 'failure' : classifyAbsence(reboot.verdict)
  // Without its journal, a node may have run for most of the time in which a watchdog elsewhere was stopped.
  const isOwnNode = runsWatchdog(state, nodeToHostName(state, model.cluster, guest.node)) === 'yes'
  if (cause === 'planned' || (cause === 'unknown' && !isOwnNode)) return undefined
  const startedS = nowS - measureRunMs(guest) / 1000
  const untilS = guest.running && isAfterBoot(startedS) ? startedS : bootedS
  return {
    fromMs: toWallMs(surroundings.model, guest.node, reboot.lastLifeS),
    untilMs: toWallMs(surroundings.model, guest.node, untilS),
  }
}

/** Lists the times for which the power failure plan has stopped the guest. */
function listPlanStops(guest: GuestModel, { state, model, facts }: Surroundings): readonly Span[] {
  if (facts.guestRuns?.[guest.id]?.stop?.cause === 'person') return []
  return Object.values(state.powerOutages).flatMap(({ dryRun, guests, endedAt }) => {
    const { stopAskedAt, isUnwanted } = guests[`${model.cluster}/${guest.id}`] ?? {}
    if (dryRun || isUnwanted || stopAskedAt === undefined) return []
    const startedMs = model.at.wallMs - measureRunMs(guest)
    return { fromMs: stopAskedAt.wallMs, untilMs: Math.min(startedMs, endedAt?.wallMs ?? Infinity) }
  })
}

const measureRunMs = ({ running, row, ageMs }: GuestModel) => (running ? row.uptimeS * 1000 + ageMs : 0)

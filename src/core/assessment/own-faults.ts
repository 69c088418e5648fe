import { isSilenced } from '../cluster/guest-state.ts'
import { SAME_EVENT_S } from '../cluster/guest-stops.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { toWallMs } from '../cluster/node-times.ts'
import { findConsoleExcuse } from './console.ts'
import type { Excused, GuestFacts } from './types.ts'

// This file says which failures and boots are a guest's own. Only those are counted.

/** A failure or a boot that began at `atMs`. That is unset for an application, which is probed only in a guest that works. */
type Fault = Excused & { readonly atMs?: number }

/**
 * Reports whether a fault is the guest's own. Those of its node or the power are not, and neither is any under a mute or a
 * tag, behind a console, or in maintenance.
 */
export function isOwnFault(guest: GuestModel, { atMs, excuses }: Fault, facts: GuestFacts): boolean {
  if (atMs !== undefined && atMs <= findReturnMs(guest, facts)) return false
  if (excuses.some(({ code }) => code === 'console') || isInMaintenance(guest, facts)) return false
  return !isSilenced(guest) && facts.evidence.isMuted?.(guest.id) !== true
}

export function isOwnBoot(guest: GuestModel, atMs: number, facts: GuestFacts): boolean {
  const atConsole = findConsoleExcuse(guest, { condition: 'booting' }, atMs, facts)
  return isOwnFault(guest, { atMs, excuses: atConsole === undefined ? [] : [atConsole] }, facts)
}

function findReturnMs({ id, node }: GuestModel, { model, evidence }: GuestFacts): number {
  const returnedS = evidence.guestRuns?.[id]?.returnedS
  return returnedS === undefined ? Number.NEGATIVE_INFINITY : toWallMs(model, node, returnedS + SAME_EVENT_S)
}

function isInMaintenance({ node }: GuestModel, { model, evidence }: GuestFacts): boolean {
  if (evidence.nodesExpectedDown?.includes(node)) return true
  return model.nodes.some(({ name, inMaintenance }) => name === node && inMaintenance)
}

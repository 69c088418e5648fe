import { findOwnersStartMs } from '../cluster/guest-tasks.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { toWallMs } from '../cluster/node-times.ts'
import { CONSOLE_TASKS, isTaskForGuest } from '../cluster/tasks.ts'
import { elapsedMs, HOUR_MS, MINUTE_MS } from '../time.ts'
import type { Standing } from './condition.ts'
import { isLetRing } from './ringing.ts'
import type { Excuse, GuestFacts } from './types.ts'

// This file says for how long the owner's work at the console holds a ring back. It holds no action back; the guards do that.

/** A console that was opened earlier than this before a failure has probably been forgotten. */
const RECENT_CONSOLE_MS = HOUR_MS
const CONSOLE_MS = 30 * MINUTE_MS
/** A reboot, or a look at another panel of Proxmox, ends the task of a console. The owner then opens another one. */
const REOPEN_MS = 2 * MINUTE_MS

/** `sinceMs` is when the guest or its application last worked. */
export function findConsoleExcuse(
  guest: GuestModel,
  { condition }: Pick<Standing, 'condition'>,
  sinceMs: number,
  facts: GuestFacts,
): Excuse | undefined {
  if (condition === 'stopped' || condition === 'node-down') return undefined
  const { model, now } = facts
  const applicationsMs = condition === 'working' ? [] : listApplicationFailureTimes(guest, facts)
  const failedMs = Math.min(sinceMs, ...listFailureTimes(guest, facts), ...applicationsMs)
  const consoles = model.tasks
    .filter((task) => CONSOLE_TASKS.has(task.type) && isTaskForGuest(task, guest.vmid))
    .map(({ node, startS, endS = Infinity }) => ({
      openedMs: toWallMs(model, node, startS),
      closedMs: toWallMs(model, node, endS),
    }))
    .filter(({ openedMs }) => failedMs - openedMs < RECENT_CONSOLE_MS)
  if (consoles.length === 0) return undefined
  const limitMs = Math.max(failedMs, findOwnersStartMs(guest, model)) + CONSOLE_MS
  const untilMs = Math.min(limitMs, Math.max(...consoles.map(({ closedMs }) => closedMs)) + REOPEN_MS)
  if (now.wallMs >= untilMs) return undefined
  const sentence = 'Its console is open, so someone may be working on it.'
  return { code: 'console', sentence, sinceMs: Math.min(...consoles.map(({ openedMs }) => openedMs)), untilMs }
}

/** These failures last while the guest is unknown or has failed in a further way, although its condition does not show them. */
function listFailureTimes({ id, node }: GuestModel, { evidence, model }: GuestFacts): number[] {
  const wait = evidence.findSignWait?.(id, evidence.guestRuns?.[id], model)
  const waitMs = wait && toWallMs(model, node, wait.sinceS)
  return [waitMs, evidence.findHang?.(id)?.outageMs, evidence.findFreezeMs?.(id)].filter((ms) => ms !== undefined)
}

/** An application that fails through several boots is not down yet, but its guest has not worked since. */
function listApplicationFailureTimes(guest: GuestModel, { evidence, now }: GuestFacts): number[] {
  const { applications = [] } = evidence.applications?.describe(guest) ?? {}
  return applications
    .filter(isLetRing)
    .flatMap(({ absentSince }) => (absentSince ? now.wallMs - elapsedMs(absentSince, now) : []))
}

import { MINUTE_MS } from '../site.ts'
import { CONSOLE_MS } from './guest-deadlines.ts'

// This file describes the history of a guest in one night, and answers the questions that the promises ask about it.

export type Period = { readonly fromMs: number; readonly toMs: number }

/** A guest that `boots` does so at its usual pace. One that is `stuck` has shown no sign of life since its start. */
export type Condition = 'works' | 'boots' | 'application down' | 'stuck' | 'hung' | 'frozen' | 'stopped'

/** `by` says who began the phase. A `poweroff` or a reboot from inside is a fault, since Proxmox shows no order for it. */
export type Phase = Period & { readonly condition: Condition; readonly by: 'fault' | 'owner' | 'watchdog' }

/** A start or reboot by the owner that took place, or a repair that the watchdog requested by itself or for a press. */
export type Start = { readonly atMs: number; readonly by: 'owner' | 'watchdog' | 'press' }

/** The death of an application while another one of its guest is dead. `endsNameServer` says that one is a DNS, and none is left. */
export type FurtherDeath = { readonly atMs: number; readonly endsNameServer: boolean }

export type GuestHistory = {
  readonly name: string
  readonly vmid: number
  /** Its owner's stop then tells HA not to run it, so that the promises do not cover it until it is started. */
  readonly isUnderHa?: boolean
  /** They cover the night without a gap. */
  readonly phases: readonly Phase[]
  readonly starts: readonly Start[]
  readonly furtherDeaths?: readonly FurtherDeath[]
  /** The ports of its dead applications, at each change. */
  readonly deadPorts?: readonly { readonly atMs: number; readonly ports: readonly number[] }[]
  readonly consoles: readonly Period[]
  readonly mutes: readonly Period[]
  /** The times in which a choice on the page has held back the ring of its application, or its restart. */
  readonly choices?: readonly Period[]
  /** The guest's own backups. */
  readonly backups: readonly Period[]
  /** Each lasts until the guest works again. */
  readonly acknowledgements: readonly Period[]
}

/** A time for which a guest or its application did not work. */
export type GuestOutage = Period & { readonly phases: readonly Phase[]; readonly isOver: boolean }

/** A guest that has worked for this long has been seen to work. */
export const SEEN_WORKING_MS = 2 * MINUTE_MS

const DOWN_AFTER_MS = 6 * MINUTE_MS

export const listWaivers = ({ mutes, choices = [] }: GuestHistory) => [...mutes, ...choices]

export const contains = ({ fromMs, toMs }: Period, atMs: number) => fromMs <= atMs && atMs <= toMs
export const lengthOf = ({ fromMs, toMs }: Period) => toMs - fromMs
export const overlapsAny = (periods: readonly Period[], { fromMs, toMs }: Period) =>
  periods.some((period) => period.fromMs <= toMs && fromMs <= period.toMs)

export const findPhase = ({ phases }: GuestHistory, atMs: number) => phases.findLast(({ fromMs }) => fromMs <= atMs)

export const listWorkingPhases = ({ phases }: GuestHistory) => phases.filter(({ condition }) => condition === 'works')

/** Lists the times in which the owner counts as being at the console of a guest that has failed at `failedMs`. */
export function listConsoleTimes(consoles: readonly Period[], failedMs: number): Period[] {
  return consoles
    .filter(({ fromMs }) => failedMs - fromMs < CONSOLE_MS['before the failure'])
    .map(({ fromMs, toMs }) => ({ fromMs, toMs: toMs + CONSOLE_MS['after its end'] }))
}

export function listOutages({ phases }: GuestHistory): GuestOutage[] {
  const groups: Phase[][] = []
  for (const [index, phase] of phases.entries()) {
    if (phase.condition === 'works') continue
    if (index === 0 || phases[index - 1]?.condition === 'works') groups.push([])
    groups.at(-1)?.push(phase)
  }
  return groups.map((group) => ({
    fromMs: group[0]?.fromMs ?? 0,
    toMs: group.at(-1)?.toMs ?? 0,
    phases: group,
    isOver: group.at(-1) !== phases.at(-1),
  }))
}

/** Returns the outage that lasts at this time, or else the last one before it. */
export const findOutage = (guest: GuestHistory, atMs: number) =>
  listOutages(guest).findLast(({ fromMs }) => fromMs <= atMs)

/**
 * Lists the phases that a failure began. A boot that does not bring a guest back is no further failure, and an application
 * that is back by itself within six minutes has not failed at all.
 */
export function listFailures({ phases }: GuestHistory): Phase[] {
  return phases.filter((phase, index) => {
    const { condition, by } = phase
    if (index === 0 || by !== 'fault' || condition === 'works') return false
    const isBrief = lengthOf(phase) < DOWN_AFTER_MS && phases[index + 1]?.condition === 'works'
    if (condition === 'application down' && isBrief) return false
    return phases[index - 1]?.condition === 'works' || ['stopped', 'hung', 'frozen'].includes(condition)
  })
}

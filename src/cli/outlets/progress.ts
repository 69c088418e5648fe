import type { Event } from '../../api/events.ts'
import type { Operation, Outlet } from '../../api/power.ts'
import type { Status } from '../../api/status.ts'
import { findName } from '../../core/find-name.ts'
import type { Exit } from '../exit-codes.ts'

/** What an operator pointed at: a host, or an outlet by DEVICE/OUTLET. */
export type Subject = {
  /** As the order names it. */
  readonly target: string
  readonly host?: string
  readonly outlets: readonly Outlet[]
}

/** Undefined where nothing of that name is known. */
export function subjectOf(status: Status, name: string): Subject | undefined {
  const all = [...status.hosts.flatMap(({ outlets }) => outlets), ...status.otherOutlets]
  const nameOf = ({ device, outlet }: Outlet) => `${device}/${outlet}`
  const target = findName([...status.hosts.map((host) => host.name), ...all.map(nameOf)], name)
  if (target === undefined) return undefined
  const host = status.hosts.find((each) => each.name === target)
  if (host !== undefined) return { target, host: target, outlets: host.outlets }
  const outlet = all.find((each) => nameOf(each) === target)
  return outlet === undefined ? undefined : { target, host: outlet.host, outlets: [outlet] }
}

/** Whether a power operation is about the subject, however it names it. */
export function concerns(operation: Pick<Operation, 'target'>, subject: Subject): boolean {
  return isAbout(operation.target, subject)
}

/** An outlet that is all of a host's power means that host, so either name may come back. */
function isAbout(target: string | undefined, subject: Subject): boolean {
  return (
    target !== undefined &&
    (target === subject.host || target === subject.target || target === `outlet:${subject.target}`)
  )
}

export type Wanted = 'on' | 'off' | 'cycle' | 'verify'

/** How a power operation of each kind can end, by the event that reports it. */
const ENDS: Readonly<Record<Wanted, Readonly<Record<string, Exit>>>> = {
  cycle: { 'cycle-done': 'ok', 'cycle-failed': 'failed', 'cycle-abandoned': 'abandoned', 'switched-on': 'cutShort' },
  off: { 'outlets-off': 'ok', 'cycle-failed': 'failed', 'cycle-abandoned': 'abandoned', 'switched-on': 'cutShort' },
  on: {
    'switched-on': 'ok',
    'wake-on-lan-sent': 'ok',
    'wake-on-lan-failed': 'failed',
    'cycle-done': 'ok',
    'cycle-failed': 'failed',
    'cycle-abandoned': 'abandoned',
  },
  verify: {
    'mapping-verified': 'ok',
    'mapping-unproven': 'unproven',
    'cycle-failed': 'failed',
    'cycle-abandoned': 'abandoned',
    'switched-on': 'cutShort',
  },
}

/** What was seen of one order so far. Fed with events in the order of their ids; decides nothing about time. */
export class Progress {
  readonly #subject: Subject
  readonly #wanted: Wanted
  readonly #operations = new Set<string>()
  #suspect = false
  exit: Exit | undefined

  constructor(subject: Subject, wanted: Wanted, operation: string | undefined) {
    this.#subject = subject
    this.#wanted = wanted
    if (operation !== undefined) this.#operations.add(operation)
  }

  /** An operation that the status shows for the subject belongs to the order: a target has only one. */
  adopt(operation: string): void {
    this.#operations.add(operation)
  }

  /** Whether the event belongs to the order, and so is worth printing. */
  take(event: Event): boolean {
    if (event.code === 'cycle-planned' && isAbout(event.host, this.#subject) && event.operation !== undefined) {
      this.#operations.add(event.operation)
    }
    const ours =
      event.operation === undefined ? isAbout(event.host, this.#subject) : this.#operations.has(event.operation)
    if (!ours) return false
    if (event.code === 'mapping-suspect') this.#suspect = true
    const end = ENDS[this.#wanted][event.code]
    // A fallback starts again after a failure: the later end counts.
    if (end !== undefined) this.exit = this.#suspect && end !== 'ok' ? 'unproven' : end
    if (event.code === 'cycle-fallback' || event.code === 'cycle-planned') this.exit = undefined
    return true
  }
}

import { list } from '../../phrase.ts'
import { waitsForFirstStart } from '../boots.ts'
import { guestName, isManagedByHa, isSilenced, shouldRun } from '../guest-duty.ts'
import { guestsNotStartedAtBoot } from '../missed-starts.ts'
import type { GuestModel } from '../model-types.ts'
import type { ActiveCondition, Rule, RuleContext } from './rule.ts'
import { findGuestById, guestResolutionMessage, isGuestListFresh, nodeResolutionMessage } from './rule.ts'

const guestDownRule: Rule = {
  name: 'PveGuestDown',
  holding: (context) =>
    context.model.guests
      .filter((guest) => guest.running === false && shouldRun(guest) === true && !isSilenced(guest))
      .filter((guest) => !isHibernated(guest))
      .filter((guest) => !isAwaitingFirstStart(guest, context))
      .map(
        (guest): ActiveCondition => ({
          subject: guest.id,
          sentence: describeStoppedGuest(guest),
          suppressedBy: suppressionReason(guest, context),
        }),
      ),
  isKnown(context, subject) {
    if (!isGuestListFresh(context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || isSilenced(guest) || guest.template || guest.running === true) return true
    return (
      guest.running === false &&
      (shouldRun(guest) === false || isHibernated(guest) || isAwaitingFirstStart(guest, context))
    )
  },
  over: guestResolutionMessage((name, guest) => {
    if (guest.running === true) return `${name} is running again.`
    if (isSilenced(guest)) return `Alerts are now silenced by a tag for ${name}.`
    return isHibernated(guest) ? `${name} is hibernated.` : `${name} is no longer expected to run.`
  }),
}

/** Reports whether a user hibernated the guest. Proxmox never does this by itself. */
function isHibernated(guest: GuestModel): boolean {
  return guest.lock === 'suspended' && !isManagedByHa(guest)
}

/**
 * Reports whether a guest is waiting for its first start. HA starts guests at once, but a node does so only at boot.
 */
function isAwaitingFirstStart(guest: GuestModel, { boots }: RuleContext): boolean {
  const boot = boots[guest.node]
  return boot !== undefined && !isManagedByHa(guest) && waitsForFirstStart(guest, boot)
}

function describeStoppedGuest(guest: GuestModel): string {
  const why = isManagedByHa(guest) ? 'HA should keep it running' : 'it is set to start at boot'
  const locked = guest.lock === undefined ? '' : ` It is locked (${guest.lock}).`
  return `${guestName(guest)} is stopped on ${guest.node}, although ${why}.${locked}`
}

/**
 * Explains why a guest is expected to be down: it has a running task, or its node is stopping, booting or in
 * maintenance.
 */
function suppressionReason(
  { node, task, ha }: GuestModel,
  { model, boots, stops, clues }: RuleContext,
): string | undefined {
  if (task !== undefined) return `A ${task.type} task is running on it.`
  if (clues.inHands?.includes(node) === true) return `${node} is in maintenance or was switched off on purpose.`
  if (model.nodes.some(({ name, inMaintenance }) => name === node && inMaintenance)) return `${node} is in maintenance.`
  if (stops[node] !== undefined) return `${node} is shutting down.`
  if (boots[node]?.settled === false) return `${node} is starting its guests.`
  return ha !== undefined && TRANSITIONAL_HA_STATES.has(ha.state) ? `Its HA state is ${ha.state}.` : undefined
}

const TRANSITIONAL_HA_STATES = new Set(['migrate', 'relocate', 'recovery', 'fence', 'request_stop'])

/**
 * Reports guests that have the `maintenance` tag. The tag's age need not be stored, because the alert fires only after
 * a day.
 */
const maintenanceTagStaleRule: Rule = {
  name: 'PveGuestMaintenanceTagStale',
  holding: (context) =>
    (isGuestListFresh(context) ? context.model.guests : [])
      .filter(({ tags, template }) => tags.includes('maintenance') && !template)
      .map((guest) => ({
        subject: guest.id,
        sentence: `${guestName(guest)} still has the maintenance tag, so no alert fires if it goes down. Remove the tag when you are done.`,
      })),
  isKnown: isGuestListFresh,
  over: guestResolutionMessage((name, { template }) =>
    template ? `${name} is now a template.` : `${name} no longer has the maintenance tag.`,
  ),
}

const guestNotStartedRule: Rule = {
  name: 'PveGuestNotStarted',
  holding: ({ model, boots, clues }) =>
    model.nodes.flatMap(({ name, inMaintenance }): ActiveCondition[] => {
      const boot = boots[name]
      if (boot === undefined || !boot.caught || !boot.settled) return []
      const missed = guestsNotStartedAtBoot(name, boot, model)
      if (missed.length === 0) return []
      const names = missed.slice(0, 8).map(guestName)
      const more = missed.length > 8 ? ` and ${missed.length - 8} more` : ''
      const busy = inMaintenance || clues.inHands?.includes(name) === true
      return [
        {
          subject: name,
          sentence: `${name} booted but did not start ${more === '' ? list(names) : names.join(', ')}${more}.`,
          suppressedBy: busy ? `${name} is in maintenance.` : undefined,
        },
      ]
    }),
  isKnown: (context, node) => {
    const { model, boots } = context
    if (!isGuestListFresh(context)) return false
    if (!model.nodes.some(({ name }) => name === node)) return true
    const onIt = model.guests.filter((guest) => guest.node === node && !guest.template)
    return (
      boots[node]?.settled === true &&
      onIt.every(({ running, onboot }) => running !== undefined && onboot !== undefined)
    )
  },
  over: nodeResolutionMessage(({ name }) => `No guest on ${name} is still waiting to be started.`),
}

/** A guest that is suspended to disk stays locked without a task. */
const LOCKS_WITHOUT_TASK = new Set(['suspended'])

const stuckLockRule: Rule = {
  name: 'PveGuestLockStuck',
  holding: (context) =>
    (isGuestListFresh(context) && context.model.sections.tasks?.fresh === true ? context.model.guests : [])
      .filter(({ lock, task }) => lock !== undefined && !LOCKS_WITHOUT_TASK.has(lock) && task === undefined)
      .map((guest) => ({
        subject: guest.id,
        sentence: `${guestName(guest)} on ${guest.node} is locked (${guest.lock}), but no task is running on it. If nothing else is using it, run ${guest.type === 'lxc' ? 'pct' : 'qm'} unlock ${guest.vmid}.`,
      })),
  isKnown: (context) => isGuestListFresh(context) && context.model.sections.tasks?.fresh === true,
  over: guestResolutionMessage((name, { lock, task }) => {
    if (lock === undefined) return `${name} is no longer locked.`
    return task === undefined
      ? `${name} is hibernated.`
      : `${name} is still locked, but a ${task.type} task is now running on it.`
  }),
}

export const guestRules: readonly Rule[] = [guestDownRule, maintenanceTagStaleRule, guestNotStartedRule, stuckLockRule]

import { list } from '../../phrase.ts'
import { waitsForFirstStart } from '../boots.ts'
import { guestName, isManagedByHa, isSilenced, shouldRun } from '../guest-duty.ts'
import { missedOn } from '../missed-starts.ts'
import type { GuestModel } from '../model-types.ts'
import type { Held, Rule, Scene } from './rule.ts'
import { guestOutcome, guestWith, knowsGuests, nodeOutcome } from './rule.ts'

const guestDown: Rule = {
  name: 'PveGuestDown',
  holding: (scene) =>
    scene.model.guests
      .filter((guest) => guest.running === false && shouldRun(guest) === true && !isSilenced(guest))
      .filter((guest) => !sleeps(guest))
      .filter((guest) => !isYetToStart(guest, scene))
      .map((guest): Held => ({ subject: guest.id, sentence: down(guest), suppressedBy: rests(guest, scene) })),
  isKnown(scene, subject) {
    if (!knowsGuests(scene)) return false
    const guest = guestWith(scene.model, subject)
    if (guest === undefined || isSilenced(guest) || guest.template || guest.running === true) return true
    return guest.running === false && (shouldRun(guest) === false || sleeps(guest) || isYetToStart(guest, scene))
  },
  over: guestOutcome((name, guest) => {
    if (guest.running === true) return `${name} is running again.`
    if (isSilenced(guest)) return `A tag now silences the alerts for ${name}.`
    return sleeps(guest) ? `${name} is hibernated.` : `${name} is no longer expected to run.`
  }),
}

/** Reports whether a user hibernated the guest. Proxmox never does this by itself. */
function sleeps(guest: GuestModel): boolean {
  return guest.lock === 'suspended' && !isManagedByHa(guest)
}

/**
 * Reports whether a guest is waiting for its first start. HA starts guests at once, but a node does so only at boot.
 */
function isYetToStart(guest: GuestModel, { boots }: Scene): boolean {
  const boot = boots[guest.node]
  return boot !== undefined && !isManagedByHa(guest) && waitsForFirstStart(guest, boot)
}

function down(guest: GuestModel): string {
  const why = isManagedByHa(guest) ? 'HA should keep it running' : 'it is set to start at boot'
  const locked = guest.lock === undefined ? '' : ` It is locked (${guest.lock}).`
  return `${guestName(guest)} is stopped on ${guest.node}, although ${why}.${locked}`
}

/**
 * Explains why a guest is expected to be down: it has a running task, or its node is stopping, booting or in
 * maintenance.
 */
function rests({ node, task, ha }: GuestModel, { model, boots, stops, clues }: Scene): string | undefined {
  if (task !== undefined) return `A ${task.type} task is running on it.`
  if (clues.inHands?.includes(node) === true) return `${node} is in maintenance or was switched off on purpose.`
  if (model.nodes.some(({ name, inMaintenance }) => name === node && inMaintenance)) return `${node} is in maintenance.`
  if (stops[node] !== undefined) return `${node} is shutting down.`
  if (boots[node]?.settled === false) return `${node} is starting its guests.`
  return ha !== undefined && MOVING.has(ha.state) ? `Its HA state is ${ha.state}.` : undefined
}

const MOVING = new Set(['migrate', 'relocate', 'recovery', 'fence', 'request_stop'])

/** The age of the tag is not stored, because the alert itself stays pending for a day. */
const maintenanceTagStale: Rule = {
  name: 'PveGuestMaintenanceTagStale',
  holding: (scene) =>
    (knowsGuests(scene) ? scene.model.guests : [])
      .filter(({ tags, template }) => tags.includes('maintenance') && !template)
      .map((guest) => ({
        subject: guest.id,
        sentence: `${guestName(guest)} still has the maintenance tag, so no alert fires if it goes down. Remove the tag when you are done.`,
      })),
  isKnown: knowsGuests,
  over: guestOutcome((name, { template }) =>
    template ? `${name} is now a template.` : `${name} no longer has the maintenance tag.`,
  ),
}

const notStarted: Rule = {
  name: 'PveGuestNotStarted',
  holding: ({ model, boots, clues }) =>
    model.nodes.flatMap(({ name, inMaintenance }): Held[] => {
      const boot = boots[name]
      if (boot === undefined || !boot.caught || !boot.settled) return []
      const missed = missedOn(name, boot, model)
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
  isKnown: (scene, node) => {
    const { model, boots } = scene
    if (!knowsGuests(scene)) return false
    if (!model.nodes.some(({ name }) => name === node)) return true
    const onIt = model.guests.filter((guest) => guest.node === node && !guest.template)
    return (
      boots[node]?.settled === true &&
      onIt.every(({ running, onboot }) => running !== undefined && onboot !== undefined)
    )
  },
  over: nodeOutcome(({ name }) => `No guest on ${name} is still waiting to be started.`),
}

/** A guest that is suspended to disk stays locked without a task. */
const NO_TASK_NEEDED = new Set(['suspended'])

const lockStuck: Rule = {
  name: 'PveGuestLockStuck',
  holding: (scene) =>
    (knowsGuests(scene) && scene.model.sections.tasks?.fresh === true ? scene.model.guests : [])
      .filter(({ lock, task }) => lock !== undefined && !NO_TASK_NEEDED.has(lock) && task === undefined)
      .map((guest) => ({
        subject: guest.id,
        sentence: `${guestName(guest)} on ${guest.node} is locked (${guest.lock}), but no task is running on it. If nothing else is using it, run ${guest.type === 'lxc' ? 'pct' : 'qm'} unlock ${guest.vmid}.`,
      })),
  isKnown: (scene) => knowsGuests(scene) && scene.model.sections.tasks?.fresh === true,
  over: guestOutcome((name, { lock, task }) => {
    if (lock === undefined) return `${name} is no longer locked.`
    return task === undefined
      ? `${name} is hibernated.`
      : `${name} is still locked, but a ${task.type} task is now running on it.`
  }),
}

export const guestRules: readonly Rule[] = [guestDown, maintenanceTagStale, notStarted, lockStuck]

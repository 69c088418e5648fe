import type { Attempt } from '../state/features/cluster-actions.ts'
import type { HostProgress, OutageUnit } from '../state/features/ups.ts'
import type { At } from '../time.ts'
import type { OutageEdit } from './outage-edit.ts'

/**
 * Resumes a power failure after a restart. Actions that were in flight are resent, because their results are lost.
 * After a reboot, a stored forced shutdown is no longer obeyed, and the watchdog's own host is known to be up.
 */
export function takeOverOutage(edit: OutageEdit): void {
  const { now } = edit
  const isReboot = edit.outage.startedAt.bootId !== now.bootId || wasElsewhere(edit)
  edit.set(clamped(edit))
  for (const host of edit.hosts()) edit.setHost(host.host, resumed(edit, host))
  for (const cluster of Object.values(edit.outage.clusters)) {
    edit.setCluster(cluster.cluster, {
      haAsk: again(cluster.haAsk),
      cephAsk: again(cluster.cephAsk),
      replicateAsk: again(cluster.replicateAsk),
      ...(cluster.haSince === undefined ? {} : { haSince: notAhead(cluster.haSince, now) }),
      ...(cluster.haFollowedAt === undefined ? {} : { haFollowedAt: notAhead(cluster.haFollowedAt, now) }),
    })
  }
  for (const [key, guest] of Object.entries(edit.outage.guests)) {
    const asked = guest.stopAskedAt === undefined ? {} : { stopAskedAt: notAhead(guest.stopAskedAt, now) }
    edit.setGuest(key, { ...guest, ...asked, ask: again(guest.ask) })
  }
  if (isReboot) forgetOrders(edit)
  edit.draft.wakeIn(0)
}

/** Reports whether part of the record was written in another boot. */
function wasElsewhere(edit: OutageEdit): boolean {
  return edit.hosts().some(({ since }) => since.bootId !== edit.now.bootId)
}

function clamped(edit: OutageEdit): Partial<OutageEdit['outage']> {
  const { now, outage } = edit
  const units: Record<string, OutageUnit> = {}
  for (const unit of Object.values(outage.units)) {
    // The time during which the watchdog was down counts as on battery only as far as the clock shows it.
    const since = unit.since === undefined ? {} : { since: notAhead(unit.since, now) }
    units[unit.unit] = { ...unit, ...since, meteredAt: undefined }
  }
  return {
    units,
    ...(outage.mainsBackAt === undefined ? {} : { mainsBackAt: notAhead(outage.mainsBackAt, now) }),
    ...(outage.returningAt === undefined ? {} : { returningAt: notAhead(outage.returningAt, now) }),
  }
}

function resumed(edit: OutageEdit, host: HostProgress): Partial<HostProgress> {
  const { now, state } = edit
  const part: Partial<HostProgress> = {
    since: notAhead(host.since, now),
    ask: again(host.ask),
    lookedAt: undefined,
    ...(host.shutdownAt === undefined ? {} : { shutdownAt: notAhead(host.shutdownAt, now) }),
    ...(host.offAt === undefined ? {} : { offAt: notAhead(host.offAt, now) }),
    ...(host.wayAt === undefined ? {} : { wayAt: notAhead(host.wayAt, now) }),
    ...(host.switchedOnAt === undefined ? {} : { switchedOnAt: notAhead(host.switchedOnAt, now) }),
    ...(mayHaveSwitchedOn(host) ? { switchedOnAt: now } : {}),
    ...(host.startBegunAt === undefined ? {} : { startBegunAt: notAhead(host.startBegunAt, now) }),
  }
  const isOurs = state.policy.hosts.find(({ name }) => name === host.host)?.runsHere === true
  const wasOn = host.since.bootId === now.bootId
  const isGoing = host.step === 'preparing' || host.step === 'stopping-guests' || host.step === 'shutting-down'
  // The watchdog is running, so its host has rebooted since.
  if (isOurs && !wasOn && isGoing) return { ...part, step: 'off', offAt: notAhead(host.since, now) }
  return part
}

/**
 * Reports whether a Wake-on-LAN packet may have been sent just before the restart. An earlier version did not record
 * the time.
 */
function mayHaveSwitchedOn({ step, ask, switchedOnAt }: HostProgress): boolean {
  return step === 'starting' && ask.attempts > 0 && (ask.errand !== undefined || switchedOnAt === undefined)
}

function again(ask: Attempt): Attempt {
  const { attempts, askedAt, taken, lastError } = ask
  return {
    attempts,
    askedAt,
    taken,
    lastError,
  }
}

/** Clamps a time from an earlier boot to now, because it lies in the future if the clock was set back. */
function notAhead(at: At, now: At): At {
  return at.bootId !== now.bootId && at.wallMs > now.wallMs ? now : at
}

function forgetOrders({ state, draft, now }: OutageEdit): void {
  for (const row of Object.values(state.upsUnits)) {
    if (row.fsd === 'ordered' && row.heardAt.bootId !== now.bootId) {
      draft.put('upsUnits', row.unit, { ...row, fsd: 'latched' })
    }
  }
}

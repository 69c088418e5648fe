import { listNodeStorages } from '../../cluster/storage-problems.ts'
import type { Application, ApplicationObservations, ApplicationRecord } from '../../state/features/applications.ts'
import { findExcuse, findExcusingBackup, isOnlyAsleep, isRetired, type Surroundings } from './excuses.ts'
import { listConfirmed, listLearning, listWatched, recordExcuse } from './health.ts'
import { listScanTargets } from './mute-ports.ts'
import { mayHaveDns } from './name-servers.ts'
import type { WatchedGuest } from './restart-evidence.ts'
import { dropUnreportedStalls, listBackupStorages, recordBackupStorages } from './stalls.ts'

// This file decides which applications of a guest are probed. Sleep and backups excuse only the unconfirmed ones.

const WOKEN = { code: 'frozen', sentence: 'The guest has just woken up.' }
const NO_FAILURES = { down: [], absences: undefined, stalls: undefined, lostAddress: undefined }

export type ProbeScope = 'all' | 'confirmed' | 'none'

/** `observations` and `record` have the changes that follow from the choice. */
type ScopeChoice = {
  readonly scope: ProbeScope
  readonly observations: Partial<ApplicationObservations>
  readonly record?: Partial<ApplicationRecord>
}

export function chooseScope(watched: WatchedGuest, surroundings: Surroundings): ScopeChoice {
  const { guest, observations } = watched
  const excuse = findExcuse(guest, surroundings)
  if (excuse === undefined) {
    // The failures during its sleep must not get a VM restarted as it wakes up.
    const current = observations.isAsleep ? recordExcuse(observations, WOKEN) : observations
    const activeStorages = listBackupStorages(listNodeStorages(guest.node, surroundings.model))
    return { scope: 'all', observations: { ...current, isAsleep: false, backup: undefined, activeStorages } }
  }
  const hasConfirmed = listConfirmed(watched).length > 0
  if (hasConfirmed && isOnlyAsleep(guest, surroundings))
    return { scope: 'confirmed', observations: { isAsleep: true, backup: undefined } }
  if (isRetired(guest, surroundings))
    return { scope: 'none', observations: { health: {}, excuse, backup: undefined }, record: NO_FAILURES }
  const excused = recordExcuse(observations, excuse)
  const task = hasConfirmed ? findExcusingBackup(guest, surroundings) : undefined
  if (task === undefined) return { scope: 'none', observations: excused, record: followFreeze(watched) }
  const { upid } = task
  const known =
    observations.backup?.upid === upid
      ? observations.backup
      : { upid, failingSince: {}, activeStorages: observations.activeStorages }
  const backup = recordBackupStorages(known, task, listNodeStorages(guest.node, surroundings.model), watched.now)
  return { scope: 'confirmed', observations: { ...excused, backup } }
}

function followFreeze({ guest, record }: WatchedGuest): ScopeChoice['record'] {
  return guest.frozen === undefined ? undefined : { stalls: dropUnreportedStalls(record) }
}

/** Lists what to probe in a guest whose scope has been recorded. */
export function listProbeTargets(
  guest: WatchedGuest,
  isScanned: boolean,
  { model, state }: Surroundings,
): Application[] {
  const { isAsleep, backup } = guest.observations
  if (isAsleep || backup !== undefined) return listConfirmed(guest)
  if (!isScanned) return [...listWatched(guest), ...listLearning(guest)]
  const scanned = listScanTargets(guest).filter(
    ({ protocol }) => protocol !== 'dns' || mayHaveDns(guest, model.cluster, state),
  )
  return [...listWatched(guest), ...scanned]
}

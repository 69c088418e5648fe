import { existsSync } from 'node:fs'
import type { Configuration } from '../../config/configuration.ts'
import { formatList } from '../../core/format.ts'
import { outletKey } from '../../core/state/features/power.ts'
import { EMPTY_SNAPSHOT } from '../../core/state/initial.ts'
import type { Snapshot } from '../../core/state/types.ts'
import { openBreadcrumbFolder } from '../../store/breadcrumbs.ts'
import { stateFilePath } from '../../store/state-directory.ts'
import { loadStoredState } from '../stored-state.ts'
import { SetupAbortedError } from './dialogue.ts'
import type { SetupSession } from './session.ts'

/** The entries that the changes take out of the configuration. An outlet counts as removed if its host no longer has it. */
type Removed = {
  readonly devices: readonly string[]
  readonly outlets: readonly string[]
  /** The UPSes and the hosts of the power failure plan. */
  readonly planParts: readonly string[]
}

/** Aborts `setup` if the changes remove something that the watchdog still needs in order to turn a machine on again. */
export async function refuseToAbandonWork(session: SetupSession, before: Configuration): Promise<void> {
  const removed = findRemoved(before, session.configuration())
  if (Object.values(removed).every((names) => names.length === 0)) return
  const { stateDirectory } = before
  const state = await loadStoredState(stateDirectory)
  const { breadcrumbs, unreadable } = openBreadcrumbFolder(stateDirectory).list()
  if (unreadable.length > 0 || (state === EMPTY_SNAPSHOT && existsSync(stateFilePath(stateDirectory)))) {
    const sentence = `The state in ${stateDirectory} could not be read, so it is unknown whether the watchdog has left an outlet off. Start the watchdog, and run setup as a user who can read that directory.`
    throw new SetupAbortedError('state', sentence)
  }
  const outlets = [...new Set([...listOutletsHeldOff(state), ...breadcrumbs.map(outletKey)])].filter(
    (key) => removed.outlets.includes(key) || removed.devices.some((device) => key.startsWith(`${device}/`)),
  )
  if (outlets.length > 0) {
    const sentence = `The watchdog has turned off ${formatList(outlets)}, or is switching there now, and could not restore power after this change. Wait until it has finished, or run \`${session.command('outlets on HOST')}\`. Then run setup again.`
    throw new SetupAbortedError('no', sentence)
  }
  if (removed.planParts.length > 0 && Object.values(state.powerOutages).some(({ phase }) => phase !== 'over')) {
    const sentence = `The power failure plan is running, and may still need ${formatList(removed.planParts)}. Run setup again when it has ended.`
    throw new SetupAbortedError('no', sentence)
  }
}

function listOutletsHeldOff({ outlets, operations }: Snapshot): string[] {
  return [
    ...Object.values(outlets).flatMap(({ key, offOnPurpose }) => (offOnPurpose === undefined ? [] : key)),
    ...Object.values(operations).flatMap((operation) => operation.outlets.map(({ ref }) => outletKey(ref))),
  ]
}

function findRemoved(before: Configuration, after: Configuration): Removed {
  const subtract = (list: (configuration: Configuration) => readonly string[]) =>
    list(before).filter((name) => !list(after).includes(name))
  return {
    devices: subtract(({ powerDevices }) => powerDevices.map(({ name }) => name)),
    outlets: before.hosts.flatMap(({ name }) =>
      subtract(
        ({ hosts }) =>
          hosts
            .find((host) => host.name === name)
            ?.levels.flat()
            .map(outletKey) ?? [],
      ),
    ),
    planParts: [
      ...subtract(({ ups }) => ups?.units.map(({ name }) => name) ?? []),
      ...subtract(({ ups }) => ups?.policy.hosts.map(({ host }) => host) ?? []),
    ],
  }
}

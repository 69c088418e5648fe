import type { Configuration } from '../config/configuration.ts'
import { listMistakenNames } from '../core/migration/files.ts'
import { AddressFile } from '../store/addresses.ts'
import type { MigrationReport } from '../store/migration/pending.ts'
import { listConfiguredNames } from './configuration/host-names.ts'
import type { Log } from './log.ts'

export function logMigration(log: Log, { fromSchema, toSchema, copy }: MigrationReport): void {
  const migrated = `The state was migrated from schema ${fromSchema} to ${toSchema}`
  if (copy.ok) log.info(`${migrated}. The old state is in ${copy.file}, in case you want to go back.`)
  else log.warn(`${migrated} without a copy. ${copy.sentence} Going back to the previous version needs a backup.`)
}

/** Migrates `addresses.json`, which needs the configuration. */
export function forgetMistakenNames(configuration: Configuration): void {
  const file = new AddressFile(configuration.stateDirectory)
  for (const name of listMistakenNames([...file.entries.keys()], listConfiguredNames(configuration)))
    file.set(name, undefined)
  file.flush()
}

import { isRecord } from '../../json.ts'
import { splitFinding, upgradeAlertRow } from '../alerts.ts'
import { upgradeApplicationsRow, upgradeRecordedReset } from './applications.ts'
import { upgradeDependencyRow } from './dependencies.ts'
import { upgradeGuestRow } from './guests.ts'
import { upgradeHostRow } from './hosts.ts'
import { upgradeMetaRow } from './meta.ts'
import { upgradePowerOutageRow } from './power-outages.ts'
import { upgradeRestart } from './restarts.ts'
import { upgradeUpdateRunRow } from './update-runs.ts'
import { upgradeUpsUnitRow } from './ups-units.ts'

/** Each function takes a row in any older shape, under today's names. It may throw if the row is malformed. */
const UPGRADES: ReadonlyMap<string, (row: never) => object> = new Map(
  Object.entries({
    alerts: upgradeAlertRow,
    dependencies: upgradeDependencyRow,
    guestApplications: (row) => upgradeApplicationsRow(upgradeRestart(row)),
    guestRecords: upgradeGuestRow,
    hosts: upgradeHostRow,
    meta: upgradeMetaRow,
    powerOutages: upgradePowerOutageRow,
    updateRuns: upgradeUpdateRunRow,
    upsUnits: upgradeUpsUnitRow,
  }),
)

/** Brings a row into today's shape. A malformed row is returned as it is, so that its reader can set it aside. */
export function upgradeRow(collection: string, row: unknown): unknown {
  const upgrade = UPGRADES.get(collection)
  return upgrade === undefined ? row : tryUpgrade(row, upgrade)
}

function tryUpgrade(value: unknown, upgrade: (value: never) => object): unknown {
  if (!isRecord(value)) return value
  try {
    return upgrade(value as never)
  } catch {
    return value
  }
}

/** Brings the input of a recorded decision into today's shape. */
export function upgradeInput(input: unknown): unknown {
  if (!isRecord(input)) return input
  if (input.kind === 'noted' && input.reset !== undefined)
    return { ...input, reset: tryUpgrade(input.reset, upgradeRecordedReset) }
  if (input.kind === 'observed') return tryUpgrade(input, (old: never) => splitFinding(String(input.name), old))
  if (input.kind === 'service-changes') return { ...input, changes: upgradeChanges(input.changes) }
  return input.kind === 'pair' && input.rows !== undefined ? { ...input, rows: upgradeChanges(input.rows) } : input
}

function upgradeChanges(changes: unknown): unknown {
  if (!Array.isArray(changes)) return changes
  return changes.map((change) =>
    isRecord(change) ? { ...change, value: upgradeRow(String(change.collection), change.value) } : change,
  )
}

import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Installation } from './installation.ts'

/**
 * Returns the empty file that exists from the first save until the owner has said whether the watchdog may act. The
 * configuration cannot tell an interrupted first setup from a dry-run that was chosen.
 */
const toMarkerPath = ({ secretsDirectory }: Installation) => join(secretsDirectory, 'unfinished-first-setup')

export function markFirstSetupUnfinished(installation: Installation): void {
  installation.ensureSecretsDirectory()
  writeFileSync(toMarkerPath(installation), '', { mode: 0o600 })
}

export function markFirstSetupFinished(installation: Installation): void {
  rmSync(toMarkerPath(installation), { force: true })
}

export function isFirstSetupUnfinished(installation: Installation): boolean {
  return existsSync(toMarkerPath(installation))
}

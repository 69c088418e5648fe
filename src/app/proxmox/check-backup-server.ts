import { type BackupServerSettings, createBackupServerClient } from '../../clients/pbs/backup-server.ts'
import { CHECKS, collectDeclarations } from '../../core/checks/catalog.ts'
import { runReading } from '../../core/checks/frame/reading.ts'
import type { RequiredPrivilege } from '../../core/cluster/sections.ts'
import type { ApiFailure } from '../../core/cluster/types.ts'
import type { Clock } from '../../ports/clock.ts'

export type BackupServerCheckResult = {
  readonly server: string
  readonly ok: boolean
  /** False if the server did not respond. The result is still `ok` if the server is configured with `mayBeOff`. */
  readonly reachable: boolean
  readonly trouble: readonly string[]
  /** A message with the commands that grant the missing privileges. Undefined if no privileges are missing. */
  readonly mend?: string
}

/** These errors end the check early, because all remaining requests would fail in the same way. */
const FATAL_FAILURE_CODES: ReadonlySet<ApiFailure> = new Set([
  'unauthorized',
  'tls',
  'fingerprint-mismatch',
  'secret-missing',
])

/** Checks access to a Backup Server by running each query once. It needs no running watchdog and changes nothing. */
export async function checkBackupServer(
  settings: BackupServerSettings,
  clock: Clock,
): Promise<BackupServerCheckResult> {
  const client = createBackupServerClient(settings)
  const { signal } = new AbortController()
  const server = settings.name
  const errors: string[] = []
  const missing: RequiredPrivilege[] = []
  for (const reading of collectDeclarations(CHECKS['backup-server'], (check) => check.readings)) {
    const steps = runReading(reading, { node: '', now: clock.now(), clusters: [] })
    let step = steps.next()
    while (!step.done) step = steps.next(await client.get(step.value, { section: reading.name, signal }))
    if (step.value.ok) continue
    const { code, sentence } = step.value
    errors.push(sentence)
    if (code === 'unreachable' || code === 'timeout')
      return { server, ok: settings.mayBeOff, reachable: false, trouble: errors }
    if (code === 'forbidden') missing.push(...reading.requiredPrivileges)
    if (FATAL_FAILURE_CODES.has(code)) break
  }
  const grantCommand = missing.length === 0 ? undefined : client.grantCommand(missing)
  return { server, ok: errors.length === 0, reachable: true, trouble: [...new Set(errors)], mend: grantCommand }
}

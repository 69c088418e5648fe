import { readFileSync } from 'node:fs'
import { formatProblems } from '../../config/problem.ts'
import type { Result } from '../../core/result.ts'
import { loadConfiguration } from '../configuration/load.ts'
import { createLog } from '../log.ts'
import { type StartedDaemon, type StartOptions, startDaemon } from '../start.ts'
import { createGuestAccess, type LabEndpoint } from './guest-access.ts'

/**
 * Imports the modules that the watchdog would load lazily. On the lab's accelerated clock, it would mistake the
 * resulting delay for a system suspend.
 */
export async function preloadDaemon(): Promise<void> {
  await Promise.all([
    import('../proxmox/cluster-service.ts'),
    import('../ups/ups-service.ts'),
    import('../updates/update-service.ts'),
    import('../../http/serve.ts'),
    import('../../http/access/authenticated-app.ts'),
    import('../../accounts/logins.ts'),
  ])
}

/** Starts the real watchdog with the lab's configuration file. */
export async function startLabDaemon(
  file: string,
  endpoints: readonly LabEndpoint[],
  options: Omit<StartOptions, 'load' | 'log' | 'guestAccess'>,
): Promise<Result<StartedDaemon>> {
  const started = await startDaemon({
    ...options,
    guestAccess: createGuestAccess(endpoints),
    // The lab ignores environment variables, because they may describe real machines.
    load: () => loadConfiguration({ file, text: readFileSync(file, 'utf8'), env: {} }),
    log: createLog('silent'),
  })
  if (started.ok) return started
  const problems = started.problems === undefined ? '' : formatProblems(started.problems)
  return { ok: false, sentence: `${problems}${started.messages.join(' ')}` }
}

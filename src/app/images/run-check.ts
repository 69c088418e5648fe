import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { cloneRepository } from '../../clients/images/clone.ts'
import type { RunningContainer } from '../../clients/images/docker.ts'
import { MissingSecretError, type Revealable } from '../../config/secret.ts'
import type { ImageReport, ProblemWithLocation } from '../../core/images/types.ts'
import { runInSubprocess } from '../../io/process/run-in-child.ts'
import type { ProcessRequest, ProcessResponse } from './check-process.ts'
import { type ImageCheckSettings, readDockerHost } from './docker-hosts.ts'

export type ImageSettings = Omit<ImageCheckSettings, 'everyMs'>

const CHILD_SCRIPT = new URL('./check-process.ts', import.meta.url)
export const IMAGE_CHECK_TIMEOUT_MS = 30 * 60_000
const MAX_HEAP_MIB = 512

/**
 * Clones the configured Git repositories and lists the running containers, then runs the image check on these and on
 * the configured local paths. Failures are included in the report.
 */
export async function runImageCheck(
  settings: ImageSettings,
  options: Pick<ProcessRequest, 'updates' | 'pausedUntilMs' | 'maxReportMib'> &
    Partial<Pick<ProcessRequest, 'registries'>>,
  signal: AbortSignal,
): Promise<ImageReport> {
  const unread: ProblemWithLocation[] = []
  const sources = settings.paths.map((path) => ({ path, name: path }))
  const clones: string[] = []
  for (const { url, branch, ...credentials } of settings.repositories) {
    const path = await mkdtemp(join(tmpdir(), 'watchdog-images-')).catch(() => undefined)
    if (path === undefined) {
      unread.push({
        place: url,
        why: `The repository cannot be cloned because ${tmpdir()} is not writable. Set TMPDIR.`,
      })
      continue
    }
    clones.push(path)
    const cloned = await cloneRepository({ url, branch, ...resolveLogin(credentials, url, unread) }, path, signal)
    if (cloned.ok) sources.push({ path, name: basename(url, '.git') })
    else unread.push({ place: url, why: cloned.sentence })
  }
  const containers: RunningContainer[] = []
  for (const host of settings.dockerHosts ?? []) {
    const listed = await readDockerHost(host, signal)
    if (listed.ok) containers.push(...listed.containers)
    else unread.push({ place: `Docker host ${host.name}`, why: listed.sentence, dockerHost: host.name })
  }
  const registries = settings.registries.map(({ username, password, ...access }) => {
    return { ...access, ...resolveLogin({ username, password }, access.registry, unread) }
  })
  const request: ProcessRequest = {
    ...options,
    sources,
    containers,
    registries: [...(options.registries ?? []), ...registries],
    ignore: settings.ignore,
  }
  const run = await runInSubprocess<ProcessResponse>(CHILD_SCRIPT, request, {
    timeoutMs: IMAGE_CHECK_TIMEOUT_MS,
    heapMib: MAX_HEAP_MIB,
    signal,
  })
  await Promise.allSettled(clones.map((path) => rm(path, { recursive: true, force: true })))
  const result = run.ok ? run.response : run
  if (result.ok) return { ...result.report, unread: [...unread, ...result.report.unread] }
  unread.push({ place: 'all files', why: `The check ${result.sentence}. Try checking fewer directories.` })
  return { images: [], skipped: [], unread, pausedUntilMs: options.pausedUntilMs ?? {} }
}

type Credentials = { readonly username?: string; readonly password?: Revealable }

function resolveLogin(
  { username, password }: Credentials,
  place: string,
  unread: ProblemWithLocation[],
): { login?: string } {
  try {
    return password === undefined ? {} : { login: `${username}:${password.reveal()}` }
  } catch (error) {
    if (!(error instanceof MissingSecretError)) throw error
    unread.push({ place, why: `The configured password is missing: ${error.message}.` })
    return {}
  }
}

import { formatDurationText } from '../../core/format.ts'
import type { Result } from '../../core/result.ts'
import { runChild } from '../../io/process/run-child.ts'

const CLONE_TIMEOUT_MS = 300_000

/** A Git repository. `login` has the form `USER:PASSWORD` and is used for HTTPS. */
export type GitRepository = { readonly url: string; readonly branch?: string; readonly login?: string }

/** Checks out the latest commit into `folder`. The login is passed to git in the environment, not as an argument. */
export async function cloneRepository(
  { url, branch, login }: GitRepository,
  folder: string,
  signal: AbortSignal,
): Promise<Result> {
  const { termination, stderr, timedOut } = await runChild({
    command: 'git',
    args: ['clone', '--quiet', '--depth=1', ...(branch === undefined ? [] : [`--branch=${branch}`]), '--', url, folder],
    env: {
      GIT_TERMINAL_PROMPT: '0',
      GIT_LFS_SKIP_SMUDGE: '1',
      GIT_CONFIG_COUNT: login === undefined ? '0' : '2',
      GIT_CONFIG_KEY_0: 'http.extraHeader',
      GIT_CONFIG_VALUE_0: `Authorization: Basic ${Buffer.from(login ?? '').toString('base64')}`,
      // Redirects are disabled because git would also send the Authorization header to the redirect target.
      GIT_CONFIG_KEY_1: 'http.followRedirects',
      GIT_CONFIG_VALUE_1: 'false',
    },
    timeoutMs: CLONE_TIMEOUT_MS,
    maxOutputBytes: 2_000,
    signal,
  })
  if (termination.kind === 'exited' && termination.exitCode === 0) return { ok: true }
  if (termination.kind === 'not-started')
    return { ok: false, sentence: `Could not run git (${termination.code}). Is it installed?` }
  const gitError = stderr.includes('could not read Username')
    ? 'the credentials are missing or incorrect'
    : /^fatal: (.*)/m.exec(stderr)?.[1]
  const reason = timedOut ? `git timed out after ${formatDurationText(CLONE_TIMEOUT_MS)}` : (gitError ?? 'git failed')
  return { ok: false, sentence: `Could not clone the repository: ${reason}.` }
}

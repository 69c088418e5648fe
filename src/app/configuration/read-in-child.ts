import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Configuration } from '../../config/configuration.ts'
import type { LoadResult } from '../../config/load.ts'
import type { Path } from '../../config/path.ts'
import { type ConfigurationProblem, formatProblem } from '../../config/problem.ts'
import { Secret } from '../../config/secret.ts'
import { formatDurationText } from '../../core/format.ts'
import type { Result } from '../../core/result.ts'

/** The result of reading the configuration in the background. */
export type ReloadedConfiguration = Result<{ configuration: Configuration }>

type ChildProcessReply = { readonly addedEnv: Readonly<Record<string, string>> } & Result<{
  configuration: Configuration
  secrets: readonly Path[]
}>

/** The timeout is generous because parsing a configuration with 20,000 hosts takes half a minute on a small machine. */
const READ_TIMEOUT_MS = 300_000
/** The heap limit is twice what is needed to parse 20,000 hosts with two power supplies each. */
const MAX_HEAP_MIB = 1_024
const MAX_PROBLEMS = 8
const MAX_PROBLEM_CHARACTERS = 400

const CHILD_SCRIPT = fileURLToPath(new URL('./reader-process.ts', import.meta.url))
/**
 * The child process is short-lived, so V8 is given a large young-generation heap to avoid frequent garbage collections.
 */
const NODE_FLAGS = [
  '--disable-warning=ExperimentalWarning',
  `--max-old-space-size=${MAX_HEAP_MIB}`,
  '--max-semi-space-size=32',
]

/**
 * Reads the configuration in a child process, so that a large or slow file never delays a probe round. The memory used
 * for parsing is also freed when the child exits. Variables from the service's environment file are added to `env`.
 */
export function readInChildProcess(
  file: string | undefined,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<ReloadedConfiguration> {
  const { promise, resolve } = Promise.withResolvers<ReloadedConfiguration>()
  const fail = (sentence: string) => resolve({ ok: false, sentence })
  const child = fork(CHILD_SCRIPT, file === undefined ? [] : [file], {
    env,
    execArgv: NODE_FLAGS,
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  })
  const timer = setTimeout(() => {
    fail(`reading the configuration timed out after ${formatDurationText(READ_TIMEOUT_MS)}.`)
  }, READ_TIMEOUT_MS)
  const onAbort = () => fail('the watchdog is stopping.')
  signal.addEventListener('abort', onAbort, { once: true })
  if (signal.aborted) onAbort()
  child.on('message', (reply: ChildProcessReply) => {
    Object.assign(env, reply.addedEnv)
    resolve(decodeReply(reply))
  })
  child.on('error', ({ message }) => fail(`could not read the configuration in a separate process (${message}).`))
  child.on('exit', () =>
    fail(`the process reading the configuration was killed or needed more than ${MAX_HEAP_MIB} MiB of memory.`),
  )
  return promise.finally(() => {
    clearTimeout(timer)
    signal.removeEventListener('abort', onAbort)
    child.kill('SIGKILL')
  })
}

/**
 * Builds the reply that the child process sends to the daemon. IPC turns `Secret` instances into plain objects. The
 * reply therefore lists their paths in the configuration, so that the daemon can recreate them.
 */
export function encodeReply(
  loaded: LoadResult,
  initialEnvNames: ReadonlySet<string>,
  env: NodeJS.ProcessEnv,
): ChildProcessReply {
  const added = Object.entries(env).filter((entry): entry is [string, string] => !initialEnvNames.has(entry[0]))
  const addedEnv = Object.fromEntries(added)
  if (!loaded.ok) return { ok: false, sentence: summarizeProblems(loaded.problems), addedEnv }
  const { configuration } = loaded
  return { ok: true, configuration, secrets: findSecretPaths(configuration, []), addedEnv }
}

export function decodeReply(reply: ChildProcessReply): ReloadedConfiguration {
  if (!reply.ok) return { ok: false, sentence: reply.sentence }
  return { ok: true, configuration: restoreSecrets(reply.configuration, reply.secrets) }
}

/**
 * Formats a list of problems, truncated to fit one log message. A badly broken file can have a problem on every line.
 */
export function summarizeProblems(problems: readonly ConfigurationProblem[]): string {
  const messages = problems.slice(0, MAX_PROBLEMS).map((problem) => {
    const message = formatProblem(problem)
    return message.length > MAX_PROBLEM_CHARACTERS ? `${message.slice(0, MAX_PROBLEM_CHARACTERS)}...` : message
  })
  if (problems.length > MAX_PROBLEMS) {
    messages.push(`And ${problems.length - MAX_PROBLEMS} more; \`proxmox-watchdog config check\` lists them all.`)
  }
  return messages.join(' ')
}

function findSecretPaths(value: unknown, path: Path): Path[] {
  if (value instanceof Secret) return [path]
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, child]) => findSecretPaths(child, [...path, key]))
}

/** Recreates the `Secret` instances at `paths`, which became plain objects when they were sent over IPC. */
function restoreSecrets(configuration: Configuration, paths: readonly Path[]): Configuration {
  for (const path of paths) {
    let parent = configuration as unknown as Record<string, unknown>
    for (const key of path.slice(0, -1)) parent = parent[key] as Record<string, unknown>
    const lastKey = path.at(-1) as string
    const { source, form } = parent[lastKey] as Secret
    parent[lastKey] = new Secret(source, form)
  }
  return configuration
}

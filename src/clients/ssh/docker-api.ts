import { shellQuote } from '../../core/escape.ts'
import {
  DOCKER_REQUEST_TIMEOUT_MS,
  type DockerApi,
  MAX_DOCKER_RESPONSE_BYTES,
  NO_RESPONSE,
} from '../../ports/docker.ts'
import type { ShellFailureCode } from '../../ports/node-shell.ts'
import { runScript, type ScriptOptions } from './run-script.ts'
import type { SshSettings } from './settings.ts'

/** These replace the general messages, which refer to the settings of the power failure plan. */
const FORCED_COMMAND_SENTENCES: Partial<Record<ShellFailureCode, string>> = {
  'forced-command':
    'The SSH login may be restricted to a forced command, so the watchdog ran nothing there. Use a login with a shell. If it has one and the server is not OpenSSH, set `forcedCommand: false` under `images.dockerHosts`.',
  'malformed-answer':
    'The SSH server accepted the login but did not run the watchdog’s script, perhaps because of `ForceCommand`. Give the login a shell, then restart the watchdog.',
}

/** Reaches Docker's socket with curl on its host. The caller can only send GET requests, and cannot run commands. */
export function createSshDockerApi(
  settings: SshSettings,
  host: string,
  socketPath: string,
  user?: ScriptOptions['user'],
): DockerApi {
  return async (paths, signal, maxFailures = 0) => {
    const options = {
      timeoutMs: 4 * DOCKER_REQUEST_TIMEOUT_MS,
      maxOutputBytes: MAX_DOCKER_RESPONSE_BYTES,
      signal,
      user,
    }
    const result = await runScript(settings, host, buildScript(socketPath, paths, maxFailures), options)
    if (!result.ok) {
      const sentence = FORCED_COMMAND_SENTENCES[result.code] ?? result.sentence
      return {
        ok: false,
        sentence,
        isKeyRejected: result.code === 'unauthorized',
        hasIgnoredScript: result.code === 'malformed-answer',
      }
    }
    const [, ...outputs] = result.stdout.split('\nresponse\n')
    const responses = outputs.flatMap((output) => {
      if (output.endsWith('\nfailed\n')) return NO_RESPONSE
      const trailer = /\nstatus (\d{3})\n/.exec(output)
      return trailer === null ? [] : { status: Number(trailer[1]), text: output.slice(0, trailer.index) }
    })
    if (responses.length === paths.length) return { ok: true, responses }
    return { ok: false, sentence: `The response is incomplete or larger than ${MAX_DOCKER_RESPONSE_BYTES} bytes.` }
  }
}

function buildScript(socketPath: string, paths: readonly string[], maxFailures: number): string {
  return `socket=${shellQuote(socketPath)}
refuse() { echo "refused $1"; exit 3; }
command -v curl >/dev/null || refuse 'curl is not installed'
[ -S "$socket" ] || refuse "there is no socket at $socket. Start Docker, or add the path of its socket to the URL"
[ -w "$socket" ] || refuse "this user may not use $socket. Add the user to the group docker"
failures=0
for path in ${paths.map(shellQuote).join(' ')}; do
  printf '\\nresponse\\n'
  curl -q --silent --show-error --noproxy '*' --max-time ${DOCKER_REQUEST_TIMEOUT_MS / 1000} --unix-socket "$socket" \\
    --write-out '\\nstatus %{http_code}\\n' "http://localhost$path" </dev/null && continue
  printf '\\nfailed\\n'
  failures=$((failures + 1))
  [ "$failures" -le ${maxFailures} ] || exit 1
done
`
}

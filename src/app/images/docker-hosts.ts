import { join } from 'node:path'
import type { RunningContainer } from '../../clients/images/docker.ts'
import { type SshSettings, toForcedCommand } from '../../clients/ssh/settings.ts'
import type { Configuration } from '../../config/configuration.ts'
import { parseDockerUrl } from '../../core/images/docker-url.ts'
import type { Result } from '../../core/result.ts'
import { runInSubprocess } from '../../io/process/run-in-child.ts'
import type { DockerFailure } from '../../ports/docker.ts'
import { KNOWN_HOSTS_FILE } from '../proxmox/configured-clusters.ts'

type ImagesSection = NonNullable<Configuration['images']>
export type DockerHost = { readonly name: string } & (
  | { readonly origin: string; readonly socketPath?: string }
  | { readonly ssh: SshSettings; readonly socketPath: string }
)
export type ImageCheckSettings = Omit<ImagesSection, 'dockerHosts'> & { readonly dockerHosts?: readonly DockerHost[] }

/** Returns the `images` section, with everything that is needed to connect to its Docker hosts. */
export function resolveImageSettings(configuration: Configuration): ImageCheckSettings | undefined {
  const { images } = configuration
  return images && { ...images, dockerHosts: images.dockerHosts?.map((host) => resolveDockerHost(host, configuration)) }
}

export function resolveDockerHost(
  { name, url, keyFile = '', forcedCommand }: NonNullable<ImagesSection['dockerHosts']>[number],
  { stateDirectory, hosts, ups }: Configuration,
): DockerHost {
  const endpoint = parseDockerUrl(url)
  if (endpoint === undefined) throw new TypeError(`the URL of Docker host ${name} was not validated`)
  if (endpoint.kind === 'http') return { name, ...endpoint }
  const { user, address, port, socketPath } = endpoint
  // A NAS may run Docker and also have a login on which every session shuts it down.
  const aliases = [name, address, ...hosts.filter((host) => host.address === address).map((host) => host.name)]
  const shutsDown = ups?.logins?.some(
    (login) => login.forcedCommand && login.user === user && aliases.includes(login.host),
  )
  const ssh = {
    user,
    port,
    keyFile,
    knownHostsFile: join(stateDirectory, KNOWN_HOSTS_FILE),
    addresses: { [name]: address },
    forcedCommands: { [name]: toForcedCommand(shutsDown || forcedCommand) },
  }
  return { name, ssh, socketPath }
}

/** `sshUser` is the local user that runs the SSH client. */
export type DockerRequest = { readonly host: DockerHost; readonly sshUser?: { uid: number; gid: number } }
type DockerResult = Result<{ containers: readonly RunningContainer[] }, DockerFailure>

const CHILD_SCRIPT = new URL('./docker-process.ts', import.meta.url)
const CHILD_LIMITS = { timeoutMs: 10 * 60_000, heapMib: 96, killSignal: 'SIGTERM' } as const

/** The hosts that must get no further SSH session. A child process cannot remember them until the next check. */
const hostsIgnoringScripts = new WeakMap<DockerHost, DockerFailure>()

/** Lists a host's containers in a child process. */
export async function readDockerHost(
  host: DockerHost,
  signal: AbortSignal,
  sshUser?: DockerRequest['sshUser'],
): Promise<DockerResult> {
  const earlierFailure = hostsIgnoringScripts.get(host)
  if (earlierFailure !== undefined) return earlierFailure
  const result = await runInSubprocess<DockerResult>(CHILD_SCRIPT, { host, sshUser }, { ...CHILD_LIMITS, signal })
  if (!result.ok)
    return {
      ok: false,
      sentence: `Reading its containers ${result.sentence}. Check that the URL leads to Docker’s API.`,
    }
  const { response } = result
  if (!response.ok && response.hasIgnoredScript) hostsIgnoringScripts.set(host, response)
  return response
}

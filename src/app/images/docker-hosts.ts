import { join } from 'node:path'
import { createHttpDockerApi, listRunningContainers } from '../../clients/images/docker.ts'
import { createSshDockerApi } from '../../clients/ssh/docker-api.ts'
import { type SshSettings, toForcedCommand } from '../../clients/ssh/settings.ts'
import type { Configuration } from '../../config/configuration.ts'
import { parseDockerUrl } from '../../core/images/docker-url.ts'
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

/** Lists a host's containers. `sshUser` is the local user that runs the SSH client. */
export function readDockerHost(host: DockerHost, signal: AbortSignal, sshUser?: { uid: number; gid: number }) {
  const api =
    'ssh' in host
      ? createSshDockerApi(host.ssh, host.name, host.socketPath, sshUser)
      : createHttpDockerApi(host.origin, host.socketPath)
  return listRunningContainers(host.name, api, signal)
}

import { createHttpDockerApi, listRunningContainers } from '../../clients/images/docker.ts'
import { createSshDockerApi } from '../../clients/ssh/docker-api.ts'
import { serveParentRequest } from '../../io/process/run-in-child.ts'
import type { DockerRequest } from './docker-hosts.ts'

// Each Docker host is read in such a child process, so that its reply can harm neither the daemon nor the other hosts.

// The SSH client has its own process group, and would otherwise outlive this process.
const stop = new AbortController()
process.on('exit', () => stop.abort())
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => process.exit())

serveParentRequest(({ host, sshUser }: DockerRequest) => {
  const api =
    'ssh' in host
      ? createSshDockerApi(host.ssh, host.name, host.socketPath, sshUser)
      : createHttpDockerApi(host.origin, host.socketPath)
  return listRunningContainers(host.name, api, stop.signal)
})

export type DockerEndpoint =
  | { readonly kind: 'http'; readonly origin: string; readonly socketPath?: string }
  | {
      readonly kind: 'ssh'
      readonly user: string
      readonly address: string
      readonly port: number
      readonly socketPath: string
    }

export const DOCKER_URL_FORMS = 'unix:///PATH, tcp://HOST[:PORT] or ssh://[USER@]HOST[:PORT][/SOCKET]'

/** Parses an address in the format of `DOCKER_HOST`. Returns undefined if it is invalid. */
export function parseDockerUrl(text: string): DockerEndpoint | undefined {
  if (/^unix:\/\/\/./.test(text))
    return { kind: 'http', origin: 'http://localhost', socketPath: text.slice('unix://'.length) }
  const url = URL.parse(text)
  if (url === null || !/^[\w[]/.test(url.hostname) || url.password || /[?#%]/.test(url.href)) return undefined
  const { protocol, username, hostname, port } = url
  const path = url.pathname.replace(/\/$/, '')
  if (protocol === 'tcp:' && !username && !path) return { kind: 'http', origin: `http://${hostname}:${port || 2375}` }
  if (protocol !== 'ssh:') return undefined
  return {
    kind: 'ssh',
    user: username || 'root',
    address: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port || 22),
    socketPath: path || '/var/run/docker.sock',
  }
}

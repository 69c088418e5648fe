import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'

type Answer = readonly [status: number, headers?: OutgoingHttpHeaders, body?: string]

export const digestOf = (content: string) => `sha256:${createHash('sha256').update(content).digest('hex')}`

/** Creates a folder with these files, which is removed when the test ends. */
export function folderWith(files: Readonly<Record<string, string | Buffer>>): string {
  const folder = mkdtempSync(join(tmpdir(), 'watchdog-files-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  return folder
}

/**
 * A registry that behaves like the hosted ones. It needs a token per repository, responds with 401 for an unknown
 * repository, and lists tags in pages of two.
 */
export class StrictRegistry {
  /** Manifests by `REPOSITORY:TAG`. */
  readonly tags: Map<string, string>
  readonly requests: string[] = []
  address = ''
  /** The `USER:PASSWORD` that is required to get a token. */
  login: string | undefined
  namesDigests = true
  /** Incrementing this makes all tokens expire. */
  epoch = 0
  /** If this function returns a response, the registry sends it instead of the normal one. */
  fault: (request: IncomingMessage) => Answer | undefined | false = () => undefined

  constructor(tags: readonly string[]) {
    this.tags = new Map(tags.map((tag) => [tag, `manifest of ${tag}`]))
  }

  static async with(...tags: readonly string[]): Promise<StrictRegistry> {
    const registry = new StrictRegistry(tags)
    const server = createServer((request, response) => {
      registry.requests.push(`${request.method} ${request.url}`)
      const [status, headers, body] = registry.fault(request) || registry.#answer(request)
      response.writeHead(status, headers).end(body)
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    registry.address = `127.0.0.1:${(server.address() as AddressInfo).port}`
    return registry
  }

  /** Returns a Dockerfile that uses these images from the registry. */
  dockerfile(...images: readonly string[]): string {
    return images.map((image) => `FROM ${this.address}/${image}\n`).join('')
  }

  #answer({ url = '', headers }: IncomingMessage): Answer {
    const { pathname, searchParams } = new URL(url, 'http://registry')
    if (pathname === '/token') {
      if (searchParams.get('service') !== 'strict') return [400]
      if (this.login !== undefined && headers.authorization !== `Basic ${btoa(this.login)}`) return [401]
      return [200, {}, JSON.stringify({ access_token: `${this.epoch}-${searchParams.get('scope')}` })]
    }
    const [, repository, kind, version] = /^\/v2\/(.+)\/(manifests|tags)\/(.+)$/.exec(pathname) ?? []
    const own = [...this.tags].filter(([name]) => name.startsWith(`${repository}:`))
    const scope = `repository:${repository}:pull`
    if (own.length === 0 || headers.authorization !== `Bearer ${this.epoch}-${scope}`) {
      return [
        401,
        { 'www-authenticate': `Bearer realm="http://${this.address}/token",service="strict",scope="${scope}"` },
      ]
    }
    if (kind === 'tags') {
      const rest = own
        .map(([name]) => name.split(':')[1] ?? '')
        .sort()
        .filter((tag) => tag > (searchParams.get('last') ?? ''))
      const link = rest.length > 2 ? { link: `<${pathname}?last=${rest[1]}&n=2>; rel="next"` } : {}
      return [200, link, JSON.stringify({ name: repository, tags: rest.slice(0, 2) })]
    }
    const manifest = own.find(
      ([name, content]) => name === `${repository}:${version}` || digestOf(content) === version,
    )?.[1]
    if (manifest === undefined || !headers.accept?.includes('application/vnd.oci.image.index.v1+json')) return [404]
    const type = `application/vnd.oci.image.${manifest.includes('"manifests"') ? 'index' : 'manifest'}.v1+json`
    const digestHeader = this.namesDigests && { 'docker-content-digest': digestOf(manifest) }
    return [200, { 'content-type': type, ...digestHeader }, manifest]
  }
}

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { onTestFinished } from 'vitest'
import { digestOf } from './strict-registry.ts'

type Image = { Id: string; RepoTags: string[]; RepoDigests: string[] }

/** The part of Docker's API that lists and inspects containers and images. */
export class DockerHostEmulator {
  readonly images: Image[] = []
  readonly containers: { Id: string; Names: string[]; Image: string; ImageID: string; Labels: object }[] = []
  readonly requests: string[] = []
  /** The paths that are refused, as by a socket proxy. */
  forbidden: RegExp | undefined
  /** The paths at which the connection breaks. */
  broken: RegExp | undefined
  /** Replaces the body of every response. */
  body: string | undefined
  url = ''

  static async open(socketPath?: string): Promise<DockerHostEmulator> {
    const docker = new DockerHostEmulator()
    const server = createServer(({ method, url = '' }, response) => {
      docker.requests.push(`${method} ${url}`)
      if (docker.forbidden?.test(url)) response.writeHead(403).end('<html>\nForbidden\n</html>')
      else if (docker.broken?.test(url)) response.destroy()
      else response.end(docker.body ?? `${JSON.stringify(docker.#respond(url))}\n`)
    })
    await once(server.listen(socketPath ?? { port: 0, host: '127.0.0.1' }), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    docker.url = socketPath ? `unix://${socketPath}` : `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`
    return docker
  }

  /** Moves the tag to a new image. An image without a manifest is a local build. */
  addImage(tag: string, manifest?: string): Image {
    for (const image of this.images) image.RepoTags = image.RepoTags.filter((other) => other !== tag)
    const RepoDigests = manifest === undefined ? [] : [`${tag.replace(/:[^/]*$/, '')}@${digestOf(manifest)}`]
    const image = { Id: digestOf(`image ${this.images.length}`), RepoTags: [tag], RepoDigests }
    this.images.push(image)
    return image
  }

  run(name: string, { Id, RepoTags }: Image, Labels = {}): void {
    this.containers.push({ Id: digestOf(name).slice(7), Names: [`/${name}`], Image: RepoTags[0]!, ImageID: Id, Labels })
  }

  #respond(path: string): unknown {
    const [, kind, id] = path.split('/')
    const findImage = (wanted?: string) => this.images.find(({ Id }) => Id === wanted)
    if (kind === 'images') return id === 'json' ? this.images : { ...findImage(id), Os: 'linux', Architecture: 'amd64' }
    if (id !== 'json')
      return { Config: { Image: this.containers.find(({ Id }) => Id === id)?.Image, Env: ['PASSWORD=hunter2'] } }
    return this.containers.map((row) =>
      findImage(row.ImageID)?.RepoTags.includes(row.Image) ? row : { ...row, Image: row.ImageID },
    )
  }
}

import { expect, test } from 'vitest'
import { checkImages } from '../../src/clients/images/check.ts'
import { createHttpDockerApi, listRunningContainers, MAX_CONTAINERS_PER_HOST } from '../../src/clients/images/docker.ts'
import { collectNewImageNotices, EMPTY_IMAGE_CHECK_HISTORY } from '../../src/core/images/notices.ts'
import { MAX_DOCKER_RESPONSE_BYTES } from '../../src/ports/docker.ts'
import { DockerHostEmulator } from './docker-host.ts'
import { digestOf, StrictRegistry } from './strict-registry.ts'

async function openSite(...tags: string[]) {
  const [registry, docker] = [await StrictRegistry.with(...tags), await DockerHostEmulator.open()]
  const pull = (tag: string) => docker.addImage(`${registry.address}/${tag}`, registry.tags.get(tag))
  const list = () =>
    listRunningContainers('media', createHttpDockerApi(docker.url.replace('tcp', 'http')), new AbortController().signal)
  const registries = ['docker.io', 'localhost'].map((name) => ({ registry: name, url: `http://${registry.address}` }))
  let history = EMPTY_IMAGE_CHECK_HISTORY
  const check = async (ignore: string[] = []) => {
    const listed = await list()
    const containers = listed.ok ? listed.containers : []
    const unread = listed.ok ? [] : [{ place: 'media', why: listed.sentence, dockerHost: 'media' }]
    const report = await checkImages({ sources: [], containers, registries, ignore, updates: true })
    const next = collectNewImageNotices({ ...report, unread }, history)
    history = JSON.parse(JSON.stringify(next.history))
    return {
      states: report.containers?.map(({ state }) => state),
      notices: next.notices.map(({ sentence }) => sentence),
    }
  }
  return { registry, docker, pull, list, check }
}

test('500 containers that share 50 images cause 50 lookups, and one notice when they are outdated', async () => {
  const tags = Array.from({ length: 50 }, (_, index) => `app${index}:latest`)
  const { registry, docker, pull, check } = await openSite(...tags)
  const images = tags.map(pull)
  for (let index = 0; index < 500; index++) docker.run(`c${index}`, images[index % 50]!)
  let lookups = 0
  registry.fault = ({ url, headers }) => {
    if (url?.includes('/manifests/') && headers.authorization) lookups++
    return undefined
  }
  expect(await check()).toEqual({ states: Array(500).fill('current'), notices: [] })
  expect([lookups, docker.requests.length]).toEqual([50, 52])
  for (const tag of tags) registry.tags.set(tag, `new ${tag}`)
  lookups = 0
  expect((await check()).notices).toEqual([expect.stringMatching(/^500 containers have .* and 490 more on media\./)])
  expect(lookups).toBe(50)
})

test('an outdated container is announced once for each new image, even across failures of its host and registry', async () => {
  const { registry, docker, pull, check } = await openSite('app:latest')
  docker.run('web', pull('app:latest'))
  const announced = { states: ['outdated'], notices: [expect.stringContaining('newer image: web on media.')] }
  registry.tags.set('app:latest', 'second')
  expect(await check()).toEqual(announced)
  docker.forbidden = /./
  expect((await check()).notices).toEqual([])
  expect((await check()).notices).toEqual([expect.stringContaining('media could not be checked. It returned HTTP 403')])
  docker.forbidden = undefined
  registry.fault = () => [503]
  expect(await check()).toEqual({ states: ['unchecked'], notices: [] })
  registry.fault = () => undefined
  expect(await check()).toEqual({ states: ['outdated'], notices: [] })
  registry.tags.set('app:latest', 'third')
  expect(await check()).toEqual(announced)
})

test('an update that is already installed is not announced', async () => {
  const { registry, docker, pull, check } = await openSite()
  for (const manifest of ['first', 'second']) {
    registry.tags.set('app:latest', manifest)
    docker.run('web', pull('app:latest'))
    expect(await check()).toEqual({ states: ['current'], notices: [] })
    docker.containers.pop()
  }
})

test('a container stays outdated after a pull, which is found out with GET alone and without keeping its environment', async () => {
  const { registry, docker, pull, list, check } = await openSite('app:latest')
  const old = pull('app:latest')
  docker.run('web', old)
  registry.tags.set('app:latest', 'second')
  pull('app:latest')
  old.RepoDigests = []
  expect((await check()).states).toEqual(['outdated'])
  expect(JSON.stringify(await list())).not.toContain('hunter2')
  expect(docker.requests.filter((request) => !request.startsWith('GET '))).toEqual([])
  docker.forbidden = /containers\/\w+\/json/
  expect((await check()).states).toEqual(['unchecked'])
})

test('a multi-platform image is outdated only if the image for its own platform has changed', async () => {
  const { registry, docker, pull, check } = await openSite()
  const push = (builds: Record<string, string>) => {
    const manifests = Object.entries(builds).map(([architecture, build]) => ({
      digest: digestOf(build),
      platform: { os: 'linux', architecture },
    }))
    for (const tag of ['latest', `build${registry.tags.size}`])
      registry.tags.set(`app:${tag}`, JSON.stringify({ manifests }))
  }
  push({ arm64: 'arm 1', amd64: 'x86 1' })
  docker.run('knows-index', pull('app:latest'))
  docker.run('knows-manifest', docker.addImage(`${registry.address}/app:latest`, 'x86 1'))
  push({ arm64: 'arm 2', amd64: 'x86 1' })
  expect(await check()).toEqual({ states: ['current', 'current'], notices: [] })
  push({ arm64: 'arm 2', amd64: 'x86 2' })
  expect(await check()).toEqual({ states: ['outdated', 'outdated'], notices: [expect.any(String)] })
  push({ arm64: 'arm 3', amd64: 'x86 2' })
  expect(await check()).toEqual({ states: ['outdated', 'outdated'], notices: [] })
  registry.fault = ({ url }) => url?.includes('sha256') && [500]
  expect((await check()).states).toEqual(['unchecked', 'unchecked'])
})

test('a higher tag and a missing image are reported with their containers', async () => {
  const { registry, docker, pull, check } = await openSite('app:1', 'app:2', 'app:old')
  docker.run('a', pull('app:1'))
  docker.run('b', pull('app:old'))
  registry.tags.delete('app:old')
  expect(await check()).toEqual({
    states: ['current', 'unchecked'],
    notices: [
      expect.stringContaining('2 is available. Used in a on media.'),
      expect.stringMatching(/is missing.* b on media/),
    ],
  })
})

test('local builds are unchecked, containers that opt out are left out, and no registry is asked about either', async () => {
  const { registry, docker, pull, check } = await openSite('app:1', 'db:1')
  docker.run('docker', docker.addImage('mine:latest'))
  docker.run('podman', docker.addImage('localhost/mine:latest', 'built'))
  docker.run('compose', docker.addImage('shop-web', 'built'), {
    'com.docker.compose.project': 'shop',
    'com.docker.compose.service': 'web',
  })
  docker.run('diun', pull('app:1'), { 'diun.enable': 'false' })
  docker.run('wud', pull('app:1'), { 'wud.watch': 'false' })
  docker.run('ignored', pull('db:1'))
  expect(await check(['*/db'])).toEqual({ states: Array(3).fill('unchecked'), notices: [] })
  expect(registry.requests).toEqual([])
})

test('a Docker host with too many containers, or with a response that is too large or malformed, is not read', async () => {
  const { docker, pull, list } = await openSite('app:1')
  const image = pull('app:1')
  for (let index = 0; index <= MAX_CONTAINERS_PER_HOST; index++) docker.run(`c${index}`, image)
  expect(await list()).toMatchObject({ ok: false, sentence: expect.stringContaining('more than 1000 containers') })
  for (const container of docker.containers) container.Id = '../info'
  expect(await list()).toMatchObject({ ok: false, sentence: expect.stringContaining('not from Docker’s API') })
  docker.run('large', image, { label: 'x'.repeat(MAX_DOCKER_RESPONSE_BYTES) })
  expect(await list()).toMatchObject({ ok: false, sentence: expect.stringContaining('larger than') })
})

test.each([
  ['is the infra container of a Podman pod', { Image: '', ImageID: 'sha256:' }],
  ['has no image ID', { ImageID: undefined }],
  ['has a path as its image ID', { ImageID: '../info' }],
  ['has a path as its ID, and no name', { Id: `../info${'o'.repeat(100_000)}`, Names: null, Image: 'moved' }],
  ['has an endless reference', { Image: 'x'.repeat(100_000) }],
])('a container that %s is unchecked, and the others on its host are checked', async (_title, fields) => {
  const { docker, pull, list, check } = await openSite('app:1')
  const image = pull('app:1')
  for (const name of ['odd', 'web']) docker.run(name, image)
  Object.assign(docker.containers[0]!, fields)
  expect(await check()).toEqual({ states: ['unchecked', 'current'], notices: [] })
  expect(docker.requests.join()).not.toContain('info')
  expect(JSON.stringify(await list()).length).toBeLessThan(5_000)
})

test('an image whose details cannot be read leaves only its own container unchecked, unless many fail', async () => {
  const tags = ['a:1', 'b:1', 'c:1', 'd:1']
  const { docker, pull, list, check } = await openSite(...tags)
  for (const tag of tags) docker.run(tag[0]!, pull(tag))
  docker.broken = new RegExp(docker.images[0]!.Id)
  expect((await check()).states).toEqual(['unchecked', 'current', 'current', 'current'])
  docker.broken = /sha256/
  expect(await list()).toMatchObject({ ok: false })
})

test('an image with too many digests leaves only its own container unchecked', async () => {
  const { registry, docker, pull, list, check } = await openSite('app:1', 'db:1')
  const image = pull('app:1')
  for (let index = 0; index < 1_000; index++) image.RepoDigests.push(`${registry.address}/app@${digestOf(`${index}`)}`)
  docker.run('odd', image)
  docker.run('web', pull('db:1'))
  expect((await check()).states).toEqual(['unchecked', 'current'])
  expect(JSON.stringify(await list()).length).toBeLessThan(10_000)
})

test('a tag that is longer than a registry may have is not an update', async () => {
  const { docker, pull, check } = await openSite('app:1.0', `app:1.${'9'.repeat(200)}`)
  docker.run('web', pull('app:1.0'))
  expect((await check()).notices).toEqual([])
})

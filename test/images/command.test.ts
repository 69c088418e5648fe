import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../faces/command-line.ts'
import { Containers } from '../packages/containers.ts'
import { missingPeers } from '../peers/find-peer.ts'
import { digestOf, folderWith, StrictRegistry } from './strict-registry.ts'

/** An OCI layout with one image of one empty layer. */
function layout(): string {
  const files: Record<string, string> = { 'oci-layout': '{"imageLayoutVersion":"1.0.0"}' }
  const blob = (kind: string, content: string) => {
    files[`blobs/${digestOf(content).replace(':', '/')}`] = content
    return { mediaType: `application/vnd.oci.image.${kind}`, digest: digestOf(content), size: content.length }
  }
  const layer = blob('layer.v1.tar', '\0'.repeat(1024))
  const rootfs = { type: 'layers', diff_ids: [layer.digest] }
  const config = blob('config.v1+json', JSON.stringify({ architecture: 'amd64', os: 'linux', rootfs }))
  const manifest = blob('manifest.v1+json', JSON.stringify({ schemaVersion: 2, config, layers: [layer] }))
  return folderWith({ ...files, 'index.json': JSON.stringify({ schemaVersion: 2, manifests: [manifest] }) })
}

test('OCI and Docker images are found in a real registry with the digests that skopeo sees, and missing ones are reported', async (context) => {
  const missing = missingPeers('skopeo', 'docker-registry')
  if (missing !== undefined) context.skip(missing)
  // skopeo then keeps its cache in that folder, and nothing is shared with the tests that run containers.
  const tools = new Containers(folderWith({}), { _CONTAINERS_ROOTLESS_UID: '1000' })
  const { address, stop } = await tools.registry()
  context.onTestFinished(stop)
  const push = (tag: string, format: string) =>
    tools.run(
      'skopeo',
      'copy',
      '--dest-tls-verify=false',
      `--format=${format}`,
      `oci:${layout()}`,
      `docker://${address}/app:${tag}`,
    )
  await push('1.9', 'oci')
  await push('1.10', 'v2s2')
  const digest = await tools.run(
    'skopeo',
    'inspect',
    '--tls-verify=false',
    '--format={{.Digest}}',
    `docker://${address}/app:1.9`,
  )
  const images = [`app:1.10@${digest}`, 'app:1.9', 'app:2', `app@${digestOf('other')}`, 'none:1']
  const folder = folderWith({ Dockerfile: images.map((image) => `FROM ${address}/${image}\n`).join('') })
  const { code, out } = await run(['images', 'check', '--updates', '--json', folder])
  expect(JSON.parse(out).images).toMatchObject([
    { state: 'exists', isPinOutdated: true },
    { state: 'exists', newerTag: '1.10', digest },
    ...Array(3).fill({ state: 'missing' }),
  ])
  expect(code).toBe(1)
})

test('"cannot tell" exits with neither 0 nor 1, and Docker’s stored login is used', async () => {
  const registry = Object.assign(await StrictRegistry.with('app:1'), { login: 'me:right' })
  const auths = { [`https://${registry.address}/v1/`]: { auth: btoa('me:right') } }
  const folder = folderWith({ Dockerfile: registry.dockerfile('app:1'), 'config.json': JSON.stringify({ auths }) })
  expect(await run(['images', 'check', folder])).toMatchObject({
    code: 69,
    out: expect.stringMatching(/^cannot tell .*app:1\n/),
  })
  expect(await run(['images', 'check', folder], { DOCKER_CONFIG: folder })).toEqual({
    code: 0,
    out: '1 image: 1 found, 0 missing, 0 unknown.\n',
    err: '',
  })
})

test('a configured repository is cloned, and one that refuses its login is named without the password', async () => {
  const [registry, forge] = [await StrictRegistry.with('app:1'), await StrictRegistry.with()]
  const logins = new Set<unknown>()
  forge.fault = ({ headers }) => logins.add(headers.authorization) && [401, { 'www-authenticate': 'Basic realm="git"' }]
  const repository = join(folderWith({ 'cluster/Dockerfile': registry.dockerfile('app:2') }), 'cluster')
  execFileSync(
    'sh',
    ['-c', 'git init -q -b live && git add . && git -c user.name=test -c user.email=test@example.org commit -qm one'],
    { cwd: repository },
  )
  const repositories = [
    { url: `file://${repository}`, branch: 'live' },
    { url: `http://${forge.address}/x.git`, username: 'me', password: { env: 'TOKEN' } },
  ]
  const folder = folderWith({
    'c.yaml': JSON.stringify({ hosts: [{ name: 'a', address: '127.0.0.2' }], images: { repositories } }),
  })
  const { code, out, err } = await run(['images', 'check', '--config', join(folder, 'c.yaml')], { TOKEN: 'hunter2' })
  expect([code, err]).toEqual([1, ''])
  expect(out).toMatch(
    / cluster\/Dockerfile:1\n.*x\.git\n +Could not clone the repository: the credentials are missing or incorrect\./,
  )
  expect(out).not.toContain('hunter2')
  expect([...logins]).toEqual([`Basic ${btoa('me:hunter2')}`])
})

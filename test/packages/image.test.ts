import { chownSync, existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { missingPeers, peer } from '../peers/find-peer.ts'
import { Containers } from './containers.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** The base image is a Debian with apt. */
const debian = peer('systemctl')
const debianRoot = 'path' in debian ? join(dirname(debian.path), '../root') : ''
const why =
  missingPeers('podman', 'systemctl') ??
  (process.getuid?.() !== 0
    ? 'only root can run containers here'
    : existsSync(join(debianRoot, 'var/lib/dpkg/status'))
      ? undefined
      : 'there is no Debian with apt to be the base')

const COMMIT = '0123456789ab'
const DEBIAN_SLIM_MB = 30
const MAX_MB = 86

/** The build borrows this machine's package sources and the packages already installed from the lock file. */
const LENT = [
  // An upgrade may write to these folders. The overlay discards that.
  ...['/etc/apt', '/etc/ssl/certs', '/usr/local/share/ca-certificates'].map((path) => [path, path, 'O']),
  [join(root, 'node_modules'), '/build/node_modules'],
  [process.execPath, '/usr/local/bin/node'],
]
  .filter(([from]) => existsSync(from))
  .flatMap(([from, to, mode = 'ro']) => ['--volume', `${from}:${to}:${mode}`])

const BUILD = ['bud', '--format=docker', '--isolation=oci', '--network=host']

/** The base is brought up to date, so that the size of our layers does not depend on the age of the cached Debian. */
const BASE = `FROM scratch
COPY . /
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get upgrade --yes
`

describe.skipIf(why !== undefined)(`the image${why === undefined ? '' : `: ${why}`}`, () => {
  const folder = mkdtempSync(join(tmpdir(), 'watchdog-image-'))
  const containers = why === undefined ? new Containers(folder) : undefined
  const compose = parse(readFileSync(join(root, 'compose.yaml'), 'utf8')).services.watchdog
  /** These options match compose.yaml, but with no network and no writable file system other than the state. */
  const asComposed = [
    ...compose.cap_drop.map((name) => `--cap-drop=${name}`),
    ...(compose.read_only ? ['--read-only', '--read-only-tmpfs=false'] : []),
    ...['--network=none', '--no-healthcheck', `--cgroup-parent=${containers?.group}`],
    ...['--env=HOSTS=pve1=127.0.0.2', '--env=MODE=dry-run'],
  ]
  let image = ''
  let manifest = {}
  let config = {}

  beforeAll(async () => {
    writeFileSync(join(folder, 'Base'), BASE)
    await containers.run('buildah', ...BUILD, ...LENT, '-f', join(folder, 'Base'), '-t', 'localhost/debian', debianRoot)
    await containers.run(
      ...['buildah', ...BUILD, ...LENT],
      ...[
        '--build-arg=BASE=localhost/debian',
        '--build-arg=BUILD_BASE=localhost/debian',
        `--build-arg=COMMIT=${COMMIT}`,
      ],
      ...['-t', 'localhost/watchdog', root],
    )
    const registry = await containers.registry()
    image = `${registry.address}/proxmox-watchdog:${COMMIT}`
    const insecure = '--tls-verify=false'
    await containers.run('buildah', 'push', insecure, 'localhost/watchdog', `docker://${image}`)
    await containers.run('buildah', 'rmi', 'localhost/watchdog')
    manifest = JSON.parse(await containers.run('skopeo', 'inspect', '--raw', insecure, `docker://${image}`))
    config = JSON.parse(
      await containers.run('skopeo', 'inspect', '--config', '--raw', insecure, `docker://${image}`),
    ).config
    await containers.run('podman', 'pull', insecure, image)
    await registry.stop()
  })

  afterAll(() => containers?.close())

  /** Repeats a command in a running container until its output is as expected or the container exits. */
  async function answer(container, expected, ...command) {
    for (;;) {
      const { code, out, err } = await containers.try('podman', 'exec', container, ...command)
      if (expected.test(out)) return out
      if (/container state improper/.test(err)) throw new Error(`it ended: ${await logs(container)}`)
      await new Promise((resolve) => setTimeout(resolve, code === 0 ? 500 : 1000))
    }
  }

  async function logs(container) {
    const { out, err } = await containers.try('podman', 'logs', container)
    return out + err
  }

  test('the image is small, runs as an unprivileged user, and describes itself', () => {
    const ours = manifest.layers.slice(1).reduce((sum, { size }) => sum + size, 0) / 1e6
    expect(ours).toBeGreaterThan(10)
    expect(ours).toBeLessThan(MAX_MB - DEBIAN_SLIM_MB)
    const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    expect(config).toMatchObject({
      User: '10001:10001',
      Volumes: { '/var/lib/proxmox-watchdog': {} },
      Healthcheck: { Test: ['CMD', 'proxmox-watchdog', 'health'] },
      Labels: { 'org.opencontainers.image.revision': COMMIT, 'org.opencontainers.image.version': version },
    })
  })

  test.each([
    // Docker grants a non-root user the capability only through the program's file, whereas podman always does.
    [
      'with NET_RAW alone',
      compose.cap_add.map((name) => `--cap-add=${name}`),
      ['--ambient-caps=-all', '--inh-caps=-all'],
    ],
    ['without it, by ping_group_range', ['--sysctl=net.ipv4.ping_group_range=0 20000'], []],
  ])(
    'the container probes by ICMP %s, is healthy, and stops on request',
    async (_, rights, less) => {
      const entrypoint = `--entrypoint=${JSON.stringify(['setpriv', ...less, ...config.Entrypoint])}`
      const id = await containers.run(
        'podman',
        'run',
        '--detach',
        ...asComposed,
        ...rights,
        entrypoint,
        image,
        ...config.Cmd,
      )
      expect(await answer(id, /^Healthy/, ...config.Healthcheck.Test.slice(1))).toContain(', 0 late')
      expect(await answer(id, /^Evidence/m, 'proxmox-watchdog', 'explain', 'pve1')).toMatch(/icmp +ok/)
      expect(await containers.run('podman', 'exec', id, 'id', '-un')).toBe('proxmox-watchdog')
      await containers.run('podman', 'stop', '--time=60', id)
      expect(await containers.run('podman', 'inspect', '--format={{.State.ExitCode}}', id)).toBe('0')
    },
    120_000,
  )

  test('setup writes to the volumes of compose.yaml, and the next container runs with what it wrote', async () => {
    const options = [
      ...asComposed.filter((option) => !option.startsWith('--env=')),
      ...compose.volumes.map((each) => `--volume=${each}`),
    ]
    const answers = ['--skip=proxmox,notifications,page', '--hosts=pve1=127.0.0.2', '--yes']
    expect(await containers.run('podman', 'run', '--rm', ...options, image, 'setup', ...answers)).toContain(
      'Wrote /etc/',
    )
    const id = await containers.run('podman', 'run', '--detach', ...options, image)
    expect(await answer(id, /pve1/, 'proxmox-watchdog', 'status')).toContain('dry-run')
    await containers.run('podman', 'stop', '--time=60', id)
  })

  test('the container warns that its schedules run in UTC, and uses the time zone that it is given', async () => {
    const file = join(folder, 'report.yaml')
    writeFileSync(file, 'hosts: [{ name: pve1, address: 127.0.0.2 }]\nreport: { weekly: true }\n', { mode: 0o644 })
    const options = [
      ...asComposed.filter((option) => !option.startsWith('--env=')),
      `--volume=${file}:/etc/proxmox-watchdog/config.yaml:ro`,
    ]
    const run = (...words) => containers.run('podman', 'run', '--rm', ...options, ...words)
    expect(await run(image, 'config', 'check')).toContain('[time-zone-unset]')
    const zone = '--env=TZ=Europe/Berlin'
    expect(await run(zone, image, 'config', 'check')).not.toContain('[time-zone-unset]')
    expect(await run(zone, '--entrypoint=/opt/proxmox-watchdog/bin/node', image, '-p', 'new Date(0).getHours()')).toBe(
      '1',
    )
  })

  test('the container reports what is wrong with its volume', async () => {
    const volume = join(folder, 'volume')
    const start = (mode) =>
      containers.try(
        'podman',
        'run',
        '--rm',
        ...asComposed,
        `--volume=${volume}:/var/lib/proxmox-watchdog${mode}`,
        image,
      )
    mkdirSync(volume, { mode: 0o755 })
    expect(await start('')).toMatchObject({
      code: 78,
      err: expect.stringMatching(/belongs to user 0, .* `chown -R 10001:10001`/),
    })
    chownSync(volume, 10001, 10001)
    expect(await start(':ro')).toMatchObject({
      code: 78,
      err: expect.stringMatching(/read-only\. Mount the state directory read-write/),
    })
    const first = await containers.run(
      'podman',
      'run',
      '--detach',
      ...asComposed,
      `--volume=${volume}:/var/lib/proxmox-watchdog`,
      image,
    )
    await answer(first, /^Healthy/, 'proxmox-watchdog', 'health')
    expect(await start('')).toMatchObject({
      code: 74,
      err: expect.stringMatching(/^Another watchdog .* is already using the state directory/),
    })
  })
})

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:https'
import { basename, dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { buildNodeDeb } from '../../src/clients/ssh/node-package/deb.ts'
import { missingPeers, peer } from '../peers/find-peer.ts'
import { selfSigned } from '../sockets/certificate.ts'
import { build, changes, converse, folder, have, read, STAND_INS, script, why } from './lxc/fake-node.ts'

const VERSION = '0.6.1'
const NODE_DEB = `proxmox-watchdog-node_${VERSION}_all.deb`
const DOWNLOADS = `/owner/watchdog/releases/download/v${VERSION}/`
const { steps } = parse(readFileSync(new URL('../../.github/workflows/release.yml', import.meta.url), 'utf8')).jobs
  .packages
/** The node, ID, name, storage, bridge and address. */
const DEFAULTS = Array(2).fill('\n')

/** Serves the files in `packages` as GitHub does, which redirects each download to an address without the file's name. */
async function serve(packages, keyPair) {
  const requests = []
  const server = createServer(keyPair, ({ url }, response) => {
    if (url.startsWith(DOWNLOADS)) {
      requests.push(basename(url))
      return response.writeHead(302, { location: `/assets/1?file=${basename(url)}` }).end()
    }
    const path = join(packages, url.split('=')[1] ?? 'nothing')
    return existsSync(path) ? response.end(readFileSync(path)) : response.writeHead(404).end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { url: `https://127.0.0.1:${server.address().port}`, requests }
}

/** Makes a release with the workflow's own steps, and puts its installer alone into a folder, as an owner would. */
async function publish({ isTrusted = true } = {}) {
  const checkout = mkdtempSync(join(folder, 'release-'))
  const [packages, home] = [join(checkout, 'packages'), join(checkout, 'home')]
  for (const path of [packages, home]) mkdirSync(path)
  const keyPair = selfSigned('release')
  const { url, requests } = await serve(packages, keyPair)

  cpSync(script, join(checkout, 'deploy/lxc/install.sh'))
  const deb = build({ version: VERSION })
  cpSync(deb, join(packages, basename(deb)))
  writeFileSync(join(packages, NODE_DEB), buildNodeDeb(VERSION, new Date()))
  const github = { GITHUB_SERVER_URL: url, GITHUB_REPOSITORY: 'owner/watchdog', GITHUB_REF_NAME: `v${VERSION}` }
  for (const { run } of steps.filter(({ name }) => /installer|checksums/.test(name)))
    execFileSync('bash', ['-ec', run], { cwd: checkout, env: { ...process.env, ...github } })
  cpSync(join(packages, 'install.sh'), join(home, 'install.sh'))

  writeFileSync(join(checkout, 'ca.pem'), (isTrusted ? keyPair : selfSigned('another')).cert)
  writeFileSync(join(checkout, 'wgetrc'), `ca_certificate = ${checkout}/ca.pem\n`)
  const env = { WGETRC: join(checkout, 'wgetrc'), PATH: `${STAND_INS}:${dirname(peer('wget').path)}:/usr/bin:/bin` }
  const run = (args, answers = []) =>
    converse(args, answers, { from: join(home, 'install.sh'), env, until: /\]: $|\[Y\/n\] $/ })
  return { packages, home, deb: basename(deb), requests, run }
}

const skipReason = why || (missingPeers('wget') && `: ${missingPeers('wget')}`) || ''

describe.skipIf(skipReason)(`the installer of a release${skipReason}`, () => {
  test('with --yes, the installer downloads and installs its release, and nothing for the node', async () => {
    const { run, home, deb, requests } = await publish()
    const older = build({ version: '0.5.0' })
    cpSync(older, join(home, basename(older)))
    const { status, out } = await run(['--yes'])
    expect(status, out).toBe(0)
    expect(read('root-100/installed')).toBe(`${VERSION}\n`)
    expect(requests).toEqual([deb, 'SHA256SUMS'])
    expect(read('log') + out).not.toMatch(/^dpkg --install|--repairs-on/m)
  })

  async function publishUpgrade(nodePackage) {
    const release = await publish()
    await release.run(['--yes'])
    have({ 'node-package': nodePackage, 'root-100/etc/config.yaml': [], 'root-100/new-token': [], log: [] })
    return release
  }

  test.each([
    ['with --yes', ['--yes'], []],
    ['if the owner declines', [], ['n\n', '\n']],
  ])('%s, an upgrade changes nothing on the node, and says that its package is old', async (_, args, answers) => {
    const { status, out } = await (await publishUpgrade(['installed 0.6.0'])).run(args, answers)
    expect([status, out]).toEqual([
      0,
      expect.stringContaining('The node package still has version 0.6.0, which is old'),
    ])
    expect(read('log')).not.toMatch(/^(?:dpkg|pveum) /m)
  })

  test.each([['installed 0.6.0'], [`half-configured ${VERSION}`]])(
    'an upgrade offers to upgrade a node package that is %s, and does not remove it if that fails',
    async (state) => {
      const { status, out } = await (await publishUpgrade([state])).run([], ['\n', '\n'])
      expect([status, out]).toEqual([1, expect.stringMatching(/Upgrade it on pve1.*locked by another.*not upgraded/s)])
      expect(read('log').match(/^dpkg .*/gm)).toEqual([expect.stringMatching(`^dpkg --install .*/${NODE_DEB}$`)])
    },
  )

  test.each([[''], ['config-files 0.6.0'], [`installed ${VERSION}`], ['installed 0.7.0']])(
    'an upgrade does not mention a node package whose state is "%s"',
    async (state) => {
      const { status, out } = await (await publishUpgrade([state])).run([], ['\n'])
      expect([status, out]).toEqual([0, expect.not.stringContaining('node package')])
    },
  )

  test('the installer shows what the node package changes, and takes it from the release', async () => {
    const { run, requests } = await publish()
    const { out } = await run(['--dry-run'], [...DEFAULTS, 'maybe\n', '\n', '\n'])
    expect(out).toMatch(/kernel panic.*These repairs act at once.*apt purge.*Answer y or n.*pve1\s+will get the node/s)
    expect(out).toMatch(new RegExp(`^\\+ dpkg --install /\\S+/${NODE_DEB}$`, 'm'))
    expect(requests).toContain(NODE_DEB)
    expect(read('log')).not.toMatch(/^dpkg /m)
  })

  test('on a single node with a static address, the installer takes four answers', async () => {
    have({ nodes: ['pve1'] })
    const answers = ['192.168.1.50/24', '', 'y', 'y'].map((answer) => `${answer}\n`)
    expect(await (await publish()).run([], answers)).toMatchObject({ status: 0, left: [] })
  })

  test.each([
    ['the owner declines it', ['n\n', '\n'], () => {}, /Install it on pve1/],
    ['the release lacks it', ['\n'], ({ packages }) => rmSync(join(packages, NODE_DEB)), /is not offered/],
    ['the node has it already', ['\n'], () => have({ 'node-package': ['installed 0.5.0'] }), /left as it is/],
  ])('if %s, the node package is neither installed nor recorded', async (_, answers, prepare, says) => {
    const release = await publish()
    prepare(release)
    const { status, out, left } = await release.run([], [...DEFAULTS, ...answers])
    expect({ status, out, left }).toEqual({ status: 0, out: expect.stringMatching(says), left: [] })
    expect(read('log') + read('root-100/configured')).not.toMatch(/^dpkg |--repairs-on/m)
  })

  test('if apt is running, the installer says that the node package is missing, and finishes the watchdog', async () => {
    const { status, out } = await (await publish()).run([], [...DEFAULTS, '\n', '\n'])
    expect([status, out]).toEqual([0, expect.stringMatching(/locked by another.*node package was not installed/s)])
    expect(read('log')).toMatch(/^dpkg --install .*\ndpkg --purge proxmox-watchdog-node$/m)
    expect(read('root-100/configured')).not.toContain('--repairs-on')
  })

  test('if the container cannot be finished, the node package is not installed', async () => {
    have({ faults: ['apt'] })
    expect((await (await publish()).run([], [...DEFAULTS, '\n', '\n'])).status).toBe(1)
    expect(read('log')).not.toMatch(/^dpkg /m)
  })

  test.each([
    ['a damaged package', ({ packages, deb }) => appendFileSync(join(packages, deb), 'x'), /not\s+match\s+its/],
    ['a damaged node package', ({ packages }) => appendFileSync(join(packages, NODE_DEB), 'x'), /not\s+match\s+its/],
    ['a release without checksums', ({ packages }) => rmSync(join(packages, 'SHA256SUMS')), /404.*Could not download/s],
  ])('the installer refuses %s before changing anything', async (_, damage, says) => {
    const release = await publish()
    damage(release)
    expect(await release.run([], [...DEFAULTS])).toMatchObject({ status: 1, out: expect.stringMatching(says) })
    expect(changes()).toEqual([])
  })

  test('the installer downloads nothing from a server whose certificate it does not trust', async () => {
    const { run, requests } = await publish({ isTrusted: false })
    expect(await run(['--yes'])).toMatchObject({ status: 1, out: expect.stringMatching(/certificate.*Could not/s) })
    expect([requests, changes()]).toEqual([[], []])
  })
})

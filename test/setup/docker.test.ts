import { execFileSync, spawn } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readDockerHost, resolveDockerHost } from '../../src/app/images/docker-hosts.ts'
import { MAX_DOCKER_RESPONSE_BYTES } from '../../src/ports/docker.ts'
import { until } from '../e2e/site/until.ts'
import { DockerHostEmulator } from '../images/docker-host.ts'
import { folderWith } from '../images/strict-registry.ts'
import { missingPeers } from '../peers/find-peer.ts'
import { sshdCommand, sshdMissing } from '../peers/sshd.ts'
import { ENTER, SetupSite } from './site.ts'

test('setup docker proposes the running guests that are tagged docker, and adds only a host that it can read', async () => {
  const [site, docker] = [await SetupSite.open(), await DockerHostEmulator.open()]
  for (const guest of ['c3', 'old']) await site.lab.applyAction({ kind: 'guest-tags', guest, tags: ['docker'] })
  await site.setup('proxmox', site.asRoot())
  const { output } = await site.setup('docker', { yes: true }, [
    ['c3 is tagged', ENTER],
    ['Address of c3', 'c3:2375'],
    ['Address of c3', `unix://${site.folder}/none.sock`],
    ['Address of c3', docker.url],
    ['Name of a Docker host', ENTER],
  ])
  expect(output).toMatch(/must be unix:.*c3 was not added.*c3 runs 0 containers.*images check/s)
  expect((await site.setup('docker', { dockerHosts: `c3=${docker.url}/`, yes: true })).exit).toBe('ok')
  expect(site.written().images).toEqual({ dockerHosts: [{ name: 'c3', url: `${docker.url}/` }] })
})

test('a Docker host is read through a real sshd, but not with a forced command or a changed host key', async (context) => {
  const folder = folderWith({})
  const missing = sshdMissing(folder) ?? missingPeers('curl')
  if (missing !== undefined) context.skip(missing)
  const file = (name: string) => join(folder, name)
  const [site, docker] = [await SetupSite.open(), await DockerHostEmulator.open(file('docker.sock'))]
  docker.run('web', docker.addImage('mine'))
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file('host')])
  const address = `${site.address()}:2224`
  const settings = `HostKey ${file('host')}\nAuthorizedKeysFile ${file('authorized')}\nPidFile none\nStrictModes no\nUsePAM no`
  writeFileSync(file('sshd_config'), `ListenAddress ${address}\n${settings}\n`)
  const [program = '', ...args] = sshdCommand(folder, file('sshd_config'))
  const sshd = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] })
  context.onTestFinished(() => void sshd.kill())
  let log = ''
  sshd.stderr.on('data', (chunk) => (log += chunk))
  await until(() => log.includes('listening'))
  await site.setup('proxmox', site.asRoot())
  const add = async () =>
    (await site.setup('docker', { dockerHosts: `media=ssh://${address}${file('docker.sock')}`, yes: true })).output

  const [, publicKey] = /echo 'restrict (.*)' >>/.exec(await add()) ?? []
  writeFileSync(file('authorized'), `command="touch ${file('ran')}" ${publicKey}\n`)
  expect(await add()).toContain('forced command')
  expect([existsSync(file('ran')), site.written().images]).toEqual([false, undefined])
  writeFileSync(file('authorized'), `restrict ${publicKey}\n`)
  expect(await add()).toContain('media runs 1 container')
  docker.broken = /sha256/
  expect(await add()).toContain('media runs 1 container')
  docker.broken = /./
  expect(await add()).toContain('media was not added')
  docker.broken = undefined

  // The server does not report `ForceCommand`, so the setting of the power failure plan has to apply here too.
  const { images, hosts, stateDirectory } = site.written()
  const ups = { logins: [{ host: 'pve1', user: 'root', forcedCommand: true }] }
  const host = resolveDockerHost(images.dockerHosts[0], { hosts, stateDirectory, ups } as never)
  expect(await readDockerHost(host, context.signal)).toMatchObject({ sentence: expect.stringContaining('ran nothing') })

  docker.run('large', docker.addImage('other'), { label: 'x'.repeat(MAX_DOCKER_RESPONSE_BYTES) })
  expect(await add()).toContain('larger than')
  const knownHosts = join(stateDirectory, 'known_hosts')
  writeFileSync(knownHosts, readFileSync(knownHosts, 'utf8').replace(/ .*/, ` ${publicKey}`))
  expect(await add()).toContain('unexpected SSH host key')
})

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { PacedClock } from '../../src/app/system-clock.ts'
import { LAB_API_TOKEN } from '../../src/lab/servers/index.ts'
import { homeClusterSpec, homeLab } from '../../src/lab/world/index.ts'
import { run } from '../faces/command-line.ts'
import { InProcess } from './site/in-process.ts'
import { openSite } from './site/lab-site.ts'

test('what-if, the audit and the status show a guest that HA could not restart, and a fix shows at once', async (context) => {
  const home = homeClusterSpec()
  const guests = home.guests?.map((guest) => (guest.name === 'db1' ? { ...guest, storage: 'local' } : guest))
  const site = await openSite(context, { spec: { ...homeLab(), clusters: [{ ...home, guests }] }, timeScale: 1 })
  const { lab, stateDirectory, directory } = site
  const token = { id: LAB_API_TOKEN.id, secret: { file: join(directory, 'token') } }
  writeFileSync(token.secret.file, LAB_API_TOKEN.secret, { mode: 0o600 })
  const nodes = lab.state().hosts.filter(({ name }) => name.startsWith('pve'))
  const endpoints = nodes.map(({ address, httpsPort }) => ({ url: `https://${address}:${httpsPort}` }))
  const proxmox = [{ cluster: 'main', endpoints, token, tls: { verify: false }, timeout: '60s' }]
  site.configure(({ mode: _, ...given }) => ({ ...given, mode: 'dry-run', proxmox }))
  const running = await InProcess.start(site, new PacedClock(4))
  context.onTestFinished(() => running.stop())
  const command = (...words: string[]) => run([...words, '--state-directory', stateDirectory])
  const textOf = async (...words: string[]) => (await command(...words)).out.replace(/\s+/g, ' ')
  const patiently = { interval: 500, timeout: 60_000 }

  await expect
    .poll(() => textOf('cluster'), patiently)
    .toMatch(/survives \d more failures?, but HA would be unable to restart db1/)
  const problem = 'HA cannot restart db1 (101): its disk is on local and is not replicated.'
  expect(await textOf('what-if', 'PVE2')).toMatch(
    /^If pve2 fails now The failure would be detected after .* dry-run mode\. The cluster would keep quorum\./,
  )
  expect(await textOf('what-if', 'pve2')).toContain(problem)
  expect(await textOf('audit')).toContain(
    `ha-unrecoverable: If pve2 fails, ${problem.replace('cannot', 'will not be able to')}`,
  )
  expect(await textOf('what-if')).toMatch(/ pve2 HA cannot restart db1 \(101\);/)
  expect(await textOf('what-if', 'nas')).toContain(
    'nas serves the storage nas, so web1 (100) would hang until it is back.',
  )
  const unknown = await command('what-if', 'pve9')
  expect([unknown.code === 0, unknown.err]).toEqual([false, expect.stringContaining('no host named pve9')])

  Object.assign(lab.world.clusters[0]?.guests.find(({ name }) => name === 'db1') ?? {}, { storage: 'nas' })
  const { guests: after } = JSON.parse((await command('what-if', 'pve2', '--json')).out)
  expect(after).toContainEqual({ id: 'qemu/101', name: 'db1 (101)', outcome: 'restarts', target: 'pve4' })
})

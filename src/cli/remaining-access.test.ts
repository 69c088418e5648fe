import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../../test/faces/command-line.ts'

function configure() {
  const folder = mkdtempSync(join(tmpdir(), 'watchdog-removal-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [file, keyFile] = [join(folder, 'config.yaml'), join(folder, 'key')]
  writeFileSync(
    file,
    `stateDirectory: state
hosts: [{ name: pve1, address: 127.0.0.2, cluster: home }]
proxmox:
  - cluster: home
    token: { id: "watchdog@pve!watchdog", secret: { env: TOKEN } }
    endpoints: [{ url: "https://127.0.0.2:8006" }]
    ssh: { keyFile: ${keyFile} }
pbs: [{ name: vault, url: "https://127.0.0.3", token: { id: "watchdog@pbs!two", secret: { env: TOKEN } } }]
nodes: {}
`,
  )
  return { folder, keyFile, check: () => run(['uninstall-check', '--config', file]) }
}

test('uninstall-check names the tokens, the SSH key and the node package, even if the key cannot be read', async () => {
  const { out } = await configure().check()
  expect(out).toMatch(
    /nodes remove --all.*pveum user token remove 'watchdog@pve' 'watchdog' && pveum user modify 'watchdog@pve'\n/s,
  )
  expect(out).toMatch(/SSH key for root.*\n.*Delete the line .* from \/etc\/pve\/priv\/authorized_keys/)
  expect(out).toContain("proxmox-backup-manager user delete-token 'watchdog@pbs' 'two'")
})

test.skipIf(spawnSync('ssh-keygen', ['-?']).error)('the printed command removes only the watchdog’s key', async () => {
  const { folder, keyFile, check } = configure()
  const [own, other] = [keyFile, `${keyFile}-other`].map((file) => {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'same-comment', '-f', file])
    return readFileSync(`${file}.pub`, 'utf8')
  })
  const authorized = join(folder, 'authorized_keys')
  writeFileSync(authorized, `${other}${own}`)
  const [command = ''] = /sed .*/.exec((await check()).out) ?? []
  execFileSync('sh', ['-c', command.replace('/etc/pve/priv/authorized_keys', authorized)])
  expect(readFileSync(authorized, 'utf8')).toBe(other)
})

test('without SSH, uninstall-check says how to remove the node package on the node', async () => {
  const { folder, check } = configure()
  const file = join(folder, 'config.yaml')
  writeFileSync(file, readFileSync(file, 'utf8').replace(/ +ssh: .*\n/, ''))
  expect((await check()).out).toMatch(/As root on pve1:\s+apt purge proxmox-watchdog-node/)
})

import { execFile, spawnSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { test } from 'vitest'
import { missingPeers, peerPath } from '../peers/find-peer.ts'

const UNSHARE = [...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']), '--net']

test('a link-local IPv6 gateway is probed as the reference target, and known by its MAC address', async (context) => {
  const missing = missingPeers('fping', 'ip')
  context.skip(missing !== undefined, missing)
  const env = { PATH: [dirname(peerPath('fping')), dirname(peerPath('ip')), process.env.PATH].join(':') }
  const check = 'ip link add type veth && ip address add fe80::1/64 dev veth0'
  context.skip(spawnSync('unshare', [...UNSHARE, 'sh', '-c', check], { env }).status !== 0, 'no IPv6 namespaces here')
  const program = [process.execPath, join(import.meta.dirname, 'ipv6-gateway-program.ts')]
  const { stdout } = await promisify(execFile)('unshare', [...UNSHARE, ...program], { env })
  context.expect(stdout).toBe('done\n')
})

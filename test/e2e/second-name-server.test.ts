import { execFile, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { test } from 'vitest'
import { missingPeers, peerPath } from '../peers/find-peer.ts'

const UNSHARE = [...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']), '--net', '--mount']

test.for([
  ['denied', 'a hung host is power-cycled although the second name server denies its name, also after a restart'],
  ['wildcard', 'a healthy host is not power-cycled although the second name server has another address for it'],
  ['moved', 'a reply from the second name server’s address blocks a cut, and the first server’s word settles it'],
  ['new', 'a host is not power-cycled at an address that only the second name server has ever given'],
  ['search', 'a hung host is power-cycled while its search domain does not reply'],
  ['local', 'a hung host is power-cycled although its .local name has vanished'],
] as const)('with glibc and dnsmasq (%s), %s', async ([story], context) => {
  const missing = missingPeers('dnsmasq', 'ip')
  context.skip(missing !== undefined, missing)
  const ip = peerPath('ip')
  context.skip(spawnSync('unshare', [...UNSHARE, ip, 'link', 'set', 'lo', 'up']).status !== 0, 'no namespaces here')
  const program = [process.execPath, join(import.meta.dirname, 'second-name-server-program.ts'), story]
  const { stdout } = await promisify(execFile)('unshare', [...UNSHARE, ...program])
  context.expect(stdout).toBe('done\n')
})

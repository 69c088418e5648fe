import { expect, test } from 'vitest'
import { parseHostFacts } from './facts.ts'
import { ScriptReport } from './report.ts'

test('a client of a storage service counts as served, unless it is the host itself', () => {
  const lines = [
    ...['boot-id 1', 'running 6', 'next 6', 'own-address 192.0.2.1', 'own-address 2001:db8::1'],
    'storage-client 192.0.2.1:2049 192.0.2.7:870',
    'storage-client 192.0.2.1:2049 192.0.2.7:871',
    'storage-client [::ffff:192.0.2.1]:445 [::ffff:192.0.2.8]:50000',
    'storage-client [2001:db8::1]:3260 [2001:db8::2]:50000',
    'storage-client 192.0.2.1:2049 192.0.2.1:900',
    'storage-client [2001:db8::1]:2049 [2001:db8::1]:900',
  ]
  expect(parseHostFacts('pve1', new ScriptReport(lines.join('\n')))?.servedStorages).toEqual([
    'NFS to 192.0.2.7',
    'SMB to 192.0.2.8',
    'iSCSI to 2001:db8::2',
  ])
})

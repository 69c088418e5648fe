import { expect, test, vi } from 'vitest'
import { createGuestAccess } from './guest-access.ts'

test('the lab sends probes only to its own web servers, and lets all others fail', async () => {
  const own = { host: '127.77.0.22', port: 28_096 }
  const targets = [own, { ...own, port: 8096 }, { ...own, host: '127.77.1.22' }]
  const send = vi.fn(async () => new Map([[own, { outcome: 'answered' }]]))
  const replies = await createGuestAccess([{ address: own.host, port: own.port }]).probe(targets, send)
  expect(send.mock.calls).toEqual([[[own]]])
  expect(targets.map((target) => replies.get(target)?.outcome)).toEqual(['answered', 'failed', 'failed'])
})

import { expect, onTestFinished, test } from 'vitest'
import { Writer } from '../../../../src/store/writer.ts'
import { MINUTE_MS, Site } from '../site.ts'

test('a killed watchdog does not write the journal lines that it has buffered', async () => {
  const site = new Site({ nodes: ['pve1', 'pve2'], version: '9.2' }, 0)
  onTestFinished(() => site.watchdog.close())
  await site.pass(MINUTE_MS)
  site.act({ kind: 'guest-oom', guest: 'wiki' })
  // The journal is read after 15 s, and its lines would be written after 20 s.
  await site.pass(17_000)

  const writes: string[] = []
  site.watchdog.replace(Writer.prototype, 'write', (context) => {
    writes.push(context)
    return { ok: false, code: 'closed', sentence: context }
  })
  site.kill(MINUTE_MS)
  expect(writes).toEqual([])
})

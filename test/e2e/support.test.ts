import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../faces/command-line.ts'
import { openSite } from './site/lab-site.ts'

test('`support` reports a power cycle, also after a crash, and `plan` shows where it would now decide differently', async (context) => {
  const site = await openSite(context)
  const daemon = await site.startWatching()
  await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
  await daemon.reports('cycle-done')
  const command = async (...args: string[]) => {
    const { code, out, err } = await run(['--config', site.configurationFile, ...args])
    expect(code, out + err).toBe(0)
    return (out + err).replace(/\s+/g, ' ')
  }
  const [running, stopped] = [join(site.directory, 'running.json'), join(site.directory, 'stopped.json')]
  expect(await command('support', running, '--since', '24h')).toMatch(
    /It holds the version .* the current state, \d+ events.* decisions about power.*journals are left out.*Nothing was sent/,
  )
  const expectSentences = async (name: string) => {
    const file = join(site.directory, name)
    expect(await command('support', file, '--sentences')).toMatch(/holds sentences.*Read them before you post/)
    expect(readFileSync(file, 'utf8')).toContain('host-2 is being power-cycled')
  }
  await expectSentences('running-sentences.json')
  await daemon.kill()
  await expectSentences('stopped-sentences.json')
  expect(await command('support', stopped)).toContain('The watchdog is not running')
  for (const file of [running, stopped]) {
    expect(readFileSync(file, 'utf8')).not.toMatch(/pve2|is being/)
    expect(await command('plan', file)).toMatch(
      /same cycle-begun: host-2 is being power-cycled.* none would now be different/,
    )
  }

  // A version that ignored dry-run mode would have written this file.
  writeFileSync(running, readFileSync(running, 'utf8').replaceAll('"mode":"act"', '"mode":"dry-run"'))
  expect(await command('plan', running)).toMatch(/different then cycle-planned: .* now refused \(dry-run\)/)
})

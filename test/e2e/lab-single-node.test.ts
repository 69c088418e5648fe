import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { CommandLine, run } from '../faces/command-line.ts'
import { paceFor } from './site/slowness.ts'

test('a watchdog that dies with its only node restarts and names the lost guests, but not one that was shut down', async () => {
  const env = { XDG_RUNTIME_DIR: mkdtempSync(join(tmpdir(), 'lab-')) }
  const lab = new CommandLine(['lab', '--single-node', '--pace', String(Math.ceil(await paceFor(15)))], env)
  onTestFinished(async () => {
    lab.child.kill('SIGTERM')
    await lab.ended
    rmSync(env.XDG_RUNTIME_DIR, { recursive: true })
  })
  const command = async (line: string) => {
    const { code, out, err } = await run(line.split(' '), env)
    expect(code, `${line}\n${out}${err}\n${lab.out}`).toBe(0)
    return out
  }
  const timeline = () => (lab.out + lab.err).split(/^ {2}\d+:\d\d {2}/m).map((entry) => entry.replace(/\s+/g, ' '))
  const messages = () => timeline().filter((entry) => entry.includes(' discord: '))
  await expect.poll(() => lab.out + lab.err).toContain('pve1 and nas are up.')
  await expect.poll(() => command('what-if pve1').catch(String), { interval: 1_000 }).toMatch(/nextcloud \(103\)/)

  expect(await command('lab application jellyfin kill')).toMatch(/^Jellyfin .* is dead/)
  expect(await command('lab application jellyfin start')).toMatch(/^Jellyfin .* works again/)

  await command('lab guest hass stop')
  await expect.poll(timeline).toContainEqual(expect.stringMatching(/phone: .*hass.*\[Start/))
  await command('lab press start')
  await expect.poll(() => command('guests'), { interval: 1_000 }).toMatch(/hass +pve1 +running/)

  await command('lab guest minecraft shutdown')
  await command('lab crash pve1')
  await expect.poll(() => lab.out).toMatch(/dies with its container.*starts with its container/s)
  await expect.poll(messages).toContainEqual(expect.stringContaining('brought back pihole (101) and nextcloud (103)'))

  await expect
    .poll(() => command('guests'), { interval: 1_000 })
    .toMatch(/8 running, 1 stopped.*minecraft +pve1 +stopped/s)
  expect(messages().join()).not.toContain('minecraft')
})

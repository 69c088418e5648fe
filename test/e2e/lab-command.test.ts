import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { UpdateRunResponse } from '../../src/api/updates.ts'
import { findRunningLabs, labDirectory, labPaths } from '../../src/app/lab/lab-directory.ts'
import { CommandLine, run } from '../faces/command-line.ts'
import { paceFor } from './site/slowness.ts'

/** Starts `proxmox-watchdog lab` with an `ssh` in its PATH that only records that it was run. */
async function startLabCommand() {
  const directory = mkdtempSync(join(tmpdir(), 'lab-'))
  const sshRan = join(directory, 'ssh-ran')
  writeFileSync(join(directory, 'ssh'), `#!/bin/sh\n: >${sshRan}\nexit 255\n`, { mode: 0o755 })
  const env = { XDG_RUNTIME_DIR: directory, PATH: `${directory}:${process.env.PATH}` }
  // At full speed, an API call times out after one real second, and on a busy machine that stops an update.
  const lab = new CommandLine(['lab', '--no-tour', '--pace', String(Math.ceil(await paceFor(15)))], env)
  onTestFinished(async () => {
    lab.child.kill('SIGTERM')
    await lab.ended
    rmSync(directory, { recursive: true })
  })
  /** Waits until the lab has printed this. It wraps long lines. */
  const prints = (text: string) => expect.poll(() => (lab.out + lab.err).replace(/\s+/g, ' ')).toContain(text)
  await prints('pve1, pve2, pve3, pve4 and nas are up.')
  const command = async (line: string, code = 0) => {
    const ended = await run(line.split(' '), env)
    expect(ended.code, `${line}\n${ended.out}${ended.err}\n${lab.out}`).toBe(code)
    return ended.out.replace(/\s+/g, ' ')
  }
  // The lab's ten minutes without power would be a third of this test.
  const { configuration } = labPaths(labDirectory(env, (await findRunningLabs(env)).running[0]))
  writeFileSync(
    configuration,
    readFileSync(configuration, 'utf8').replace('offHold: 10m', 'offHold: 30s, bootGrace: 10m'),
  )
  expect(await command('reload')).toContain('Changes applied: recovery, hosts.')
  const status = async (): Promise<UpdateRunResponse> => JSON.parse(await command('updates status --json')).run
  return { command, status, prints, ranSsh: () => existsSync(sshRan) }
}

test('in the lab, a node proves its hardware timer, and then recovers from a hang without its outlet', async () => {
  const { command, prints, ranSsh } = await startLabCommand()
  expect(await command('node-watchdog hardware pve2')).toMatch(
    /Intel TCO.* It is not enabled.* stalls for about ten seconds/,
  )
  await expect
    .poll(() => command('node-watchdog test pve2 --plan').catch(String), { interval: 1_000 })
    .toMatch(/^The timer test of pve2 will take .* within 30 s/)
  // Until the backups have been read, the report also lists the guests whose backups are unknown.
  await expect.poll(() => command('report'), { interval: 1_000 }).not.toMatch(/The backups of \S+ are unknown/)
  const report = (await command('report')).trim()
  expect(report.split(' ').length, report).toBeLessThanOrEqual(200)
  await command('node-watchdog hardware pve2 --enable', 64)
  expect(await command('node-watchdog hardware pve2 --enable --yes')).toMatch(
    /can take HA services.* passed the timer test/,
  )
  for (const line of ['status', 'what-if pve2', 'report', 'node-watchdog hardware pve2'])
    expect(await command(line).catch(String)).toMatch(/resets itself within 1 min \(proved on \d+ \w+/)

  await command('lab hang pve2')
  await prints('It was reset by its watchdog timer')
  expect(await command('node-watchdog hardware pve2 --disable')).toContain('stays in use until the next boot')
  expect(await command('status').catch(String)).not.toContain('resets itself within')
  expect(ranSsh()).toBe(false)
})

test('the lab plans, pauses, resumes, aborts and finishes updates, and ends a hung reboot, without ssh', async () => {
  const { command, status, prints, ranSsh } = await startLabCommand()
  const results = async () => (await status()).hosts.map(({ host, result }) => `${host} ${result}`)
  // A busy machine may time out a call of the API, which the plan reports as an objection.
  const plan = (flags: string) => expect.poll(() => command(`updates plan ${flags}`).catch(String), { interval: 1_000 })
  await plan('--packages').toMatch(/^An update of 4 hosts .* No problems were found\. .* 6\.14\.11-4 -> 6\.14\.11-5/)

  await command('lab hang-reboot pve3')
  await command('updates run --yes --no-wait --only pve3 pve4')
  await prints('put pve3 into HA maintenance')
  await command('updates pause')
  expect(await status()).toMatchObject({ state: 'paused' })
  expect(await command('updates resume', 1)).toContain(
    'pve3 is running kernel 6.14.11-4-pve instead of 6.14.11-5-pve, and will keep booting the old kernel by default. Its reboot hung.',
  )
  await prints('Outlet strip/2 of pve3 is confirmed to be off')
  await command('updates abort')
  await expect.poll(status, { interval: 1_000 }).toMatchObject({ state: 'aborted', leftovers: [] })
  expect(await results()).toEqual(['pve3 incomplete', 'pve4 not-updated'])

  expect(await command('updates run --yes --only pve3')).toMatch(/migrate \S+ \(103\) from pve3/)
  expect(await results()).toEqual(['pve3 updated'])

  await command('lab new-updates')
  await plan('--packages --only pve3').toMatch(/^An update .* 6\.14\.11-5 -> 6\.14\.11-6/)
  expect(await command('node-watchdog status pve3')).toContain('Software Watchdog')
  expect(ranSsh()).toBe(false)
})

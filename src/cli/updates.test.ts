import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { CommandLine } from '../../test/faces/command-line.ts'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'
import { startTestServer, until } from '../../test/faces/serving.ts'
import { UpdatingDaemon } from '../../test/faces/updating-daemon.ts'
import { updatesCommand } from './commands/updates.ts'
import { NULL_CLI } from './reference.ts'

async function open<D extends FakeDaemon>(daemon: D) {
  const servedCertificate = await startTestServer(daemon)
  onTestFinished(() => servedCertificate.close())
  const updates = async (...args: string[]) => {
    const ended = { exit: '', text: '' }
    const print = (text: string) => {
      ended.text += `${text}\n`
    }
    await updatesCommand({
      terminal: { ...NULL_CLI.terminal, out: print, err: print, columns: () => 0, rows: () => 0 },
      env: { SUDO_USER: 'anna' },
      globalOptions: () => ({ stateDirectory: servedCertificate.directory }),
      setExitStatus: (exit) => Object.assign(ended, { exit }),
    }).parseAsync(args, { from: 'user' })
    return ended
  }
  return { daemon, servedCertificate, updates }
}

const says = (exit: string, words: RegExp) => ({ exit, text: expect.stringMatching(words) })

test('without an `updates` section, every updates command explains how to add it', async () => {
  const { updates } = await open(new FakeDaemon())
  expect(await updates()).toEqual(says('ok', /setup ssh/))
  for (const name of ['plan', 'run', 'pause', 'resume', 'abort'])
    expect(await updates(name)).toEqual(says('no', /setup ssh/))
})

test('updates plan lists each host and guest, and fails if anything blocks the update', async () => {
  const { daemon, updates } = await open(new UpdatingDaemon({ updates: { canary: { host: 'pve2' } } }))
  expect(await updates('plan')).toEqual(
    says('ok', /^An update of 3 hosts.*pve2 \(updated first\).*gpu.*reboot pve2.*pve1: /s),
  )
  const plan = daemon.night.plan()
  const hosts = plan.hosts.map((host) => ({
    ...host,
    guests: host.guests.map(({ handling, ...guest }) => ({ ...guest, way: handling })),
  }))
  expect(JSON.parse((await updates('plan', '--json')).text)).toEqual({ ...plan, hosts })
  daemon.night.alerts = [{ name: 'Disk\u001b[2JFull' }]
  const against = await updates('plan', '--only', 'pve3', '--packages')
  expect(against).toEqual(says('no', /^1 problem is blocking.*Disk.* -> /s))
  expect(against.text).not.toContain('\u001b')
})

test('updates run starts nothing without confirmation, or for an empty or unknown list of hosts', async () => {
  const { daemon, updates } = await open(new UpdatingDaemon())
  expect(await updates('run')).toEqual(says('usage', /pve1, pve2 and pve3 will be updated.*--yes/s))
  expect(await updates('run', '--yes', '--only', '')).toEqual(says('usage', /^--only needs/))
  expect(await updates('run', '--yes', '--only', 'pve1,pve9')).toEqual(
    says('no', /Updates are not configured for pve9/),
  )
  expect(daemon.state().updateRuns).toEqual({})
})

test('updates run follows until the update stops, and resume until it ends', async () => {
  const { daemon, updates } = await open(new UpdatingDaemon())
  const { night } = daemon
  night.inside('pve1').onReboot = 'ignores'
  const running = updates('run', '--yes', '--only', 'pve1')
  await expect.poll(() => night.run?.by).toBe('cli:anna')
  night.stops('not-rebooted')
  expect(await running).toEqual(says('no', /\d\d:\d\d .*reboot pve1.*Update stopped.*HA maintenance.*updates resume/is))
  night.inside('pve1').onReboot = 'reboots'
  const resuming = updates('resume')
  await expect.poll(() => night.run.paused).toBeUndefined()
  night.finishes()
  expect(await resuming).toEqual(says('ok', /Update finished: 1 of 1 host done/))
})

test('status, metrics and history show host, step and time, and never count an interrupted host as done', async () => {
  const { daemon, servedCertificate, updates } = await open(
    new UpdatingDaemon({ updates: { windows: ['saturday 02:00-05:00'] } }),
  )
  daemon.opensInMs = 7_200_000
  expect(await updates('status')).toEqual(says('ok', /No update has run yet.*saturday 02:00-05:00.*opens in 2 h\./s))
  await updates('run', '--yes', '--now', '--no-wait')
  daemon.night.installs('pve2')
  expect(await updates()).toEqual(
    says('ok', /1 of 3 hosts done, about \d+ min left.*pve2 +upgrading +\d.*pve3 +pending/s),
  )
  await updates('pause')
  const metrics = await (await fetch(`${servedCertificate.url}/metrics`)).text()
  expect(metrics).toContain('_update_state{state="paused"} 1')
  expect(metrics).toContain('_update_step_start_timestamp_seconds{host="pve2",step="upgrading"}')
  expect(metrics.match(/(?<=update_last_success_timestamp_seconds){.*}/g)).toEqual(['{host="pve1"}'])
  expect(metrics).toContain('_patching_guests{state="updated"} 1')
  expect(await updates('abort', '--force')).toEqual(says('usage', /without cleaning up/))
  expect(await updates('abort', '--force', '--yes')).toEqual(says('ok', /You need to undo these changes manually/))
  expect(await updates()).toEqual(says('ok', /aborted: 1 of 3.*pve2 +incomplete.*pve3 +not updated/s))
  expect(await updates('history')).toEqual(says('ok', /cli:anna +aborted/))
})

test('updates status --watch follows an update, survives a stop of the watchdog, and with --json prints only JSON', async () => {
  const daemon = new UpdatingDaemon()
  const served = await startTestServer(daemon)
  const watch = (...flags: string[]) => {
    const line = new CommandLine(['updates', 'status', '--watch', ...flags, '--state-directory', served.directory])
    onTestFinished(() => void line.child.kill('SIGKILL'))
    return line
  }
  const [text, json] = [watch(), watch('--json')]
  try {
    await until(() => text.out.includes('No update has run yet') && json.out !== '')
    daemon.night.order('run').installs('pve1')
    await until(() => /pve1 +upgrading/.test(text.out) && json.out.includes('"upgrading"'))
  } finally {
    await served.close()
  }
  await until(() => json.out.includes('{"error":'))
  for (const { child, ended } of [text, json]) {
    child.kill('SIGINT')
    expect(await ended).toMatchObject({ code: 0, err: '' })
  }
  for (const line of json.out.trim().split('\n')) expect(JSON.parse(line)).toBeTypeOf('object')
})

test('rolling-update.sh starts an update with the options that it is given', async () => {
  const { daemon, servedCertificate } = await open(new UpdatingDaemon())
  const root = join(import.meta.dirname, '../..')
  const args = [
    '--state-directory',
    servedCertificate.directory,
    '--security-only',
    '--no-wait',
    '--only',
    'pve2',
    'pve3',
  ]
  await promisify(execFile)(join(root, 'deploy/ansible/rolling-update.sh'), args, {
    env: { PATH: `${root}/bin:${process.env.PATH}` },
  })
  expect(daemon.night.run).toMatchObject({ securityOnly: true, hosts: [{ host: 'pve2' }, { host: 'pve3' }] })
})

test('an update that has left a host on its old kernel is listed as incomplete', async () => {
  const { daemon, updates } = await open(new UpdatingDaemon({ updates: { onHungReboot: 'cycle' } }))
  daemon.night.inside('pve1').newKernelHangs = true
  daemon.night
    .order('run', { only: ['pve1'] })
    .stops('wrong-kernel')
    .order('resume')
    .finishes()
  expect((await updates('status')).text).toMatch(/^Update incomplete: 0 of 1 host done.*Its reboot hung/s)
  expect((await updates('history')).text).toMatch(/cli:root +incomplete/)
})

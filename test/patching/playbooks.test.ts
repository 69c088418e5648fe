import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { cannotBootHost, DebianHost, makeKey } from '../peers/debian-host.ts'
import { missingPeers, peer } from '../peers/find-peer.ts'
import { PackageRepository } from '../peers/package-repository.ts'
import { openPatchingSite, type PatchingSite } from './site.ts'

const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url))
const ANSIBLE = join(CHECKOUT, 'deploy/ansible')
const SLOW_MS = 400_000

const reason = cannotBootHost() ?? missingPeers('ansible-playbook', 'ansible-lint')
if (reason !== undefined) console.warn(`skipped: the playbooks: ${reason}`)

/** Each start of Ansible costs seconds. */
const deep = (title: string, run: () => Promise<void>) =>
  test(title, ({ skip }) => {
    skip(process.env.PATCHING_FAULTS !== '1', 'together they take minutes; set PATCHING_FAULTS=1')
    return run()
  })

const app = (version: string, command: string, postinst = '') => ({
  name: 'app',
  version,
  files: {
    '/etc/app.conf': `version ${version}\n`,
    '/usr/lib/systemd/system/app.service': `[Service]\nExecStart=${command}\n[Install]\nWantedBy=multi-user.target\n`,
  },
  postinst: `systemctl -q enable app; systemctl restart app; ${postinst}`,
})

// These tests form one sequence. Each continues with the guests as the previous one left them.
describe.skipIf(reason)('the playbooks, run by Ansible against Debian guests', { timeout: SLOW_MS }, () => {
  let lab: PatchingSite
  let repository: PackageRepository
  let dns: DebianHost
  let apps: DebianHost
  const file = (name: string) => join(lab.site.directory, name)
  const versionOn = (host: DebianHost) => host.must('dpkg-query -W app | cut -f2')

  async function run(program: string, ...args: string[]) {
    const found = peer('ansible-playbook')
    const env = {
      PATH: ['path' in found ? dirname(found.path) : '', join(CHECKOUT, 'bin'), process.env.PATH].join(':'),
      HOME: lab.site.directory,
      LC_ALL: 'C.UTF-8',
      PROXMOX_WATCHDOG_CONFIG: lab.site.configurationFile,
      PATCHING_SETTINGS: file('patching.yml'),
    }
    const child = spawn(program, args, { cwd: ANSIBLE, env, stdio: ['ignore', 'pipe', 'pipe'] })
    const [code, out, err] = await Promise.all([
      new Promise((resolve) => child.once('exit', resolve).once('error', resolve)),
      text(child.stdout),
      text(child.stderr),
    ])
    return { code, output: out + err, summary: out.trim().split('\n').at(-1) }
  }

  function patch(vars: object = {}, ...args: string[]) {
    const at = ({ address, port }: DebianHost) => ({ ansible_host: address, ansible_port: port })
    const all = {
      hosts: { dns: { ...at(dns), auto_reboot: true }, apps: { ...at(apps), ansible_user: 'owner' } },
      vars: {
        ansible_ssh_private_key_file: file('key'),
        ansible_ssh_common_args: `-F /dev/null -o IdentitiesOnly=yes -o UserKnownHostsFile=${file('known_hosts')}`,
        min_free_mib: 1,
        ...vars,
      },
    }
    writeFileSync(file('patching.yml'), stringify({ all }))
    return run('./patch-guests', ...args)
  }

  beforeAll(async () => {
    lab = await openPatchingSite([
      { vmid: 101, name: 'dns', type: 'lxc', tags: ['canary'] },
      { vmid: 102, name: 'apps', tags: ['docker', 'auto-rollback'] },
    ])
    repository = new PackageRepository()
    repository.publish(app('1', 'sleep infinity'))
    const keyFile = makeKey(file('key'))
    dns = await DebianHost.boot({ name: 'dns', keyFile, repository })
    apps = await DebianHost.boot({ name: 'apps', keyFile, repository })
    for (const host of [dns, apps]) await host.must('dpkg -i /srv/packages/app_1.deb; echo mine >/etc/app.conf')
  }, SLOW_MS)

  afterAll(async () => {
    await Promise.all([dns?.stop(), apps?.stop(), lab?.close()])
    repository?.remove()
  }, SLOW_MS)

  test('ansible-lint accepts the playbooks with its strictest profile', async () => {
    const { code, output } = await run(
      'ansible-lint',
      '--offline',
      '--strict',
      '--profile=production',
      '--project-dir=.',
      'playbooks/weekly-updates.yml',
    )
    expect(code, output).toBe(0)
  })

  test('an update that breaks a service of the canary stops the run and prints the rollback command', async () => {
    repository.publish(app('2', 'false'))
    const { code, output, summary } = await patch({ service_check_timeout_seconds: 0 })
    expect(summary, output).toContain('dns failed at "Check the services": No longer running: app.service')
    const command = `pct rollback 101 ${lab.snapshots(101)[0]?.name} --start 1`
    expect(summary).toContain(`\`${command}\` on pve1. Not touched: apps.`)
    expect(code).toBe(2)
    expect(lab.tasks()).toEqual(['vzsnapshot 101'])
    expect(await versionOn(apps)).toBe('1')
    await expect.poll(() => lab.summaries()).toMatchObject([{ text: expect.stringContaining(command) }])
  })

  test('the weekly run patches one guest at a time, reboots where allowed, removes snapshots and sends one summary', async () => {
    repository.publish(app('3', 'sleep infinity', 'touch /run/reboot-required'))
    const { code, output, summary } = await patch({ service_check: `test "$(cat '/etc/app.conf')" = mine` })
    expect(summary, output).toMatch(
      /finished: 2 guests checked in .*\. Updated: dns, apps\. Rebooted: dns\. Reboot due: apps\.$/,
    )
    expect(code).toBe(0)
    expect(output).not.toContain('WARNING')
    expect([await versionOn(dns), await versionOn(apps), dns.boots, apps.boots]).toEqual(['3', '3', 2, 1])
    expect(lab.tasks().slice(1).join()).toBe(
      'vzsnapshot 101,vzdelsnapshot 101,vzdelsnapshot 101,qmsnapshot 102,qmdelsnapshot 102',
    )
    await expect.poll(() => lab.summaries().at(-1)?.text).toContain(summary)
    expect(lab.summaries()).toHaveLength(2)
    expect((await run('proxmox-watchdog', 'patching')).output).toMatch(
      /dns +updated +1 package, rebooted\napps +updated +1 package, reboot due/,
    )
  })

  test('a changed host key is refused', async () => {
    const known = readFileSync(file('known_hosts'))
    writeFileSync(file('known_hosts'), `[${dns.address}]:${dns.port} ${readFileSync(file('key.pub'))}`)
    const { output, summary } = await patch({ ansible_control_path: 'none' })
    writeFileSync(file('known_hosts'), known)
    expect(summary, output).toMatch(/Its SSH host key has changed\..* Not touched: apps\./)
  })

  deep('a guest that refuses the key stops the run', async () => {
    const { output, summary } = await patch({
      ansible_control_path: 'none',
      ansible_ssh_private_key_file: makeKey(file('other')),
    })
    expect(summary, output).toContain('It rejected the SSH key.')
  })

  deep('a guest with nothing to install gets no snapshot', async () => {
    const before = lab.tasks()
    const { code, output } = await patch()
    expect(code, output).toBe(0)
    expect(lab.tasks()).toEqual(before)
    expect(lab.daemon().patchRuns()[0]?.guests).toMatchObject([
      { state: 'unchanged' },
      { state: 'unchanged', reboot: 'due' },
    ])
  })

  deep('--check lists what is due, and neither installs nor reports', async () => {
    repository.publish(app('4', 'sleep infinity', 'touch /run/reboot-required'))
    const before = [lab.tasks(), lab.daemon().patchRuns(), '3']
    expect(await patch({}, '--check')).toMatchObject({ code: 0, output: expect.stringContaining('app [3] (4 ') })
    expect([lab.tasks(), lab.daemon().patchRuns(), await versionOn(dns)]).toEqual(before)
  })

  deep('a second run is refused while one is in progress', async () => {
    const second = await run('flock', file('.ansible/patch-guests.lock'), './patch-guests')
    expect(second).toMatchObject({ code: 75, output: expect.stringContaining('Another run is in progress') })
  })

  deep('inventory --host and patching history answer', async () => {
    expect((await run('proxmox-watchdog', 'inventory', '--host', 'dns')).output).toContain('"proxmox_vmid": 101')
    expect((await run('proxmox-watchdog', 'patching', 'history')).output).toMatch(/succeeded .*\n.* failed /)
  })

  deep('nothing is installed without a restore point', async () => {
    await lab.restart('dry-run')
    const { output, summary } = await patch()
    await lab.restart()
    expect(summary, output).toContain('dry-run mode')
    expect(await versionOn(dns)).toBe('3')
  })

  deep('a playbook that cannot be parsed is reported', async () => {
    writeFileSync(file('own.yml'), '- hosts: [')
    expect((await patch({}, file('own.yml'))).code).toBe(4)
    await expect
      .poll(() => lab.summaries().at(-1)?.text)
      .toContain('before any guest was patched. ansible-playbook exited with status 4')
  })

  deep('a task of the owner that fails stops the run, and no_log keeps its output out of the summary', async () => {
    writeFileSync(file('tasks.yml'), stringify([{ name: 'Migrate', raw: 'echo hunter2; false', no_log: true }]))
    const { output, summary } = await patch({ after_upgrade_tasks: file('tasks.yml') })
    expect(summary, output).toContain('dns failed at "Migrate": Its output is hidden by no_log. To roll back')
  })

  deep('a guest that does not come back from its reboot stops the run', async () => {
    dns.hangsOnReboot = true
    const { output, summary } = await patch({ reboot_timeout_seconds: 3 })
    expect(summary, output).toMatch(/dns failed at "Reboot": Timed out.*pct rollback 101/)
  })

  deep('a tagged guest with an earlier failure is not rolled back, and URLs in its error are cut', async () => {
    await apps.must('mkdir -p /var/lib/guest-patching; touch /var/lib/guest-patching/expected')
    const vars = { service_check: 'echo https://me:secret@app.example/secret; false', service_check_timeout_seconds: 0 }
    const { output, summary } = await patch(vars, '--limit', 'apps')
    expect(summary, output).toContain('status 1: https://app.example. To roll back')
    expect(lab.tasks()).not.toContain('qmrollback 102')
    await apps.must('rm -r /var/lib/guest-patching')
  })

  deep('a tagged guest whose connection drops during the upgrade is finished, not rolled back', async () => {
    repository.publish(
      app('5', 'sleep infinity', 'touch /run/busy; while [ -e /run/busy ]; do sleep 0.2; done; sleep 5'),
    )
    const patching = patch({}, '--limit', 'apps')
    await apps.must('until [ -e /run/busy ]; do sleep 0.2; done')
    apps.dropConnections()
    await apps.must('rm /run/busy')
    const { output, summary } = await patching
    expect(summary, output).toContain('Updated: apps.')
  })

  test('guests that cannot be patched are skipped, based on their OS or after inspection, and the run continues', async () => {
    await apps.must('mv /usr/bin/apt-get /usr/bin/apt-get.away')
    const known = { all: { hosts: { dns: { proxmox_unpatchable: 'its operating system is alpine' } } } }
    writeFileSync(file('alpine.yml'), stringify(known))
    const inventories = ['inventory/watchdog.sh', file('patching.yml'), file('alpine.yml')]
    const { code, output, summary } = await patch({}, ...inventories.flatMap((each) => ['-i', each]))
    expect(summary, output).toContain('Skipped: dns (its operating system is alpine), apps (it has no apt).')
    expect(code).toBe(0)
    await apps.must('mv /usr/bin/apt-get.away /usr/bin/apt-get')
  })

  deep('a tagged guest that an update takes off the network is rolled back', async () => {
    repository.publish(app('9', 'sleep infinity', 'systemctl poweroff; sleep 60'))
    const { output, summary } = await patch({ reconnect_attempts: 1 }, '--limit', 'apps')
    expect(summary, output).toMatch(/apps failed at "Upgrade the packages".*It was rolled back/)
  })

  deep('the example inventories can be read', async () => {
    const { output } = await run(
      'ansible-inventory',
      '--graph',
      '-i',
      'inventory/static.example.yml',
      '-i',
      'inventory/settings.example.yml',
    )
    expect(output).toMatch(/@docker_vms:\n.*apps1/)
    expect(output).not.toContain('WARNING')
  })
})

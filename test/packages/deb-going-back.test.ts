import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { cannotBoot, Debian } from '../peers/debian.ts'
import { missingRelease, unpackRelease } from '../released/unpack.ts'

const ROOT = join(import.meta.dirname, '../..')
const RELEASE = { commit: 'abb7c6a', version: '0.10.0' }
const NEW_VERSION = '99.0'

const reason = cannotBoot() ?? missingRelease(RELEASE.commit)
if (reason !== undefined) console.warn(`skipped: going back to ${RELEASE.version}: ${reason}`)

const MANUAL = readFileSync(join(ROOT, 'docs/state.md'), 'utf8')
const [, GO_BACK = 'false', GO_BACK_BY_PACKAGE = 'false'] =
  /### Going back.*?```sh\n(.*?)\n```.*?```sh\n(.*?)\n```/s.exec(MANUAL) ?? []
const STATE = '/var/lib/proxmox-watchdog'
const HOST = '192.168.1.105'
const CONFIGURATION = `mode: act
http: { listen: 127.0.0.1 }
powerDevices: [{ name: plug, driver: command, command: [/usr/local/bin/plug], timeout: 3s, verifyWithin: 1s }]
hosts: [{ name: pve1, address: ${HOST}, power: [{ device: plug }] }]`
const OUTLET = `${STATE}/outlet`
const PLUG = `#!/bin/sh
if [ "$1" = status ]; then cat ${OUTLET} 2>/dev/null || echo on; else echo "$1" > ${OUTLET}; fi`

/** Leaves the last writes in the log, as a crash does. */
const KILL = `systemctl kill --signal KILL proxmox-watchdog; systemctl stop proxmox-watchdog
  test -s ${STATE}/state.sqlite-wal`

describe.skipIf(reason)(`going back to ${RELEASE.version}`, () => {
  let debian: Debian
  let folder = ''

  async function run(commands: string): Promise<string> {
    const ran = await debian.root(`cd /packages\n${commands}`)
    expect(ran.code, ran.output).toBe(0)
    return ran.output
  }
  const install = (version: string) => `dpkg --install proxmox-watchdog_${version}_*.deb`
  const startMaintenance = (note: string) => `proxmox-watchdog maintenance pve1 --for 2h --reason '${note}'`
  const describeWatchdog = () =>
    run('dpkg-query --show proxmox-watchdog; proxmox-watchdog status; proxmox-watchdog users list')

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'watchdog-going-back-'))
    const [release, packages] = [join(folder, 'release'), join(folder, 'packages')]
    unpackRelease(RELEASE.commit, release, ['.'])
    const build = (root: string, version: string) => {
      const options = ['--quick', '--version', version, '--output', packages]
      return promisify(execFile)(process.execPath, [join(root, 'scripts/package-deb.ts'), ...options])
    }
    await Promise.all([build(release, RELEASE.version), build(ROOT, NEW_VERSION)])
    debian = await Debian.boot([HOST], { '/packages': packages })
    await run(`${install(RELEASE.version)}
      echo '${CONFIGURATION}' > /etc/proxmox-watchdog/config.yaml
      echo '${PLUG}' > /usr/local/bin/plug; chmod +x /usr/local/bin/plug
      systemctl start proxmox-watchdog
      echo 'a long page password' | proxmox-watchdog users add anna
      ${startMaintenance('before the upgrade')}`)
  })
  afterAll(async () => {
    await debian?.stop()
    rmSync(folder, { recursive: true, force: true })
  })

  test('the manual’s commands change nothing if there is no copy', async () => {
    for (const commands of [GO_BACK, GO_BACK_BY_PACKAGE])
      expect((await debian.root(`cd /packages\n${commands}`)).code).not.toBe(0)
    expect(await describeWatchdog()).toContain('before the upgrade')
  })

  test('an upgrade that fails after the copy leaves the old version running', async () => {
    const output = await run(`head -c 5M proxmox-watchdog_${NEW_VERSION}_*.deb > /run/truncated.deb
      dpkg --install /run/truncated.deb || rm -r /var/backups/proxmox-watchdog`)
    expect(output).toContain('was copied to')
    expect(await describeWatchdog()).toMatch(/\t0\.10\.0\n.*before the upgrade/s)
  })

  test('the package’s copy brings back 0.10.0 with its state and users, although the state was migrated', async () => {
    await run(`${install(NEW_VERSION)}
      ${startMaintenance('after the upgrade')}
      proxmox-watchdog users remove anna
      proxmox-watchdog uninstall-check
      ${KILL}`)
    await run(GO_BACK_BY_PACKAGE)
    expect(await describeWatchdog()).toMatch(/\t0\.10\.0\n.*before the upgrade.*anna/s)
    expect(await run(`stat -c '%a %U' ${STATE}/{state,accounts}.sqlite`)).toBe(
      '640 proxmox-watchdog\n600 proxmox-watchdog\n',
    )
  })

  test('a second upgrade can be undone too, with the writes that a killed 0.10.0 left in its log', async () => {
    await run(`${startMaintenance('between the upgrades')}
      ${KILL}
      ${install(NEW_VERSION)}
      systemctl start proxmox-watchdog
      ${startMaintenance('after the upgrade')}`)
    await run(GO_BACK_BY_PACKAGE)
    expect(await describeWatchdog()).toMatch(/\t0\.10\.0\n.*between the upgrades/s)
  })

  test('an outlet that a killed 0.10.0 left off is turned on after the upgrade, and the migration’s copy leads back', async () => {
    const readOutlet = async () => (await debian.root(`cat ${OUTLET}`)).output.trim()
    const readEvents = () => run('proxmox-watchdog events')
    await run('proxmox-watchdog outlets cycle pve1 --yes --hold 15s --reason "across the upgrade" >/dev/null 2>&1 &')
    await expect.poll(readOutlet).toBe('off')
    await run(`${KILL}
      ${install(NEW_VERSION)}
      grep -x off ${OUTLET}
      systemctl start proxmox-watchdog
      ${startMaintenance('after the upgrade')}`)
    await expect.poll(readOutlet).toBe('on')
    await expect.poll(readEvents).toContain('confirmed to be on')

    await run(`rm -r /var/backups/proxmox-watchdog\n${GO_BACK}`)
    expect(await describeWatchdog()).toMatch(/\t0\.10\.0\n.*between the upgrades/s)
    await expect.poll(readEvents).toContain('confirmed to be on')
    expect(await readEvents()).toMatch(/across the upgrade/)
    expect([await readEvents(), await readOutlet()]).toEqual([expect.not.stringContaining('after the upgrade'), 'on'])
  })
})

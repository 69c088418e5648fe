import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { cannotBoot, Debian } from './debian.ts'

/** These tests run the manual's own commands as an ordinary user on a fresh Debian with a real systemd. */
const page = (name: string) => readFileSync(new URL(`../../docs/${name}.md`, import.meta.url), 'utf8')
const STRIP_AT_HOME = fileURLToPath(new URL('./strip-at-home.ts', import.meta.url))
/** The Debian has no internet access. Its packages are preinstalled, and this checkout replaces the clone. */
const NEEDS_NETWORK = /apt-get install|git clone|setup\.mjs/

const blocks = (text: string) => [...text.matchAll(/```sh\n(.*?)```/gs)].map(([, block = '']) => block)

const [cloned = 'false'] = blocks(page('install-from-source').split('\n## A clone\n')[1] ?? '')
const lines = cloned.trim().split('\n')
const setup = lines.at(-1)
const install = lines
  .slice(0, -1)
  .filter((line) => !NEEDS_NETWORK.test(line))
  .join('\n')
const [strip, host, username, password] = ['192.168.1.205', '192.168.1.105', 'me@example.com', 'the Kasa password']
const prepare = `export KASA_PASSWORD='${password}'`

const reason = cannotBoot()
if (reason !== undefined) console.warn(`skipped: the first steps on a Debian of its own: ${reason}`)
else console.warn(`not tried, for want of a network: ${lines.filter((line) => NEEDS_NETWORK.test(line)).join('; ')}`)

describe.skipIf(reason)('the first steps after an installation from a clone, followed to the letter', () => {
  let debian: Debian
  beforeAll(async () => {
    debian = await Debian.boot([strip, host])
    const home = ['--username', username, '--password', password, '--strip', strip, '--host', host]
    await once(debian.spawnOnNetwork(STRIP_AT_HOME, home).stdout as NodeJS.ReadableStream, 'data')
    expect(await debian.owner(install)).toEqual({ code: 0, output: '' })
  })
  afterAll(() => debian?.stop())

  const service = async (property: string) =>
    (await debian.root(`systemctl show --value --property=${property} proxmox-watchdog`)).output.trim()

  test('an ordinary user can try the program with `init` before installing the service', async () => {
    const looked = await debian.owner(`${prepare}
      proxmox-watchdog discover ${strip} --username ${username}
      proxmox-watchdog init ${strip} --username ${username} --host pve1=${host}
      proxmox-watchdog config check
      proxmox-watchdog run --state-directory ./state > log &
      until proxmox-watchdog status --state-directory ./state 2> /dev/null; do sleep 0.2; done
      kill $(cat state/lock.pid)
      wait`)
    expect(looked).toMatchObject({
      code: 0,
      output: expect.stringMatching(/mode dry-run.*\n(.*\n)*pve1 +\S+ +(up|unknown)/),
    })
  })

  test('the documented steps end with a running service and show its status', async () => {
    const made = await debian.owner(`rm proxmox-watchdog.yaml
      echo '${password}' | ${setup} --skip proxmox,notifications,page --hosts pve1=${host} \\
        --device ${strip} --username ${username} --device-password-file - --yes
      sudo proxmox-watchdog config check`)
    expect(made.output).toMatch(/\nWatchdog .*dry-run/i)
    expect(made.output).toMatch(/\npve1 /)
    expect(made.output).not.toMatch(/secret-missing|out-of-reach/)
    expect(made.code).toBe(0)
    expect(await service('ActiveState')).toBe('active')
    expect(await service('User')).toBe('proxmox-watchdog')
    // systemd would silently ignore an unknown setting.
    const verified = await debian.root('systemd-analyze verify proxmox-watchdog.service')
    expect(verified).toEqual({ code: 0, output: '' })
  })

  test('the larger example starts with the variables exported for the trial run', async () => {
    const example = '/opt/proxmox-watchdog/examples/two-supplies-and-bmc.yaml'
    const started = await debian.owner(`${prepare}
      proxmox-watchdog run --config ${example} --state-directory ./larger > log 2>&1 &
      until proxmox-watchdog status --state-directory ./larger 2> /dev/null; do jobs %1 > /dev/null; sleep 0.2; done
      kill $(cat larger/lock.pid)
      wait %1`)
    expect(started).toMatchObject({ code: 0, output: expect.stringContaining('strip-b') })
  })

  test('a state directory meant for a trial run stops the service permanently, and is reported beforehand', async () => {
    const file = '/etc/proxmox-watchdog/config.yaml'
    await debian.root(`echo 'stateDirectory: ./state' >> ${file}`)
    const checked = await debian.owner(`sudo proxmox-watchdog config check ${file}`)
    expect(checked.output).toContain('[state-out-of-reach]')
    const restarted = await debian.owner('sudo systemctl restart proxmox-watchdog')
    expect(restarted.code).not.toBe(0)
    expect(await service('ExecMainStatus')).toBe('78')
    expect(await service('ActiveState')).toBe('failed')
    const log = await debian.root('journalctl --sync; journalctl --unit=proxmox-watchdog --output=cat --lines=20')
    expect(log.output).toContain(`Remove \`stateDirectory\` from ${file}`)
    const fixed = await debian.owner(`sudo sed -i /^stateDirectory/d ${file}
      sudo systemctl restart proxmox-watchdog
      sudo proxmox-watchdog status`)
    expect(fixed.code).toBe(0)
  })

  test('the service starts on a read-only disk and says so, and is ready again after a restart on a writable one', async () => {
    const directory = '/var/lib/proxmox-watchdog'
    await debian.root(`systemctl stop proxmox-watchdog
      mount --bind ${directory} ${directory}; mount -o remount,bind,ro ${directory}`)
    const told = await debian.root(`systemctl start proxmox-watchdog &&
      until journalctl --unit proxmox-watchdog | grep -q 'Repair or replace the disk'; do sleep 0.2; done`)
    expect(told.code).toBe(0)
    const again = await debian.root(`umount ${directory} && systemctl restart proxmox-watchdog &&
      until proxmox-watchdog health; do sleep 0.2; done`)
    expect(again.code).toBe(0)
  })

  test('a file that only root can read is reported by the check and by the service', async () => {
    const file = '/etc/proxmox-watchdog/config.yaml'
    const checked = await debian.owner(`sudo chmod 600 ${file}; sudo proxmox-watchdog config check ${file}`)
    expect(checked.output).toContain(`The service cannot read ${file}.`)
    expect((await debian.owner('sudo systemctl restart proxmox-watchdog')).code).not.toBe(0)
    expect(await service('ExecMainStatus')).toBe('78')
    const remedy = /risk: The service cannot read \S+ Run `(sudo .*)`\. \[file-out-of-reach\]/.exec(checked.output)?.[1]
    const fixed = await debian.owner(`${remedy}\nsudo systemctl restart proxmox-watchdog`)
    expect(fixed).toMatchObject({ code: 0 })
  })
})

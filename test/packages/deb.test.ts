import { execFile, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify, stripVTControlCharacters } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { LAB_CREDENTIALS, LAB_ROOT } from '../../src/lab/servers/index.ts'
import { until } from '../e2e/site/until.ts'
import { cannotBoot, Debian } from '../peers/debian.ts'

const reason = cannotBoot() ?? (spawnSync('dpkg-deb', ['--version']).status === 0 ? undefined : 'there is no dpkg-deb')
if (reason !== undefined) console.warn(`skipped: the Debian package: ${reason}`)

const UNIT = 'proxmox-watchdog.service'
const STRIP_AT_HOME = fileURLToPath(new URL('../peers/strip-at-home.ts', import.meta.url))
const CLUSTER_AT_HOME = fileURLToPath(new URL('../peers/cluster-at-home.ts', import.meta.url))
const DOCS = readFileSync(new URL('../../docs/install.md', import.meta.url), 'utf8')
const [, SETUP = 'false'] =
  /## Debian package.*?```sh\nsha256sum [^\n]+\nsudo apt-get install [^\n]+\n(.*?)\n```/s.exec(DOCS) ?? []
const password = 'the password of the TP-Link account'
const [strip, host] = ['192.168.1.205', '192.168.1.105']
const CONFIGURATION = `mode: dry-run
http: { listen: 127.0.0.1, port: 8000 }
powerDevices:
  - { name: strip, driver: kasa, address: ${strip}, username: me@example.com, password: { env: KASA_PASSWORD } }
hosts: [{ name: pve1, address: ${host}, power: [{ device: strip, outlet: 0 }] }]`

/** A command negated with `!` would not abort the script. */
const FAILS = 'fails() { if "$@"; then exit 99; fi; }'

describe.skipIf(reason)('the Debian package', () => {
  let debian: Debian
  let packages = ''

  beforeAll(async () => {
    packages = mkdtempSync(join(tmpdir(), 'watchdog-packages-'))
    const script = fileURLToPath(new URL('../../scripts/package-deb.ts', import.meta.url))
    const make = (version: string) =>
      promisify(execFile)(process.execPath, [script, '--quick', '--version', version, '--output', packages])
    await Promise.all([make('1.0'), make('1.1')])
    debian = await Debian.boot([strip, host], { '/packages': packages })
    const home = ['--username', 'me@example.com', '--password', password, '--strip', strip, '--host', host]
    await once(debian.spawnOnNetwork(STRIP_AT_HOME, home).stdout as NodeJS.ReadableStream, 'data')
  })
  afterAll(async () => {
    await debian?.stop()
    rmSync(packages, { recursive: true, force: true })
  })

  const property = async (name: string) =>
    (await debian.root(`systemctl show --value --property=${name} ${UNIT}`)).output.trim()
  const install = (version: string) => debian.root(`dpkg --install /packages/proxmox-watchdog_${version}_*.deb`)

  test('the Debian package takes over an installation from a clone, with its state, settings and configuration', async () => {
    const before = await debian.root(`
      useradd --system --user-group --home /var/lib/proxmox-watchdog proxmox-watchdog
      ln -s /opt/proxmox-watchdog/bin/proxmox-watchdog /usr/local/bin/
      mkdir -p /etc/proxmox-watchdog /etc/systemd/system/${UNIT}.d
      echo '${CONFIGURATION}' > /etc/proxmox-watchdog/config.yaml
      echo "KASA_PASSWORD='${password}'" > /etc/proxmox-watchdog/environment
      cp /opt/proxmox-watchdog/deploy/systemd/${UNIT} /etc/systemd/system/
      sed -i '/^User=/i EnvironmentFile=-/etc/default/watchdog' /etc/systemd/system/${UNIT}
      printf '[Service]\\nEnvironment=OF_MINE=1\\n' > /etc/systemd/system/${UNIT}.d/mine.conf
      systemctl enable --now ${UNIT}
      proxmox-watchdog maintenance pve1 --for 2h --reason 'new disks'`)
    expect(before).toMatchObject({ code: 0 })
    const pid = await property('MainPID')

    const installed = await install('1.0')
    expect(installed).toMatchObject({ code: 0 })
    expect(installed.output).toContain('Taking over the service that ran /opt/proxmox-watchdog/bin/proxmox-watchdog')
    expect(installed.output).toContain(`/etc/systemd/system/${UNIT}.before-package`)
    const after = await debian.root(`${FAILS}; hash -r; command -v proxmox-watchdog; systemctl is-enabled ${UNIT}
      fails kill -0 ${pid}
      proxmox-watchdog status
      systemctl cat ${UNIT} | grep -E '^(ExecStart|Environment)'
      systemd-analyze verify --man=no ${UNIT}`)
    expect(after).toMatchObject({ code: 0, output: expect.stringMatching(/^\/usr\/bin\/proxmox-watchdog\nenabled\n/) })
    expect(after.output).toContain('new disks')
    expect(after.output).toContain('ExecStart=/usr/bin/proxmox-watchdog run')
    expect(after.output).toContain('EnvironmentFile=-/etc/default/watchdog')
    expect(after.output).toContain('Environment=OF_MINE=1')
    expect(after.output).not.toContain('/opt/')
  })

  test('the Debian package contains the files that `nodes install` sends, and the node package is built beside it', async () => {
    const ran = await debian.root(`diff -r /opt/proxmox-watchdog/deploy/node /usr/lib/proxmox-watchdog/dist/node
      dpkg-deb --field /packages/proxmox-watchdog-node_1.0_all.deb Architecture`)
    expect(ran).toEqual({ code: 0, output: 'all\n' })
  })

  test('a package upgrade in the middle of a power cycle loses neither the cycle nor the state', async () => {
    const upgraded = await debian.root(`${FAILS}
      proxmox-watchdog outlets cycle pve1 --hold 10m --yes > /run/cycle 2>&1 &
      # A stop before the OFF is confirmed would end the cycle and turn the outlet on.
      until proxmox-watchdog events | grep 'confirmed to be off' > /run/off; do sleep 0.2; done
      old=$(systemctl show --value --property=MainPID ${UNIT})
      dpkg --install /packages/proxmox-watchdog_1.1_*.deb
      fails kill -0 $old
      dpkg-query --show proxmox-watchdog
      proxmox-watchdog status
      fails proxmox-watchdog uninstall-check
      proxmox-watchdog outlets on pve1 --yes
      until proxmox-watchdog uninstall-check; do sleep 0.5; done`)
    expect(upgraded).toMatchObject({ code: 0, output: expect.stringMatching(/\t1\.1\n(?:.*\n)*.*new disks/) })
    expect(upgraded.output).toContain('An outlet is off for a power cycle.')
    expect(upgraded.output).toContain('was copied to /var/backups/proxmox-watchdog/1.0.')
    expect(await property('ActiveState')).toBe('active')
  })

  describe('a configuration that the new version rejects', () => {
    const FILE = '/etc/proxmox-watchdog/config.yaml'
    const ERROR = 'ups.phases: `phases` is now called `stages`'
    const spoil = () => debian.root(`echo 'ups: { phases: [] }' >> ${FILE}`)
    const correct = () => debian.root(`sed -i /phases/d ${FILE}`)
    const finish = () => debian.root('dpkg --configure proxmox-watchdog')

    test('the upgrade fails with the error until it is corrected, and then starts even a disabled service', async () => {
      await debian.root(`systemctl disable ${UNIT}`)
      await spoil()
      for (const attempt of [await install('1.1'), await finish(), await install('1.1')]) {
        expect(attempt).toMatchObject({ code: 1, output: expect.stringContaining(ERROR) })
        expect(attempt.output).toMatch(/NO HOST IS WATCHED.*dpkg --configure proxmox-watchdog/s)
      }
      await correct()
      expect(await finish()).toMatchObject({ code: 0 })
      expect(await property('ActiveState')).toBe('active')
      await debian.root(`systemctl enable ${UNIT}`)
    })

    test('the upgrade of a service that had failed before shows the error, and succeeds', async () => {
      await spoil()
      await debian.root(`systemctl restart ${UNIT}`)
      expect(await install('1.1')).toMatchObject({ code: 0, output: expect.stringContaining(ERROR) })
      await correct()
    })

    test('the upgrade of a stopped service only warns, and finds the secrets in the environment file', async () => {
      const dropIns = `/etc/systemd/system/${UNIT}.d`
      await debian.root(`systemctl reset-failed ${UNIT}; mv ${dropIns} /run/drop-ins`)
      expect(await install('1.1')).toMatchObject({ code: 0, output: expect.not.stringContaining('will not start') })
      await spoil()
      expect(await install('1.1')).toMatchObject({ code: 0, output: expect.stringContaining(ERROR) })
      expect(await property('ActiveState')).toBe('inactive')
      await correct()
      await debian.root(`mv /run/drop-ins ${dropIns}; systemctl daemon-reload; systemctl start ${UNIT}`)
    })
  })

  test('the room that the copy of the state leaves is enough to unpack the Debian package', async () => {
    const { output } = await debian.root(`dpkg-query --show --showformat '\${Installed-Size}\n' proxmox-watchdog
      sed -n 's/^spare_mib=//p' /var/lib/dpkg/info/proxmox-watchdog.preinst`)
    const [installedKib = Number.NaN, spareMib = 0] = output.split('\n').map(Number)
    expect(installedKib / 1024).toBeLessThan(spareMib)
  })

  test('the Debian package installs bash completion', async () => {
    const completed = await debian.root(`. /usr/share/bash-completion/completions/proxmox-watchdog
      COMP_WORDS=(proxmox-watchdog --lab outlets c) COMP_CWORD=3
      _proxmox_watchdog; echo "\${COMPREPLY[@]}"`)
    expect(completed).toEqual({ code: 0, output: 'cycle\n' })
  })

  test('the Debian package ships the playbooks and a disabled timer, and a run without Ansible is reported', async () => {
    const { output } = await debian.root(`test -x /usr/share/proxmox-watchdog/ansible/inventory/watchdog.sh
      systemctl is-enabled proxmox-watchdog-patching.timer || systemctl -q enable proxmox-watchdog-patching.timer
      systemctl show -P TimersCalendar proxmox-watchdog-patching.timer
      systemctl start proxmox-watchdog-patching.service || proxmox-watchdog patching`)
    expect(output).toMatch(/^disabled\n.*Sun \*-\*-\* 03:00:00.*Ansible is not installed/s)
  })

  test('removing the package lists what is left behind, and purging it leaves only files that others created', async () => {
    const removed = await debian.root(
      'dpkg --remove proxmox-watchdog; ls /var/lib/proxmox-watchdog /etc/proxmox-watchdog',
    )
    expect(removed).toMatchObject({
      code: 0,
      output: expect.stringContaining('The watchdog has not left any outlet off'),
    })
    expect(removed.output).toContain('config.yaml')
    expect(removed.output).toContain('state.sqlite')
    const purged = await debian.root(`${FAILS}
      dpkg --purge proxmox-watchdog
      echo; find / -xdev -name '*proxmox-watchdog*' -not -path '/proc/*' -not -path '/tmp/*' | sort
      fails getent passwd proxmox-watchdog; fails getent group proxmox-watchdog`)
    expect(purged.code).toBe(0)
    expect(purged.output.split('\n\n')[1]?.trim().split('\n')).toEqual([
      `/etc/systemd/system/${UNIT}.before-package`,
      `/etc/systemd/system/${UNIT}.d`,
      '/opt/proxmox-watchdog',
      '/usr/local/bin/proxmox-watchdog.before-package',
    ])
  })

  test('on a new machine the service waits for its configuration, and says to run setup', async () => {
    await debian.root(`rm -r /etc/systemd/system/${UNIT}.*`)
    const byInstaller = await debian.root('FROM_INSTALL_SH=1 dpkg --install /packages/proxmox-watchdog_1.1_*.deb')
    expect(byInstaller).toMatchObject({ code: 0, output: expect.not.stringContaining('no configuration') })
    const installed = await install('1.1')
    expect(installed).toMatchObject({ code: 0, output: expect.stringContaining('sudo proxmox-watchdog setup') })
    expect(await property('ActiveState')).toBe('inactive')
    const started = await debian.root(`systemctl start ${UNIT}`)
    expect(started).toMatchObject({ code: 1, output: expect.stringContaining('Assertion failed') })
    await debian.root('mkdir -p /var/lib/proxmox-watchdog/breadcrumbs; chown -R nobody /var/lib/proxmox-watchdog')
    const unprivileged = await debian.owner('proxmox-watchdog setup')
    expect(unprivileged).toMatchObject({ code: 77, output: expect.stringContaining('sudo proxmox-watchdog setup') })
  })

  /** Runs a command on a terminal, and types each answer once its question has appeared. */
  async function converse(command: string, script: readonly (readonly [question: string, keys: string])[]) {
    const child = debian.ownerOnTerminal(command)
    const ended = once(child, 'close')
    let [raw, seen] = ['', 0]
    child.stdout.setEncoding('utf8').on('data', (text) => (raw += text))
    for (const [question, keys] of script) {
      await until(() => raw.includes(question, seen) || child.exitCode !== null)
      expect(stripVTControlCharacters(raw.slice(seen))).toContain(question)
      seen = raw.length
      child.stdin.write(keys)
    }
    const [code] = await ended
    return { code, output: stripVTControlCharacters(raw) }
  }

  test('setup on a terminal leads from one address to a service that recovers a hung host and says so', async () => {
    const lab = debian.spawnOnNetwork(CLUSTER_AT_HOME, ['--hang', 'pve3'])
    let printed = ''
    lab.stdout?.setEncoding('utf8').on('data', (text) => (printed += text))
    await until(() => printed.includes('\n'))
    const webhook = printed.trim()
    const [enter, space, down, pagePassword] = ['\r', ' ', '\u001b[B', 'a page password']
    const connect = [
      ['Address of one Proxmox node', `127.77.1.105${enter}`],
      ['your node’s certificate', `y${enter}`],
    ] as const
    const cancelled = await converse(SETUP, [
      ...connect,
      ['Password for root@pam', LAB_ROOT.password + enter],
      ['What should the watchdog do', enter],
      ['Discord webhook', '\u0003'],
    ])
    expect(cancelled).toMatchObject({ code: 130, output: expect.stringContaining('The configuration was not changed') })

    const { code, output } = await converse(SETUP, [
      ...connect,
      ['What should the watchdog do', down.repeat(3) + space + enter],
      ['Discord webhook', webhook + enter],
      ['Did your phone sound', enter],
      ['Heartbeat ping URL', enter],
      ['Enter for none', enter],
      ['Address of the strip', `127.77.1.205:8080${enter}`],
      ['What kind of device', enter],
      ['TP-Link account', LAB_CREDENTIALS.username + enter],
      ['Password for', LAB_CREDENTIALS.password + enter],
      ['plugged into', enter],
      ['never be switched', enter],
      ['Choose a password', pagePassword + enter],
      ['Repeat the password', pagePassword + enter],
      ['Who should be able to reach', enter],
      ['Save these changes and start', enter],
      // The token of the cancelled run is used again, and has none of the privileges for restarting guests.
      ['How do you want to grant them', enter],
      ['Administrator', enter],
      ['Password for root@pam', LAB_ROOT.password + enter],
    ])
    expect({ code, output }).toMatchObject({
      code: 0,
      output: expect.stringMatching(/running in dry-run mode.*The web page is at.*pve4/s),
    })
    for (const secret of [LAB_ROOT.password, webhook, pagePassword])
      expect(cancelled.output + output).not.toContain(secret)
    const installed = await debian.root(`systemctl is-enabled ${UNIT}; proxmox-watchdog proxmox check > /dev/null
      stat -c '%a %U:%G' /etc/proxmox-watchdog/secrets/* | sort -u; proxmox-watchdog users list`)
    expect(installed).toMatchObject({
      code: 0,
      output: expect.stringMatching(/^enabled\n640 root:proxmox-watchdog\nNAME.*\nadmin /),
    })

    const ups = await debian.root(`echo ${LAB_ROOT.password} |
      proxmox-watchdog setup ups --ups 127.77.1.251:34930 --password-file - --yes`)
    expect(ups).toMatchObject({
      code: 0,
      output: expect.stringMatching(/Granted.*has loaded the changes.*If mains power failed now/s),
    })

    // The default timing would take a quarter of an hour.
    const quicker =
      'rounds: { interval: 6s, failureThreshold: 2 }\nrecovery: { offHold: 2s, bootGrace: 5m, startupGrace: 0s }'
    await debian.root(
      "sed -i -E '/^recovery:|^ +(firstOffHold|wakeAfterBlackout|startFailedServices):/d' /etc/proxmox-watchdog/config.yaml",
    )
    await debian.root(`echo '${quicker}' >> /etc/proxmox-watchdog/config.yaml`)
    const acting = await converse('sudo proxmox-watchdog setup act', [['action anyway', `y${enter}`]])
    expect(acting).toMatchObject({ code: 0, output: expect.stringContaining('outlets verify pve1') })
    lab.kill('SIGUSR2')
    const events = async () => (await debian.root('sleep 5; proxmox-watchdog events')).output
    const isRecovered = await until(async () => (await events()).includes('host-recovered'))
    expect(isRecovered && (await events())).toMatch(/outlets-off .*strip\/2.*host-recovered +pve3/s)
    expect(await until(() => printed.includes('pve3'))).toBe(true)
  })
})

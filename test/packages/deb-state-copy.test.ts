import { spawnSync } from 'node:child_process'
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { cannotBoot, Debian } from '../peers/debian.ts'
import { peer } from '../peers/find-peer.ts'

const reason = cannotBoot()
if (reason !== undefined) console.warn(`skipped: the copy of the state before an upgrade: ${reason}`)

const COPIES = '/var/backups/proxmox-watchdog'
const STATE = '/var/lib/proxmox-watchdog'
const CONFIGURATION = '/etc/proxmox-watchdog/config.yaml'
const ENVIRONMENT = '/etc/proxmox-watchdog/environment'
const DROP_INS = '/etc/systemd/system/proxmox-watchdog.service.d'
const WARNING = 'Warning: The upgrade continues without a new copy of the state.'

/**
 * `deb VERSION...` installs packages that have the real preinst, postrm and unit, but no program.
 * `write_state DIRECTORY TEXT [SCHEMA]` writes a file with a schema version where SQLite has it, and the text as its log.
 * `replace PROGRAM COMMANDS` hides a program behind a script.
 */
const SHELL_FUNCTIONS = `
  deb() {
    for version; do
      mkdir -p /run/deb/DEBIAN /run/deb/usr/lib/systemd/system
      install /opt/proxmox-watchdog/deploy/debian/{preinst,postrm} /run/deb/DEBIAN
      cp /opt/proxmox-watchdog/deploy/systemd/proxmox-watchdog.service /run/deb/usr/lib/systemd/system
      printf '%s\\n' 'Package: proxmox-watchdog' "Version: $version" 'Architecture: all' 'Maintainer: a' 'Description: a' \\
        > /run/deb/DEBIAN/control
      dpkg-deb -Znone --build /run/deb /run/package.deb > /dev/null
      dpkg --install /run/package.deb
    done
  }
  write_state() {
    mkdir -p "$1"
    { head -c 63 /dev/zero; printf "\\\\\${3:-4}"; } > "$1/state.sqlite"
    echo "$2" > "$1/state.sqlite-wal"
    chown -R proxmox-watchdog: "$1"
  }
  replace() { printf '#!/bin/sh\\n%s\\n' "$2" > "/usr/local/bin/$1"; chmod +x "/usr/local/bin/$1"; }`

const writeFile = (file: string, text: string) => `cat > '${file}' <<'END'\n${text}\nEND`
const writeDropIn = (settings: string) => writeFile(`${DROP_INS}/own.conf`, `[Service]\n${settings}`)

test('shellcheck finds nothing in the scripts of the Debian package', ({ skip }) => {
  const shellcheck = peer('shellcheck')
  if ('missing' in shellcheck) return skip(shellcheck.missing)
  const scripts = globSync(join(import.meta.dirname, '../../deploy/debian/p*'))
  expect(spawnSync(shellcheck.path, scripts, { encoding: 'utf8' })).toMatchObject({ stdout: '', status: 0 })
})

describe.skipIf(reason)('the copy of the state before an upgrade', () => {
  let debian: Debian

  /** Runs commands that must succeed, and returns their output. */
  async function run(commands: string): Promise<string> {
    const ran = await debian.root(`${SHELL_FUNCTIONS}\n${commands}`)
    expect(ran.code, ran.output).toBe(0)
    return ran.output
  }
  const toLines = (output: string) => output.split('\n').filter((line) => line !== '')
  const listCopies = async () => toLines(await run(`[ ! -d ${COPIES} ] || ls -A ${COPIES}`))
  const readCopy = async (version: string) => (await run(`cat ${COPIES}/${version}/state.sqlite-wal`)).trim()

  beforeAll(async () => {
    debian = await Debian.boot([])
  })
  afterAll(() => debian?.stop())
  beforeEach(async () => {
    await run(`! mountpoint -q /var/backups || umount /var/backups
      rm -rf /usr/local/bin/* /srv/* ${DROP_INS} ${COPIES}
      dpkg --purge proxmox-watchdog
      useradd --system --user-group proxmox-watchdog
      mkdir -p /etc/proxmox-watchdog /var/backups ${DROP_INS}
      write_state ${STATE} first
      deb 1`)
  })

  test('a first installation makes no copy', async () => {
    expect(await listCopies()).toEqual([])
  })

  test('an upgrade copies the databases and their logs under the old version, for root only', async () => {
    const output = await run(`cd ${STATE}; mkdir breadcrumbs
      touch accounts.sqlite{,-journal,-wal} state.sqlite-shm lock.sqlite breadcrumbs/1.json
      deb 2; cmp state.sqlite ${COPIES}/1/state.sqlite`)
    expect(output).toContain(`The state in ${STATE} was copied to ${COPIES}/1.`)
    expect(toLines(await run(`cd ${COPIES}; stat -c '%n %a %U' . 1 1/*`))).toEqual([
      '. 700 root',
      '1 700 root',
      '1/accounts.sqlite 600 root',
      '1/accounts.sqlite-journal 600 root',
      '1/accounts.sqlite-wal 600 root',
      '1/state.sqlite 600 root',
      '1/state.sqlite-wal 600 root',
    ])
    expect(await readCopy('1')).toBe('first')
  })

  test('an upgrade without a state makes no copy and gives no warning', async () => {
    expect(await run(`rm -r ${STATE}; deb 2`)).not.toContain(WARNING)
    expect(await listCopies()).toEqual([])
  })

  test('upgrades keep the last two copies, and other files beside them', async () => {
    await run(`deb 9; touch ${COPIES}/mine; deb 10 11`)
    expect(await listCopies()).toEqual(['10', '9', 'mine'])
  })

  test.for([
    ['a reinstallation', 'deb 3'],
    ['a downgrade', 'deb 2 1'],
    ['a removal and a downgrade', 'dpkg --remove proxmox-watchdog; deb 2'],
  ] as const)('%s neither evicts nor overwrites a copy', async ([, commands]) => {
    await run(`deb 2 3; write_state ${STATE} later; ${commands}`)
    expect(await listCopies()).toEqual(['1', '2'])
    expect([await readCopy('1'), await readCopy('2')]).toEqual(['first', 'first'])
  })

  test('repeated builds by install.sh do not evict the copy of the previous release', async () => {
    await run('deb 2+local1 2+local2 2+local3 2+local4')
    expect(await listCopies()).toEqual(['1', '2+local3'])
  })

  test('an upgrade after going back replaces the copy of that version, and evicts no other', async () => {
    await run(`deb 2 3 2; write_state ${STATE} later; deb 3`)
    expect(await listCopies()).toEqual(['1', '2'])
    expect(await readCopy('2')).toBe('later')
  })

  test('an upgrade after a downgrade without a restore keeps the copy that the old version can read', async () => {
    expect(await run(`deb 2; write_state ${STATE} migrated 5; deb 1 2`)).toContain('the earlier copy')
    expect(await listCopies()).toEqual(['1'])
    expect(await readCopy('1')).toBe('first')
  })

  test('a newer package that is installed after a removal copies the state', async () => {
    await run(`write_state /srv/state configured; echo STATE_DIRECTORY=/srv/state > ${ENVIRONMENT}
      dpkg --remove proxmox-watchdog; deb 2`)
    expect(await readCopy('1')).toBe('configured')
  })

  test('a purge deletes the copies, and leaves a configured state directory', async () => {
    await run(`write_state /srv/state configured; echo 'stateDirectory: /srv/state' > ${CONFIGURATION}
      deb 2; test -d ${COPIES}/1
      dpkg --purge proxmox-watchdog; test ! -e ${COPIES}; test -f /srv/state/state.sqlite`)
  })

  const inFile = (text: string) => writeFile(CONFIGURATION, text)
  test.for([
    ['a plain value with a comment', inFile('# stateDirectory: /old\nstateDirectory: /srv/my state  # on the SSD')],
    ['a quoted value', inFile(`stateDirectory: '/srv/my state' # "here"`)],
    ['a relative path', inFile('stateDirectory: ../../srv/my state')],
    ['a file in JSON', inFile('{"mode":"act","stateDirectory":"/srv/my state","hosts":[]}')],
    ['a file from Windows', inFile('\uFEFFstateDirectory: /srv/my state\r')],
    ['an invalid file', inFile('hosts: [{\nstateDirectory: /srv/my state\nmode: 7')],
    [
      'the file, which overrides the variable',
      `echo STATE_DIRECTORY=${STATE} > ${ENVIRONMENT}\n${inFile('stateDirectory: /srv/my state')}`,
    ],
    ['the environment file', writeFile(ENVIRONMENT, `A=it's\nSTATE_DIRECTORY="/srv/my state:/other"`)],
    [
      'a further environment file',
      `echo 'STATE_DIRECTORY=/srv/my state' > /srv/env\n${writeDropIn('EnvironmentFile=-/srv/env')}`,
    ],
    ['a variable in a drop-in', writeDropIn('Environment=A=1 "STATE_DIRECTORY=/srv/my state"')],
    ['StateDirectory=', `ln -sfn '/srv/my state' /var/lib/own\n${writeDropIn('StateDirectory=\nStateDirectory=own')}`],
    [
      'an option',
      writeDropIn('ExecStart=\nExecStart=/usr/bin/proxmox-watchdog run \\\n  --state-directory "/srv/my state"'),
    ],
    [
      'another configuration file',
      `echo 'stateDirectory: my state' > /srv/own.yaml
      ${writeDropIn('ExecStart=\nExecStart=/usr/bin/proxmox-watchdog run --config=/srv/own.yaml')}`,
    ],
  ] as const)('an upgrade copies the state directory that is set by %s', async ([, configure]) => {
    await run(`write_state '/srv/my state' configured\n${configure}\ndeb 2`)
    expect(await readCopy('1')).toBe('configured')
  })

  const holdLock = `mkfifo /srv/locked
    /opt/proxmox-watchdog/bin/node -e "require('/opt/proxmox-watchdog/src/store/lock.ts').acquireLock('${STATE}')
      fs.writeFileSync('/srv/locked', ''); setInterval(() => {}, 1000)" &
    trap "kill $!" EXIT; cat /srv/locked`
  test.for([
    ['the daemon still runs', holdLock, 'The watchdog is still running.'],
    [
      'too little room would be left',
      `cp -a ${COPIES} /srv; mount -t tmpfs -o size=270M tmpfs /var/backups; cp -a /srv/proxmox-watchdog /var/backups
      truncate -s 10M ${STATE}/state.sqlite`,
      'needs 276 MiB',
    ],
    ['a write fails halfway', `replace dd 'echo half; exit 1'`, `Could not copy ${STATE}/state.sqlite`],
    [
      'the disk hangs',
      `replace sync 'sleep 600'; replace timeout 'shift 3; exec /usr/bin/timeout 1 "$@"'`,
      'took longer than 30 seconds',
    ],
    [
      'the state changes meanwhile',
      `replace dd '/usr/bin/dd "$@"; echo more >> ${STATE}/state.sqlite-wal'`,
      'Another program changed the state',
    ],
    ['the directory cannot be read from the file', inFile('stateDirectory: >-\n  /srv/state'), 'on the same line'],
    ['a database is a link', `ln -s /etc/passwd ${STATE}/accounts.sqlite`, `Could not copy ${STATE}/accounts.sqlite`],
    [
      'the service may not read a database',
      `install -m 600 /dev/null ${STATE}/accounts.sqlite`,
      `Could not copy ${STATE}/accounts.sqlite`,
    ],
  ] as const)('if %s, the upgrade warns, succeeds and keeps the earlier copies', async ([, prepare, explanation]) => {
    await run('deb 2 3')
    const output = await run(`${prepare}\ndeb 4`)
    expect(output).toContain(explanation)
    expect(output).toContain(WARNING)
    expect(await listCopies()).toEqual(['1', '2'])
  })

  test('an upgrade removes the remains of a copy that a crash interrupted', async () => {
    await run(`mkdir -p ${COPIES}/.unfinished; touch ${COPIES}/.unfinished/accounts.sqlite; deb 2`)
    expect(await listCopies()).toEqual(['1'])
    expect(toLines(await run(`ls ${COPIES}/1`))).toEqual(['state.sqlite', 'state.sqlite-wal'])
  })
})

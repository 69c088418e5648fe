import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { missingPeers, peer } from '../peers/find-peer.ts'
import {
  arch,
  build,
  changes,
  converse,
  file,
  folder,
  guest,
  have,
  install,
  node,
  ours,
  read,
  script,
  why,
} from './lxc/fake-node.ts'

describe.skipIf(why !== '')(`the installer for Proxmox nodes${why}`, () => {
  test('with --yes the installer creates a container, installs the package and prints the next steps, and a second run upgrades it', () => {
    const made = install(['--yes', '--package', file, '--address', '192.168.1.50/24', '--vlan', '20'])
    expect(made).toMatchObject({ status: 0, err: '' })
    expect(made.out).toMatch(/cannot power-cycle the node that hosts it.* at 192\.168\.1\.50\..* pct exec 100 /)
    expect(guest('100')?.split('\n').sort().join('\n').trim()).toMatchInlineSnapshot(`
      "arch: amd64
      features: nesting=1
      hostname: proxmox-watchdog
      memory: 512
      net0: name=eth0,bridge=vmbr0,ip=192.168.1.50/24,gw=192.168.1.1,tag=20
      node: pve1
      onboot: 1
      rootfs: local-lvm:4
      startup: order=1
      status: running
      tags: proxmox-watchdog
      timezone: host
      type: lxc
      unprivileged: 1"
    `)
    expect(readFileSync(join(node, 'root-100/installed'), 'utf8')).toBe('0.2.0\n')
    expect(existsSync(join(node, 'root-100/fping'))).toBe(true)
    expect(existsSync(join(node, 'root-100/sudo'))).toBe(true)
    expect(read('root-100/started-with')).toBe('RUNS_IN=100\n')
    expect(statSync(join(node, 'root-100/etc/environment')).mode & 0o777).toBe(0o600)

    have({ log: [] })
    const newer = build({ version: '0.3.0' })
    expect(install(['--yes', '--package', newer])).toMatchObject({
      status: 0,
      out: expect.stringContaining('keep its'),
    })
    expect(readFileSync(join(node, 'root-100/installed'), 'utf8')).toBe('0.3.0\n')
    expect(readdirSync(join(node, 'guests'))).toEqual(['100'])
    expect(changes().filter((line) => !/^pct (?:push|exec) 100 /.test(line))).toEqual([])
  })

  test.each([
    ['adds the ID beside the secrets', "KASA_PASSWORD='a/b'", '', "KASA_PASSWORD='a/b'\nRUNS_IN=105\n"],
    ['corrects the ID of a restored container', 'RUNS_IN=100\nA=b\n', 'runsIn: 100 # a/b\n', 'A=b\nRUNS_IN=105\n'],
    ['keeps an ID that names its cluster', "RUNS_IN='home/105'\n", '', "RUNS_IN='home/105'\n"],
    ['does not override runsIn: none', '', 'runsIn: none\n', ''],
  ])('an upgrade %s', (_, environment, configuration, expected) => {
    writeFileSync(join(node, 'guests/105'), `node: pve1\n${ours}status: running\n`)
    mkdirSync(join(node, 'root-105/etc'), { recursive: true })
    writeFileSync(join(node, 'root-105/etc/environment'), environment)
    writeFileSync(join(node, 'root-105/etc/config.yaml'), configuration)
    expect(install(['--yes', '--package', file]).status).toBe(0)
    expect(read('root-105/started-with')).toBe(expected)
  })

  test('the installer keeps the service from waiting for systemd-networkd, which Proxmox does not configure', () => {
    expect(install(['--yes', '--package', file])).toMatchObject({ status: 0, err: '' })
    expect(read('root-100/masked')).toBe('systemd-networkd-wait-online.service\n')
  })

  test('the installer prompts on a terminal, explains an invalid answer and asks again', async () => {
    writeFileSync(join(node, 'guests/100'), 'node: pve2\ntype: qemu\nhostname: web\nstatus: running\n')
    have({ templates: [`local:vztmpl/debian-12-standard_12.7-1_${arch}.tar.zst`] })
    const answers = [
      'pve7',
      '',
      '',
      'what',
      'c',
      '100',
      '',
      'my watchdog',
      'watchdog',
      'local',
      '',
      'vmbr9',
      'vmbr1',
      '192.168.1.50',
      '192.168.1.9/24',
      '192.168.1.50/24',
      '192.168.2.1',
      '192.168.1.1',
      'y',
    ]
    const { status, out, left } = await converse(
      [],
      answers.map((answer) => `${answer}\n`),
    )
    expect(out).toMatchInlineSnapshot(`
      "A watchdog in a container cannot power-cycle the node that hosts it, and it goes
      down with that node. A machine outside the cluster is best. Otherwise, choose
      the node that you need least.
      Node to host it (pve1, pve2) [pve1]: pve7
      Unknown node pve7. Choose one of: pve1, pve2.
      Node to host it (pve1, pve2) [pve1]:
      IPv4 address, preferably a static one such as 192.168.1.50/24, or dhcp [dhcp]:
      Container 101 (proxmox-watchdog) on pve1: 4 GiB on local-lvm, 512 MiB, dhcp on
      vmbr0, proxmox-watchdog 0.2.0. It will get an API token for watchdog@pve.
      Continue or change? (y continues, c changes, n cancels) [y]: what
      Answer y, c or n.
      Continue or change? (y continues, c changes, n cancels) [y]: c
      Container ID [101]: 100
      The ID 100 is taken by another guest.
      Container ID [101]:
      Host name [proxmox-watchdog]: my watchdog
      my watchdog is not a valid host name. Use only letters, digits and hyphens.
      Host name [proxmox-watchdog]: watchdog
      Storage, preferably local to the node (local-lvm, ceph) [local-lvm]: local
      local cannot store containers on pve1. Choose one of: local-lvm, ceph.
      Storage, preferably local to the node (local-lvm, ceph) [local-lvm]:
      Bridge (vmbr0, vmbr1) [vmbr0]: vmbr9
      pve1 has no bridge vmbr9. Choose one of: vmbr0, vmbr1.
      Bridge (vmbr0, vmbr1) [vmbr0]: vmbr1
      IPv4 address, preferably a static one such as 192.168.1.50/24, or dhcp [dhcp]: 192.168.1.50
      192.168.1.50 needs a prefix length from 8 to 30, such as 192.168.1.50/24.
      IPv4 address, preferably a static one such as 192.168.1.50/24, or dhcp [dhcp]: 192.168.1.9/24
      192.168.1.9 is already in use by another machine.
      IPv4 address, preferably a static one such as 192.168.1.50/24, or dhcp [dhcp]: 192.168.1.50/24
      Gateway [192.168.1.1]: 192.168.2.1
      The gateway 192.168.2.1 must be a different address in the subnet of
      192.168.1.50/24.
      Gateway [192.168.1.1]: 192.168.1.1
      Container 101 (watchdog) on pve1: 4 GiB on local-lvm, 512 MiB, 192.168.1.50/24
      on vmbr1, proxmox-watchdog 0.2.0. It will get an API token for watchdog@pve.
      Continue or change? (y continues, c changes, n cancels) [y]: y

      Container 101 (watchdog) is running at 192.168.1.50.
      Granting the privileges that the chosen features need.
      The installation is complete. The watchdog's commands work inside its
      container. To enter it, run:
        pct enter 101
      "
    `)
    expect({ status, left }).toEqual({ status: 0, left: [] })
    expect(guest('101')).toMatch(/^net0: name=eth0,bridge=vmbr1,ip=192\.168\.1\.50\/24,gw=192\.168\.1\.1$/m)
    expect(changes().filter((line) => line.startsWith('pveam'))).toEqual([])
  })

  test.each([
    ['a directory that is marked as shared', 'cluster-share dir rootdir active shared'],
    ['a volume group on a SAN', 'iscsi-lvm lvm rootdir active shared'],
    ['an inactive storage', 'archive dir rootdir inactive'],
  ])('the installer prefers a local storage to %s', (_, other) => {
    have({ storages: [other, 'local dir vztmpl active', 'local-data dir rootdir active'] })
    expect(install(['--yes', '--dry-run', '--package', file]).out).toContain('--rootfs local-data:4')
  })

  test('without a local storage, the installer uses a shared one only if it is named', () => {
    have({ storages: ['cluster-share dir rootdir active shared', 'local dir vztmpl active'] })
    expect(install(['--yes', '--package', file])).toMatchObject({
      status: 1,
      err: expect.stringMatching(/pve1 has no local storage for containers.*--storage.*: cluster-share\./),
    })
    expect(changes()).toEqual([])
    const named = install(['--yes', '--dry-run', '--package', file, '--storage', 'cluster-share'])
    expect(named.out).toMatch(/cluster-share is shared, so the watchdog will hang .* --rootfs cluster-share:4/)
  })

  test('in a copy of the repository, the installer builds the package in the container, with more memory for that time', () => {
    expect(install(['--yes'])).toMatchObject({ status: 0, err: '' })
    expect(read('root-100/installed')).toMatch(/^\d+\.\d+\.\d+\+local\d{12}\n$/)
    expect(guest('100')).toMatch(/^memory: 512$/m)
    expect(readdirSync(join(node, 'root-100/proxmox-watchdog-source'))).not.toContain('node_modules')

    have({ faults: ['build'] })
    expect(install(['--yes']).err).toMatch(/network request failed.*Container 100 still exists/)
    expect(guest('100')).toMatch(/^memory: 512$/m)
  })

  test('in a terminal, where `pct exec` hangs up on commands that have worked, the installer builds and installs', async () => {
    const { status, out } = await converse(['--yes'], [], { from: script })
    expect([status, out]).toEqual([0, expect.not.stringMatching(/is missing|exit code/)])
  })

  test.each([
    ['8.4.0', 12],
    ['9.0.3', 12],
    ['9.2.11', 13],
  ])('on Proxmox VE %s the installer uses Debian %i, although the node has a template of 13', (RELEASE, debian) => {
    have({ templates: [`local:vztmpl/debian-13-standard_13.1-2_${arch}.tar.zst`] })
    expect(install(['--yes', '--package', file], { RELEASE }).status).toBe(0)
    expect(read('log')).toContain(`pct create 100 local:vztmpl/debian-${debian}-`)
  })

  test('the installer hands a new token to setup, and then grants what the chosen features need', async () => {
    have({ faults: ['acme'] })
    const { status, out } = await converse([], Array(7).fill('\n'))
    expect(status, out).toBe(0)
    expect(read('root-100/configured')).toBe(
      'proxmox-watchdog setup --address 192.168.1.11 --token-file /etc/proxmox-watchdog/new-token --fingerprint 2B:FF --grant-later\n',
    )
    expect(read('access')).toContain('role ProxmoxWatchdogNodes Sys.Syslog\n')
    expect(read('access')).toContain('acl /nodes ProxmoxWatchdogNodes watchdog@pve!watchdog 1\n')
    expect(read('root-100/restarted-with')).toBe(read('access'))
    expect(existsSync(join(node, 'root-100/new-token'))).toBe(false)
    expect(out + read('log')).not.toContain('5ec2e7')
    expect(read('root-100/scanned-with')).toBe(read('access'))
  })

  test.each([
    ['reaches only setup', 'ctrl-c-in-scan'],
    ['reaches the installer too', 'slow-scan'],
  ])('a Ctrl-C in the last questions that %s leaves a whole installation', async (_, fault) => {
    have({ faults: [fault] })
    const { status, out } = await converse([], ['\n', '\n', '\n', '\x03'])
    expect(out).toMatch(/pct exec 100 -- proxmox-watchdog setup act\nThe installation is complete/)
    expect(status).toBe(0)
    expect(guest('100')).toMatch(/^status: running$/m)
    expect(read('root-100/restarted-with')).toBe(read('access'))
    expect(existsSync(join(node, 'root-100/new-token'))).toBe(false)
  })

  // test/setup/first-evening.test.ts counts the other eleven answers of the first evening.
  test('on a single node with DHCP, the installer takes three answers, that about the node package included', async () => {
    have({ nodes: ['pve1'] })
    const { status, out, left } = await converse([], ['\n', 'n\n', '\n'], { from: script })
    expect(out).not.toContain('need least')
    expect(out).toMatch(
      /goes down with that\s+node.*IPv4 address.*Install it on pve1.*Continue or change.*installation is complete/s,
    )
    expect({ status, left }).toEqual({ status: 0, left: [] })
  })

  test('an owner who changes a static address to DHCP gets no gateway, and one who cancels gets nothing', async () => {
    const answer = (...lines) =>
      converse(
        ['--node', 'pve1', '--address', '192.168.1.50/24'],
        lines.map((line) => `${line}\n`),
      )
    expect(await answer('', 'n')).toMatchObject({ status: 1, left: [] })
    expect(changes()).toEqual([])
    expect(await answer('', 'c', '', '', '', '', 'dhcp', '')).toMatchObject({ status: 0, left: [] })
    expect(guest('100')).toMatch(/^net0: name=eth0,bridge=vmbr0,ip=dhcp$/m)
  })

  test.each([
    ['{"require-expiry":0}', undefined],
    ['{"max-lifetime":"86400","require-expiry":1}', 82_800],
    ['{"max-lifetime":3600}', 1_800],
    ['{"require-expiry":1}', 315_360_000],
  ])('under the token policy %s, the installer creates a token whose lifetime is %s', (policy, lifetimeS) => {
    have({ 'token-policy': [policy] })
    const startS = Math.floor(Date.now() / 1000)
    const { status, err } = install(['--yes', '--package', file])
    expect(status, err).toBe(0)
    const expireS = Number(/--expire (\d+)/.exec(read('log'))?.[1] ?? 0)
    expect(expireS).toBeGreaterThanOrEqual(lifetimeS === undefined ? 0 : startS + lifetimeS)
    expect(expireS).toBeLessThanOrEqual(lifetimeS === undefined ? 0 : Date.now() / 1000 + lifetimeS)
  })

  test('the installer neither replaces a token nor takes a privilege from a role', () => {
    const before = ['user watchdog@pve', 'token watchdog@pve!watchdog', 'role ProxmoxWatchdogView Pool.Audit']
    have({ access: before })
    expect(install(['--yes', '--package', file]).status).toBe(0)
    expect(read('access').split('\n')).toEqual(expect.arrayContaining([...before, 'token watchdog@pve!watchdog-2']))
    expect(read('root-100/new-token')).toContain('watchdog@pve!watchdog-2')
  })

  test.each([
    ['setup is interrupted', 'declined', /pct exec 100 -- proxmox-watchdog setup --address .*\n.*--token-file/],
    ['the token cannot be created', 'access', /no quorum!\n.*The API token was not created/],
  ])('if %s, the installer keeps the container and says how to continue', async (_, fault, says) => {
    have({ faults: [fault] })
    const { status, out } = await converse([], Array(7).fill('\n'))
    expect(out).toMatch(says)
    expect(status).toBe(1)
    expect(guest('100')).toMatch(/^status: running$/m)
  })

  test('on Ctrl-C the installer removes the container that it created, and no other', async () => {
    have({ faults: ['hangs'], templates: [`local:vztmpl/debian-12-standard_12.7-1_${arch}.tar.zst`] })
    writeFileSync(join(node, 'guests/100'), 'node: pve1\ntype: lxc\nhostname: web\nstatus: running\n')
    const { status, out } = await converse(['--yes'], ['\x03'], { until: /waiting for a mirror/ })
    expect(out).toContain('Removing the unfinished container 101.')
    expect(status).toBe(130)
    expect(readdirSync(join(node, 'guests'))).toEqual(['100'])
  })

  test.each([
    [
      'no DHCP server answers',
      ['dhcp'],
      /no IPv4 address after 30 s\. Check that there is a DHCP server on vmbr0.* Removing the unfinished container/,
    ],
    [
      'the package cannot be installed, nor the container removed',
      ['apt', 'destroy'],
      /returned an error.*not installed \(see the error above\).*protection mode.*could not be removed\. Check: pct config 100/,
    ],
    ['the template cannot be downloaded', ['download'], /wget.*debian-13-standard_13\.6-1_.* was not downloaded/],
    [
      'there is no quorum',
      ['no-quorum'],
      /no quorum\? .*Proxmox could not create container 100 \(see the error above\)/,
    ],
  ])('if %s, the installer reports that and leaves nothing behind', (_, faults, says) => {
    have({ faults })
    expect(install(['--yes', '--package', file])).toMatchObject({ status: 1, err: expect.stringMatching(says) })
    expect(readdirSync(join(node, 'guests'))).toEqual(faults.includes('destroy') ? ['100'] : [])
  })

  test('without a mirror the installer still succeeds, using a template that this Proxmox can start', () => {
    const templates = ['12.7-1', '13.1-2'].map((version) => `debian-${version.slice(0, 2)}-standard_${version}_${arch}`)
    have({ faults: ['mirror'], templates: templates.map((template) => `local:vztmpl/${template}.tar.zst`) })
    const { status, out } = install(['--yes', '--package', file], { RELEASE: '7.4-20' })
    expect(out).toMatch(/fping is missing\..* Container 100 \(proxmox-watchdog\) is running/)
    expect(status).toBe(0)
  })

  test.each([
    ['an ordinary user', ['--yes'], /Only root can create containers/, { WHO: '1000' }],
    ['no terminal and no --yes', [], /Cannot prompt without a terminal/],
    ['another machine', ['--yes'], /not a Proxmox VE node/, { PATH: '/usr/bin:/bin' }],
    ['an unknown option', ['--ip', 'dhcp'], /Unknown option --ip\. See install\.sh --help/],
    ['an option without its value', ['--storage', '--yes'], /--storage needs a value/],
    ['a node elsewhere', ['--yes', '--node', 'pve2', '--package', file], /This is pve1, .* to pve2 and run it there/],
    ['too little memory', ['--yes', '--memory', '64', '--package', file], /64 MiB is too little memory/],
    ['a wrong value', ['--yes', '--address', '10.1.1.0/24', '--package', file], /is a network or broadcast address/],
    [
      'a cluster that does not answer',
      ['--yes'],
      /Connection refused.*Check: systemctl status pve-cluster/,
      {},
      ['cluster'],
    ],
  ])('the installer refuses %s before changing anything', (_, args, says, env = {}, faults = []) => {
    have({ faults })
    expect(install(args, env)).toMatchObject({ status: 1, err: expect.stringMatching(says) })
    expect(changes()).toEqual([])
  })

  test('the installer uses a local package if it is intact and fits the machine, and creates a second container only on request', () => {
    const beside = mkdtempSync(join(folder, 'beside-'))
    const copy = join(beside, 'install.sh')
    cpSync(script, copy)
    expect(install(['--yes'], {}, copy).err).toMatch(/no proxmox-watchdog_\*_.*\.deb next to this script.*--package/)
    cpSync(file, join(beside, basename(file)))
    const sum = createHash('sha256').update(readFileSync(file)).digest('hex')
    writeFileSync(join(beside, 'SHA256SUMS'), `${sum}  ${basename(file)}\n`)
    writeFileSync(join(node, 'guests/105'), `node: pve2\n${ours}status: running\n`)
    expect(install(['--yes'], {}, copy).err).toMatch(
      /Container 105 on pve2 already has .*\. Run this on pve2 to upgrade it/,
    )
    const dry = install(['--yes', '--dry-run', '--id', '200'], {}, copy)
    expect(dry.out).toMatch(/\+ pveam download .*\+ pct create 200 .*\+ pct exec 200 .* apt-get install/)
    expect(dry.status).toBe(0)
    expect(changes()).toEqual([])

    writeFileSync(join(beside, 'SHA256SUMS'), `${sum.replace(/^./, 'x')}  ${basename(file)}\n`)
    expect(install(['--yes'], {}, copy).err).toMatch(/does not match its checksum in .*SHA256SUMS/)
    const foreign = build({ made: arch === 'arm64' ? 'amd64' : 'arm64' })
    expect(install(['--yes', '--package', foreign]).err).toMatch(/\.deb is for .*, but this node is /)
    expect(install(['--yes', '--package', build({ name: 'hello' })]).err).toMatch(/is not a proxmox-watchdog package/)
  })

  test('the installer upgrades only a running container, and asks which one if there are several', () => {
    for (const id of ['105', '106']) writeFileSync(join(node, 'guests', id), `node: pve1\n${ours}status: stopped\n`)
    const again = (...args) => install(['--yes', '--package', file, ...args]).err
    expect(again()).toMatch(/installed in containers 105, 106\. Use --id to choose which one/)
    expect(again('--id', '106')).toMatch(/is not running\. Start it to upgrade it: pct start 106/)
    expect(changes()).toEqual([])
  })
})

const unchecked = missingPeers('shellcheck')
test.skipIf(unchecked)(`shellcheck finds nothing in the installer${unchecked ? `: ${unchecked}` : ''}`, () => {
  expect(
    spawnSync(peer('shellcheck').path, [script, join(script, '../build.sh'), join(script, '../build-node.sh')], {
      encoding: 'utf8',
    }),
  ).toMatchObject({ stdout: '', status: 0 })
})

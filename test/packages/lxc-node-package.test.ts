import { cpSync, mkdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { renderSettingsFile } from '../../src/app/node-package/settings-file.ts'
import { packageChecksums } from '../../src/clients/ssh/node-package/deb.ts'
import { showsPackagePurge } from '../../src/core/cluster/node-reports.ts'
import { node as fakeNode } from './lxc/fake-node.ts'
import { NAME, noHost, PveHost } from './node/pve-host.ts'

const CHECKOUT = '/opt/proxmox-watchdog'

/** test/setup/node-package.test.ts checks that `setup --repairs-on` writes this section. */
const RECORDED = `hosts: [{ name: pve1, address: 192.168.1.11 }]
mode: dry-run
nodes: { hosts: [pve1], actInDryRun: [pve1], networkCards: { reset: true }, retryServices: true, rebootOnPanic: true }`

describe.skipIf(noHost)('the installer in a clone, on a node with real dpkg and systemd', () => {
  const node = new PveHost()
  const listEnabledTimers = () =>
    node.must(
      `systemctl list-unit-files --state=enabled --no-legend '${NAME}-*.timer' | cut -d ' ' -f 1 | xargs || true`,
    )
  const install = () =>
    node.must(`export NODE=/run/fake PATH=${CHECKOUT}/test/packages/lxc/node:$PATH
      printf '\\n%.0s' 1 2 3 4 5 6 7 8 | script -qec 'bash ${CHECKOUT}/deploy/lxc/install.sh' /dev/null`)
  const readRepairs = () => node.must(`grep -E "='(yes|dry-run)'" /etc/default/${NAME}; cat /proc/sys/kernel/panic`)

  test('the installer builds the node package on the node, turns its repairs on at once, and has them recorded', async () => {
    mkdirSync(node.host.debian.path('/run/fake'))
    cpSync(fakeNode, node.host.debian.path('/run/fake'), { recursive: true })
    // The kernel's settings belong to the machine that runs the tests.
    await node.must('echo 0 >/run/panic; mount --bind /run/panic /proc/sys/kernel/panic')
    const output = await install()

    expect(output).toMatch(/ok +panic-reboot +a kernel panic reboots the node after 30 s.*installation is complete/s)
    expect(await readRepairs()).toBe(
      "NETWORK_RESCUE='yes'\nCARD_RESET='yes'\nSERVICE_RETRY='yes'\nPANIC_REBOOT='yes'\n30",
    )
    expect(await listEnabledTimers()).toBe(
      ['cards', 'refresh', 'rescue', 'services'].map((unit) => `${NAME}-${unit}.timer`).join(' '),
    )
    expect(await node.must('cat /run/fake/root-100/configured')).toContain(' --repairs-on pve1 ')
    expect(await node.must('cat /run/fake/log')).not.toMatch(/^pct (?:pull|mount)/m)
  })

  test('the package that the node has built has the files of the one that `nodes install` sends', async () => {
    const sums = await node.must(`dpkg-query -L ${NAME} | xargs md5sum 2>/dev/null || true`)
    expect(new Map(sums.split('\n').map((line) => [line.slice(34), line.slice(0, 32)]))).toEqual(packageChecksums())
  })

  test('the settings that `nodes configure` would write in dry-run keep the repairs', async () => {
    const before = await readRepairs()
    const { configuration } = loadConfiguration({ file: 'config.yaml', text: RECORDED, env: {} })
    node.write(`/etc/default/${NAME}`, renderSettingsFile(configuration, configuration.nodes, 'pve1', '192.168.1.77'))
    await node.must(`${NAME} apply`)
    expect(await readRepairs()).toBe(before)
  })

  test('an upgrade of the watchdog also upgrades the node package, and keeps the owner’s settings', async () => {
    await node.must(`sh ${CHECKOUT}/deploy/lxc/build-node.sh 0.5.0 /run/old.deb && dpkg --install /run/old.deb
      sed -i "s/^CARD_RESET=.*/CARD_RESET='no'/" /etc/default/${NAME}`)
    const before = await readRepairs()
    await install()
    expect(await node.must(`dpkg-query --show ${NAME} | cut -f 2`)).toBe(
      await node.must('cat /run/fake/root-100/installed'),
    )
    expect(await readRepairs()).toBe(before)
  })

  test('removing the package undoes the repairs', async () => {
    const isPurged = async () => showsPackagePurge((await node.must('journalctl --sync; journalctl')).split('\n'))
    expect(await isPurged()).toBe(false)
    await node.must(`apt-get purge -qy ${NAME}`)
    expect(await isPurged()).toBe(true)
    expect(
      await node.must(
        `cat /proc/sys/kernel/panic; find /etc /usr/lib /var/lib/${NAME} -name '*${NAME}*' 2>/dev/null || true`,
      ),
    ).toBe('0')
    expect(await listEnabledTimers()).toBe('')
  })
})

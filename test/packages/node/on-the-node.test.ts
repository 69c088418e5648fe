import { spawnSync } from 'node:child_process'
import { release } from 'node:os'
import { describe, expect, test } from 'vitest'
import { classifyReboot } from '../../../src/core/reboots/classify.ts'
import { peer } from '../../peers/find-peer.ts'
import { GAUGES, NAME, noHost, PveHost } from './pve-host.ts'

describe.skipIf(noHost)('the package, installed by hand', () => {
  const node = new PveHost()

  test('qmeventd is not restarted during a backup, but after it', async () => {
    await node.must(
      'systemd-run -q -u backup flock /run/vzdump.lock sleep 9999; while flock -n /run/vzdump.lock true; do sleep 0.1; done',
    )
    await node.install()
    expect(await node.status()).toContain('waits for any running backup')
    await node.must(`systemctl stop backup; ${NAME} refresh`)
    expect(await node.status()).toContain('qmeventd logs watchdog events;')
  })

  test('each reset by a watchdog counts once; a pause, a reboot, a migration and a restore do not', async () => {
    const counts = async (...events: string[]) => {
      await node.must(`printf '%s\\n' '${events.join("' '")}' "1 END$$" >/run/qmp
        until journalctl -q -t qmeventd | grep -q "END$$"; do sleep 0.1; done`)
      return (await node.gauges()).match(/(?:expiries|resets)_total\{.*/g)
    }
    await counts('100 WATCHDOG', '102 RESET', '100 RESET', '100 RESET', '101 WATCHDOG', '101 STOP', '100 WATCHDOG')
    expect(await counts('100 RESET', '101 RESET', '103 MIGRATION', '103 STOP', '104 RESUME')).toEqual([
      'expiries_total{vmid="100"} 2',
      'expiries_total{vmid="101"} 1',
      'resets_total{vmid="100"} 2',
      'resets_total{vmid="101"} 0',
    ])
  })

  const newer = `999.0-${release().split('-').at(-1)}`
  const needrestart = (kernel: string, state: number) =>
    `printf '#!/bin/sh\\necho NEEDRESTART-KEXP: ${kernel}\\necho NEEDRESTART-KSTA: ${state}\\n' | install /dev/fd/0 /usr/sbin/needrestart`

  test.each([
    ['a newer kernel', `touch /boot/vmlinuz-${newer}`, ['kernel']],
    ['the flag file', 'touch /run/reboot-required', ['flag-file']],
    ['a new build of the running kernel', needrestart(release(), 2), ['needrestart']],
    [
      'a pin of the running kernel',
      `touch /boot/vmlinuz-${newer}; ${needrestart(newer, 3)}; uname -r >/etc/kernel/proxmox-boot-pin`,
      [],
    ],
  ])('node_reboot_required has the right value with %s', async (_, commands, reasons) => {
    await node.must(
      `rm -f /boot/vmlinuz-* /run/reboot-required /usr/sbin/needrestart; touch /boot/vmlinuz-$(uname -r); ${commands}`,
    )
    const gauges = await node.gauges()
    expect(gauges.match(/(?<=reason=")[\w-]+(?="\} 1)/g) ?? []).toEqual(reasons)
    expect(gauges).toContain(`\nnode_reboot_required ${reasons.length}\n`)
  })

  test('promtool accepts the gauges', async ({ skip }) => {
    const promtool = peer('promtool')
    if ('missing' in promtool) return skip(promtool.missing)
    const input = `${await node.must(`cat ${GAUGES}`)}\n`
    expect(spawnSync(promtool.path, ['check', 'metrics'], { input, encoding: 'utf8' })).toMatchObject({
      stderr: '',
      status: 0,
    })
  })

  test('node_reboot_required does not collide with that of the apt collector', async () => {
    const head = '# HELP node_reboot_required Theirs.\n# TYPE node_reboot_required gauge\nnode_reboot_required'
    node.write(GAUGES.replace(NAME, 'apt'), `${head} 0\n`)
    expect(await node.gauges()).toContain(`${head}{source="${NAME}"} 0\n`)
  })

  test('names are pinned by MAC address, and a pin that prevents a rename is not removed', async () => {
    // A namespace has no real cards, so links get a `device` in a sysfs of their own.
    const withCards = (command: string) =>
      node.must(`unshare --mount sh -ec 'mount -t tmpfs cards /sys/class/net; cd /sys/class/net
        mkdir -p enp1s0/device enp2s0/device eth0/device nic0/device vmbr0; ${command}'`)
    node.write('/usr/sbin/update-initramfs', '#!/bin/sh\necho "$*" >>/run/initramfs-calls\n')
    node.write(
      '/usr/bin/udevadm',
      '#!/bin/sh\ncase $3 in */enp1s0) echo ID_NET_NAME_PATH=enp1s0 ;; *) echo ID_NET_NAME_PATH=enp2s0np0 ;; esac\n',
    )
    node.write('/etc/systemd/network/50-pve-nic0.link', '[Link]\nName=nic0\n')
    await node.must(
      'for card in enp1s0 enp2s0 eth0 nic0 vmbr0; do ip link add $card address 52:54:00:00:00:0$((++n)) type veth; done',
    )
    // enp2s0 looks like a member of a bond, which carries the address of the first member.
    node.write(
      '/usr/local/sbin/ip',
      '#!/bin/sh\n/sbin/ip "$@" | sed -E "s/(52:54:00:00:00):02 (brd [f:]+)/\\1:01 \\2 permaddr \\1:02/"\n',
    )
    await node.must('ip link property add dev enp2s0 altname ens2')
    node.configure({ PIN_INTERFACES: 'yes' })
    const output = await withCards(`${NAME} apply; ${NAME} status || true`)
    expect(output.match(/(?<=Pinned the name )\S+/g)).toEqual(['enp1s0', 'enp2s0'])
    expect(output).toMatch(/eth0 is not pinned: the kernel.*\n.*nic0 is pinned/)
    expect(await node.must('cat /etc/systemd/network/*enp2s0.link')).toContain(
      'PermanentMACAddress=52:54:00:00:00:02\nType=ether\n\n[Link]\nName=enp2s0\n',
    )
    node.configure({})
    expect(await withCards(`${NAME} apply`)).toMatch(/^Kept \S+enp2s0.link: without it/)
    expect(await node.must('ls /etc/systemd/network; cat /run/initramfs-calls')).toBe(
      `50-pve-nic0.link\n60-${NAME}-enp2s0.link\n-u -k all\n-u -k all`,
    )
  })

  test('network cards are watched only while the settings ask for it', async () => {
    const timerAfterApply = () =>
      node.must(`${NAME} apply >/dev/null; systemctl is-enabled ${NAME}-cards.timer || true`)
    node.configure({ CARD_RESET: 'yes' })
    expect(await timerAfterApply()).toBe('enabled')
    expect(await node.must(`${NAME} cards; journalctl --quiet --dmesg --output cat --since -30s >/dev/null`)).toBe('')
    node.configure({})
    expect(await timerAfterApply()).toBe('disabled')
    await node.must(`systemctl stop '${NAME}-*.timer'`)
  })

  test('after a crash the boot counts as unclean, and the panic in pstore makes `why` certain', async () => {
    await node.must(`mkdir -p /var/lib/systemd/pstore; cd /var/lib/systemd/pstore
      echo '<2>[ 9.1] softdog: Initiating system reboot' | tee dmesg-efi-0 >dmesg-efi-2; touch -d yesterday *
      echo '<0>[  812.44] Kernel panic - not syncing: Fatal exception' >dmesg-efi-1; touch -d '1 minute' dmesg-efi-1`)
    await node.host.powerOff()
    await node.host.powerOn()
    expect(await node.gauges()).toMatch(/unclean_boots_total 1\n[\s\S]*boot_unclean 1\n/)
    const currentBoot = { lines: (await node.journal()).split('\n'), endMissing: false }
    expect(classifyReboot({ node: 'pve1', currentBoot, external: {} })).toMatchObject({
      cause: 'panic',
      confidence: 'certain',
    })
  })
})

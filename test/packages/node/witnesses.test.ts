import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readNodeFile } from '../../../src/clients/ssh/node-files.ts'
import { classifyReboot } from '../../../src/core/reboots/classify.ts'
import { bootLinux, KERNEL_OPTIONS, makeInitramfs, missingQemu } from '../../peers/qemu.ts'

/** The address of the local loopback interface in QEMU's user network. */
const WATCHDOG = '10.0.2.2'
const RAMOOPS =
  'memmap=1M$0x8000000 ramoops.mem_address=0x8000000 ramoops.mem_size=0x100000 ramoops.record_size=0x20000'

/** Nothing outlasts the reset but pstore, so each boot starts with the marker that a disk would have kept. */
const init = (port: number) => `NAME=proxmox-watchdog-node STATE=/tmp RUN=/run
WITNESSES=yes NETCONSOLE_ADDRESS=${WATCHDOG} NETCONSOLE_PORT=${port}
. /witnesses.sh
mount -t pstore pstore /sys/fs/pstore
touch -d 2020-01-01 "$BOOT_MARKER"
note_boot
if [ -n "$(ls /sys/fs/pstore)" ]; then echo finished; sleep 9999; fi
for module in e1000 bridge veth 8021q configfs; do modprobe $module; done
mount -t configfs configfs /sys/kernel/config
set_up_netconsole; witnesses_status
ip link add vmbr0 type bridge; ip link set eth0 master vmbr0; ip link set eth0 up; ip link set vmbr0 up
ip address add 10.0.2.15/24 dev vmbr0
until set_up_netconsole; [ ! -e /run/netconsole-problem ]; do sleep 1; done
ip link add link vmbr0 name vmbr0.5 type vlan id 5
(uname() { echo 6.14.8-2-pve; }
set_up_netconsole; witnesses_status; [ -d "$NETCONSOLE" ] || echo the bridge is free
for device in eth0 vmbr0.5; do would_block_guests $device && echo "avoids $device"; done)
set_up_netconsole; set_up_netconsole
ip link add veth100i0 address fe:ff:00:00:00:01 type veth; ip link set veth100i0 master vmbr0 && ip link del veth100i0 && echo a guest came and went
witnesses_status
echo c >/proc/sysrq-trigger`

test('the panic of a real kernel arrives by netconsole over a bridge, and pstore has it after the reset', async (context) => {
  if (missingQemu !== undefined) context.skip(missingQemu)
  const folder = mkdtempSync(join(tmpdir(), 'watchdog-witnesses-'))
  const netconsole: string[] = []
  const socket = createSocket('udp4', (datagram) => netconsole.push(datagram.toString().trimEnd()))
  await once(socket.bind(0, '127.0.0.1'), 'listening')
  const initramfs = makeInitramfs(folder, {
    init: init(socket.address().port),
    modules: [
      'e1000',
      'bridge',
      'stp',
      'llc',
      'veth',
      '8021q',
      'garp',
      'mrp',
      'configfs',
      'netconsole',
      'ramoops',
      'reed_solomon',
    ],
    files: { '/witnesses.sh': readNodeFile('lib/records.sh') + readNodeFile('lib/witnesses.sh') },
  })
  const network = ['-netdev', 'user,id=lan,ipv6=off,ipv4=on', '-device', 'e1000,netdev=lan,romfile=']
  const machine = bootLinux(initramfs, [...network, '-append', `${KERNEL_OPTIONS} panic=1 ${RAMOOPS}`])
  context.onTestFinished(async () => {
    await machine.stop()
    socket.close()
    rmSync(folder, { recursive: true })
  })

  await expect.poll(machine.output, { interval: 500 }).toContain('finished')
  expect(machine.output()).toContain(`there is no route to ${WATCHDOG}`)
  expect(machine.output()).toMatch(
    /a guest came and went\s+ok +netconsole +sending to .*\s+ok +pstore +stores kernel panics in ramoops/,
  )
  // With the kernel of Proxmox VE 9, no container could start on that bridge.
  expect(machine.output()).toMatch(
    /off +netconsole +not available on vmbr0:.*\s+.*\s+the bridge is free\s+avoids vmbr0.5/,
  )
  expect(machine.output()).toContain('pstore: Kernel panic - not syncing: sysrq triggered crash')
  expect(netconsole.filter((line) => line.includes('netconsole is set up'))).toHaveLength(2)
  expect(classifyReboot({ node: 'pve1', external: { netconsole } })).toMatchObject({
    cause: 'panic',
    confidence: 'certain',
  })
})

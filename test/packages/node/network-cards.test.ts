import { execFile, spawnSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { describe, test } from 'vitest'
import { NODE_FILES_DIR } from '../../../src/clients/ssh/node-files.ts'
import { parseNodeReports } from '../../../src/core/cluster/node-reports.ts'
import { missingPeers, peerPath } from '../../peers/find-peer.ts'

const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
const missing =
  missingPeers('ip', 'bridge', 'ping') ??
  (spawnSync('unshare', [...NAMESPACES, 'true']).status === 0 ? undefined : 'no network namespace can be made')
if (missing !== undefined) console.warn(`skipped: hung network cards: ${missing}`)

/**
 * A node whose bridge has the port eno1, and a peer at the other end. The kernel's bridge, routes, ARP and ping are
 * real. The port is a veth with a made-up bus address, and it "hangs" while the peer has no address.
 */
const NODE = `set -u
mount -t sysfs sysfs /sys; mount -t tmpfs run /run; cd /run
NAME=proxmox-watchdog-node RUN=/run STATE=/run
for part in defaults records.sh witnesses.sh network-rescue.sh network-cards.sh; do . "$1/$part"; done
CARD_RESET=yes HANG_PAUSE=0 RESET_PATIENCE=60 COROSYNC_CONF=/run/corosync.conf
ip netns add lan
ip link set lo up
ip link add name vmbr0 up type bridge
ip link add name eno1 up master vmbr0 type veth peer name far netns lan
ip -n lan link set far up
ip address add 192.0.2.2/24 dev vmbr0
printf 'node {\\n  ring0_addr: 192.0.2.%s\\n}\\n' 2 3 >corosync.conf
until grep -q 1 /sys/class/net/vmbr0/carrier; do sleep 0.1; done

real_ports=$(physical_ports)
bus_address() { case $1 in eno*) echo "0000:00:1f.\${1#eno}" ;; *) false ;; esac; }
driver_of() { echo e1000e; }
systemctl() { :; }
timeout() { shift; "$@"; }
journalctl() { cat kernel; }
now() { echo $(($(cut -d . -f 1 /proc/uptime) + $(read_counter skipped))); }
cure() { command ip -n lan address replace 192.0.2.3/24 dev far; }
after_down() { cure; }
ip() { command ip "$@" || return; case $* in 'link set dev '*' down') echo "DOWN $4"; after_down ;; esac; }
ethtool() {
  [ "$1" = -k ] || { echo "$*" >>ethtool; return; }
  grep -qs "$2" ethtool && state=off || state=on
  printf '%s: %s\\n' tcp-segmentation-offload $state generic-segmentation-offload $state generic-receive-offload $state
}
echo 'e1000e 0000:00:1f.1 eno1: Detected Hardware Unit Hang:' >kernel
`

async function onNode(commands: string): Promise<string> {
  const env = { PATH: `${dirname(peerPath('ping'))}:${dirname(peerPath('ip'))}:/usr/sbin:/usr/bin:/sbin:/bin` }
  const script = `exec 2>&1\n${NODE}${commands}\ntrue`
  const args = [...NAMESPACES, 'sh', '-c', script, 'sh', join(NODE_FILES_DIR, 'lib')]
  return (await promisify(execFile)('unshare', args, { env })).stdout
}

const reportsIn = (output: string) =>
  parseNodeReports(
    'pve1',
    output.split('\n').map((line) => `Nov 20 19:30:00 pve1 proxmox-watchdog-node[9]: ${line}`),
  ).map(({ code }) => code)

/** The router is a guest on the node's own bridge. */
const ROUTER_GUEST = `ip netns add router; ip link add name tap100i0 up master vmbr0 type veth peer name eth0 netns router
ip -n router link set eth0 up; ip -n router address add 192.0.2.1/24 dev eth0; ip route add default via 192.0.2.1
until ping -c 1 -W 1 192.0.2.1 >/dev/null; do :; done`

describe.skipIf(missing).concurrent('hung network cards', () => {
  test.for([
    ['e1000e', ''],
    ['igb', `echo 'igb 0000:00:1f.1: Detected Tx Unit Hang' >kernel`],
    ['an older kernel', `echo 'NETDEV WATCHDOG: eno1 (r8169): transmit queue 0 timed out' >kernel`],
    ['a node whose router is one of its guests', ROUTER_GUEST],
  ])(
    'a hang reported by %s is ended by one reset of the port, which stays in its bridge',
    async ([, setup], { expect }) => {
      const output = await onNode(`${setup}\nwatch_cards; watch_cards; ls /sys/class/net/vmbr0/brif`)
      expect(output.match(/^DOWN .*/gm)).toEqual(['DOWN eno1'])
      expect(output).toMatch(/works again after a reset, as a port of vmbr0 \(reset 1 of 3 in 24 hours\)\neno1\n/)
      expect(reportsIn(output)).toEqual(['network-card-reset'])
    },
  )

  test.for([
    ['resets are turned off', 'CARD_RESET=no'],
    ['the settings say dry-run', 'CARD_RESET=dry-run'],
    ['the kernel reports nothing', ': >kernel'],
    ['the kernel reports another port', `echo 'e1000e 0000:00:1f.10 eno10: Detected Hardware Unit Hang:' >kernel`],
    ['the kernel names the bridge', `echo 'NETDEV WATCHDOG: vmbr0 (bridge): transmit queue 0 timed out' >kernel`],
    ['the driver has restarted the link', `echo 'e1000e 0000:00:1f.1 eno1: NIC Link is Up 1000 Mbps' >>kernel`],
    ['the peer responds', 'cure'],
    ['one of two peers responds', 'cure; CARD_PEERS=192.0.2.77'],
    ['the peer drops pings', `cure; ip netns exec lan sh -c 'echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all'`],
    ['the peer is back at the second check', 'sleep() { cure; }'],
    ['the node has no peers', ': >corosync.conf'],
    ['ping cannot run', 'ping() { return 127; }'],
    ['the cable is out', 'ip -n lan link set far down'],
    ['the network is being reloaded', 'systemctl() { echo reloading; }'],
    ['the reset cannot be recorded', 'mkdir resets-eno1-yes'],
    [
      'no peer is routed through it',
      'ip link add name eno2 up type veth peer name far2; ip link set far2 up; sed -i "s/1f.1 eno1/1f.2 eno2/" kernel',
    ],
  ])('a port is not reset if %s', async ([, setup], { expect }) => {
    const output = await onNode(`${setup}\nwatch_cards; echo finished`)
    expect(output).toContain('finished')
    expect(output).not.toContain('DOWN')
    expect(reportsIn(output)).toEqual([])
  })

  test('the status warns if the only peer is a guest, until another is given', async ({ expect }) => {
    const output = await onNode(`${ROUTER_GUEST}; : >corosync.conf; cure
      cards_status; CARD_PEERS=192.0.2.3; cards_status`)
    expect(output).toMatch(/^warning +card-reset +no card would be reset.*\nok +card-reset +monitoring eno1/)
  })

  test('bridges and virtual ports do not count as physical', async ({ expect }) => {
    expect(await onNode('echo "[$real_ports]"')).toBe('[]\n')
  })

  test('resets that do not help are spaced out and limited, and are allowed again after a day', async ({ expect }) => {
    const output = await onNode(`after_down() { :; }; ping() { false; }
      RESET_PATIENCE=0 RESET_INTERVAL=1000 CARD_RESET_LIMIT=2
      for skip in 0 1 2000 4000 4001 90000; do
        echo $skip >skipped; until grep -q 1 /sys/class/net/eno1/carrier; do sleep 0.1; done; echo "AT $skip"; watch_cards
      done`)
    expect(output.match(/^(AT \d+|DOWN)|limit of 2/gm)?.join(', ')).toBe(
      'AT 0, DOWN, AT 1, AT 2000, DOWN, AT 4000, limit of 2, AT 4001, AT 90000, DOWN',
    )
    expect(reportsIn(output)).toEqual(['network-card-reset-failed'])
  })

  test('a port that has left its bridge during the reset is put back', async ({ expect }) => {
    const output = await onNode('after_down() { cure; command ip link set eno1 nomaster; }; watch_cards')
    expect(output).toMatch(/put eno1 back into vmbr0.*works again/s)
  })

  test('a port that cannot return to its bridge is reported, and is up', async ({ expect }) => {
    const output = await onNode(`RESET_PATIENCE=0; after_down() { command ip link del vmbr0; }; watch_cards
      ip -o link show up`)
    expect(output).toMatch(/eno1 still hangs after a reset: it is not back in vmbr0.*eno1@/s)
  })

  test('a reset that was killed halfway is finished by the next run', async ({ expect }) => {
    const output = await onNode(`(after_down() { exit; }; watch_cards); ip -o link show up | grep -c eno1
      CARD_RESET=no; watch_cards; ip -o link show up | grep -c eno1`)
    expect(output).toMatch(/DOWN eno1\n0\n1\n$/)
  })

  test('a port with its own addresses keeps them and its routes', async ({ expect }) => {
    const output = await onNode(`ip link del vmbr0; ip address add 192.0.2.2/24 dev eno1
      ip address add 2001:db8::2/64 dev eno1 nodad; ip route add default via 192.0.2.3 proto kernel onlink dev eno1
      ip route add 198.51.100.0/24 via 192.0.2.3 table 7
      state() { ip -4 route show table all | sed 's/ linkdown//' | sort; ip -6 -o address show scope global; }
      state >before; watch_cards; state | diff before - && echo unchanged`)
    expect(output).toMatch(/works again.*\nunchanged\n$/)
  })

  test('offloads are turned off by port or by driver, only if they are on, and are read back', async ({ expect }) => {
    const output = await onNode(`CARD_RESET=no OFFLOADS_OFF='vmbr0 e1000e'
      cards_status; turn_offloads_off; turn_offloads_off; cat ethtool; cards_status
      OFFLOADS_OFF=eno1; ethtool() { false; }; turn_offloads_off; cards_status`)
    expect(
      output
        .replaceAll(/^off .*\n/gm, '')
        .replaceAll(/ +/g, ' ')
        .split('\n'),
    ).toEqual([
      'warning offloads tso gso gro still on for eno1: run proxmox-watchdog-node refresh',
      'network card: turned off tso, gso and gro on eno1',
      '-K eno1 tso off gso off gro off',
      'ok offloads off on eno1',
      'network card: cannot turn off the offloads of eno1; is ethtool installed?',
      'warning offloads could not query eno1; is ethtool installed?',
      '',
    ])
  })
})

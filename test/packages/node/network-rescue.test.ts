import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parseNodeReports } from '../../../src/core/cluster/node-reports.ts'
import { NAME, noHost, PveHost } from './pve-host.ts'

/** The last line is the default of Proxmox's build of ifupdown2; this one is Debian's. */
const INTERFACES = `source /etc/network/interfaces.d/*
auto lo
iface lo inet loopback

auto vmbr1
iface vmbr1 inet manual
#	address 203.0.113.2/24
	bridge-ports eno2

auto vmbr0
iface vmbr0 inet6 static
	address 2001:db8::2/64
	gateway 2001:db8::1
iface vmbr0 inet static
	address 192.0.2.2
	netmask 255.255.255.0
	gateway 192.0.2.1
	bridge-ports eno1
	bridge-stp off
	bridge-fd 0
	bridge-ports-condone-regex ^(tap|veth|fwpr)
`

const DHCLIENT = `#!/bin/sh
case $1 in -x | -r) exit ;; esac
[ -e /run/dhcp-server ] || exit 0
ip address replace 198.51.100.7/24 dev vmbr2
setsid sleep 9999 >/dev/null 2>&1 &
echo $! >/run/dhcp-client
`

describe.skipIf(noHost)('the network rescue with real ifupdown2', () => {
  const node = new PveHost()
  const RUN = `/run/${NAME}`
  const AT_ONCE = { RESCUE_GRACE: 0, RESCUE_DHCP_GRACE: 0 }
  const rescue = (before = '') => node.must(`${before}\n${NAME} rescue`)
  const addresses = (bridge = 'vmbr0') =>
    node.must(`ip -o address show dev ${bridge} scope global | awk '{ print $4 }'`)
  const reloads = () => node.must('cat /run/reloads')
  const LOSE = 'ip -4 address flush dev vmbr0'
  const LOSE_LEASE = 'ip -4 address flush dev vmbr2'

  beforeAll(async () => {
    await node.install()
    await node.must('mkdir -p /run/network /etc/network/interfaces.d')
    node.write('/etc/network/interfaces', INTERFACES)
    node.write('/etc/network/interfaces.d/lab', 'auto vmbr2\niface vmbr2 inet dhcp\n\tbridge-ports eno3')
    node.write('/usr/sbin/dhclient', DHCLIENT)
    for (const name of ['ifreload', 'ifdown']) {
      node.write(`/usr/local/sbin/${name}`, `#!/bin/sh\necho ${name} "$@" >>/run/reloads\nexec /sbin/${name} "$@"\n`)
    }
    await node.must(`touch /run/dhcp-server; ln -s /dev/null /run/systemd/system/${NAME}-refresh.service; systemctl daemon-reload
      for port in eno1 eno2 eno3 veth100i0; do ip link add $port up type veth peer name far-$port; ip link set far-$port up; done
      ifup -a
      ip link set veth100i0 master vmbr0`)
  })
  beforeEach(async () => {
    node.configure(AT_ONCE)
    node.write('/etc/network/interfaces', INTERFACES)
    await node.must(`rm -f ${RUN}/rescue* ${RUN}/lost-since; : >/run/reloads; touch /run/dhcp-server /run/network/.lock
      ip link set vmbr0 up; ${LOSE}; ip -4 address flush dev vmbr1
      ip address add 192.0.2.2/24 dev vmbr0; ip address replace 2001:db8::2/64 dev vmbr0
      ip address replace 198.51.100.7/24 dev vmbr2
      while grep -q 0 /sys/class/net/vmbr?/carrier; do sleep 0.1; done
      ${NAME} rescue`)
  })

  test.for(['lost-since', 'rescue-failures'])('a run that finds every address forgets %s', async (record) => {
    await rescue(`echo 1 >${RUN}/${record}`)
    expect(await node.must(`find ${RUN} -name ${record}`)).toBe('')
  })

  test('a bridge that has never had a lease is not rescued', async () => {
    const dualStack = `${INTERFACES}iface vmbr2 inet6 dhcp\n`
    node.write('/etc/network/interfaces', dualStack)
    expect([await rescue('touch /run/network/.lock'), await reloads()]).toEqual(['', ''])
  })

  test('a healthy node is left alone, and so is its bridge that has no address on purpose', async () => {
    expect(await rescue()).toBe('')
    expect(await addresses('vmbr1')).toBe('')
  })

  test('lost addresses and routes are added without a reload, counted and reported; the next rescue has to wait', async () => {
    await node.must(
      `ip -6 route flush default; ip address flush dev vmbr0 scope global; systemctl start --wait ${NAME}-rescue`,
    )
    expect(await addresses()).toBe('192.0.2.2/24\n2001:db8::2/64')
    expect(await node.must('ip route; ip -6 route')).toMatch(
      /default via 192.0.2.1 dev vmbr0[\s\S]*default via 2001:db8::1/,
    )
    expect(await reloads()).toBe('')
    expect(parseNodeReports('pve1', (await node.journal()).split('\n'))).toEqual([
      {
        code: 'network-rescued',
        sentence: expect.stringMatching(/restored 192.0.2.2.* by adding what was missing \(rescue 1 on this node\)/),
      },
    ])
    expect(await node.gauges()).toContain('network_rescues_total{result="restored"} 1\n')
    expect(await rescue(LOSE)).toBe('')
  })

  test.each([
    ['its link is down', {}, 'ip link set vmbr0 down'],
    ['somebody gave it another address', {}, 'ip address add 192.0.2.9/24 dev vmbr0'],
    ['somebody moved its address', {}, 'ip address add 192.0.2.2/24 dev vmbr1'],
    ['it is not brought up at boot', {}, "sed -i '/auto vmbr0/d' /etc/network/interfaces"],
    ['ifupdown2 is at work', {}, 'exec 5</run/network/.lock; flock 5'],
    ['it has only just lost it', { RESCUE_GRACE: 600 }, ''],
    ['it is ignored', { RESCUE_IGNORE: 'vmbr9 vmbr0' }, ''],
    ['the rescue is off', { NETWORK_RESCUE: 'no' }, ''],
    ['this is a dry run', { NETWORK_RESCUE: 'dry-run' }, ''],
  ])('a bridge does not get its address when %s', async (_, settings, commands) => {
    node.configure({ ...AT_ONCE, ...settings })
    expect(await rescue(`${LOSE}; ${commands}`)).toMatch(/^$|^network rescue: dry run, would restore .*$/)
    expect(await addresses()).not.toContain('192.0.2.2')
  })

  // A macvlan sits on its bridge as a VLAN does, and does not need 8021q in the kernel of the test machine.
  test('a VLAN on a bridge gets its address back, and one on a plain card is left alone', async () => {
    const stanza = (name: string, address: string) => `auto ${name}\niface ${name} inet static\n\taddress ${address}\n`
    node.write(
      '/etc/network/interfaces',
      INTERFACES + stanza('vmbr1.5', '203.0.113.5/25') + stanza('card.6', '203.0.113.200/25'),
    )
    const output = await rescue(
      'ip link add vmbr1.5 link vmbr1 up type macvlan; ip link add card.6 link far-eno2 up type macvlan',
    )
    expect(output).toContain('restored 203.0.113.5/25 on vmbr1.5 by adding')
    expect([await addresses('vmbr1.5'), await addresses('card.6')]).toEqual(['203.0.113.5/25', ''])
    await node.must('ip link del vmbr1.5; ip link del card.6')
  })

  test('only one of two concurrent rescues acts', async () => {
    const output = await node.must(`${LOSE}; ${NAME} rescue & ${NAME} rescue; wait`)
    expect(output.match(/restored|RTNETLINK|Error/g)).toEqual(['restored'])
    const locked = `rm ${RUN}/rescued-at; ${LOSE}; exec 5<${RUN}/rescue.lock; flock 5`
    expect(await rescue(locked)).toBe('network rescue: another rescue is already running')
  })

  test('DHCP may take a minute; later ifreload gets the lease, and the guests and the DHCP client stay', async () => {
    node.configure({})
    const lostFor = (seconds: number) =>
      `echo vmbr2/4 $(($(cut -d . -f 1 /proc/uptime) - ${seconds})) >${RUN}/lost-since`
    expect(await rescue(`${LOSE_LEASE}; ${lostFor(60)}`)).toBe('')
    await node.must(`${lostFor(90)}; systemctl start --wait ${NAME}-rescue`)
    expect(await node.journal()).toContain('restored the DHCP address on vmbr2 by ifreload -a')
    expect(await reloads()).toBe('ifreload -a')
    expect(await node.must('ip -o link show veth100i0')).toContain('master vmbr0 state UP')
    expect(await rescue('kill -0 $(cat /run/dhcp-client)')).toBe('')
  })

  test('a rescue that does not help raises one alarm, and stops reloading after 3 failures', async () => {
    await node.must(`rm /run/dhcp-server; ${LOSE_LEASE}; systemctl start --wait ${NAME}-rescue`)
    expect(parseNodeReports('pve1', (await node.journal()).split('\n'))).toMatchObject([
      { code: 'network-rescue-failed' },
    ])
    expect(await rescue(`rm ${RUN}/rescued-at; echo 3 >${RUN}/rescue-failures`)).toMatch(
      /still cannot .* not run again/,
    )
    expect(await reloads()).toBe('ifreload -a')
  })

  test.each([
    ['disconnect guests', "sed -i '/condone/d' /etc/network/interfaces; touch /run/network/.lock"],
    ['also apply pending edits', "touch -d '1 minute' /etc/network/interfaces"],
  ])('ifreload is not run if it would %s', async (words, commands) => {
    expect(await rescue(`${LOSE_LEASE}; ${commands}`)).toContain(`ifreload -a would ${words}`)
    expect(await reloads()).toBe('')
  })
})

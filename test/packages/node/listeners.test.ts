import { beforeAll, describe, expect, test } from 'vitest'
import { NAME, noHost, PveHost } from './pve-host.ts'

const REPAIRS = ['cards', 'rescue', 'services'] as const
type Repair = (typeof REPAIRS)[number]

const LIB = `/usr/lib/${NAME}`
const SERVICES = 'pve-cluster pvedaemon pveproxy'
const SERVICE = `[Unit]
StartLimitIntervalSec=2
StartLimitBurst=2
[Service]
ExecStartPre=/usr/bin/test ! -e /run/broken-%N
ExecStart=/usr/bin/sleep infinity
Restart=on-failure
[Install]
WantedBy=multi-user.target
`
const SETTINGS = { CARD_RESET: 'yes', CARD_PEERS: '192.0.2.3', SERVICE_RETRY: 'yes', RESCUE_GRACE: 1 }
const stanza = (bridge: string, address: string) =>
  `auto ${bridge}\niface ${bridge} inet static\n\taddress ${address}\n`
const INTERFACES = `source interfaces.d/*\n${stanza('vmbr0', '192.0.2.2/24')}\taddress 2001:db8::2/64\n`

/**
 * Intervals and pauses are shortened, but a wait lasts longer than a test may, so that no repair is owed to the full
 * check. The port eno1 is a veth with a made-up bus address, and journald takes the kernel's messages from a pipe.
 */
const SPEED_UP = `for repair in ${REPAIRS.join(' ')}; do
  unit=/etc/systemd/system/${NAME}-$repair
  mkdir $unit.timer.d $unit.service.d
  printf '[Unit]\\nStartLimitIntervalSec=0\\n[Timer]\\nOnActiveSec=\\nOnActiveSec=0.2\\nOnUnitActiveSec=0.5\\nAccuracySec=1ms\\n' >$unit.timer.d/test.conf
  printf '[Unit]\\nStartLimitIntervalSec=0\\n' >$unit.service.d/test.conf
done
sed -i 's/read -r -t "$interval"/read -r -t 0.2/; s/^MAX_WAIT=.*/MAX_WAIT=999999/; s/=$MAX_WAIT /=30 /' ${LIB}/listen.bash
sed -i 's/until sleep 2 /until sleep 0.1 /; s/-gt 10 ]/-gt 2 ]/' ${LIB}/network-rescue.sh ${LIB}/service-retry.sh
echo 'HANG_PAUSE=0; bus_address() { [ "$1" = eno1 ] && echo 0000:00:1f.6; }' >>${LIB}/network-cards.sh
mkfifo /dev/kmsg; systemctl restart systemd-journald 7<>/dev/kmsg`

describe.skipIf(noHost)('the listeners that start the repairs', () => {
  const node = new PveHost()
  const unit = (repair: Repair) => `${NAME}-${repair}`
  const addresses = (bridge: string) => node.must(`ip -o -4 address show dev ${bridge} | awk '{ print $4 }'`)
  const state = (name: string) => node.must(`systemctl is-active ${name} || true`)
  const messages = () => node.must(`journalctl -q -t ${NAME} -o cat`)

  /** Waits until the run of a repair has opened the descriptor that it waits on, and returns its pid. */
  const listener = (repair: Repair) =>
    node.must(`until pid=$(systemctl show -P MainPID ${unit(repair)}) && [ -e /proc/$pid/fd/7 ] &&
      grep -qs listen.bash /proc/$pid/cmdline; do sleep 0.1; done; echo $pid`)
  const listeners = () => Promise.all(REPAIRS.map(listener))
  const nextListener = async (repair: Repair, pid: string) => {
    await expect.poll(() => listener(repair)).not.toBe(pid)
    return listener(repair)
  }
  /** Lets the next rescue begin at once. */
  const awaitQuiet = async () => {
    await node.must(`until [ ! -e /run/${NAME}/lost-since ]; do sleep 0.1; done; rm -f /run/${NAME}/rescued-at`)
    return listener('rescue')
  }
  const addBridge = (bridge: string) =>
    node.must(`ip link add ${bridge} up type bridge
      ip link add ${bridge}p up master ${bridge} type veth peer name ${bridge}far; ip link set ${bridge}far up
      until grep -q 1 /sys/class/net/${bridge}/carrier; do sleep 0.1; done`)

  beforeAll(async () => {
    for (const name of SERVICES.split(' ')) node.write(`/usr/lib/systemd/system/${name}.service`, SERVICE)
    node.write('/etc/network/interfaces', INTERFACES)
    await node.install()
    node.configure(SETTINGS)
    await node.must(`${SPEED_UP}
      mkdir -p /etc/network/interfaces.d; ip netns add lan
      ip link add vmbr0 up type bridge; ip link add eno1 up master vmbr0 type veth peer name far netns lan
      ip -n lan link set far up
      until grep -q 1 /sys/class/net/vmbr0/carrier; do sleep 0.1; done
      ln -s /dev/null /run/systemd/system/${NAME}-refresh.service
      systemctl enable --now ${SERVICES}; systemctl start ${REPAIRS.map((repair) => `${unit(repair)}.timer`).join(' ')}`)
  })

  test('an address that never came is added, and then nothing starts a run on the busy but healthy node', async () => {
    await expect.poll(() => addresses('vmbr0')).toBe('192.0.2.2/24')
    await awaitQuiet()
    const before = await listeners()
    await node.must(`for round in 1 2 3; do
        ip link add veth100i0 up master vmbr0 type veth peer name guest; ip link set guest up
        ip address add fe80::$round/64 dev veth100i0
        ip address replace 2001:db8::7/64 dev vmbr0 valid_lft 900 preferred_lft 900
        echo "6,$round,1,-;vmbr0: port 2(veth100i0) entered forwarding state" >/dev/kmsg
        journalctl --rotate; sleep 0.5; ip link del veth100i0
      done; sleep 1`)
    expect(await listeners()).toEqual(before)
    expect(await node.must('systemctl list-jobs --no-legend')).toBe('')
  })

  test('a lost address of either family is restored', async () => {
    await awaitQuiet()
    await node.must('ip -6 address del 2001:db8::2/64 dev vmbr0')
    await expect.poll(() => node.must('ip -6 address show dev vmbr0')).toContain('2001:db8::2/64')
    const pid = await awaitQuiet()
    // Without IPv6 in the file, only IPv4 is followed.
    await node.must(`sed -i '/2001:db8/d' /etc/network/interfaces`)
    await nextListener('rescue', pid)
    await node.must('ip -4 address flush dev vmbr0')
    await expect.poll(() => addresses('vmbr0')).toBe('192.0.2.2/24')
  })

  test('a hung card is reset, also after the journal has rotated and amid other messages of the kernel', async () => {
    await listener('cards')
    await node.must(`systemd-run -q sh -c 'until grep -qs . /run/${NAME}/resets-eno1-yes; do sleep 0.1; done
        ip -n lan address add 192.0.2.3/24 dev far'
      journalctl --rotate
      for line in $(seq 10 60); do echo "6,$line,1,-;dropped a packet" >/dev/kmsg; sleep 0.01; done; sleep 0.5
      echo '3,99,1,-;e1000e 0000:00:1f.6 eno1: Detected Hardware Unit Hang:' >/dev/kmsg`)
    await expect.poll(messages).toContain('eno1 hung and works again after a reset')
    // The report would keep the runs at their full pace for half a minute.
    await node.must('journalctl --rotate --vacuum-time 1us')
  })

  test('a failed service is started once the hold on it has ended', async () => {
    await listener('services')
    await node.must(`mkdir -p /etc/corosync; touch /etc/corosync/corosync.conf /run/broken-pveproxy
      systemctl kill --kill-who=main -s KILL pveproxy; until systemctl -q is-failed pveproxy; do sleep 0.2; done
      sleep 3; rm /etc/corosync/corosync.conf /run/broken-pveproxy`)
    await expect.poll(() => state('pveproxy')).toBe('active')
    await listener('services')
  })

  test('a bridge in a new file gets its address when its carrier returns', async () => {
    await addBridge('vmbr1')
    await node.must('ip link set vmbr1far down; until grep -q 0 /sys/class/net/vmbr1/carrier; do sleep 0.1; done')
    const pid = await awaitQuiet()
    await node.must(`printf '${stanza('vmbr1', '198.51.100.2/24')}' >/etc/network/lab; touch -d 2020-01-01 /etc/network/lab
      mv /etc/network/lab /etc/network/interfaces.d/`)
    await nextListener('rescue', pid)
    await node.must('ip link set vmbr1far up')
    await expect.poll(() => addresses('vmbr1')).toBe('198.51.100.2/24')
  })

  test('an ignored bridge without its address starts no runs, until the settings stop ignoring it', async () => {
    let pid = await awaitQuiet()
    node.configure({ ...SETTINGS, RESCUE_IGNORE: 'vmbr1' })
    pid = await nextListener('rescue', pid)
    await node.must('ip -4 address flush dev vmbr1')
    await nextListener('rescue', pid)
    node.configure(SETTINGS)
    await expect.poll(() => addresses('vmbr1')).toBe('198.51.100.2/24')
  })

  test('the first lease of a bridge is recorded when it comes, and its renewals start no run', async () => {
    let pid = await awaitQuiet()
    node.write('/etc/network/interfaces.d/lease', 'iface vmbr1 inet6 dhcp\n')
    pid = await nextListener('rescue', pid)
    const renew = 'ip address replace 2001:db8:1::7/128 dev vmbr1 nodad valid_lft 900 preferred_lft 900'
    await node.must(renew)
    pid = await nextListener('rescue', pid)
    await node.must(`test -e /var/lib/${NAME}/leased-vmbr1-6; ${renew}; sleep 1`)
    expect(await listener('rescue')).toBe(pid)
  })

  test('a killed listener is replaced, leaves no follower behind, and misses nothing', async () => {
    await awaitQuiet()
    const before = await listeners()
    await node.must(`kill -STOP ${before.join(' ')}; ip -4 address flush dev vmbr0; kill -KILL ${before.join(' ')}`)
    await expect.poll(() => addresses('vmbr0')).toBe('192.0.2.2/24')
    const idle = await awaitQuiet()
    await node.must(`kill -KILL ${idle}`)
    await nextListener('rescue', idle)
    expect((await listeners()).filter((pid) => before.includes(pid))).toEqual([])
    await expect.poll(() => node.must('pgrep -cx ip')).toBe('1')
  })

  test.for([
    ['rescue', 'ip'],
    ['cards', 'journalctl'],
  ] as const)('the death of the follower for %s is logged, and starts a new run', async ([repair, program]) => {
    const pid = await listener(repair)
    await node.must(`until follower=$(pgrep -P ${pid} -x ${program}); do sleep 0.1; done; kill -KILL $follower`)
    await nextListener(repair, pid)
    await expect.poll(messages).toContain(`the follower for ${repair} has ended`)
  })

  test('a stopped timer stops its repair, and only that', async () => {
    await awaitQuiet()
    await node.must(`systemctl stop ${unit('rescue')}.timer; ip -4 address flush dev vmbr0`)
    await expect.poll(() => state(unit('rescue'))).toBe('inactive')
    await node.must('sleep 1.5')
    expect([await state(unit('rescue')), await addresses('vmbr0')]).toEqual(['inactive', ''])
    expect([await state(unit('cards')), await state(unit('services'))]).toEqual(['active', 'active'])
    await node.must(`systemctl start ${unit('rescue')}.timer`)
    await expect.poll(() => addresses('vmbr0')).toBe('192.0.2.2/24')
  })

  test('a timer that is stopped and started during a wait still starts the next run', async () => {
    const pid = await awaitQuiet()
    await node.must(`systemctl restart ${unit('rescue')}.timer; sleep 0.5; systemctl daemon-reload; kill ${pid}`)
    await nextListener('rescue', pid)
  })

  test('a wait ends by itself, so that a full check follows, and idle runs log nothing', async () => {
    await node.must(`sed -i 's/^MAX_WAIT=.*/MAX_WAIT=90/' ${LIB}/listen.bash`)
    await node.must('journalctl --rotate --vacuum-time 1us')
    for (const repair of REPAIRS) {
      await node.must(`systemctl restart ${unit(repair)}`)
      await nextListener(repair, await listener(repair))
    }
    expect(await node.must(`journalctl --sync; journalctl -q -u ${REPAIRS.map(unit).join(' -u ')}`)).toBe('')
  })

  test('an upgrade leaves a masked timer off and starts the others, and a purge ends every listener', async () => {
    await node.must(`systemctl stop ${unit('cards')}.timer; systemctl mask ${unit('cards')}.timer
      systemctl disable --now ${unit('services')}.timer
      dpkg --install /run/node.deb`)
    await expect.poll(() => state(`${unit('services')}.timer`)).toBe('active')
    expect(await state(`${unit('cards')}.timer`)).toBe('inactive')
    await listener('rescue')
    await node.must(`dpkg --purge ${NAME}`)
    await expect.poll(() => node.must(`pgrep -af '^(ip|grep|journalctl|bash /usr/lib)' || true`)).toBe('')
  })
})

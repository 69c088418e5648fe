import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, watch, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { readNodeFile } from '../src/clients/ssh/node-files.ts'
import { buildNodeDeb, NODE_PACKAGE_NAME as NAME } from '../src/clients/ssh/node-package/deb.ts'
import { MINUTE_MS } from '../src/core/time.ts'
import { cannotBootHost, DebianHost, makeKey } from '../test/peers/debian-host.ts'
import { rowWithCalibratedLimit } from './calibration.ts'
import { type BenchModule, rowWithAbsoluteLimit } from './row.ts'

/** Each repair has one full check in this time. */
const WINDOW_MINUTES = 5
const REFRESH_MINUTES = 10
/** By then, each timer has started its first run. */
const SETTLE_MS = 40_000
const SERVICES = ['pve-cluster', 'pvedaemon', 'pveproxy']
const UNIT = '[Service]\nExecStart=/usr/bin/sleep infinity\n'
const INTERFACES = 'auto vmbr0\niface vmbr0 inet static\n\taddress 192.0.2.2/24\n\tbridge-ports eno1\n'
/** Every 3 seconds an IPv6 address is renewed. Every 30, a guest's port comes and goes, and the journal gets a line. */
const BACKGROUND = `#!/bin/sh
while ip link add veth100i0 up master vmbr0 type veth peer name guest && ip link set guest up; do
  logger a guest has started
  for round in $(seq 10); do
    ip address replace 2001:db8::7/64 dev vmbr0 valid_lft 900 preferred_lft 900
    sleep 3
  done
  ip link del veth100i0
done
`

/** The CPU time of the package's processes, that of systemd itself, and the starts of the package's units. */
type Cost = { readonly packageMs: number; readonly systemdMs: number; readonly starts: number }

/** Measures the node package on a healthy node with all repairs turned on, under real systemd and in real time. */
export const benchNodePackage: BenchModule = async () => {
  const name = 'an idle minute of the node package'
  const skipped = cannotBootHost()
  if (skipped !== undefined) return [{ name, skipped }]
  const folder = mkdtempSync(join(tmpdir(), 'bench-node-'))
  let host: DebianHost | undefined
  try {
    const node = await DebianHost.boot({ name: 'pve1', keyFile: makeKey(join(folder, 'key')), files: listNodeFiles() })
    host = node
    await prepareNode(node)
    await sleep(SETTLE_MS)
    // The window ends before the second refresh, so one is measured by itself.
    const repairs = await measureCost(node, () => sleep(WINDOW_MINUTES * MINUTE_MS))
    const refresh = await measureCost(node, () => node.must(`systemctl start ${NAME}-refresh`))
    await node.must('systemctl is-active background')
    const perMinute = (key: keyof Cost) => repairs[key] / WINDOW_MINUTES + refresh[key] / REFRESH_MINUTES
    return [
      rowWithCalibratedLimit(`${name}: its processes`, perMinute('packageMs'), 1.45, 'CPU ms'),
      rowWithCalibratedLimit(`${name}: systemd`, perMinute('systemdMs'), 0.27, 'CPU ms'),
      rowWithAbsoluteLimit(0.8, { name: `${name}: its units`, measured: perMinute('starts'), unit: 'starts' }),
    ]
  } finally {
    await host?.stop()
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Counts the requests to a single node. The simulation replaces parts of Node, so it runs in its own process. */
export const benchNodeRequests: BenchModule = async () => {
  const program = fileURLToPath(new URL('./node-requests.ts', import.meta.url))
  return JSON.parse((await promisify(execFile)(process.execPath, [program])).stdout)
}

function listNodeFiles(): Record<string, string> {
  return {
    ...Object.fromEntries(SERVICES.map((service) => [`/usr/lib/systemd/system/${service}.service`, UNIT])),
    // A slice keeps the CPU time of units that have ended.
    [`/etc/systemd/system/${NAME}-.service.d/bench.conf`]: '[Service]\nSlice=package.slice\n',
    '/usr/sbin/background': BACKGROUND,
    '/var/lib/prometheus/node-exporter/.keep': '',
    [`/etc/default/${NAME}`]: readNodeFile('lib/defaults').replaceAll(/^(CARD_RESET|SERVICE_RETRY)=.*/gm, '$1=yes'),
  }
}

async function prepareNode(host: DebianHost): Promise<void> {
  writeFileSync(host.debian.path('/run/node.deb'), buildNodeDeb('1.0', new Date()))
  writeFileSync(host.debian.path('/etc/network/interfaces'), INTERFACES)
  await host.must(`systemctl start ${SERVICES.join(' ')}
    ip link add vmbr0 up type bridge; ip address add 192.0.2.2/24 dev vmbr0
    ip link add eno1 up master vmbr0 type veth peer name far; ip link set far up
    systemd-run -q -u background /usr/sbin/background; dpkg --install /run/node.deb`)
}

async function measureCost(host: DebianHost, work: () => Promise<unknown>): Promise<Cost> {
  const readCpuMs = (group: string) =>
    Number(/usage_usec (\d+)/.exec(readFileSync(host.debian.path(`/sys/fs/cgroup/${group}/cpu.stat`), 'utf8'))?.[1]) /
    1000
  // systemd creates this link when a unit starts, and removes it when the unit ends.
  let linkChanges = 0
  const watcher = watch(host.debian.path('/run/systemd/units'), (_, file) => {
    if (file?.startsWith(`invocation:${NAME}-`)) linkChanges += 1
  })
  try {
    const [packageMs, systemdMs] = [readCpuMs('package.slice'), readCpuMs('init.scope')]
    await work()
    await sleep(100)
    return {
      packageMs: readCpuMs('package.slice') - packageMs,
      systemdMs: readCpuMs('init.scope') - systemdMs,
      starts: linkChanges / 2,
    }
  } finally {
    watcher.close()
  }
}

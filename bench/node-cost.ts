import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { readNodeFile } from '../src/clients/ssh/node-files.ts'
import { buildNodeDeb, NODE_PACKAGE_NAME as NAME } from '../src/clients/ssh/node-package/deb.ts'
import { cannotBootHost, DebianHost, makeKey } from '../test/peers/debian-host.ts'
import { type MeasurementPair, selectMedianByRatio } from './median.ts'
import { type BenchModule, rowWithMaxRatio } from './row.ts'

/** The runs that the package's timers start in a minute. */
const RUNS = 'cards cards cards cards cards cards services services services rescue rescue'
const PAIRS = 9
/** The copy of the script that never ends early serves as the baseline. */
const FULL_SCRIPT = '/usr/sbin/full-run'
const SERVICES = ['pve-cluster', 'pvedaemon', 'pveproxy']
const UNIT = '[Service]\nExecStart=/usr/bin/sleep infinity\n'
const INTERFACES = 'auto vmbr0\niface vmbr0 inet static\n\taddress 192.0.2.2/24\n\tbridge-ports eno1\n'

/** Measures the CPU time of the node package on a healthy node with all repairs turned on, under real systemd. */
export const benchNodePackage: BenchModule = async () => {
  const name = 'a minute of the node package’s idle runs (peer: runs that check the settings)'
  const skipped = cannotBootHost()
  if (skipped !== undefined) return [{ name, skipped }]
  const folder = mkdtempSync(join(tmpdir(), 'bench-node-'))
  let host: DebianHost | undefined
  try {
    host = await DebianHost.boot({ name: 'pve1', keyFile: makeKey(join(folder, 'key')), files: listNodeFiles() })
    await prepareNode(host)
    const pairs: MeasurementPair[] = []
    while (pairs.length < PAIRS)
      pairs.push({ measured: await measureMinuteMs(host, NAME), baseline: await measureMinuteMs(host, FULL_SCRIPT) })
    return [rowWithMaxRatio(0.12, { name, ...selectMedianByRatio(pairs), unit: 'CPU ms' })]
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
    [FULL_SCRIPT]: readNodeFile(NAME).replace('if [ -w "$RUN" ]', 'if false'),
    [`/etc/default/${NAME}`]: readNodeFile('lib/defaults').replaceAll(/^(CARD_RESET|SERVICE_RETRY)=.*/gm, '$1=yes'),
  }
}

async function prepareNode(host: DebianHost): Promise<void> {
  writeFileSync(host.debian.path('/run/node.deb'), buildNodeDeb('1.0', new Date()))
  writeFileSync(host.debian.path('/etc/network/interfaces'), INTERFACES)
  await host.must(`dpkg --install /run/node.deb && systemctl stop '${NAME}-*.timer' && systemctl start ${SERVICES.join(' ')} &&
    ip link add vmbr0 up type bridge && ip address add 192.0.2.2/24 dev vmbr0 &&
    ip link add eno1 up master vmbr0 type veth peer name far && ip link set far up`)
}

async function measureMinuteMs(host: DebianHost, script: string): Promise<number> {
  const times = await host.must(`bash -ec 'TIMEFORMAT="%U %S"; time for run in ${RUNS}; do ${script} $run; done' 2>&1`)
  const [userS = Number.NaN, systemS = Number.NaN] = times.split(' ').map(Number)
  return 1000 * (userS + systemS)
}

import { execFile, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { LAB_API_TOKEN, type Lab, startLab } from '../src/lab/servers/index.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../src/lab/testing/network.ts'
import type { WorldSpec } from '../src/lab/world/index.ts'
import { type BenchModule, type BenchRow, type BenchSkip, rowWithMaxRatio } from './row.ts'

/** The baseline is the last commit without the cluster health checks (disks, backup schedules and so on). */
const BASELINE_COMMIT = 'b6f58908'
const MAX_RATIO = 1.25
const ROOT = fileURLToPath(new URL('..', import.meta.url))
/** The flags with which bin/proxmox-watchdog starts Node. */
const NODE_FLAGS = ['--memory-saver-mode', '--no-maglev', '--min-semi-space-size=3', '--max-semi-space-size=3']
const WARM_UP_MINUTES = 2
/**
 * The minimum number of polls per node per minute. The normal rate is about four. A rate below the minimum means that
 * the machine is too slow for a fair comparison, so the result is skipped.
 */
const MIN_POLLS_PER_MINUTE = 3.6

const CLUSTER_SIZES = [
  { nodes: 3, guests: 50, pace: 4, minutes: 15 },
  { nodes: 30, guests: 500, pace: 1, minutes: 5 },
] as const
type ClusterSize = (typeof CLUSTER_SIZES)[number]
type LabHosts = ReturnType<Lab['state']>['hosts']
type CostPerMinute = { readonly calls: number; readonly polls: number; readonly cpuMs: number }

/**
 * Compares the daemon's API calls and CPU time with those of the baseline commit. Both daemons monitor the same lab at
 * the same time.
 */
export const benchChecks: BenchModule = async () => {
  const directory = mkdtempSync(join(tmpdir(), 'bench-checks-'))
  try {
    const baseline = join(directory, 'baseline')
    mkdirSync(baseline)
    const archive = spawnSync('git', ['archive', BASELINE_COMMIT, 'src', 'package.json'], {
      cwd: ROOT,
      maxBuffer: 2 ** 28,
    })
    if (archive.status !== 0)
      return [{ name: 'the cost of the checks', skipped: `git does not have ${BASELINE_COMMIT}` }]
    spawnSync('tar', ['-x', '-C', baseline], { input: archive.stdout })
    symlinkSync(join(ROOT, 'node_modules'), join(baseline, 'node_modules'))
    const rows: (BenchRow | BenchSkip)[] = []
    for (const size of CLUSTER_SIZES) rows.push(...(await compareWithBaseline(size, baseline, directory)))
    return rows
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

async function compareWithBaseline(size: ClusterSize, baseline: string, directory: string): ReturnType<BenchModule> {
  const lab = await startLab({
    spec: buildWorldSpec(size),
    timeScale: size.pace,
    ports: EPHEMERAL_PORTS,
    network: await reserveSubnet(),
  })
  try {
    const { hosts } = lab.state()
    const [ours, peer] = await Promise.all([
      measureDaemonCost(ROOT, size, hosts, directory),
      measureDaemonCost(baseline, size, hosts, directory),
    ])
    const name = `${size.nodes} nodes and ${size.guests} guests, against ${BASELINE_COMMIT}`
    const polls = [ours.polls, peer.polls].map((pollCount) => pollCount / size.nodes)
    if (Math.min(...polls) < MIN_POLLS_PER_MINUTE) {
      return [
        { name, skipped: `this machine was too slow, and polled each node ${polls.join(' and ')} times a minute` },
      ]
    }
    const calls = { measured: ours.calls / size.nodes, baseline: peer.calls / size.nodes }
    return [
      rowWithMaxRatio(MAX_RATIO, { name: `${name}: calls per node and minute`, ...calls, unit: 'calls' }),
      rowWithMaxRatio(MAX_RATIO, {
        name: `${name}: CPU per minute`,
        measured: ours.cpuMs,
        baseline: peer.cpuMs,
        unit: 'CPU ms',
      }),
    ]
  } finally {
    await lab.stop()
  }
}

async function measureDaemonCost(
  root: string,
  size: ClusterSize,
  labHosts: LabHosts,
  directory: string,
): Promise<CostPerMinute> {
  const stateDirectory = mkdtempSync(join(directory, 'state-'))
  const file = join(stateDirectory, 'config.yaml')
  const token = { id: LAB_API_TOKEN.id, secret: { env: 'TOKEN' } }
  const endpoints = labHosts.map(({ address, httpsPort }) => ({ url: `https://${address}:${httpsPort}` }))
  const hosts = labHosts.map(({ name, address, bannerPort }) => ({
    name,
    address,
    cluster: 'main',
    probes: [{ tcp: { port: bannerPort } }],
  }))
  const proxmox = [{ cluster: 'main', endpoints, token, tls: { verify: false } }]
  writeFileSync(
    file,
    JSON.stringify({ stateDirectory, http: { listen: `${await reserveSubnet()}.2` }, proxmox, hosts }),
  )
  const program = fileURLToPath(new URL('./paced-daemon.ts', import.meta.url))
  const args = [...NODE_FLAGS, program, root, file, ...[size.pace, WARM_UP_MINUTES, size.minutes].map(String)]
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: { TOKEN: LAB_API_TOKEN.secret } })
  return JSON.parse(stdout)
}

function buildWorldSpec({ nodes, guests }: ClusterSize): WorldSpec {
  const names = Array.from({ length: nodes }, (_, index) => `pve${index + 1}`)
  return {
    strips: [{ name: 'strip', deviceId: 'ID', outletCount: nodes }],
    hosts: names.map((name, outlet) => ({ name, supplies: [{ strip: 'strip', outlet }] })),
    clusters: [
      {
        name: 'main',
        storages: [{ name: 'local' }, { name: 'nas', type: 'nfs', shared: true, content: 'images,backup' }],
        backupJobs: [{ id: 'nightly', schedule: '02:00', storage: 'nas' }],
        guests: Array.from({ length: guests }, (_, index) => ({
          ...{ vmid: 100 + index, name: `guest${index}`, node: names[index % nodes] ?? '', onboot: true },
          type: index % 3 === 0 ? 'lxc' : 'qemu',
        })),
      },
    ],
  }
}

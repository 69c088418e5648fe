import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { LAB_API_TOKEN, type Lab, startLab } from '../src/lab/servers/index.ts'
import type { GuestSpec, WorldSpec } from '../src/lab/world/index.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../test/support/lab/network.ts'
import { rowWithCalibratedLimit } from './calibration.ts'
import { NODE_FLAGS } from './node-flags.ts'
import { type BenchModule, rowWithAbsoluteLimit, rowWithMaxRatio } from './row.ts'

/** The environment in which bin/proxmox-watchdog starts Node. */
const MALLOC = { MALLOC_ARENA_MAX: '1', MALLOC_TRIM_THRESHOLD_: '65536', MALLOC_MMAP_THRESHOLD_: '65536' }
/** Both sites run at this multiple of real time, so that the measurement takes less than five minutes. */
const PACE = 2
const WARM_UP_MINUTES = 1.5
/** Over two minutes, the ratio between the sites varies by a third from run to run. */
const MINUTES = 8
/** Each node is polled about four times a minute. A lower rate means that the machine could not keep up. */
const MIN_POLLS_PER_MINUTE = 3.6
/** This is 130 ms at a calibration of 36 ms, and less at a faster one. */
const MAX_STALL_RATIO = 3.6

export const LARGE = { nodes: 50, guests: 1_000 }
const EXPENSIVE_PATHS = [
  ...['what-if', 'what-if?fresh=true', 'report', 'page/overview', 'page/guests'].map((path) => `/api/v1/${path}`),
  '/metrics',
  '/pve',
]

type IdleSite = {
  readonly nodes: number
  readonly guests: number
  readonly hasHa?: true
  readonly pace?: number
  readonly getGuestOptions?: (vmid: number) => Partial<GuestSpec>
  /** Further sections of the configuration. */
  readonly sections?: object
  readonly nodeFlags?: readonly string[]
}
type LabHosts = ReturnType<Lab['state']>['hosts']
type Cost = Readonly<Record<'calls' | 'polls' | 'cpuMs' | 'peakMb', number> & { stallsMs: readonly number[] }>

/** Measures what the daemon costs while a small and a ten times larger cluster are healthy. */
export const benchIdle: BenchModule = async () => {
  const [small, large] = await Promise.all([measureSite({ nodes: 5, guests: 100 }), measureSite(LARGE)])
  return [
    rowWithCalibratedLimit('CPU per minute with 5 nodes and 100 guests', small.cpuMs, 38, 'CPU ms'),
    rowWithMaxRatio(12, {
      name: 'CPU per minute with 50 nodes and 1,000 guests (peer: a tenth of that)',
      measured: large.cpuMs,
      baseline: small.cpuMs,
      unit: 'CPU ms',
    }),
    rowWithAbsoluteLimit(35, { name: 'calls per node and minute', measured: small.calls / 5, unit: 'calls' }),
    rowWithAbsoluteLimit(150, { name: 'peak memory with 5 nodes and 100 guests', measured: small.peakMb, unit: 'MB' }),
  ]
}

/** Measures how long each expensive request keeps the daemon from its rounds, with half of the guests under HA. */
export const benchRequestStalls: BenchModule = async () => {
  const { stallsMs } = await measureSite({ ...LARGE, hasHa: true }, 0.5, EXPENSIVE_PATHS)
  return EXPENSIVE_PATHS.map((path, index) =>
    rowWithCalibratedLimit(
      `longest stall for ${path}, 50 nodes and 1,000 guests, median of 5`,
      stallsMs[index] ?? Number.NaN,
      MAX_STALL_RATIO,
      'CPU ms',
    ),
  )
}

/** Counts the synced writes of a whole day. The simulation replaces parts of Node, so it runs in its own process. */
export const benchIdleDay: BenchModule = async () => {
  const program = fileURLToPath(new URL('./idle-day.ts', import.meta.url))
  return JSON.parse((await promisify(execFile)(process.execPath, [program])).stdout)
}

export async function measureSite(site: IdleSite, minutes = MINUTES, paths: readonly string[] = []): Promise<Cost> {
  const network = await reserveSubnet()
  const lab = await startLab({
    spec: buildWorldSpec(site),
    timeScale: site.pace ?? PACE,
    ports: EPHEMERAL_PORTS,
    network,
  })
  const stateDirectory = mkdtempSync(join(tmpdir(), 'bench-idle-'))
  try {
    const cost = await measureDaemonCost(site, lab.state().hosts, stateDirectory, minutes, paths)
    const polls = cost.polls / site.nodes
    if (polls < MIN_POLLS_PER_MINUTE) throw new Error(`Each node was polled only ${polls} times a minute.`)
    return cost
  } finally {
    await lab.stop()
    rmSync(stateDirectory, { recursive: true, force: true })
  }
}

async function measureDaemonCost(
  { pace = PACE, sections, nodeFlags = [] }: IdleSite,
  labHosts: LabHosts,
  stateDirectory: string,
  minutes: number,
  paths: readonly string[],
): Promise<Cost> {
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
  const listen = `${await reserveSubnet()}.2`
  writeFileSync(file, JSON.stringify({ stateDirectory, http: { listen }, proxmox, hosts, ...sections }))
  const urls = paths.map((path) => `http://${listen}:8000${path}`)
  const program = fileURLToPath(new URL('./paced-daemon.ts', import.meta.url))
  const args = [...NODE_FLAGS, ...nodeFlags, program, file, ...[pace, WARM_UP_MINUTES, minutes].map(String), ...urls]
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    env: { ...MALLOC, TOKEN: LAB_API_TOKEN.secret },
  })
  return JSON.parse(stdout)
}

function buildWorldSpec({ nodes, guests, hasHa, getGuestOptions }: IdleSite): WorldSpec {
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
          ...(hasHa && index >= guests / 2 && { ha: 'started', storage: 'nas' }),
          ...getGuestOptions?.(100 + index),
        })),
      },
    ],
  }
}

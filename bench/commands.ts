import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { LAB_API_TOKEN } from '../src/lab/servers/index.ts'
import type { WorldSpec } from '../src/lab/world/index.ts'
import { LabSite, PATIENT_TIMING, smallLab } from '../test/e2e/site/lab-site.ts'
import { getBuiltProgramPath } from './built-program.ts'
import { measureCpuSeconds } from './cpu.ts'
import { type BenchModule, type BenchRow, rowWithMaxRatio } from './row.ts'

/** The CPU time of a child is counted in steps of 10 ms, so the mean of many runs is more exact than their median. */
const RUNS = 15
const MAX_RATIOS = {
  status: 5.4,
  events: 4.3,
  guests: 4.8,
  backups: 4.6,
  'alerts list': 4.5,
  'pause --for 1h': 4.7,
  resume: 4.3,
}

/** Measures the CPU time of the built program's everyday commands, with the launcher, against a small site. */
export const benchCommands: BenchModule = async () => {
  const program = getBuiltProgramPath()
  const site = await LabSite.open({ spec: buildWorldSpec(), timing: PATIENT_TIMING })
  try {
    const endpoints = site.lab
      .state()
      .hosts.map(({ address, httpsPort }) => ({ url: `https://${address}:${httpsPort}` }))
    const token = { id: LAB_API_TOKEN.id, secret: { env: 'TOKEN' } }
    site.configure((all) => ({ ...all, proxmox: [{ cluster: 'main', endpoints, token, tls: { verify: false } }] }))
    const daemon = await site.startWatching({ program, env: { TOKEN: LAB_API_TOKEN.secret } })
    await daemon.sees(({ problems }) => problems.length > 0, 'the stopped guest')
    const rows: BenchRow[] = []
    for (const [command, maxRatio] of Object.entries(MAX_RATIOS)) {
      const name = `\`${command}\` with 3 nodes and 12 guests, mean of ${RUNS} (peer: a bare Node)`
      const times = await compareWithNode(program, [...command.split(' '), '--state-directory', site.stateDirectory])
      rows.push(rowWithMaxRatio(maxRatio, { name, ...times, unit: 'CPU ms' }))
    }
    return rows
  } finally {
    await site.close()
  }
}

function buildWorldSpec(): WorldSpec {
  const guests = Array.from({ length: 12 }, (_, index) => ({
    ...{ vmid: 100 + index, name: `guest${index}`, node: `pve${1 + (index % 3)}` },
    ...{ onboot: true, running: index > 0 },
  }))
  return { ...smallLab(), clusters: [{ name: 'main', guests }] }
}

async function compareWithNode(program: string, args: readonly string[]) {
  // The first run fills the compile cache.
  await measureRunMs(program, args)
  let [measured, baseline] = [0, 0]
  for (let run = 0; run < RUNS; run += 1) {
    measured += (await measureRunMs(program, args)) / RUNS
    baseline += (await measureRunMs(process.execPath, ['-e', '0'])) / RUNS
  }
  return { measured, baseline }
}

async function measureRunMs(program: string, args: readonly string[]): Promise<number> {
  const run = () => promisify(execFile)(program, args, { env: { PATH: process.env.PATH } })
  return (await measureCpuSeconds(run)).children * 1_000
}

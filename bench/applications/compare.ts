import { execFile, spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { peer } from '../../test/peers/find-peer.ts'
import { LARGE } from '../idle.ts'
import { type BenchModule, rowWithMaxRatio } from '../row.ts'
import { GUEST_RANGE } from './guests.ts'

/** The first five minutes of a cluster's first scan have ten times as many rounds, because its owner may be waiting. */
const MAX_RATIOS = { 'halfway through the first scans': 2, 'all watched': 1.5 }
const SITE_PROGRAM = fileURLToPath(new URL('./site.ts', import.meta.url))
const UNSHARE = [...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']), '--net']
/** This script gets the path of `ip` as $0, and the command to run as its arguments. */
const SET_UP = `"$0" link set lo up && "$0" route add local ${GUEST_RANGE} dev lo && exec "$@"`

/**
 * Measures what the watching of applications adds to the idle CPU time. The watchdog never probes a guest on loopback, so each
 * site runs in a network namespace in which the guests' private range is local.
 */
export const benchApplications: BenchModule = async () => {
  const name = 'applications'
  const ip = peer('ip')
  if ('missing' in ip) return [{ name, skipped: ip.missing }]
  const inNamespace = [...UNSHARE, 'sh', '-c', SET_UP, ip.path]
  if (spawnSync('unshare', [...inNamespace, 'true']).status !== 0)
    return [{ name, skipped: 'a network namespace cannot be created here' }]
  const measureCpuMs = async (...args: string[]) => {
    const { stdout } = await promisify(execFile)('unshare', [...inNamespace, process.execPath, SITE_PROGRAM, ...args])
    return Number(stdout)
  }
  const [baseline, scanningMs, steadyMs] = await Promise.all([
    measureCpuMs(),
    measureCpuMs(String(LARGE.guests / 2)),
    measureCpuMs(String(LARGE.guests)),
  ])
  return [toRow('halfway through the first scans', scanningMs, baseline), toRow('all watched', steadyMs, baseline)]
}

function toRow(stage: keyof typeof MAX_RATIOS, measured: number, baseline: number) {
  const name = `CPU per minute with 1,000 applications, ${stage} (peer: no discovery)`
  return rowWithMaxRatio(MAX_RATIOS[stage], { name, measured, baseline, unit: 'CPU ms' })
}

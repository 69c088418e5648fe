// This program counts the work of an idle minute on a single node that carries the watchdog, and prints its rows as JSON.
import { countIdleMinute, IDLE_MINUTE_LIMITS } from '../test/sim/together/idle-cost.ts'
import { acceptSelfCut } from '../test/sim/together/request-counts.ts'
import { rowWithAbsoluteLimit } from './row.ts'

const measured = await countIdleMinute()
const baseline = await countIdleMinute(acceptSelfCut)
const buildRow = (kind: keyof typeof IDLE_MINUTE_LIMITS, name: string, unit: string) =>
  rowWithAbsoluteLimit(IDLE_MINUTE_LIMITS[kind], { name, measured: measured[kind], baseline: baseline[kind], unit })
const rows = [
  buildRow('all', 'calls a minute to a single node that carries the watchdog (peer: with acceptSelfCut)', 'calls'),
  buildRow('journal', 'those of them that read the journal', 'calls'),
  buildRow('costMs', 'what they cost the node, by the prices of Proxmox VE 9.2', 'CPU ms'),
  buildRow('connections', 'connections a minute to its web port, including probes', 'connections'),
  buildRow('clusterEvaluations', 'evaluations of its checks a minute', 'evaluations'),
  buildRow('problemEvaluations', 'evaluations of its open problems a minute', 'evaluations'),
]
console.log(JSON.stringify(rows))
process.exit(0)

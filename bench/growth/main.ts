// This program runs one scaling benchmark, as in `main.ts hosts`, and prints its rows as JSON.
import { benchAlertScaling } from './alerts.ts'
import { benchClusterScaling } from './clusters.ts'
import { benchFileScaling } from './files.ts'
import { benchHostScaling } from './hosts.ts'

const BENCHMARKS = {
  hosts: benchHostScaling,
  clusters: benchClusterScaling,
  alerts: benchAlertScaling,
  files: benchFileScaling,
}

const selectedBenchmark = BENCHMARKS[process.argv[2] as keyof typeof BENCHMARKS]
console.log(JSON.stringify(await selectedBenchmark()))
process.exit(0)

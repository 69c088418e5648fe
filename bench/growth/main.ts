// This program runs one scaling benchmark, as in `main.ts hosts`, and prints its rows as JSON.
import { growingAlerts } from './alerts.ts'
import { growingClusters } from './clusters.ts'
import { growingFiles } from './files.ts'
import { growingHosts } from './hosts.ts'

const PARTS = { hosts: growingHosts, clusters: growingClusters, alerts: growingAlerts, files: growingFiles }

const part = PARTS[process.argv[2] as keyof typeof PARTS]
console.log(JSON.stringify(await part()))
process.exit(0)

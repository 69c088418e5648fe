// Measures one part of what grows with a site, and prints its rows as JSON: `main.ts hosts`.
import { growingAlerts } from './alerts.ts'
import { growingClusters } from './clusters.ts'
import { growingFiles } from './files.ts'
import { growingHosts } from './hosts.ts'

const PARTS = { hosts: growingHosts, clusters: growingClusters, alerts: growingAlerts, files: growingFiles }

const part = PARTS[process.argv[2] as keyof typeof PARTS]
console.log(JSON.stringify(await part()))
process.exit(0)

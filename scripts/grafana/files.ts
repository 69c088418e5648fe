import { alertsDashboard } from './alerts.ts'
import { clusterDashboard } from './cluster.ts'
import { powerDashboard } from './power.ts'
import { upsDashboard } from './ups.ts'

const DASHBOARDS = { cluster: clusterDashboard, power: powerDashboard, ups: upsDashboard, alerts: alertsDashboard }

/** Returns the JSON of each dashboard, keyed by its path in the repository. */
export function generateDashboardFiles(): Readonly<Record<string, string>> {
  const files = Object.entries(DASHBOARDS).map(([name, dashboard]) => {
    return [`deploy/grafana/dashboards/${name}.json`, `${JSON.stringify(dashboard, undefined, 2)}\n`]
  })
  return Object.fromEntries(files)
}

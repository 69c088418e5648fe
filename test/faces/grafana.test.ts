import { readFileSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { NO_DATA_TEXT } from '../../scripts/grafana/checks.ts'
import { generateDashboardFiles } from '../../scripts/grafana/files.ts'
import { LAB_UPSD_USER } from '../../src/lab/servers/index.ts'
import { homeLabWithUps } from '../../src/lab/world/index.ts'
import type { DaemonProcess } from '../e2e/site/daemon-process.ts'
import { LabSite } from '../e2e/site/lab-site.ts'
import { configurePower } from '../e2e/site/power-site.ts'
import { until } from '../e2e/site/until.ts'
import { missingPeers } from '../peers/find-peer.ts'
import { type Prometheus, startPrometheus } from '../peers/prometheus.ts'

const missing = missingPeers('prometheus')
if (missing !== undefined) console.warn(`skipped: the dashboards with a real Prometheus: ${missing}`)

const dashboards = Object.values(generateDashboardFiles()).map((text) => JSON.parse(text))
const [CLUSTER, WAIT] = ['main', 100]

/** This matches docs/prometheus-setup.md, because the dashboards depend on the job names and on `instance`. */
const scraping = (watchdog) => `
global: { scrape_interval: 500ms, evaluation_interval: 500ms }
rule_files: [rules.yml]
scrape_configs:
  - job_name: proxmox-watchdog
    static_configs: [{ targets: ['${watchdog}'] }]
  - job_name: pve
    metrics_path: /pve
    static_configs: [{ targets: [${CLUSTER}] }]
    relabel_configs:
      - { source_labels: [__address__], target_label: __param_target }
      - { source_labels: [__param_target], target_label: instance }
      - { target_label: __address__, replacement: '${watchdog}' }
`
const RULES = readFileSync(new URL('../../deploy/prometheus/rules-power.yml', import.meta.url), 'utf8').replace(
  /^(\s*)for: \d+[smh]$/gm,
  '$1for: 1s',
)

describe.skipIf(missing !== undefined)('a real Prometheus that scrapes the lab answers Grafana', () => {
  let site: LabSite
  let daemon: DaemonProcess
  let prometheus: Prometheus

  beforeAll(async () => {
    site = await LabSite.open({ spec: homeLabWithUps(), timeScale: 20 })
    const { address, port } = site.lab.state().upsd
    configurePower(site, { server: address, port, ...LAB_UPSD_USER }, '20m')
    const configuration = parse(readFileSync(site.configurationFile, 'utf8'))
    const more = {
      channels: [{ name: 'log', type: 'command', command: ['true'] }],
      hooks: { token: { file: site.passwordFile } },
      deadman: { expect: [{ name: 'outside' }] },
    }
    writeFileSync(site.configurationFile, stringify({ ...configuration, ...more }))
    daemon = await site.startWatching()
    prometheus = await startPrometheus(scraping(`${site.address}:8000`), RULES)
  })
  afterAll(async () => {
    await prometheus?.stop()
    await site?.close()
  })

  const ask = async (path, parameters) => {
    const answer = await (await fetch(`${prometheus.url}${path}?${new URLSearchParams(parameters)}`)).json()
    if (answer.status !== 'success') throw new Error(`${answer.error}: ${JSON.stringify(parameters)}`)
    return answer.data
  }

  /** Returns the values that Grafana would offer for each variable. A variable may refer to earlier ones. */
  const valuesOf = async ({ templating }) => {
    const values = { __range: '1m', __rate_interval: '10s' }
    for (const { name, type, query, allValue, multi } of templating.list) {
      if (type !== 'query') continue
      const [, metric, label] = /^label_values\((.+), (\w+)\)$/.exec(query.query)
      let found = []
      const isFound = async () => {
        found = await ask(`/api/v1/label/${label}/values`, { 'match[]': filled(metric, values) })
        return found.length > 0
      }
      expect(await until(isFound), query.query).toBe(true)
      values[name] = allValue ?? (multi ? `(${found.join('|')})` : found[0])
    }
    return values
  }
  const filled = (text, values) => text.replace(/\$(\w+)/g, (whole, name) => values[name] ?? whole)

  /**
   * Retries each query until it returns a series that its legend can name, and returns the queries that never do. The
   * watchdog first polls a node's updates at a random time within a minute, however fast the machine is.
   */
  const withoutData = async (asked) => {
    let left = asked
    await until(async () => {
      const answers = await Promise.all(left.map(({ expr }) => ask('/api/v1/query', { query: expr })))
      left = left.filter(({ legend }, index) => !answers[index].result.some(({ metric }) => isNamed(legend, metric)))
      if (left.length > 0) await new Promise((resolve) => setTimeout(resolve, WAIT))
      return left.length === 0
    })
    return left
  }
  const isNamed = (legend, labels) => {
    const wanted = [...legend.matchAll(/\{\{(\w+)\}\}/g)].map(([, label]) => label)
    return wanted.length === 0 || wanted.some((label) => labels[label])
  }

  const queriesOf = ({ panels }) =>
    panels.flatMap(({ targets = [], fieldConfig }) => {
      const mayBeEmpty = fieldConfig?.defaults.noValue === NO_DATA_TEXT
      return targets.map(({ expr, legendFormat }) => ({ expr, legend: legendFormat, mayBeEmpty }))
    })

  const isAboutTrouble = (expr) => expr.includes('ALERTS{')

  it('every Grafana panel has data while the site is healthy', async () => {
    const asked = []
    for (const dashboard of dashboards) {
      const values = await valuesOf(dashboard)
      const queries = queriesOf(dashboard).filter(({ expr }) => !isAboutTrouble(expr))
      // The panels of checks are empty without a fault, Ceph or a Backup Server, but their queries must be valid.
      const optional = queries.filter(({ expr, mayBeEmpty }) => mayBeEmpty && !expr.includes('zfs_pool'))
      for (const { expr } of optional) await ask('/api/v1/query', { query: filled(expr, values) })
      asked.push(
        ...queries
          .filter((query) => !optional.includes(query))
          .map(({ expr, legend }) => ({ expr: filled(expr, values), legend })),
      )
    }
    expect(asked.length).toBeGreaterThan(50)
    expect(await withoutData(asked)).toEqual([])
  })

  it('the Grafana panels show power cycles, the battery and alerts once there are some', async () => {
    const cycle = { by: 'test', order: 'switch', target: 'pve4', goal: 'cycle', reason: 'to see it', holdMs: 500 }
    expect(await daemon.order(cycle)).toMatchObject({ ok: true })
    await daemon.reports('cycle-begun')
    await site.lab.applyAction({ kind: 'mains-off' })
    const marks = dashboards[0].annotations.list.map(({ expr, titleFormat }) => ({ expr, legend: titleFormat }))
    const alerts = dashboards.flatMap(queriesOf).filter(({ expr }) => isAboutTrouble(expr))
    expect([marks.length, alerts.length]).toEqual([2, 1])
    const asked = [...marks, ...alerts].map(({ expr, legend }) => {
      return { expr: filled(expr, { __rate_interval: '1m' }), legend }
    })
    expect(await withoutData(asked)).toEqual([])
  })
})

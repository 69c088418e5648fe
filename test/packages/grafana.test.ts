import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')
const FOLDER = 'deploy/grafana/dashboards'
const committed = readdirSync(new URL(`../../${FOLDER}`, import.meta.url)).map((file) => `${FOLDER}/${file}`)
const dashboards = committed.map((path) => [path, JSON.parse(read(path))] as const)

/** Panels that every Grafana from 10 on has, without a plugin. */
const KINDS = ['row', 'stat', 'timeseries', 'state-timeline', 'bargauge', 'table']
/** Grafana's built-in variables. */
const BUILT_IN = /^(?:__\w+|\d)$/
const COLUMNS = 24

test('each dashboard has a unique and stable address', () => {
  expect(dashboards.map(([, { uid }]) => uid).sort()).toEqual([
    'proxmox-watchdog-alerts',
    'proxmox-watchdog-cluster',
    'proxmox-watchdog-power',
    'proxmox-watchdog-ups',
  ])
})

describe.each(dashboards)('the dashboard %s', (_, dashboard) => {
  const { panels } = dashboard
  const real = panels.filter(({ type }) => type !== 'row')

  test('the dashboard asks for no import inputs and has no id from another installation', () => {
    expect(dashboard).not.toHaveProperty('id')
    expect(dashboard).not.toHaveProperty('__inputs')
    expect(dashboard).toMatchObject({ schemaVersion: 39, title: expect.any(String), tags: ['proxmox-watchdog'] })
  })

  test('every panel has a known type, a unique id and a description', () => {
    expect(panels.filter(({ type }) => !KINDS.includes(type))).toEqual([])
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length)
    expect(real.filter(({ title, description }) => !title || !description)).toEqual([])
    for (const { targets } of real) expect(new Set(targets.map(({ refId }) => refId)).size).toBe(targets.length)
  })

  test('the panels neither overlap nor leave gaps in the grid', () => {
    const taken = new Set()
    for (const { title, gridPos } of panels) {
      for (let x = gridPos.x; x < gridPos.x + gridPos.w; x += 1) {
        for (let y = gridPos.y; y < gridPos.y + gridPos.h; y += 1) {
          expect(x < COLUMNS && !taken.has(`${x},${y}`), `${title} at ${x},${y}`).toBe(true)
          taken.add(`${x},${y}`)
        }
      }
    }
    const lines = Math.max(...panels.map(({ gridPos }) => gridPos.y + gridPos.h))
    expect(taken.size).toBe(lines * COLUMNS)
  })

  test('every query uses the selected data source', () => {
    const chosen = { type: 'prometheus', uid: `\${datasource}` }
    const asking = [
      ...real.flatMap((panel) => [panel, ...panel.targets]),
      ...dashboard.annotations.list,
      ...dashboard.templating.list.filter(({ type }) => type === 'query'),
    ]
    for (const { datasource } of asking) expect(datasource).toEqual(chosen)
    expect(dashboard.templating.list[0]).toMatchObject({ name: 'datasource', type: 'datasource', query: 'prometheus' })
  })

  test('the dashboard refers only to variables that it defines', () => {
    const known = dashboard.templating.list.map(({ name }) => name)
    const used = [...JSON.stringify(dashboard).matchAll(/\$\{?(\w+)/g)].map(([, name = '']) => name)
    expect(used.filter((name) => !BUILT_IN.test(name) && !known.includes(name))).toEqual([])
  })

  test('every link of the dashboard points to an existing section of the runbook', () => {
    const sections = [...read('docs/runbook.md').matchAll(/^## (\w+)$/gm)].map(([, name = '']) => name)
    const links = real.flatMap(({ links = [] }) => links)
    expect(links.length).toBeGreaterThan(0)
    for (const { title, url } of links) {
      const name = title.replace('Runbook: ', '')
      expect(sections, title).toContain(name)
      expect(url).toBe(`\${runbook:raw}#${name.toLowerCase()}`)
    }
    const { query } = dashboard.templating.list.find(({ name }) => name === 'runbook')
    expect(read('deploy/prometheus/rules.yml')).toContain(`runbook_url: ${query}#`)
  })
})

test('provisioning names the folder of the dashboards and a Prometheus', () => {
  const { providers } = parse(read('deploy/grafana/provisioning/dashboards/proxmox-watchdog.yaml'))
  expect(providers).toMatchObject([{ type: 'file', options: { path: '/var/lib/grafana/dashboards/proxmox-watchdog' } }])
  const { datasources } = parse(read('deploy/grafana/provisioning/datasources/prometheus.yaml'))
  expect(datasources).toMatchObject([{ type: 'prometheus', access: 'proxy', url: expect.stringMatching(/^http/) }])
})

test('every dashboard has its own Kubernetes object, small enough for kubectl to apply', () => {
  const { configMapGenerator } = parse(read('deploy/grafana/kustomization.yaml'))
  const files = configMapGenerator.map(({ files: [file] }) => `deploy/grafana/${file.split('=')[1]}`)
  expect(files.sort()).toEqual([...committed].sort())
  // kubectl also stores an applied object as an annotation, and an object's annotations are limited to 256 KiB.
  for (const path of committed) expect(JSON.stringify(read(path)).length, path).toBeLessThan(200 * 1024)
})

import { DATA_SOURCE, link, type Unplaced } from './panels.ts'
import type { Dashboard, Panel, Variable } from './schema.ts'

/** Grafana 10.3. Later ones bring it up to date when they load it; an export of a later one would not load in this. */
const SCHEMA_VERSION = 39
const COLUMNS = 24
const TAG = 'proxmox-watchdog'

export type Section = { readonly title?: string; readonly panels: readonly Unplaced[] }

export type Declaration = {
  readonly uid: string
  readonly title: string
  readonly about: string
  readonly variables: readonly Variable[]
  readonly sections: readonly Section[]
}

/** A dashboard as Grafana imports it: everything has a place, and all of them share links, annotations and variables. */
export function dashboard({ uid, title, about, variables, sections }: Declaration): Dashboard {
  return {
    uid,
    title,
    description: about,
    tags: [TAG],
    schemaVersion: SCHEMA_VERSION,
    editable: true,
    graphTooltip: 1,
    time: { from: 'now-24h', to: 'now' },
    refresh: '1m',
    links: [link({ title: 'Proxmox watchdog', type: 'dashboards', tags: [TAG], includeVars: true, keepTime: true })],
    annotations: { list: ANNOTATIONS },
    templating: { list: [DATA_SOURCE_VARIABLE, ...variables, RUNBOOK] },
    panels: place(sections),
  }
}

/** From left to right, and on to the next line where a panel has no room. */
function place(sections: readonly Section[]): Panel[] {
  const placed: Panel[] = []
  let top = 0
  for (const { title, panels } of sections) {
    if (title !== undefined) {
      placed.push({ ...heading(title), id: placed.length + 1, gridPos: { x: 0, y: top, w: COLUMNS, h: 1 } })
      top += 1
    }
    let x = 0
    let lineHeight = 0
    for (const { panel, width, height } of panels) {
      if (x + width > COLUMNS) {
        top += lineHeight
        x = 0
        lineHeight = 0
      }
      placed.push({ ...panel, id: placed.length + 1, gridPos: { x, y: top, w: width, h: height } })
      x += width
      lineHeight = Math.max(lineHeight, height)
    }
    top += lineHeight
  }
  return placed
}

const heading = (title: string) => ({ type: 'row', title, collapsed: false, panels: [] })

const DATA_SOURCE_VARIABLE: Variable = {
  name: 'datasource',
  label: 'Prometheus',
  type: 'datasource',
  query: 'prometheus',
  refresh: 1,
}

/** The same path as in `runbook_url` of the alert rules, so that one replacement fixes both. */
const RUNBOOK: Variable = {
  name: 'runbook',
  description: 'Where you read the runbook',
  type: 'constant',
  query: 'docs/runbook.md',
  hide: 2,
  skipUrlSync: true,
}

type Choice = {
  readonly name: string
  readonly label: string
  /** Those of a label: `metric{...}, label`. */
  readonly values: string
  /** Several at once; all of them stand for each of the values, or for whatever there is, also without the label. */
  readonly many?: 'each' | 'matches all'
}

/** A variable to choose what is shown. */
export function choice({ name, label, values, many }: Choice): Variable {
  const query = `label_values(${values})`
  return {
    name,
    label,
    type: 'query',
    datasource: DATA_SOURCE,
    query: { query, refId: 'StandardVariableQuery' },
    // Also what was there in a time long past.
    refresh: 2,
    sort: 7,
    multi: many !== undefined,
    includeAll: many !== undefined,
    ...(many === undefined ? {} : { current: { text: ['All'], value: ['$__all'] } }),
    ...(many === 'matches all' ? { allValue: '.*' } : {}),
  }
}

/** Steps of a minute, and on long ranges as long as they have to be: the window grows with them. */
const ANNOTATIONS = [
  {
    name: 'Power cycles',
    datasource: DATA_SOURCE,
    enable: true,
    iconColor: 'red',
    expr: 'max by (host) (increase(proxmox_watchdog_host_power_cycles_total[$__rate_interval])) > 0',
    step: '60s',
    titleFormat: 'Power cycle of {{host}}',
    tagKeys: 'host',
  },
  {
    name: 'On battery',
    datasource: DATA_SOURCE,
    enable: true,
    iconColor: 'orange',
    expr: 'max by (ups) (proxmox_watchdog_ups_on_battery) > 0',
    step: '60s',
    titleFormat: 'UPS {{ups}} on battery',
    tagKeys: 'ups',
  },
]

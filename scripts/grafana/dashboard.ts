import { DATA_SOURCE, linkWithDefaults, type SizedPanel } from './panels.ts'
import type { Dashboard, Panel, Variable } from './schema.ts'

/**
 * The dashboard schema version that Grafana 10.3 uses. Later Grafana releases migrate older dashboards on load, but
 * 10.3 cannot load a newer schema.
 */
const SCHEMA_VERSION = 39
const GRID_COLUMNS = 24
const DASHBOARD_TAG = 'proxmox-watchdog'

export type DashboardSection = { readonly title?: string; readonly panels: readonly SizedPanel[] }

export type DashboardSpec = {
  readonly uid: string
  readonly title: string
  readonly description: string
  readonly variables: readonly Variable[]
  readonly sections: readonly DashboardSection[]
}

/**
 * Builds an importable dashboard. It lays out the panels and adds the links, annotations and variables that all
 * dashboards share.
 */
export function buildDashboard({ uid, title, description, variables, sections }: DashboardSpec): Dashboard {
  return {
    uid,
    title,
    description,
    tags: [DASHBOARD_TAG],
    schemaVersion: SCHEMA_VERSION,
    editable: true,
    graphTooltip: 1,
    time: { from: 'now-24h', to: 'now' },
    refresh: '1m',
    links: [
      linkWithDefaults({
        title: 'Proxmox watchdog',
        type: 'dashboards',
        tags: [DASHBOARD_TAG],
        includeVars: true,
        keepTime: true,
      }),
    ],
    annotations: { list: ANNOTATIONS },
    templating: { list: [DATA_SOURCE_VARIABLE, ...variables, RUNBOOK_VARIABLE] },
    panels: layOutPanels(sections),
  }
}

/** Lays out panels from left to right, and starts a new row when a panel does not fit. */
function layOutPanels(sections: readonly DashboardSection[]): Panel[] {
  const positionedPanels: Panel[] = []
  let top = 0
  for (const { title, panels } of sections) {
    if (title !== undefined) {
      positionedPanels.push({
        ...headingRow(title),
        id: positionedPanels.length + 1,
        gridPos: { x: 0, y: top, w: GRID_COLUMNS, h: 1 },
      })
      top += 1
    }
    let x = 0
    let rowHeight = 0
    for (const { panel, width, height } of panels) {
      if (x + width > GRID_COLUMNS) {
        top += rowHeight
        x = 0
        rowHeight = 0
      }
      positionedPanels.push({ ...panel, id: positionedPanels.length + 1, gridPos: { x, y: top, w: width, h: height } })
      x += width
      rowHeight = Math.max(rowHeight, height)
    }
    top += rowHeight
  }
  return positionedPanels
}

const headingRow = (title: string) => ({ type: 'row', title, collapsed: false, panels: [] })

const DATA_SOURCE_VARIABLE: Variable = {
  name: 'datasource',
  label: 'Prometheus',
  type: 'datasource',
  query: 'prometheus',
  refresh: 1,
}

/**
 * The dashboard variable that holds the location of the runbook. The alert rules use the same path in `runbook_url`, so
 * a single search-and-replace can change both.
 */
const RUNBOOK_VARIABLE: Variable = {
  name: 'runbook',
  description: 'The URL or path of the runbook',
  type: 'constant',
  query: 'docs/runbook.md',
  hide: 2,
  skipUrlSync: true,
}

type LabelVariableSpec = {
  readonly name: string
  readonly label: string
  /** The argument of `label_values`, in the form `metric{...}, label`. */
  readonly labelValuesQuery: string
  /**
   * If set, the user can select several values. With `each`, the "All" option expands to the list of values. With
   * `matches all`, it expands to `.*`, which also matches series without the label.
   */
  readonly multiSelect?: 'each' | 'matches all'
}

/** Builds a dashboard variable that filters the panels. */
export function labelVariable({ name, label, labelValuesQuery, multiSelect }: LabelVariableSpec): Variable {
  const query = `label_values(${labelValuesQuery})`
  return {
    name,
    label,
    type: 'query',
    datasource: DATA_SOURCE,
    query: { query, refId: 'StandardVariableQuery' },
    // Refresh when the time range changes, so that values from the past are offered too.
    refresh: 2,
    sort: 7,
    multi: multiSelect !== undefined,
    includeAll: multiSelect !== undefined,
    ...(multiSelect === undefined ? {} : { current: { text: ['All'], value: ['$__all'] } }),
    ...(multiSelect === 'matches all' ? { allValue: '.*' } : {}),
  }
}

/**
 * The events to mark on the graphs. The query step is at least one minute. For long time ranges, Grafana increases both
 * the step and `$__rate_interval`.
 */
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

import type { FieldConfig, Link, Panel, PanelTypes, Transformation } from './schema.ts'

/** A PromQL query. `legend` is a template for the series names, such as `{{host}}`. */
export type Query = { readonly expr: string; readonly legend?: string }

/** Colour thresholds: the base colour, followed by pairs of a lower bound and a colour. */
export type Thresholds = readonly [string, ...(readonly [number, string])[]]
/** Maps numeric state values to their text and colour. */
export type StateMappings = Readonly<Record<string, readonly [text: string, colour: string]>>

/** The width is in columns of the 24-column grid, and the height in rows of 38 pixels. */
export type PanelSize = { readonly width: number; readonly height: number }

export type FieldOptions = {
  readonly unit?: string
  readonly decimals?: number
  readonly min?: number
  readonly max?: number
  /** The text to show instead of "No data". */
  readonly noDataText?: string
  readonly thresholds?: Thresholds
  readonly states?: StateMappings
  /** Fixed colours for individual series, keyed by legend. */
  readonly seriesColours?: Readonly<Record<string, string>>
}

export type PanelSpec = FieldOptions & {
  /** The description shown in the tooltip of the panel's info icon. */
  readonly description: string
  readonly queries: readonly Query[]
  /** Related alerts. The panel links to their sections in the runbook. */
  readonly runbook?: readonly string[]
}

/** A panel that has not been positioned on the grid yet. */
export type SizedPanel = PanelSize & { readonly panel: Panel }

export const DATA_SOURCE = { type: 'prometheus', uid: `\${datasource}` } as const
const NEUTRAL_COLOUR = 'text'

/** Builds a stat panel, which shows the value of each series at the end of the time range. */
export function statPanel(title: string, size: PanelSize, spec: PanelSpec): SizedPanel {
  const options: PanelTypes['stat']['options'] = {
    reduceOptions: { calcs: ['lastNotNull'], fields: '', values: false },
    orientation: 'auto',
    colorMode: 'value',
    graphMode: 'none',
    justifyMode: 'auto',
    percentChangeColorMode: 'standard',
    showPercentChange: false,
    textMode: spec.queries.some(({ legend }) => legend !== undefined) ? 'value_and_name' : 'value',
    wideLayout: true,
  }
  return buildPanel('stat', title, size, spec, options, {}, 'instant')
}

type TimeSeriesDrawOptions = { readonly stacked?: boolean; readonly bars?: boolean; readonly stepped?: boolean }

/** Builds a time series panel whose legend shows the mean, maximum and last value. */
export function timeSeriesPanel(
  title: string,
  size: PanelSize,
  spec: PanelSpec,
  { stacked, bars, stepped }: TimeSeriesDrawOptions = {},
): SizedPanel {
  const options: PanelTypes['timeseries']['options'] = {
    legend: { calcs: ['mean', 'max', 'lastNotNull'], displayMode: 'table', placement: 'bottom', showLegend: true },
    tooltip: { mode: 'multi', sort: 'desc' },
  }
  const style: PanelTypes['timeseries']['style'] = {
    drawStyle: bars ? 'bars' : 'line',
    lineInterpolation: stepped ? 'stepAfter' : 'linear',
    lineWidth: bars ? 0 : 2,
    fillOpacity: bars ? 80 : stacked ? 30 : 8,
    showPoints: 'never',
    spanNulls: false,
    stacking: { mode: stacked || bars ? 'normal' : 'none', group: 'A' },
    thresholdsStyle: { mode: spec.thresholds === undefined ? 'off' : 'dashed' },
  }
  return buildPanel('timeseries', title, size, spec, options, style, 'range')
}

/** Builds a state timeline, which shows each series as a band coloured by its state. */
export function timelinePanel(
  title: string,
  size: PanelSize,
  spec: PanelSpec & { readonly states: StateMappings },
): SizedPanel {
  const options: PanelTypes['state-timeline']['options'] = {
    mergeValues: true,
    rowHeight: 0.85,
    showValue: 'never',
    alignValue: 'left',
    legend: { calcs: [], displayMode: 'list', placement: 'bottom', showLegend: true },
    tooltip: { mode: 'single', sort: 'none' },
  }
  return buildPanel('state-timeline', title, size, spec, options, { fillOpacity: 80, lineWidth: 0 }, 'range')
}

/** Builds a bar gauge, which shows the value of each series at the end of the time range. */
export function barGaugePanel(title: string, size: PanelSize, spec: PanelSpec): SizedPanel {
  const options: PanelTypes['bargauge']['options'] = {
    reduceOptions: { calcs: ['lastNotNull'], fields: '', values: false },
    orientation: 'horizontal',
    displayMode: 'basic',
    valueMode: 'color',
    namePlacement: 'auto',
    showUnfilled: true,
    sizing: 'auto',
    minVizWidth: 8,
    minVizHeight: 16,
    maxVizHeight: 300,
    legend: { calcs: [], displayMode: 'list', placement: 'bottom', showLegend: false },
  }
  return buildPanel('bargauge', title, size, spec, options, {}, 'instant')
}

export type TableColumn = FieldOptions & {
  readonly name: string
  readonly link?: { readonly title: string; readonly url: string }
}

/**
 * Builds a table that shows only the given `columns`, in order. Each key is a Grafana field name: either a label name
 * or a query result such as `Value #A`.
 */
export function tablePanel(
  title: string,
  size: PanelSize,
  spec: PanelSpec & { readonly columns: Readonly<Record<string, TableColumn>> },
): SizedPanel {
  const options: PanelTypes['table']['options'] = { cellHeight: 'sm', frameIndex: 0, showHeader: true }
  const style: PanelTypes['table']['style'] = { align: 'auto', cellOptions: { type: 'auto' }, inspect: false }
  const fields = Object.keys(spec.columns)
  const transformations: Transformation[] = [
    { id: 'merge', options: {} },
    { id: 'filterFieldsByName', options: { include: { names: fields } } },
    {
      id: 'organize',
      options: {
        excludeByName: {},
        indexByName: Object.fromEntries(fields.map((field, index) => [field, index])),
        renameByName: Object.fromEntries(Object.entries(spec.columns).map(([field, { name }]) => [field, name])),
      },
    },
  ]
  const { panel } = buildPanel('table', title, size, spec, options, style, 'table')
  const overrides = Object.values(spec.columns).map(({ name, link, ...fieldOptions }) => {
    const isColoured = fieldOptions.thresholds !== undefined || fieldOptions.states !== undefined
    const properties = [
      ...Object.entries(buildFieldConfig(fieldOptions)).map(([id, value]) => ({ id, value })),
      ...(isColoured ? [{ id: 'custom.cellOptions', value: { type: 'color-text' } }] : []),
      ...(link === undefined ? [] : [{ id: 'links', value: [{ ...link, targetBlank: true }] }]),
    ]
    return { matcher: { id: 'byName', options: name }, properties }
  })
  const defaults = panel.fieldConfig?.defaults ?? {}
  return { ...size, panel: { ...panel, transformations, fieldConfig: { defaults, overrides } } }
}

type QueryMode = 'instant' | 'range' | 'table'

/** Time series get one colour per series. All other panels are coloured by their thresholds. */
const COLOUR_MODES = {
  timeseries: 'palette-classic',
  stat: 'thresholds',
  bargauge: 'thresholds',
  'state-timeline': 'thresholds',
  table: 'thresholds',
} as const

function buildPanel<Name extends keyof PanelTypes>(
  type: Name,
  title: string,
  size: PanelSize,
  spec: PanelSpec,
  options: PanelTypes[Name]['options'],
  style: PanelTypes[Name]['style'],
  mode: QueryMode,
): SizedPanel {
  const panel: Panel = {
    type,
    title,
    description: spec.description,
    datasource: DATA_SOURCE,
    targets: spec.queries.map((query, index) => queryTarget(query, index, mode)),
    options: { ...options },
    fieldConfig: {
      defaults: { ...buildFieldConfig(spec), color: { mode: COLOUR_MODES[type] }, custom: { ...style } },
      overrides: Object.entries(spec.seriesColours ?? {}).map(([name, fixedColor]) => ({
        matcher: { id: 'byName', options: name },
        properties: [{ id: 'color', value: { mode: 'fixed', fixedColor } }],
      })),
    },
    ...(spec.runbook === undefined ? {} : { links: spec.runbook.map(runbookLink) }),
  }
  return { ...size, panel }
}

function queryTarget({ expr, legend }: Query, index: number, mode: QueryMode) {
  return {
    refId: String.fromCharCode('A'.charCodeAt(0) + index),
    datasource: DATA_SOURCE,
    editorMode: 'code',
    expr,
    legendFormat: legend ?? '__auto',
    instant: mode !== 'range',
    range: mode === 'range',
    ...(mode === 'table' ? { format: 'table' } : {}),
  }
}

function buildFieldConfig({
  unit,
  decimals,
  min,
  max,
  noDataText,
  thresholds: steps,
  states,
}: FieldOptions): Omit<FieldConfig, 'custom'> {
  const [base, ...thresholds] = steps ?? [NEUTRAL_COLOUR]
  return {
    ...(unit === undefined ? {} : { unit }),
    ...(decimals === undefined ? {} : { decimals }),
    ...(min === undefined ? {} : { min }),
    ...(max === undefined ? {} : { max }),
    ...(noDataText === undefined ? {} : { noValue: noDataText }),
    ...(states === undefined ? {} : { mappings: [{ type: 'value', options: valueMappings(states) }] }),
    thresholds: {
      mode: 'absolute',
      steps: [{ value: null, color: base }, ...thresholds.map(([value, color]) => ({ value, color }))],
    },
  }
}

function valueMappings(states: StateMappings) {
  const options = Object.entries(states).map(([value, [text, color]], index) => [value, { text, color, index }])
  return Object.fromEntries(options)
}

/** Returns a link to an alert's section in the runbook. The runbook's URL is a dashboard variable. */
function runbookLink(alert: string): Link {
  return linkWithDefaults({
    title: `Runbook: ${alert}`,
    url: `\${runbook:raw}#${alert.toLowerCase()}`,
    targetBlank: true,
  })
}

/**
 * Fills in the defaults of a link. Grafana requires every property, even those that do not apply to the link's type.
 */
export function linkWithDefaults(link: Pick<Link, 'title'> & Partial<Link>): Link {
  const defaults = {
    icon: 'external link',
    tooltip: '',
    tags: [],
    asDropdown: false,
    includeVars: false,
    keepTime: false,
  }
  return { type: 'link', ...defaults, targetBlank: false, ...link }
}

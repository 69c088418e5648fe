// These types come from Grafana, so that the type checker rejects unknown options.
import type * as grafana from '@grafana/schema'
import type { Options as BarGaugeOptions } from '@grafana/schema/dist/esm/raw/composable/bargauge/panelcfg/x/BarGaugePanelCfg_types.gen'
import type { Options as StatOptions } from '@grafana/schema/dist/esm/raw/composable/stat/panelcfg/x/StatPanelCfg_types.gen'
import type {
  Options as StateTimelineOptions,
  FieldConfig as StateTimelineStyle,
} from '@grafana/schema/dist/esm/raw/composable/statetimeline/panelcfg/x/StateTimelinePanelCfg_types.gen'
import type {
  Options as TableOptions,
  FieldConfig as TableStyle,
} from '@grafana/schema/dist/esm/raw/composable/table/panelcfg/x/TablePanelCfg_types.gen'
import type {
  Options as TimeSeriesOptions,
  FieldConfig as TimeSeriesStyle,
} from '@grafana/schema/dist/esm/raw/composable/timeseries/panelcfg/x/TimeSeriesPanelCfg_types.gen'

/** The JSON form of a type, in which enums are replaced by their values. */
type Json<T> = T extends string
  ? `${T}`
  : T extends number | boolean | null | undefined
    ? T
    : T extends readonly (infer Item)[]
      ? readonly Json<Item>[]
      : T extends object
        ? { readonly [Key in keyof T]: Json<T[Key]> }
        : T

export type Dashboard = Json<grafana.Dashboard>
export type Panel = Json<grafana.Panel>
export type Link = Json<NonNullable<grafana.Dashboard['links']>[number]>
export type Variable = Json<grafana.VariableModel>
export type FieldConfig = Json<grafana.FieldConfig>
export type Transformation = Json<grafana.DataTransformerConfig>

type PanelTypeSchema<Options, Style = object> = {
  readonly options: Json<Options>
  readonly style: Partial<Json<Style>>
}

/** The panel types in use, keyed by Grafana's name for them. */
export type PanelTypes = {
  readonly stat: PanelTypeSchema<StatOptions>
  readonly timeseries: PanelTypeSchema<TimeSeriesOptions, TimeSeriesStyle>
  readonly 'state-timeline': PanelTypeSchema<StateTimelineOptions, StateTimelineStyle>
  readonly bargauge: PanelTypeSchema<BarGaugeOptions>
  readonly table: PanelTypeSchema<TableOptions, TableStyle>
}

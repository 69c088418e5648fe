import type { OutageHostStep } from '../../src/core/state/features/ups.ts'
import { buildDashboard, labelVariable } from './dashboard.ts'
import { type PanelSize, statPanel, timelinePanel, timeSeriesPanel } from './panels.ts'
import { enumStateQuery } from './promql.ts'

const UPS_SELECTOR = '{ups=~"$ups"}'
const queryByUps = (metric: string) => ({ expr: `max by (ups) (${metric}${UPS_SELECTOR})`, legend: '{{ups}}' })
const labelledUpsQuery = (metric: string, legendSuffix: string) => ({
  ...queryByUps(metric),
  legend: `{{ups}} ${legendSuffix}`,
})

const STAT_SIZE: PanelSize = { width: 6, height: 4 }
const HALF_WIDTH: PanelSize = { width: 12, height: 8 }

const hostShutdownStateQuery = enumStateQuery<OutageHostStep>(
  { name: 'proxmox_watchdog_power_failure_host_step', label: 'step', groupBy: 'host' },
  {
    running: ['running', 'green'],
    preparing: ['preparing', 'yellow'],
    'stopping-guests': ['stopping guests', 'orange'],
    'shutting-down': ['shutting down', 'dark-orange'],
    off: ['off', 'blue'],
    'not-off': ['failed to shut down', 'red'],
    starting: ['starting', 'light-blue'],
    on: ['back on', 'light-green'],
  },
)

export const upsDashboard = buildDashboard({
  uid: 'proxmox-watchdog-ups',
  title: 'Proxmox UPS',
  description: 'Battery runtime, the time needed for a full shutdown, and power failure history.',
  variables: [
    labelVariable({
      name: 'ups',
      label: 'UPS',
      labelValuesQuery: 'proxmox_watchdog_ups_heard, ups',
      multiSelect: 'each',
    }),
  ],
  sections: [
    {
      panels: [
        statPanel('Power source', STAT_SIZE, {
          description:
            'Whether the UPS is on mains or battery. If the UPS stops responding while on battery, the watchdog assumes that the outage continues.',
          queries: [queryByUps('proxmox_watchdog_ups_on_battery')],
          states: { 0: ['mains', 'green'], 1: ['battery', 'red'] },
          noDataText: 'unknown',
          runbook: ['UpsOnBattery', 'UpsNotHeard'],
        }),
        statPanel('Charge', STAT_SIZE, {
          description: 'The battery charge level.',
          queries: [queryByUps('network_ups_tools_battery_charge')],
          unit: 'percent',
          decimals: 0,
          thresholds: ['red', [30, 'orange'], [70, 'green']],
          runbook: ['UpsLowBattery'],
        }),
        statPanel('Battery runtime', STAT_SIZE, {
          description: 'The remaining runtime at the current load, as estimated by the UPS.',
          queries: [queryByUps('network_ups_tools_battery_runtime')],
          unit: 's',
          decimals: 0,
          thresholds: ['red', [300, 'orange'], [600, 'green']],
        }),
        statPanel('Runtime margin', STAT_SIZE, {
          description:
            'The battery runtime minus the shutdown time and the safety margin. A negative value means that the battery may run out before the shutdown finishes.',
          queries: [queryByUps('proxmox_watchdog_ups_budget_margin_seconds')],
          unit: 's',
          decimals: 0,
          noDataText: 'no power failure plan',
          thresholds: ['red', [0, 'green']],
          runbook: ['UpsBudgetTooSmall'],
        }),
      ],
    },
    {
      title: 'Battery and load',
      panels: [
        timeSeriesPanel('Charge', HALF_WIDTH, {
          description: 'The battery charge level.',
          queries: [queryByUps('network_ups_tools_battery_charge')],
          unit: 'percent',
          min: 0,
          max: 100,
        }),
        timeSeriesPanel('Runtime and shutdown time', HALF_WIDTH, {
          description: 'Battery runtime compared with the time needed to shut down everything that the UPS powers.',
          queries: [
            labelledUpsQuery('network_ups_tools_battery_runtime', 'runtime'),
            labelledUpsQuery('proxmox_watchdog_ups_budget_need_seconds', 'needed'),
          ],
          unit: 's',
          min: 0,
          runbook: ['UpsBudgetTooSmall'],
        }),
        timeSeriesPanel('Load', HALF_WIDTH, {
          description: 'The load as a percentage of the UPS capacity.',
          queries: [queryByUps('network_ups_tools_ups_load')],
          unit: 'percent',
          min: 0,
          thresholds: ['transparent', [90, 'red']],
          runbook: ['UpsOverload'],
        }),
        timeSeriesPanel('Voltage', HALF_WIDTH, {
          description: 'Mains voltage, if the UPS reports it.',
          queries: [queryByUps('network_ups_tools_input_voltage')],
          unit: 'volt',
          noDataText: 'Not reported by the UPS',
        }),
      ],
    },
    {
      title: 'Power failures',
      panels: [
        timelinePanel('Power', HALF_WIDTH, {
          description: 'Periods during which each UPS was on battery.',
          queries: [queryByUps('proxmox_watchdog_ups_on_battery')],
          states: { 0: ['mains', 'green'], 1: ['battery', 'red'] },
          runbook: ['PowerFailure'],
        }),
        timelinePanel('Hosts', HALF_WIDTH, {
          description: 'Each host’s progress through the power failure plan.',
          queries: [{ expr: hostShutdownStateQuery.expr, legend: '{{host}}' }],
          states: hostShutdownStateQuery.states,
          runbook: ['PowerFailureHost', 'PowerHostNotBack'],
        }),
      ],
    },
  ],
})

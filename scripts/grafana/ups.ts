import type { OutageHostStep } from '../../src/core/state/features/ups.ts'
import { dashboard, labelVariable } from './dashboard.ts'
import { lines, type Size, stat, timeline } from './panels.ts'
import { stateOf } from './promql.ts'

const UPS_SELECTOR = '{ups=~"$ups"}'
const byUps = (metric: string) => ({ expr: `max by (ups) (${metric}${UPS_SELECTOR})`, legend: '{{ups}}' })
const named = (metric: string, what: string) => ({ ...byUps(metric), legend: `{{ups}} ${what}` })

const STAT_SIZE: Size = { width: 6, height: 4 }
const HALF: Size = { width: 12, height: 8 }

const step = stateOf<OutageHostStep>(
  { name: 'proxmox_watchdog_power_failure_host_step', label: 'step', by: 'host' },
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

export const upsDashboard = dashboard({
  uid: 'proxmox-watchdog-ups',
  title: 'Proxmox UPS',
  about: 'How long the battery lasts, whether that is enough to shut everything down, and how a power failure went.',
  variables: [labelVariable({ name: 'ups', label: 'UPS', values: 'proxmox_watchdog_ups_heard, ups', many: 'each' })],
  sections: [
    {
      panels: [
        stat('Power source', STAT_SIZE, {
          about: 'A UPS that stops responding on battery still counts as on battery.',
          queries: [byUps('proxmox_watchdog_ups_on_battery')],
          states: { 0: ['mains', 'green'], 1: ['battery', 'red'] },
          nothing: 'unknown',
          runbook: ['UpsOnBattery', 'UpsNotHeard'],
        }),
        stat('Charge', STAT_SIZE, {
          about: 'The charge level of the battery.',
          queries: [byUps('network_ups_tools_battery_charge')],
          unit: 'percent',
          decimals: 0,
          steps: ['red', [30, 'orange'], [70, 'green']],
          runbook: ['UpsLowBattery'],
        }),
        stat('Battery runtime', STAT_SIZE, {
          about: 'The remaining runtime that the UPS estimates at its current load.',
          queries: [byUps('network_ups_tools_battery_runtime')],
          unit: 's',
          decimals: 0,
          steps: ['red', [300, 'orange'], [600, 'green']],
        }),
        stat('Runtime margin', STAT_SIZE, {
          about: 'The runtime left after a full shutdown. A negative value means that the battery is too small.',
          queries: [byUps('proxmox_watchdog_ups_budget_margin_seconds')],
          unit: 's',
          decimals: 0,
          nothing: 'nothing is shut down',
          steps: ['red', [0, 'green']],
          runbook: ['UpsBudgetTooSmall'],
        }),
      ],
    },
    {
      title: 'Battery and load',
      panels: [
        lines('Charge', HALF, {
          about: 'The charge level of the battery.',
          queries: [byUps('network_ups_tools_battery_charge')],
          unit: 'percent',
          min: 0,
          max: 100,
        }),
        lines('Runtime and shutdown time', HALF, {
          about: 'How long the battery lasts, and how long it takes to shut down everything that it powers.',
          queries: [
            named('network_ups_tools_battery_runtime', 'runtime'),
            named('proxmox_watchdog_ups_budget_need_seconds', 'needed'),
          ],
          unit: 's',
          min: 0,
          runbook: ['UpsBudgetTooSmall'],
        }),
        lines('Load', HALF, {
          about: 'The load as a percentage of the UPS capacity.',
          queries: [byUps('network_ups_tools_ups_load')],
          unit: 'percent',
          min: 0,
          steps: ['transparent', [90, 'red']],
          runbook: ['UpsOverload'],
        }),
        lines('Voltage', HALF, {
          about: 'Mains voltage, if the UPS reports it.',
          queries: [byUps('network_ups_tools_input_voltage')],
          unit: 'volt',
          nothing: 'Not reported by the UPS',
        }),
      ],
    },
    {
      title: 'Power failures',
      panels: [
        timeline('Power', HALF, {
          about: 'When each UPS was on battery.',
          queries: [byUps('proxmox_watchdog_ups_on_battery')],
          states: { 0: ['mains', 'green'], 1: ['battery', 'red'] },
          runbook: ['PowerFailure'],
        }),
        timeline('Hosts', HALF, {
          about: 'The progress of each host through the power failure plan.',
          queries: [{ expr: step.expr, legend: '{{host}}' }],
          states: step.states,
          runbook: ['PowerFailureHost', 'PowerHostNotBack'],
        }),
      ],
    },
  ],
})

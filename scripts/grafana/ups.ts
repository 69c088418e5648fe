import type { HostStep } from '../../src/core/state/features/ups.ts'
import { choice, dashboard } from './dashboard.ts'
import { lines, type Size, stat, timeline } from './panels.ts'
import { stateOf } from './promql.ts'

const CHOSEN = '{ups=~"$ups"}'
const byUps = (metric: string) => ({ expr: `max by (ups) (${metric}${CHOSEN})`, legend: '{{ups}}' })
const named = (metric: string, what: string) => ({ ...byUps(metric), legend: `{{ups}} ${what}` })

const NUMBER: Size = { width: 6, height: 4 }
const HALF: Size = { width: 12, height: 8 }

const step = stateOf<HostStep>(
  { name: 'proxmox_watchdog_power_failure_host_step', label: 'step', by: 'host' },
  {
    running: ['runs', 'green'],
    preparing: ['prepares', 'yellow'],
    'stopping-guests': ['stops its guests', 'orange'],
    'shutting-down': ['shuts down', 'dark-orange'],
    off: ['off', 'blue'],
    'not-off': ['did not go off', 'red'],
    starting: ['starts', 'light-blue'],
    on: ['back', 'light-green'],
  },
)

export const upsDashboard = dashboard({
  uid: 'proxmox-watchdog-ups',
  title: 'Proxmox UPS',
  about: 'How long the battery lasts, whether that is enough to shut everything down, and how a power failure went.',
  variables: [choice({ name: 'ups', label: 'UPS', values: 'proxmox_watchdog_ups_heard, ups', many: 'each' })],
  sections: [
    {
      panels: [
        stat('Power from', NUMBER, {
          about: 'A UPS that stops responding on battery still counts as on battery.',
          queries: [byUps('proxmox_watchdog_ups_on_battery')],
          states: { 0: ['mains', 'green'], 1: ['battery', 'red'] },
          nothing: 'unknown',
          runbook: ['UpsOnBattery', 'UpsNotHeard'],
        }),
        stat('Charge', NUMBER, {
          about: 'Of the battery.',
          queries: [byUps('network_ups_tools_battery_charge')],
          unit: 'percent',
          decimals: 0,
          steps: ['red', [30, 'orange'], [70, 'green']],
          runbook: ['UpsLowBattery'],
        }),
        stat('Lasts for', NUMBER, {
          about: 'As the UPS estimates it at its current load.',
          queries: [byUps('network_ups_tools_battery_runtime')],
          unit: 's',
          decimals: 0,
          steps: ['red', [300, 'orange'], [600, 'green']],
        }),
        stat('To spare after the shutdown', NUMBER, {
          about: 'What the battery lasts beyond shutting down everything that it powers. Below 0 it is too small.',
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
          about: 'Of the battery.',
          queries: [byUps('network_ups_tools_battery_charge')],
          unit: 'percent',
          min: 0,
          max: 100,
        }),
        lines('Runtime and need', HALF, {
          about: 'How long the battery lasts, and how long it takes to shut down everything that it powers.',
          queries: [
            named('network_ups_tools_battery_runtime', 'lasts'),
            named('proxmox_watchdog_ups_budget_need_seconds', 'needed'),
          ],
          unit: 's',
          min: 0,
          runbook: ['UpsBudgetTooSmall'],
        }),
        lines('Load', HALF, {
          about: 'Of what the UPS can carry.',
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
          about: 'How far each host was in the plan for power failures.',
          queries: [{ expr: step.expr, legend: '{{host}}' }],
          states: step.states,
          runbook: ['PowerFailureHost', 'PowerHostNotBack'],
        }),
      ],
    },
  ],
})

import type { Verdict } from '../../src/core/state/features/evidence.ts'
import { choice, dashboard } from './dashboard.ts'
import { bars, lines, type Size, stat, timeline } from './panels.ts'
import { count, orNone, stateOf, timesInRange } from './promql.ts'

const CHOSEN = 'cluster=~"$cluster",host=~"$host"'
const OUTLET = 'device, outlet, label, host'
/** An outlet is named after its host, or after its label if it powers something else. */
const OUTLET_NAME = '{{host}}{{label}} ({{device}}/{{outlet}})'

const CYCLES = `round(increase(proxmox_watchdog_host_power_cycles_total{${CHOSEN}}[$__range]))`
const REFUSALS = timesInRange(`proxmox_watchdog_guard_refusals_total{${CHOSEN}}`)

const NUMBER: Size = { width: 6, height: 4 }
const HALF: Size = { width: 12, height: 8 }

const verdict = stateOf<Verdict>(
  { name: 'proxmox_watchdog_host_verdict', label: 'verdict', where: CHOSEN, by: 'host' },
  { up: ['up', 'green'], wedged: ['wedged', 'orange'], down: ['down', 'red'], unknown: ['unknown', 'text'] },
)

export const powerDashboard = dashboard({
  uid: 'proxmox-watchdog-power',
  title: 'Proxmox hosts and power',
  about: 'Which hosts answer, what they draw, when their power was cycled, and what held that back.',
  variables: [
    choice({ name: 'cluster', label: 'Cluster', values: 'proxmox_watchdog_host_up, cluster', many: 'matches all' }),
    choice({
      name: 'host',
      label: 'Host',
      values: 'proxmox_watchdog_host_up{cluster=~"$cluster"}, host',
      many: 'matches all',
    }),
  ],
  sections: [
    {
      panels: [
        stat('Hosts that are not up', NUMBER, {
          about: 'By their probes. Those in maintenance, or off on purpose, do not count.',
          queries: [
            {
              expr: count(
                `max by (host) (proxmox_watchdog_host_up{${CHOSEN}}) == 0 unless on (host) proxmox_watchdog_host_hands_off == 1`,
              ),
            },
          ],
          steps: ['green', [1, 'red']],
          runbook: ['ProxmoxHostDown', 'ProxmoxHostWedged'],
        }),
        stat('Power cycles', NUMBER, {
          about: 'In the time range.',
          queries: [{ expr: `sum(${CYCLES})` }],
          decimals: 0,
          steps: ['green', [1, 'orange']],
          runbook: ['ProxmoxPowerCycle'],
        }),
        stat('Hosts that wait for a person', NUMBER, {
          about: 'Their power cycles did not help, or what was seen contradicts the configured outlet.',
          queries: [
            {
              expr: count(
                `max by (host) (proxmox_watchdog_host_lockout{${CHOSEN}} + proxmox_watchdog_host_mapping_suspect{${CHOSEN}}) > 0`,
              ),
            },
          ],
          steps: ['green', [1, 'red']],
          runbook: ['ProxmoxMaxPowerCycles', 'OutletMappingSuspect'],
        }),
        stat('Power draw', NUMBER, {
          about: 'Of all outlets that can measure it.',
          queries: [{ expr: `sum(max by (${OUTLET}) (proxmox_watchdog_outlet_power_watts{${CHOSEN}}))` }],
          unit: 'watt',
          decimals: 0,
          nothing: 'not measured',
        }),
        stat('Mode', NUMBER, {
          about: 'In dry-run the watchdog says what it would do, and switches nothing.',
          queries: [{ expr: 'max(proxmox_watchdog_mode_info{mode="act"})' }],
          states: { 1: ['acts', 'green'], 0: ['dry-run', 'orange'] },
          runbook: ['WatchdogDryRunForced'],
        }),
        stat('Refused power cycles', NUMBER, {
          about: 'How often a guard held one back in the time range.',
          queries: [{ expr: `sum(${REFUSALS}) or vector(0)` }],
          decimals: 0,
          runbook: ['ProxmoxRecoveryHeld'],
        }),
        stat('Overdue ON', NUMBER, {
          about:
            'How long an outlet that the watchdog turned off has been off past its time. Anything but 0 needs attention.',
          queries: [{ expr: 'max(proxmox_watchdog_power_operation_on_overdue_seconds)' }],
          unit: 's',
          decimals: 0,
          steps: ['green', [1, 'red']],
          runbook: ['ProxmoxOutletNotOn'],
        }),
        stat('Power devices not responding', NUMBER, {
          about: 'Without its device a host cannot be power-cycled.',
          queries: [{ expr: count('max by (device) (proxmox_watchdog_power_device_up) == 0') }],
          steps: ['green', [1, 'red']],
          runbook: ['PowerDeviceUnreachable'],
        }),
      ],
    },
    {
      title: 'Over time',
      panels: [
        timeline('Hosts', HALF, {
          about: 'Wedged: the kernel answers, and nothing else does.',
          queries: [{ expr: verdict.expr, legend: '{{host}}' }],
          states: verdict.states,
          runbook: ['ProxmoxHostDown'],
        }),
        timeline('Outlets', HALF, {
          about: 'Whether each outlet was on.',
          queries: [{ expr: `max by (${OUTLET}) (proxmox_watchdog_outlet_on{${CHOSEN}})`, legend: OUTLET_NAME }],
          states: { 1: ['on', 'green'], 0: ['off', 'red'] },
          nothing: 'No power device reports it',
          runbook: ['OutletSwitchedByPerson'],
        }),
        lines(
          'Power',
          { width: 24, height: 9 },
          {
            about: 'What each outlet draws, one above the other: the upper edge is all of them.',
            queries: [
              { expr: `max by (${OUTLET}) (proxmox_watchdog_outlet_power_watts{${CHOSEN}})`, legend: OUTLET_NAME },
            ],
            unit: 'watt',
            min: 0,
            nothing: 'No power device measures',
            runbook: ['KasaOutletHighPower'],
          },
          { stacked: true },
        ),
      ],
    },
    {
      title: 'Power cycles, and what held them back',
      panels: [
        bars('Power cycles by host', HALF, {
          about: 'In the time range.',
          queries: [{ expr: `sum by (host) (${CYCLES})`, legend: '{{host}}' }],
          decimals: 0,
          min: 0,
          steps: ['green', [1, 'orange'], [5, 'red']],
          runbook: ['ProxmoxMaxPowerCycles'],
        }),
        bars('Refusals by guard', HALF, {
          about: 'In the time range. `proxmox-watchdog explain HOST` says each in a sentence.',
          queries: [{ expr: orNone(`sum by (guard) (${REFUSALS})`, 'guard'), legend: '{{guard}}' }],
          decimals: 0,
          min: 0,
          steps: ['text', [1, 'blue']],
          runbook: ['ProxmoxRecoveryHeld'],
        }),
        timeline('Guards that hold', HALF, {
          about: 'When which guard held back a power cycle of which host.',
          queries: [
            {
              expr: orNone(`max by (host, guard) (proxmox_watchdog_guard_holding{${CHOSEN}})`, 'guard'),
              legend: '{{host}} {{guard}}',
            },
          ],
          states: { 1: ['holds', 'blue'], 0: ['nothing to hold', 'transparent'] },
          runbook: ['ProxmoxRecoveryHeld'],
        }),
        lines('Probe duration', HALF, {
          about: 'The slowest probe of each host. A probe without a reply takes its full timeout.',
          queries: [{ expr: `max by (host) (proxmox_watchdog_probe_duration_seconds{${CHOSEN}})`, legend: '{{host}}' }],
          unit: 's',
          min: 0,
          runbook: ['WatchdogProbeBroken'],
        }),
      ],
    },
  ],
})

import type { Verdict } from '../../src/core/state/features/evidence.ts'
import { dashboard, labelVariable } from './dashboard.ts'
import { bars, lines, type Size, stat, timeline } from './panels.ts'
import { count, increaseInRange, orNone, stateOf } from './promql.ts'

const HOST_MATCHERS = 'cluster=~"$cluster",host=~"$host"'
const OUTLET = 'device, outlet, label, host'
/** An outlet is named after its host, or after its label if it powers something else. */
const OUTLET_NAME = '{{host}}{{label}} ({{device}}/{{outlet}})'

const CYCLES = `round(increase(proxmox_watchdog_host_power_cycles_total{${HOST_MATCHERS}}[$__range]))`
const REFUSALS = increaseInRange(`proxmox_watchdog_guard_refusals_total{${HOST_MATCHERS}}`)

const STAT_SIZE: Size = { width: 6, height: 4 }
const HALF: Size = { width: 12, height: 8 }

const verdict = stateOf<Verdict>(
  { name: 'proxmox_watchdog_host_verdict', label: 'verdict', where: HOST_MATCHERS, by: 'host' },
  { up: ['up', 'green'], wedged: ['wedged', 'orange'], down: ['down', 'red'], unknown: ['unknown', 'text'] },
)

export const powerDashboard = dashboard({
  uid: 'proxmox-watchdog-power',
  title: 'Proxmox hosts and power',
  about: 'The state and power draw of each host, its power cycles, and the guards that blocked them.',
  variables: [
    labelVariable({
      name: 'cluster',
      label: 'Cluster',
      values: 'proxmox_watchdog_host_up, cluster',
      many: 'matches all',
    }),
    labelVariable({
      name: 'host',
      label: 'Host',
      values: 'proxmox_watchdog_host_up{cluster=~"$cluster"}, host',
      many: 'matches all',
    }),
  ],
  sections: [
    {
      panels: [
        stat('Hosts that are not up', STAT_SIZE, {
          about: 'Hosts that fail their probes, excluding those in maintenance or turned off on purpose.',
          queries: [
            {
              expr: count(
                `max by (host) (proxmox_watchdog_host_up{${HOST_MATCHERS}}) == 0 unless on (host) proxmox_watchdog_host_hands_off == 1`,
              ),
            },
          ],
          steps: ['green', [1, 'red']],
          runbook: ['ProxmoxHostDown', 'ProxmoxHostWedged'],
        }),
        stat('Power cycles', STAT_SIZE, {
          about: 'The number of power cycles in the time range.',
          queries: [{ expr: `sum(${CYCLES})` }],
          decimals: 0,
          steps: ['green', [1, 'orange']],
          runbook: ['ProxmoxPowerCycle'],
        }),
        stat('Hosts that need attention', STAT_SIZE, {
          about: 'Hosts that power cycles did not recover, or whose configured outlet appears to be wrong.',
          queries: [
            {
              expr: count(
                `max by (host) (proxmox_watchdog_host_lockout{${HOST_MATCHERS}} + proxmox_watchdog_host_mapping_suspect{${HOST_MATCHERS}}) > 0`,
              ),
            },
          ],
          steps: ['green', [1, 'red']],
          runbook: ['ProxmoxMaxPowerCycles', 'OutletMappingSuspect'],
        }),
        stat('Power draw', STAT_SIZE, {
          about: 'The total power draw of all metered outlets.',
          queries: [{ expr: `sum(max by (${OUTLET}) (proxmox_watchdog_outlet_power_watts{${HOST_MATCHERS}}))` }],
          unit: 'watt',
          decimals: 0,
          nothing: 'not measured',
        }),
        stat('Mode', STAT_SIZE, {
          about: 'In dry-run mode, the watchdog only reports what it would do.',
          queries: [{ expr: 'max(proxmox_watchdog_mode_info{mode="act"})' }],
          states: { 1: ['act', 'green'], 0: ['dry-run', 'orange'] },
          runbook: ['WatchdogDryRunForced'],
        }),
        stat('Refused power cycles', STAT_SIZE, {
          about: 'How often a guard blocked a power cycle in the time range.',
          queries: [{ expr: `sum(${REFUSALS}) or vector(0)` }],
          decimals: 0,
          runbook: ['ProxmoxRecoveryHeld'],
        }),
        stat('Overdue ON', STAT_SIZE, {
          about: 'How late the watchdog is in turning an outlet back on. Any value above 0 needs attention.',
          queries: [{ expr: 'max(proxmox_watchdog_power_operation_on_overdue_seconds)' }],
          unit: 's',
          decimals: 0,
          steps: ['green', [1, 'red']],
          runbook: ['ProxmoxOutletNotOn'],
        }),
        stat('Power devices not responding', STAT_SIZE, {
          about: 'A host cannot be power-cycled while its power device is not responding.',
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
          about: 'The state of each host. "Wedged" means that its kernel responds but its services do not.',
          queries: [{ expr: verdict.expr, legend: '{{host}}' }],
          states: verdict.states,
          runbook: ['ProxmoxHostDown'],
        }),
        timeline('Outlets', HALF, {
          about: 'Whether each outlet was on.',
          queries: [{ expr: `max by (${OUTLET}) (proxmox_watchdog_outlet_on{${HOST_MATCHERS}})`, legend: OUTLET_NAME }],
          states: { 1: ['on', 'green'], 0: ['off', 'red'] },
          nothing: 'No outlet data',
          runbook: ['OutletSwitchedByPerson'],
        }),
        lines(
          'Power',
          { width: 24, height: 9 },
          {
            about: 'The power draw of each outlet, stacked so that the top line is the total.',
            queries: [
              {
                expr: `max by (${OUTLET}) (proxmox_watchdog_outlet_power_watts{${HOST_MATCHERS}})`,
                legend: OUTLET_NAME,
              },
            ],
            unit: 'watt',
            min: 0,
            nothing: 'No metered outlets',
            runbook: ['KasaOutletHighPower'],
          },
          { stacked: true },
        ),
      ],
    },
    {
      title: 'Power cycles and guards',
      panels: [
        bars('Power cycles by host', HALF, {
          about: 'The number of power cycles in the time range.',
          queries: [{ expr: `sum by (host) (${CYCLES})`, legend: '{{host}}' }],
          decimals: 0,
          min: 0,
          steps: ['green', [1, 'orange'], [5, 'red']],
          runbook: ['ProxmoxMaxPowerCycles'],
        }),
        bars('Refusals by guard', HALF, {
          about: 'Refused power cycles in the time range. Run `proxmox-watchdog explain HOST` for details.',
          queries: [{ expr: orNone(`sum by (guard) (${REFUSALS})`, 'guard'), legend: '{{guard}}' }],
          decimals: 0,
          min: 0,
          steps: ['text', [1, 'blue']],
          runbook: ['ProxmoxRecoveryHeld'],
        }),
        timeline('Blocking guards', HALF, {
          about: 'When each guard was blocking a power cycle, by host.',
          queries: [
            {
              expr: orNone(`max by (host, guard) (proxmox_watchdog_guard_holding{${HOST_MATCHERS}})`, 'guard'),
              legend: '{{host}} {{guard}}',
            },
          ],
          states: { 1: ['blocking', 'blue'], 0: ['not blocking', 'transparent'] },
          runbook: ['ProxmoxRecoveryHeld'],
        }),
        lines('Probe duration', HALF, {
          about: 'The slowest probe of each host. A probe without a reply takes its full timeout.',
          queries: [
            { expr: `max by (host) (proxmox_watchdog_probe_duration_seconds{${HOST_MATCHERS}})`, legend: '{{host}}' },
          ],
          unit: 's',
          min: 0,
          runbook: ['WatchdogProbeBroken'],
        }),
      ],
    },
  ],
})

import type { Verdict } from '../../src/core/state/features/evidence.ts'
import { buildDashboard, labelVariable } from './dashboard.ts'
import { barGaugePanel, type PanelSize, statPanel, timelinePanel, timeSeriesPanel } from './panels.ts'
import { countOrZero, enumStateQuery, increaseInRange, withPlaceholderSeries } from './promql.ts'

const HOST_MATCHERS = 'cluster=~"$cluster",host=~"$host"'
const OUTLET_LABELS = 'device, outlet, label, host'
/** The legend shows the name of the outlet's host. If the outlet has no host, it shows the outlet's label. */
const OUTLET_LEGEND = '{{host}}{{label}} ({{device}}/{{outlet}})'

const POWER_CYCLES_EXPR = `round(increase(proxmox_watchdog_host_power_cycles_total{${HOST_MATCHERS}}[$__range]))`
const GUARD_REFUSALS_EXPR = increaseInRange(`proxmox_watchdog_guard_refusals_total{${HOST_MATCHERS}}`)

const STAT_SIZE: PanelSize = { width: 6, height: 4 }
const HALF_WIDTH: PanelSize = { width: 12, height: 8 }

const hostStatusQuery = enumStateQuery<Verdict>(
  { name: 'proxmox_watchdog_host_verdict', label: 'verdict', where: HOST_MATCHERS, groupBy: 'host' },
  { up: ['up', 'green'], wedged: ['wedged', 'orange'], down: ['down', 'red'], unknown: ['unknown', 'text'] },
)

export const powerDashboard = buildDashboard({
  uid: 'proxmox-watchdog-power',
  title: 'Proxmox hosts and power',
  description: 'Host state, power draw, power cycles, and the safety guards that blocked power cycles.',
  variables: [
    labelVariable({
      name: 'cluster',
      label: 'Cluster',
      labelValuesQuery: 'proxmox_watchdog_host_up, cluster',
      multiSelect: 'matches all',
    }),
    labelVariable({
      name: 'host',
      label: 'Host',
      labelValuesQuery: 'proxmox_watchdog_host_up{cluster=~"$cluster"}, host',
      multiSelect: 'matches all',
    }),
  ],
  sections: [
    {
      panels: [
        statPanel('Unhealthy hosts', STAT_SIZE, {
          description: 'Hosts that are failing their probes, excluding those in maintenance or turned off on purpose.',
          queries: [
            {
              expr: countOrZero(
                `max by (host) (proxmox_watchdog_host_up{${HOST_MATCHERS}}) == 0 unless on (host) proxmox_watchdog_host_hands_off == 1`,
              ),
            },
          ],
          thresholds: ['green', [1, 'red']],
          runbook: ['ProxmoxHostDown', 'ProxmoxHostWedged'],
        }),
        statPanel('Power cycles', STAT_SIZE, {
          description: 'The number of power cycles in the time range.',
          queries: [{ expr: `sum(${POWER_CYCLES_EXPR})` }],
          decimals: 0,
          thresholds: ['green', [1, 'orange']],
          runbook: ['ProxmoxPowerCycle'],
        }),
        statPanel('Hosts that need attention', STAT_SIZE, {
          description: 'Hosts that have reached their power cycle limit or appear to be mapped to the wrong outlet.',
          queries: [
            {
              expr: countOrZero(
                `max by (host) (proxmox_watchdog_host_lockout{${HOST_MATCHERS}} + proxmox_watchdog_host_mapping_suspect{${HOST_MATCHERS}}) > 0`,
              ),
            },
          ],
          thresholds: ['green', [1, 'red']],
          runbook: ['ProxmoxMaxPowerCycles', 'OutletMappingSuspect'],
        }),
        statPanel('Power draw', STAT_SIZE, {
          description: 'The total power draw of all metered outlets.',
          queries: [{ expr: `sum(max by (${OUTLET_LABELS}) (proxmox_watchdog_outlet_power_watts{${HOST_MATCHERS}}))` }],
          unit: 'watt',
          decimals: 0,
          noDataText: 'not measured',
        }),
        statPanel('Mode', STAT_SIZE, {
          description: 'In dry-run mode, the watchdog only reports what it would do.',
          queries: [{ expr: 'max(proxmox_watchdog_mode_info{mode="act"})' }],
          states: { 1: ['act', 'green'], 0: ['dry-run', 'orange'] },
          runbook: ['WatchdogDryRunForced'],
        }),
        statPanel('Blocked power cycles', STAT_SIZE, {
          description: 'How often a safety guard blocked a power cycle in the time range.',
          queries: [{ expr: `sum(${GUARD_REFUSALS_EXPR}) or vector(0)` }],
          decimals: 0,
          runbook: ['ProxmoxRecoveryHeld'],
        }),
        statPanel('Power-on overdue', STAT_SIZE, {
          description:
            'How long an outlet has stayed off after it should have been turned back on. Any value above 0 needs attention.',
          queries: [{ expr: 'max(proxmox_watchdog_power_operation_on_overdue_seconds)' }],
          unit: 's',
          decimals: 0,
          thresholds: ['green', [1, 'red']],
          runbook: ['ProxmoxOutletNotOn'],
        }),
        statPanel('Power devices not responding', STAT_SIZE, {
          description: 'A host cannot be power-cycled while its power device is not responding.',
          queries: [{ expr: countOrZero('max by (device) (proxmox_watchdog_power_device_up) == 0') }],
          thresholds: ['green', [1, 'red']],
          runbook: ['PowerDeviceUnreachable'],
        }),
      ],
    },
    {
      title: 'Over time',
      panels: [
        timelinePanel('Hosts', HALF_WIDTH, {
          description: 'The state of each host. "Wedged" means that its kernel responds but its services do not.',
          queries: [{ expr: hostStatusQuery.expr, legend: '{{host}}' }],
          states: hostStatusQuery.states,
          runbook: ['ProxmoxHostDown'],
        }),
        timelinePanel('Outlets', HALF_WIDTH, {
          description: 'The on/off state of each outlet over time.',
          queries: [
            { expr: `max by (${OUTLET_LABELS}) (proxmox_watchdog_outlet_on{${HOST_MATCHERS}})`, legend: OUTLET_LEGEND },
          ],
          states: { 1: ['on', 'green'], 0: ['off', 'red'] },
          noDataText: 'No outlet data',
          runbook: ['OutletSwitchedByPerson'],
        }),
        timeSeriesPanel(
          'Power',
          { width: 24, height: 9 },
          {
            description: 'The power draw of each outlet, stacked so that the top line is the total.',
            queries: [
              {
                expr: `max by (${OUTLET_LABELS}) (proxmox_watchdog_outlet_power_watts{${HOST_MATCHERS}})`,
                legend: OUTLET_LEGEND,
              },
            ],
            unit: 'watt',
            min: 0,
            noDataText: 'No metered outlets',
            runbook: ['KasaOutletHighPower'],
          },
          { stacked: true },
        ),
      ],
    },
    {
      title: 'Power cycles and guards',
      panels: [
        barGaugePanel('Power cycles by host', HALF_WIDTH, {
          description: 'The number of power cycles in the time range.',
          queries: [{ expr: `sum by (host) (${POWER_CYCLES_EXPR})`, legend: '{{host}}' }],
          decimals: 0,
          min: 0,
          thresholds: ['green', [1, 'orange'], [5, 'red']],
          runbook: ['ProxmoxMaxPowerCycles'],
        }),
        barGaugePanel('Blocked power cycles by guard', HALF_WIDTH, {
          description:
            'The number of power cycles that each safety guard blocked in the time range. Run `proxmox-watchdog explain HOST` for details.',
          queries: [
            { expr: withPlaceholderSeries(`sum by (guard) (${GUARD_REFUSALS_EXPR})`, 'guard'), legend: '{{guard}}' },
          ],
          decimals: 0,
          min: 0,
          thresholds: ['text', [1, 'blue']],
          runbook: ['ProxmoxRecoveryHeld'],
        }),
        timelinePanel('Blocking guards', HALF_WIDTH, {
          description: 'Periods during which a safety guard blocked a power cycle, by host.',
          queries: [
            {
              expr: withPlaceholderSeries(
                `max by (host, guard) (proxmox_watchdog_guard_holding{${HOST_MATCHERS}})`,
                'guard',
              ),
              legend: '{{host}} {{guard}}',
            },
          ],
          states: { 1: ['blocking', 'blue'], 0: ['not blocking', 'transparent'] },
          runbook: ['ProxmoxRecoveryHeld'],
        }),
        timeSeriesPanel('Probe duration', HALF_WIDTH, {
          description:
            'The duration of each host’s slowest probe. A probe that gets no response runs until it times out.',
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

import {
  activePowerOutage,
  getPowerSource,
  getStatusReading,
  hasFreshStatus,
  reportsOutputOff,
} from '../../core/queries/supply.ts'
import { isPlanObstacle } from '../../core/risk-catalog/outputs.ts'
import type { OutageHostStep, PowerOutage } from '../../core/state/features/ups.ts'
import type { State } from '../../core/state/types.ts'
import type { UpsPolicy } from '../../core/state/ups-policy.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import { withOrderedStages } from '../../core/ups/order.ts'
import { listPlanRisks } from '../../core/ups/risks.ts'
import { computeBatteryBudget } from '../../core/ups/timing/budget.ts'
import type { UpsControl } from '../../ports/ups.ts'
import { formatLabels, MetricText } from '../metric-text.ts'
import { asNumber, type SampleRecorder } from './table.ts'

const OUTAGE_PHASES: readonly PowerOutage['phase'][] = ['on-battery', 'returning']
const OUTAGE_HOST_STEPS: readonly OutageHostStep[] = [
  'running',
  'preparing',
  'stopping-guests',
  'shutting-down',
  'off',
  'not-off',
  'starting',
  'on',
]

export function collectUps(state: State, now: Instant, put: SampleRecorder): void {
  const { ups } = state.policy
  if (ups === undefined) return
  for (const { name } of ups.units) collectUpsUnit(state, ups, name, now, put)
  put('proxmox_watchdog_power_plan_obstacles', {}, listPlanRisks(state, ups).filter(isPlanObstacle).length)
  const outage = activePowerOutage(state)
  for (const phase of OUTAGE_PHASES) put('proxmox_watchdog_power_failure', { phase }, asNumber(outage?.phase === phase))
  const durationMs = outage === undefined ? 0 : elapsedMs(outage.startedAt, now)
  put('proxmox_watchdog_power_failure_seconds', {}, durationMs / 1_000)
  const isStuck = outage?.phase === 'returning' && outage.notBackReported === true
  put('proxmox_watchdog_power_failure_return_stuck', {}, asNumber(isStuck))
  for (const { name } of outage?.stages ?? withOrderedStages(state, ups).stages) {
    const begunAt = outage?.stages.find((stage) => stage.name === name)?.begunAt
    put('proxmox_watchdog_power_failure_stage_begun', { stage: name }, asNumber(begunAt !== undefined))
  }
  for (const { host } of ups.hosts) collectHost(state, outage, host, put)
}

function collectUpsUnit(state: State, policy: UpsPolicy, name: string, now: Instant, put: SampleRecorder): void {
  const labels = { ups: name }
  const unit = policy.units.find((candidate) => candidate.name === name)
  const row = state.upsUnits[name]
  const upsStatus = state.liveUps[name]
  if (unit === undefined) return
  put('proxmox_watchdog_ups_heard', labels, asNumber(hasFreshStatus(state, unit, now) || reportsOutputOff(upsStatus)))
  if (upsStatus?.heard !== undefined) {
    put('proxmox_watchdog_ups_heard_age_seconds', labels, elapsedMs(upsStatus.heard.at, now) / 1_000)
  }
  const supply = getPowerSource(state, unit, now)
  if (supply !== 'unknown') {
    const isOnBattery = supply === 'battery'
    put('proxmox_watchdog_ups_on_battery', labels, asNumber(isOnBattery))
    const durationMs = isOnBattery && row !== undefined ? elapsedMs(row.since, now) : 0
    put('proxmox_watchdog_ups_on_battery_seconds', labels, durationMs / 1_000)
  }
  if (row !== undefined) {
    put('proxmox_watchdog_ups_low_battery', labels, asNumber(row.low))
    put('proxmox_watchdog_ups_forced_shutdown', labels, asNumber(row.fsd === 'ordered'))
  }
  const statusReading = getStatusReading(upsStatus)
  if (statusReading !== undefined)
    put('proxmox_watchdog_ups_test_failed', labels, asNumber(statusReading.testFailed !== undefined))
  put('proxmox_watchdog_ups_login_refused', labels, asNumber(upsStatus?.reading.loginRefused !== undefined))
  const budget = computeBatteryBudget(state, policy, name)
  if (budget !== undefined) put('proxmox_watchdog_ups_budget_need_seconds', labels, budget.requiredMs / 1_000)
  if (budget?.marginMs !== undefined) {
    put('proxmox_watchdog_ups_budget_margin_seconds', labels, budget.marginMs / 1_000)
  }
}

function collectHost(state: State, outage: PowerOutage | undefined, host: string, put: SampleRecorder): void {
  const cluster = state.policy.hosts.find(({ name }) => name === host)?.cluster ?? ''
  const hostProgress = outage?.hosts[host]
  const step = hostProgress?.step ?? 'running'
  for (const candidate of OUTAGE_HOST_STEPS) {
    put('proxmox_watchdog_power_failure_host_step', { host, cluster, step: candidate }, asNumber(candidate === step))
  }
  const isMissing = hostProgress?.lateReported === true && step === 'starting'
  put('proxmox_watchdog_power_failure_host_not_back', { host, cluster }, asNumber(isMissing))
}

const NUT_METRIC_PREFIX = 'network_ups_tools_'
/** The status flags that nut_exporter reports as 0 when they are not set. */
const UPS_STATUS_FLAGS = 'OL OB LB HB RB CHRG DISCHRG BYPASS CAL OFF OVER TRIM BOOST FSD SD'.split(' ')
/** The labels of `device_info`. The serial number and the MAC address are left empty for privacy. */
const DEVICE_LABELS = [
  'model',
  'mfr',
  'serial',
  'type',
  'description',
  'contact',
  'location',
  'part',
  'macaddr',
] as const
const PRIVATE_LABELS: readonly string[] = ['serial', 'macaddr']
/** Matches variables that are identifiers rather than measurements, even if their values look like numbers. */
const IDENTIFIER_VARIABLE = /\.(?:serial|id|macaddr|firmware|date|part|productid|vendorid)(?:\.|$)/

/**
 * Renders UPS readings with the metric names and labels of DRuggeri's nut_exporter, so that existing dashboards work.
 * The output has every numeric NUT variable, one `ups_status` sample per flag, and `device_info`. A UPS that is not
 * responding is omitted.
 */
export function renderNutMetrics(state: State, now: Instant, control: UpsControl | undefined): string {
  if (control === undefined) return ''
  const families = new Map<string, { readonly help: string; readonly samples: [string, number][] }>()
  const put = (name: string, help: string, labels: Readonly<Record<string, string>>, value: number) => {
    const family = families.get(name) ?? { help, samples: [] }
    family.samples.push([formatLabels(labels), value])
    families.set(name, family)
  }
  for (const unit of state.policy.ups?.units ?? []) {
    const upsStatus = state.liveUps[unit.name]
    const statusReading = getStatusReading(upsStatus)
    if (
      statusReading === undefined ? !hasFreshStatus(state, unit, now) : elapsedMs(statusReading.at, now) > unit.deadMs
    )
      continue
    const variables = control.variables(unit.name)
    const status = (statusReading ?? upsStatus?.heard)?.status ?? []
    for (const flag of new Set([...UPS_STATUS_FLAGS, ...status])) {
      put(
        'ups_status',
        'Status of the UPS, by flag (ups.status).',
        { ups: unit.name, flag },
        status.includes(flag) ? 1 : 0,
      )
    }
    addDeviceInfoSample(unit.name, variables, put)
    const seen = new Set<string>()
    for (const [name, text] of Object.entries(variables)) {
      const value = IDENTIFIER_VARIABLE.test(name) || text.trim() === '' ? Number.NaN : Number(text)
      const metricName = name.replaceAll(/[.-]/g, '_')
      // Skip non-numeric values, invalid metric names and duplicate names. One bad sample would fail the whole scrape.
      if (!Number.isFinite(value) || !/^\w+$/.test(metricName) || seen.has(metricName)) continue
      seen.add(metricName)
      put(metricName, `Value of the NUT variable ${name}.`, { ups: unit.name }, value)
    }
  }
  return renderMetricFamilies(families)
}

type AddNutSample = (name: string, help: string, labels: Readonly<Record<string, string>>, value: number) => void

function addDeviceInfoSample(ups: string, variables: Readonly<Record<string, string>>, put: AddNutSample): void {
  const labels = Object.fromEntries(
    DEVICE_LABELS.map((label) => {
      const value =
        variables[`device.${label}`] ?? (label === 'model' || label === 'mfr' ? variables[`ups.${label}`] : '')
      return [label, PRIVATE_LABELS.includes(label) ? '' : (value ?? '')]
    }),
  )
  put('device_info', 'Information about the UPS, as labels.', { ups, ...labels }, 1)
}

function renderMetricFamilies(
  families: ReadonlyMap<string, { help: string; samples: readonly [string, number][] }>,
): string {
  const text = new MetricText()
  for (const [name, { help, samples }] of [...families].sort(([a], [b]) => (a < b ? -1 : 1))) {
    text.startFamily(`${NUT_METRIC_PREFIX}${name}`, 'gauge', help)
    for (const [labels, value] of samples) text.sample(`${NUT_METRIC_PREFIX}${name}`, labels, value)
  }
  return text.toString()
}

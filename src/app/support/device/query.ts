import type { NutUpsSettings } from '../../../clients/nut/settings.ts'
import { UpsPoller } from '../../../clients/nut/ups-poller.ts'
import { fillMissingOutletReadings } from '../../../engine/unlisted-outlets.ts'
import type { PowerDevice } from '../../../ports/power-device.ts'
import { SystemClock } from '../../system-clock.ts'
import type { RecordedResult } from './recording.ts'

const NUT_TIMEOUT_MS = 5_000

export type DeviceModel = { readonly model?: string; readonly firmware?: string; readonly transport?: string }

/** The readings of a device's driver. They have not been anonymized yet. */
export type QueryOutcome = DeviceModel & {
  readonly result: RecordedResult
  readonly deviceId?: string
  readonly failure?: string
}

/** Reads a power device as the daemon's check does. It switches nothing. */
export async function queryPowerDevice(
  device: PowerDevice,
  hostOutlets: readonly string[],
  signal: AbortSignal,
): Promise<QueryOutcome> {
  const identity = await device.identify(signal)
  if (!identity.ok) return { result: { error: identity.error.code }, failure: identity.error.sentence }
  const { deviceId, model, firmware, transport } = identity.value
  const found = { deviceId, model, firmware, transport }
  const listed = await device.readAll(signal)
  if (!listed.ok) return { ...found, result: { error: listed.error.code }, failure: listed.error.sentence }
  const readings = await fillMissingOutletReadings(device, listed.value, hostOutlets, signal)
  const outlets = readings.map(({ outlet, state, watts, timer, faults }) => {
    return { outlet, state, watts, timer, faults: faults?.map(({ kind }) => kind) }
  })
  return { ...found, result: { outlets } }
}

/** Polls a UPS once. */
export async function queryUps(unit: NutUpsSettings): Promise<QueryOutcome> {
  const deps = {
    clock: new SystemClock(),
    random: Math.random,
    timeoutMs: NUT_TIMEOUT_MS,
    nextConnectionNumber: () => 1,
  }
  const poller = new UpsPoller(unit, deps)
  const reading = await poller.inspect().finally(() => poller.close())
  const { variables } = poller
  const found = {
    model: variables['device.model'] ?? variables['ups.model'],
    firmware: variables['ups.firmware'],
    transport: `NUT ${variables['driver.name'] ?? ''}`.trim(),
  }
  if (reading.hearing !== 'heard') return { ...found, result: { error: reading.hearing }, failure: reading.sentence }
  const { status, chargePercent, runtimeMs, loadPercent, watts, inputVolts } = reading
  return {
    ...found,
    result: { ups: { status: [...status], chargePercent, runtimeMs, loadPercent, watts, inputVolts } },
  }
}

import { z } from 'zod'
import type { PowerDeviceConfiguration } from '../../../config/configuration.ts'
import { MissingSecretError } from '../../../config/secret.ts'
import { isRecord, parseJson } from '../../../core/json.ts'
import type { IpmiSettings } from '../../../drivers/power/fence/ipmi/driver.ts'
import { Ipmitool } from '../../../drivers/power/fence/ipmi/ipmitool.ts'
import { callHomeAssistantApi } from '../../../drivers/power/home-assistant/api.ts'
import type { HomeAssistantSettings } from '../../../drivers/power/home-assistant/driver.ts'
import { broadcastDiscover } from '../../../drivers/power/kasa/broadcast.ts'
import type { KasaSettings } from '../../../drivers/power/kasa/driver.ts'
import type { DeviceModel, QueryOutcome } from './query.ts'
import type { RecordedAnswer } from './recording.ts'

const DISCOVERY_WAIT_MS = 1_500

/**
 * Asks for the model and firmware if the driver's own requests do not show them. All requests are read-only, and a
 * device that does not answer them yields an empty result.
 */
export async function askForModel(
  { driver, settings }: PowerDeviceConfiguration,
  { failure }: QueryOutcome,
  signal: AbortSignal,
): Promise<DeviceModel> {
  try {
    if (failure !== undefined) return driver === 'kasa' ? await askKasaDiscovery(settings as KasaSettings, signal) : {}
    if (driver === 'ipmi') return await askBmc(settings as IpmiSettings, signal)
    return driver === 'home-assistant' ? await askDeviceRegistry(settings as HomeAssistantSettings, signal) : {}
  } catch (error) {
    if (error instanceof MissingSecretError) return {}
    throw error
  }
}

/** A TP-Link device names its model and encryption without a login, also if the driver does not know the protocol. */
async function askKasaDiscovery({ address, legacyPort }: KasaSettings, signal: AbortSignal): Promise<DeviceModel> {
  const found = await broadcastDiscover({
    broadcastAddress: address,
    port: legacyPort,
    waitMs: DISCOVERY_WAIT_MS,
    signal,
  })
  const [device] = found.ok ? found.value : []
  return device === undefined ? {} : { model: device.model, transport: device.protocol }
}

async function askBmc(settings: IpmiSettings, signal: AbortSignal): Promise<DeviceModel> {
  const info = await new Ipmitool(settings).run(['mc', 'info'], signal)
  if (!info.ok) return {}
  const field = (label: string) => new RegExp(`^${label} *: *(.+)$`, 'm').exec(info.value)?.[1]
  return { model: joinWords(field('Manufacturer Name'), field('Product Name')), firmware: field('Firmware Revision') }
}

const deviceAttributesSchema = z.array(z.string().optional().catch(undefined)).catch([])

async function askDeviceRegistry(settings: HomeAssistantSettings, signal: AbortSignal): Promise<DeviceModel> {
  const attributes = ['manufacturer', 'model', 'sw_version'].map(
    (name) => `device_attr('${settings.entity}', '${name}')`,
  )
  const body = { template: `{{ [${attributes.join(', ')}] | to_json }}` }
  const response = await callHomeAssistantApi(settings, 'template', { signal }, { body })
  if (!response.ok || response.value.status !== 200) return {}
  const [manufacturer, model, firmware] = deviceAttributesSchema.parse(parseJson(response.value.text))
  return { model: joinWords(manufacturer, model), firmware }
}

const joinWords = (...words: (string | undefined)[]) => words.filter(Boolean).join(' ') || undefined

/** Finds the model and firmware in the filtered answers of a device that the driver has rejected. */
export function findModelInAnswers(answers: readonly RecordedAnswer[]): DeviceModel {
  const entries = answers.flatMap((answer): [string, unknown][] => {
    if (answer.kind === 'nut') {
      return answer.lines.map((line) => [line.split(' ')[2] ?? '', /"(.*)"/.exec(line)?.[1]])
    }
    return answer.kind === 'program' ? [] : listEntries(answer.json)
  })
  const find = (...keys: string[]) =>
    keys
      .flatMap((key) => entries.filter(([name]) => name === key).map(([, value]) => value))
      .find((value): value is string => typeof value === 'string' && !value.startsWith('<'))
  return {
    model: find('model', 'Model', 'device.model', 'ups.model', 'type'),
    firmware: find('sw_ver', 'fw_ver', 'ver', 'fw', 'Version', 'BiosVersion', 'ups.firmware'),
  }
}

function listEntries(json: unknown): [string, unknown][] {
  return isRecord(json) ? Object.entries(json).flatMap((entry) => [entry, ...listEntries(entry[1])]) : []
}

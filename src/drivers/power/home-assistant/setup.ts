import { z } from 'zod'
import type { DeviceSetup, HubSwitch } from '../../../ports/power-device.ts'
import { formatOrigin, parseJsonResponse } from '../http-request.ts'
import { searchMdns } from '../mdns.ts'
import { sanitizeDeviceText } from '../verified-device.ts'
import {
  type ApiSettings,
  callHomeAssistantApi,
  DEFAULT_PORT,
  type EntityState,
  entityStateSchema,
  parseSensorWatts,
  TOKEN_REJECTED_MESSAGE,
  toSwitchState,
} from './api.ts'

const MAX_STATES_BYTES = 32 * 1024 * 1024
/** The suffixes that integrations append to a switch's ID to name its power sensor. */
const SENSOR_SUFFIXES = ['power', 'current_consumption', 'active_power', 'energy_power']

export const setup: DeviceSetup<ApiSettings> = {
  name: 'plug',
  login: {
    secretVariable: 'HOME_ASSISTANT_TOKEN',
    secretKind: 'token',
    credentialsPolicy: 'always',
    hint: 'Set HOME_ASSISTANT_TOKEN to a long-lived access token.',
  },
  buildConfigSection: async ({ address, port = DEFAULT_PORT, secret }) => ({
    ok: true,
    value: [
      {
        key: 'url',
        value: address.includes('://') ? address : formatOrigin(address, port),
        comment: 'Home Assistant must not run on a host whose power it controls',
      },
      { key: 'token', value: secret },
    ],
  }),
  async inspect(hub) {
    const call = { signal: new AbortController().signal }
    const response = await callHomeAssistantApi(hub, 'states', call, { maxResponseBytes: MAX_STATES_BYTES })
    const states = parseJsonResponse(response, z.array(entityStateSchema), call, TOKEN_REJECTED_MESSAGE)
    if (!states.ok)
      return {
        ok: false,
        error: { ...states.error, sentence: `Home Assistant at ${hub.url}: ${states.error.sentence}` },
      }
    const byId = new Map(states.value.map((state) => [state.entity_id, state]))
    const outlets = states.value.filter(isPlugCandidate).map((candidate) => toHubSwitch(candidate, byId))
    return { ok: true, value: { deviceId: hub.url, model: 'Home Assistant', transport: 'REST API', outlets } }
  },
  search: (network) =>
    searchMdns(network, '_home-assistant._tcp.local', ({ instance }) => {
      return { model: 'Home Assistant', alias: instance, protocol: 'REST API' }
    }),
}

/** Hue and some Zigbee integrations list plugs as lights. A light that supports colours is assumed to be a lamp. */
function isPlugCandidate({ entity_id, attributes }: EntityState): boolean {
  if (!/^light\.\w+$/.test(entity_id)) return /^switch\.\w+$/.test(entity_id)
  return [attributes.supported_color_modes ?? []].flat().every((mode) => mode === 'onoff' || mode === 'brightness')
}

function toHubSwitch(entity: EntityState, byId: ReadonlyMap<string, EntityState>): HubSwitch {
  const stem = entity.entity_id.replace(/^\w+/, 'sensor')
  const sensor = SENSOR_SUFFIXES.map((suffix) => byId.get(`${stem}_${suffix}`)).find(
    (candidate) => parseSensorWatts(candidate) !== undefined,
  )
  return {
    outlet: entity.entity_id,
    state: toSwitchState(entity),
    alias: sanitizeDeviceText(entity.attributes.friendly_name),
    watts: parseSensorWatts(sensor),
    section: [
      { key: 'entity', value: entity.entity_id },
      { key: 'powerSensor', value: sensor?.entity_id, example: `${stem}_power` },
    ],
  }
}

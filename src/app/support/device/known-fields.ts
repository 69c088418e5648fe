/**
 * How the value of a known field gets into a recording.
 * - `value`: a number, a flag or a state such as `on`. Of other text, only the type is kept.
 * - `text`: the manufacturer's text, such as a model or an error code. Addresses and serial numbers are replaced.
 * - `message`: free text. By default, only the phrases by which a driver recognizes an error are kept.
 * - `quantity`: a number that may have a unit, or `yes` or `no`. Anything else is a message.
 * - `name`, `base64-name`: a name that the owner chose.
 * - `id`: a serial number or MAC address. Its replacement has the same form, because drivers validate it.
 * - `child-id`: the ID of a TP-Link outlet, whose last two digits are its number.
 * - `entity`, `path`: an entity ID of Home Assistant, and a link of Redfish.
 */
export type FieldKind =
  'value' | 'text' | 'message' | 'quantity' | 'name' | 'base64-name' | 'id' | 'child-id' | 'entity' | 'path'

/** Paths of fields by their kind. Keys are joined with `/`, arrays add nothing, and `#` stands for a number. */
export type KnownFields = Partial<Record<FieldKind, readonly string[]>>

/** Returns the paths of the space-separated `keys` under each of the `parents`. */
function under(parents: string | readonly string[], keys: string): string[] {
  return [parents].flat().flatMap((parent) => keys.split(' ').map((key) => (parent ? `${parent}/${key}` : key)))
}

const SYSINFO = 'system/get_sysinfo'
const IOT_LEVELS = ['', 'system', SYSINFO, 'emeter', 'emeter/get_realtime']
const SMART_RELAYS = ['result', 'result/child_device_list']
const SMART_METERS = ['result', 'result/responseData/result']

export const KASA_FIELDS: KnownFields = {
  value: [
    ...under(IOT_LEVELS, 'err_code'),
    ...under(SYSINFO, 'child_num relay_state on_time children/state children/on_time'),
    ...under('emeter/get_realtime', 'power power_mw voltage voltage_mv current current_ma'),
    ...under(['', 'result/responseData'], 'error_code'),
    ...under(SMART_RELAYS, 'device_on on_time overheated position default_states/state/on'),
    ...under(SMART_METERS, 'power_mw current_power voltage_mv current_ma'),
    ...under('result', 'sum start_index'),
  ],
  text: [
    ...under(SYSINFO, 'model hw_ver sw_ver feature type mic_type'),
    ...under(SMART_RELAYS, 'model hw_ver fw_ver type default_states/type'),
    ...under(SMART_RELAYS, 'overheat_status overcurrent_status power_protection_status auto_off_status'),
  ],
  message: under(IOT_LEVELS, 'err_msg'),
  name: under(SYSINFO, 'alias children/alias'),
  'base64-name': under(SMART_RELAYS, 'nickname'),
  id: [`${SYSINFO}/deviceId`, 'result/device_id'],
  'child-id': [`${SYSINFO}/children/id`, 'result/child_device_list/device_id'],
}

/** The fields of HTTP responses, by driver. The empty path is a response that is neither an object nor an array. */
export const HTTP_FIELDS: Readonly<Record<string, KnownFields>> = {
  shelly: {
    value: [
      ...under('', 'gen uptime overtemperature error/code result/sys/uptime'),
      ...under('relays', 'ison has_timer overpower overtemperature auto_off'),
      ...under('meters', 'power is_valid total'),
      ...under('result/switch:#', 'id output apower timer_duration auto_off'),
    ],
    text: [
      ...under('', 'type model fw ver relays/default_state'),
      ...under('result/switch:#', 'errors source initial_state'),
    ],
    message: ['error/message'],
    name: ['name', 'relays/name', 'result/switch:#/name', 'result/sys/device/name'],
    id: ['mac'],
  },
  tasmota: {
    value: [
      ...under('Status', 'Power PowerLock PowerOnState SaveState'),
      ...under('StatusSTS', 'UptimeSec POWER POWER#'),
      ...under('', 'StatusSNS/ENERGY/Power PulseTime/Set PulseTime#/Set'),
    ],
    text: ['StatusFWR/Version', 'StatusFWR/Hardware', 'Command'],
    message: ['WARNING'],
    name: ['Status/FriendlyName'],
    id: ['StatusNET/Mac'],
  },
  'home-assistant': {
    value: ['state', 'attributes/assumed_state'],
    text: under('attributes', 'unit_of_measurement device_class'),
    message: ['message'],
    name: ['attributes/friendly_name'],
    entity: ['entity_id'],
    id: [''],
  },
  redfish: {
    text: [
      ...under('', 'RedfishVersion Manufacturer Model BiosVersion PowerState PowerRestorePolicy error/code'),
      'Actions/#ComputerSystem.Reset/ResetType@Redfish.AllowableValues',
      'error/@Message.ExtendedInfo/MessageId',
    ],
    id: ['UUID', 'SerialNumber'],
    path: ['Systems/@odata.id', 'Members/@odata.id', 'Actions/#ComputerSystem.Reset/target'],
  },
}

const OUTLETS = ['outlet.#', 'outlet.group.#']
const dotted = (parents: readonly string[], keys: string) => under(parents, keys).map((path) => path.replace('/', '.'))

/** The variables of NUT, as named in its docs/nut-names.txt. */
export const NUT_FIELDS: KnownFields = {
  message: ['ups.alarm'],
  quantity: [
    ...dotted(['battery'], 'charge charge.low charge.restart runtime runtime.low voltage voltage.nominal'),
    ...dotted(['input', 'output'], 'voltage voltage.nominal frequency'),
    ...dotted(['ups'], 'load realpower realpower.nominal power power.nominal delay.shutdown delay.start'),
    ...dotted(['ups'], 'timer.shutdown timer.start'),
    ...dotted(['driver.parameter'], 'pollfreq pollinterval'),
    ...dotted(OUTLETS, 'realpower switchable'),
  ],
  text: [
    ...dotted(['device', 'ups'], 'mfr model type'),
    ...dotted(['ups'], 'status firmware firmware.aux vendorid productid test.result beeper.status'),
    ...dotted(['driver'], 'name version version.data version.internal'),
    ...dotted(OUTLETS, 'status'),
    'battery.type',
  ],
  name: dotted(OUTLETS, 'desc name'),
  id: ['device.serial', 'ups.serial', 'device.macaddr'],
}

export function findFieldKind(fields: KnownFields, path: string): FieldKind | undefined {
  const pattern = path.replaceAll(/\d+/g, '#')
  return (Object.keys(fields) as FieldKind[]).find((kind) => fields[kind]?.includes(pattern))
}

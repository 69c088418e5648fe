import { basename } from 'node:path'
import { isRecord } from '../../../core/json.ts'
import type { DeviceSetup } from '../../../ports/power-device.ts'
import { failed } from '../verified-device.ts'
import { FenceDevice } from './device.ts'
import type { FenceSettings } from './driver.ts'
import { SECRET_OPTION_PATTERN } from './input.ts'

const SNMP_AGENT_PATTERN = /_snmp$|^fence_(?:emerson|ipdu|lindypdu)$/
const SNMP_V3_OPTIONS = { snmp_version: '3', snmp_sec_level: 'authNoPriv', snmp_auth_prot: 'SHA' }

export const setup: DeviceSetup<FenceSettings> = {
  name: 'pdu',
  login: {
    secretVariable: 'PDU_PASSWORD',
    secretKind: 'password',
    credentialsPolicy: 'on-demand',
    hint: 'Set PDU_PASSWORD to an SNMP community with write access, or to the password of the user given with --username.',
  },
  outletNumberingHint:
    'Outlets are numbered as the fence agent lists them. On APC and Eaton PDUs, the numbers start at 1.',
  async buildConfigSection({ address, port, username, secret, overrides }) {
    const { agent } = overrides
    if (typeof agent !== 'string') {
      return failed(
        'not-supported',
        'Specify the fence agent, for example --set agent=fence_apc_snmp or --set agent=fence_eaton_snmp. ' +
          'Agents that do not use an address or login must be configured manually: see docs/power-devices.md#rack-pdus.',
      )
    }
    const optionOverrides = isRecord(overrides.options) ? overrides.options : {}
    const plaintextOption = Object.keys(optionOverrides).find(
      (key) => SECRET_OPTION_PATTERN.test(key) && !isRecord(optionOverrides[key]),
    )
    if (plaintextOption !== undefined) {
      return failed(
        'not-supported',
        `Specify the option ${plaintextOption} as { env: NAME } or { file: PATH }, not in plain text.`,
      )
    }
    const isSnmp = SNMP_AGENT_PATTERN.test(basename(agent))
    const secretOption = isSnmp && username === undefined ? 'community' : 'password'
    if ((secret ?? optionOverrides[secretOption]) === undefined) {
      return failed('credentials-refused', `${basename(agent)} requires the ${secretOption} option.`)
    }
    const options = {
      ip: address,
      ...(port !== undefined && { ipport: port }),
      ...(username !== undefined && { ...(isSnmp && SNMP_V3_OPTIONS), username }),
      [secretOption]: secret,
    }
    return { ok: true, value: [{ key: 'options', value: options }] }
  },
  /**
   * Identifies the device and then reads all outlets. The extra read is needed because `identify` has a time limit and
   * may skip some outlets of a large PDU.
   */
  async inspect(settings) {
    const device = new FenceDevice('pdu', settings)
    const { signal } = new AbortController()
    const identity = await device.identify(signal)
    if (!identity.ok || identity.value.outlets.length === 0) return identity
    const outlets = await device.readAll(signal)
    return outlets.ok ? { ok: true, value: { ...identity.value, outlets: outlets.value } } : outlets
  },
}

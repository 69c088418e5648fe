import { existsSync } from 'node:fs'
import type { DeviceIdentity, DeviceOutcome, PowerDevice } from '../../../../ports/power-device.ts'
import {
  type DeviceCall,
  type DeviceProtocol,
  failed,
  SUCCESS_OUTCOME,
  type SwitchCommand,
  VerifiedDevice,
} from '../../verified-device.ts'
import { FenceDevice } from '../device.ts'
import type { IpmiSettings } from './driver.ts'
import { Ipmitool } from './ipmitool.ts'
import { RestorePolicyReader } from './restore-policy.ts'

/** The GUID is requested as raw bytes, because the output of `mc guid` depends on the ipmitool version. */
const GET_SYSTEM_GUID = ['raw', '0x06', '0x37']

export function createIpmiDevice(name: string, settings: IpmiSettings): PowerDevice {
  const deviceInfo = {
    name,
    driver: 'ipmi',
    address: settings.address,
    timing: settings,
    hasSlowReads: true,
    hasSlowSwitching: true,
  }
  return new VerifiedDevice(deviceInfo, new IpmiProtocol(settings))
}

/**
 * Switches power with the fence agent, but reads the state with ipmitool directly. The agent reports no device ID,
 * cannot distinguish a wrong password from a dead BMC, and starts Python for every query.
 */
class IpmiProtocol implements DeviceProtocol {
  readonly #settings: IpmiSettings
  readonly #ipmitool: Ipmitool
  readonly #restorePolicy = new RestorePolicyReader()
  #agentHasWorked = false

  constructor(settings: IpmiSettings) {
    this.#settings = settings
    this.#ipmitool = new Ipmitool(settings)
  }

  async inspect({ signal }: DeviceCall): Promise<DeviceOutcome<DeviceIdentity>> {
    this.#restorePolicy.postpone()
    const id = await this.#readId(signal)
    if (!id.ok) return id
    const agent = await this.#checkAgent(signal)
    if (!agent.ok) return agent
    const status = await this.#ipmitool.run(['chassis', 'power', 'status'], signal)
    if (!status.ok) return status
    const state = /^Chassis Power is (\w+)$/m.exec(status.value)?.[1]
    if (state !== 'on' && state !== 'off') return failed('malformed-answer', 'the BMC did not report a power state')
    this.#restorePolicy.schedule({ ...this.#settings, cipher: this.#ipmitool.cipher })
    const reading = { outlet: '', state, restorePolicy: this.#restorePolicy.latest } as const
    const transport = `IPMI 2.0 with cipher suite ${this.#ipmitool.cipher}`
    return { ok: true, value: { deviceId: id.value, model: 'BMC', transport, outlets: [reading] } }
  }

  switch({ state }: SwitchCommand, { signal }: DeviceCall): Promise<DeviceOutcome<void>> {
    this.#restorePolicy.postpone()
    return this.#createFenceDevice().send(state, '', signal)
  }

  async close(): Promise<void> {
    this.#restorePolicy.close()
  }

  /**
   * Returns the system GUID as the device ID. The GUID is optional in IPMI, so the address and port are returned
   * instead if the BMC does not support the GUID command.
   */
  async #readId(signal: AbortSignal): Promise<DeviceOutcome<string>> {
    const { address, port } = this.#settings
    const result = await this.#ipmitool.run(GET_SYSTEM_GUID, signal)
    if (!result.ok) return result.error.code === 'not-supported' ? { ok: true, value: `${address}:${port}` } : result
    const guid = result.value.replace(/\s/g, '')
    return /^[0-9a-f]{32}$/.test(guid)
      ? { ok: true, value: guid }
      : failed('malformed-answer', 'the BMC returned an invalid GUID')
  }

  /**
   * Verifies that the agent works, so that a broken agent is found by a routine check rather than during a recovery.
   */
  async #checkAgent(signal: AbortSignal): Promise<DeviceOutcome<unknown>> {
    const { agent } = this.#settings
    if (!existsSync(agent)) {
      return failed(
        'agent-failed',
        `${agent} is missing: install the package fence-agents-ipmilan (Debian 12: fence-agents)`,
      )
    }
    const result = this.#agentHasWorked ? SUCCESS_OUTCOME : await this.#createFenceDevice().read('', signal)
    this.#agentHasWorked = result.ok
    return result
  }

  #createFenceDevice(): FenceDevice {
    const { agent, ipmitool, address, port, username, password, privilege, timeout } = this.#settings
    const options = {
      ip: address,
      ipport: port,
      username,
      password,
      lanplus: true,
      cipher: this.#ipmitool.cipher,
      privlvl: privilege,
      ipmitool_path: ipmitool,
      // The fence agent does not need to wait after switching, because the driver reads the power state back
      // afterwards.
      power_wait: 0,
    }
    return new FenceDevice('bmc', { agent, options, plugOption: 'plug', timeout })
  }
}

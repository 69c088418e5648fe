import assert from 'node:assert/strict'
import { z } from 'zod'
import type { DeviceErrorCode } from '../../../../ports/power-device.ts'
import {
  type Dialect,
  failed,
  type JsonObject,
  type KasaRequest,
  type OutletTarget,
  type ParsedReply,
  sanitizeText,
  toWatts,
  unsupportedTypeReason,
} from './dialect.ts'
import { parseSysinfo } from './iot-sysinfo.ts'

/**
 * Maps the device's error codes: -1 is `module not support`, -2 is `member not support`, and -14 is `entry not exist`
 * (an unknown outlet).
 */
const DEVICE_ERROR_BY_CODE: Readonly<Record<number, DeviceErrorCode>> = {
  [-1]: 'not-supported',
  [-2]: 'not-supported',
  [-14]: 'no-such-outlet',
}

function buildMessage(
  target: OutletTarget | 'device',
  module: 'system' | 'emeter' | 'count_down',
  method: string,
  parameters: object,
  isWrite: boolean,
): KasaRequest {
  const body = { [module]: { [method]: parameters } }
  // Each command addresses a single outlet. If a command names several, hardware version 2.0 switches only the first
  // but still reports success.
  const isChild = typeof target === 'object' && target.kind === 'child'
  const payload = isChild ? { context: { child_ids: [target.childId] }, ...body } : body
  return { text: JSON.stringify(payload), isWrite, read: (reply) => parseReply({ module, method, isWrite }, reply) }
}

export const buildSysinfoMessage = (): KasaRequest => buildMessage('device', 'system', 'get_sysinfo', {}, false)

/**
 * Builds a switch command. The `context` field selects the outlet, and a power strip may switch every outlet if it is
 * missing. The field is therefore omitted only for a known single plug.
 */
export function buildRelayMessage(target: OutletTarget, state: 'on' | 'off'): KasaRequest {
  const message = buildMessage(target, 'system', 'set_relay_state', { state: state === 'on' ? 1 : 0 }, true)
  assert(target.kind === 'plug' || message.text.startsWith(`{"context":{"child_ids":["${target.childId}"]}`))
  return message
}

export const buildMeterMessage = (target: OutletTarget): KasaRequest =>
  buildMessage(target, 'emeter', 'get_realtime', {}, false)

export const buildAddTimerMessage = (target: OutletTarget, seconds: number): KasaRequest =>
  buildMessage(target, 'count_down', 'add_rule', { enable: 1, delay: seconds, act: 1, name: 'restore' }, true)

const recordSchema = z.record(z.string(), z.unknown())
const errorReplySchema = z.looseObject({
  err_code: z.number().refine((code) => code !== 0),
  err_msg: z.unknown().optional(),
})

/**
 * Extracts the result of the called method from a reply. The device can report an error at the method, module or top
 * level; the innermost error is returned.
 */
function parseReply(message: { module: string; method: string; isWrite: boolean }, reply: JsonObject): ParsedReply {
  const module = recordSchema.safeParse(reply[message.module]).data
  const method = recordSchema.safeParse(module?.[message.method]).data
  for (const level of [method, module, reply]) {
    const error = errorReplySchema.safeParse(level).data
    if (error !== undefined) {
      const message = typeof error.err_msg === 'string' ? sanitizeText(error.err_msg) : ''
      return {
        kind: 'refused',
        code: DEVICE_ERROR_BY_CODE[error.err_code] ?? 'refused',
        errorCode: error.err_code,
        message,
      }
    }
  }
  if (method === undefined) {
    return {
      kind: 'malformed',
      reason: `the response has no result for ${message.module}.${message.method}`,
      isProtocolMismatch: 'error_code' in reply,
    }
  }
  if (message.isWrite && method.err_code !== 0) {
    return { kind: 'malformed', reason: `the response to ${message.module}.${message.method} has no err_code` }
  }
  return { kind: 'answer', value: method }
}

/**
 * Returns the power in watts from a reply to `emeter.get_realtime`. Newer firmware reports milliwatts, and older
 * firmware reports watts.
 */
export function parseWatts(response: JsonObject): number | undefined {
  return toWatts(response.power_mw, 1000) ?? toWatts(response.power, 1)
}

const ruleListSchema = z.looseObject({
  rule_list: z.array(z.looseObject({ enable: z.number().optional(), act: z.number().optional() })),
})

/**
 * Reports whether a reply to `count_down.get_rules` contains an enabled rule that turns the outlet on. Returns
 * undefined if the reply cannot be parsed.
 */
export function hasTurnOnRule(response: JsonObject): boolean | undefined {
  const list = ruleListSchema.safeParse(response).data?.rule_list
  return list?.some((rule) => rule.enable !== 0 && rule.act === 1)
}

/** The JSON protocol of the original Kasa devices, such as the HS300. */
export const iotDialect: Dialect = {
  buildInfoRequest: buildSysinfoMessage,
  async readSysinfo(response) {
    const parsed = parseSysinfo(response)
    if (parsed.ok) return parsed
    const type = response.mic_type ?? response.type
    const reason = typeof type === 'string' ? unsupportedTypeReason(type) : undefined
    return reason === undefined ? failed('malformed-answer', parsed.reason) : failed('not-supported', reason)
  },
  buildRelayRequest: buildRelayMessage,
  meters: [{ message: buildMeterMessage, parseWatts }],
  timers: {
    clear: (target) => buildMessage(target, 'count_down', 'delete_all_rules', {}, true),
    add: buildAddTimerMessage,
    list: (target) => buildMessage(target, 'count_down', 'get_rules', {}, false),
    hasTurnOnRule,
    timerExistsCodes: [-10],
  },
}

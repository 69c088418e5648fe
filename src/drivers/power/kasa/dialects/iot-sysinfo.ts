import assert from 'node:assert/strict'
import { z } from 'zod'
import type { OutletReading } from '../../../../ports/power-device.ts'
import { aliasField, type ChildTarget, type KasaOutlet, onTimeField, type Sysinfo, sanitizeText } from './dialect.ts'

export type ParsedSysinfo =
  { readonly ok: true; readonly value: Sysinfo } | { readonly ok: false; readonly reason: string }

const CHILD_ID_PATTERN = /^[0-9A-Za-z_-]+$/

/**
 * Returns the command target for an outlet of a power strip. A full outlet ID is usually the device ID followed by two
 * digits. Firmware 1.1.2 has been seen to report only the two digits, in which case the device ID is prepended.
 */
export function childTarget(deviceId: string, id: string): ChildTarget {
  assert.match(id, CHILD_ID_PATTERN)
  return { kind: 'child', childId: id.length <= 2 ? `${deviceId}${id.padStart(2, '0')}` : id }
}

const isChildId = (id: string): boolean => CHILD_ID_PATTERN.test(id)

/**
 * These models are never treated as single plugs, because a command that names no outlet may switch all their outlets.
 */
const STRIP_MODEL_PATTERN = /^(?:HS107|HS300|KP200|KP303|KP400|EP40)/i

const optionalText = z.string().optional().catch(undefined)

const sysinfoSchema = z.looseObject({
  deviceId: z.string().regex(/^[0-9A-Za-z_-]{1,128}$/),
  model: optionalText,
  hw_ver: optionalText,
  sw_ver: optionalText,
  alias: optionalText,
  feature: optionalText,
  child_num: z.number().optional().catch(undefined),
  children: z.array(z.looseObject({ id: z.string(), alias: optionalText, state: z.unknown().optional() })).optional(),
  relay_state: z.unknown().optional(),
})

type RawSysinfo = z.infer<typeof sysinfoSchema>

const toRelayState = (value: unknown): OutletReading['state'] => (value === 1 ? 'on' : value === 0 ? 'off' : 'unknown')

/**
 * Parses the reply to `system.get_sysinfo`. Commands rely on the device ID and the outlet list, so these are validated
 * strictly. The list must be complete and have no duplicates. Other fields are parsed leniently. Outlets are numbered
 * from 0.
 */
export function parseSysinfo(response: unknown): ParsedSysinfo {
  const parsed = sysinfoSchema.safeParse(response)
  if (!parsed.success) {
    const path = parsed.error.issues[0]?.path.join('.') ?? ''
    return { ok: false, reason: `the get_sysinfo response has no valid ${path === '' ? 'content' : path}` }
  }
  const info = parsed.data
  const outlets = (info.children?.length ?? 0) > 0 ? parseStripOutlets(info) : parsePlugOutlet(info)
  if (typeof outlets === 'string') return { ok: false, reason: outlets }
  const firmware = [info.hw_ver, info.sw_ver].filter((part) => part !== undefined).join(' / ')
  const value: Sysinfo = {
    deviceId: info.deviceId,
    model: sanitizeText(info.model ?? '') || 'unknown model',
    ...(firmware === '' ? {} : { firmware: sanitizeText(firmware) }),
    ...aliasField(info.alias),
    hasEnergyMeter: info.feature === undefined || info.feature.split(':').includes('ENE'),
    outlets,
  }
  return { ok: true, value }
}

function parseStripOutlets(info: RawSysinfo): KasaOutlet[] | string {
  const children = info.children ?? []
  if (info.child_num !== undefined && info.child_num !== children.length) {
    return `the get_sysinfo response declares ${info.child_num} outlets but lists ${children.length}`
  }
  if (!children.every(({ id }) => isChildId(id))) return 'the get_sysinfo response lists an outlet without a valid ID'
  const entries = children.map((child) => ({ child, target: childTarget(info.deviceId, child.id) }))
  if (new Set(entries.map(({ target }) => target.childId)).size !== children.length) {
    return 'the get_sysinfo response lists an outlet twice'
  }
  return sortBySocketNumber(entries).map(({ child, target }, index) => ({
    outlet: String(index),
    state: toRelayState(child.state),
    ...onTimeField(child.on_time),
    ...aliasField(child.alias),
    target,
  }))
}

/**
 * Sorts the outlets by the socket number in the last two digits of their IDs, because the device may list them in any
 * order. The order is left unchanged unless the numbers are consecutive from 00.
 */
function sortBySocketNumber<T extends { readonly target: { readonly childId: string } }>(
  children: readonly T[],
): readonly T[] {
  const bySlot = new Map(children.map((child) => [child.target.childId.slice(-2), child]))
  const ordered = children.map((_, slot) => bySlot.get(String(slot).padStart(2, '0')))
  return ordered.every((child) => child !== undefined) ? ordered : children
}

function parsePlugOutlet(info: RawSysinfo): KasaOutlet[] | string {
  const { model = '', child_num: childNum = 0 } = info
  if (childNum > 0 || STRIP_MODEL_PATTERN.test(model))
    return 'the get_sysinfo response does not list the power strip’s outlets'
  if (info.relay_state === undefined) return 'the get_sysinfo response has no children or relay_state field'
  return [
    {
      outlet: '0',
      state: toRelayState(info.relay_state),
      ...onTimeField(info.on_time),
      ...aliasField(info.alias),
      target: { kind: 'plug' },
    },
  ]
}

import type { ProxmoxVersion } from '../../world/index.ts'
import schema from './api-schema.json' with { type: 'json' }
import { PveHttpError } from './http-error.ts'

type ParameterSchema = {
  readonly type?: string
  readonly optional?: number
  readonly enum?: readonly string[]
  readonly pattern?: string
  readonly minimum?: number
  readonly maximum?: number
  readonly maxLength?: number
  readonly minLength?: number
  readonly format?: string
}
export type Permission = string | readonly unknown[]
export type ApiMethodSchema = {
  readonly parameters: Readonly<Record<string, ParameterSchema>>
  readonly permissions?: Permission
  readonly proxyto?: string
  /** Set if pveproxy passes the call on to pvedaemon. */
  readonly protected?: number
}

/** The recorded API schema of Proxmox VE 9.2, limited to the paths that the lab serves. */
export const API_SCHEMA = schema as Readonly<Record<string, Readonly<Record<string, ApiMethodSchema>>>>

/** The parameters that were added in Proxmox VE 9. */
const PARAMETERS_ADDED_IN_PVE9: Readonly<Record<string, readonly string[]>> = {
  '/nodes/{node}/journal': ['identifiers', 'kernel', 'priority', 'service', 'structured', 'unit', 'units'],
}

const FORMAT_PATTERNS: Readonly<Record<string, RegExp>> = {
  'pve-node': /^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$/,
  'pve-configid': /^[a-z][a-z0-9_-]+$/i,
  'pve-storage-id': /^[a-z][a-z0-9\-_.]*[a-z0-9]$/i,
  'pve-vmid-list': /^\d+([,; ]+\d+)*$/,
  'pve-task-status-type-list': /^(ok|error|warning|unknown)([,; ]+(ok|error|warning|unknown))*$/,
}

export type ApiParameters = Readonly<Record<string, string>>

export const isTrue = (value = '') => /^(1|on|yes|true)$/i.test(value)

/** Validates parameters as strictly as Proxmox does, and rejects unknown, missing or mistyped ones. */
export function checkParameters(
  path: string,
  method: ApiMethodSchema,
  parameters: ApiParameters,
  version: ProxmoxVersion,
): void {
  const unsupportedNames = version.startsWith('9') ? [] : (PARAMETERS_ADDED_IN_PVE9[path] ?? [])
  const errors: Record<string, string> = {}
  for (const [name, value] of Object.entries(parameters)) {
    const property = Object.hasOwn(method.parameters, name) ? method.parameters[name] : undefined
    const error =
      property === undefined || unsupportedNames.includes(name)
        ? 'property is not defined in schema and the schema does not allow additional properties'
        : validateParameter(property, value)
    if (error !== undefined) errors[name] = error
  }
  for (const [name, { optional }] of Object.entries(method.parameters)) {
    if (optional !== 1 && !Object.hasOwn(parameters, name)) errors[name] = 'property is missing and it is not optional'
  }
  if (Object.keys(errors).length > 0) throw new PveHttpError(400, 'Parameter verification failed.', { errors })
}

function validateParameter(property: ParameterSchema, value: string): string | undefined {
  const { type, minimum, maximum, maxLength } = property
  if (type === 'integer' || type === 'number') {
    const numberPattern = type === 'integer' ? /^[+-]?\d+$/ : /^[+-]?\d+(\.\d+)?$/
    if (!numberPattern.test(value)) return `type check ('${type}') failed - got '${value}'`
    if (minimum !== undefined && Number(value) < minimum) return `value must have a minimum value of ${minimum}`
    if (maximum !== undefined && Number(value) > maximum) return `value must have a maximum value of ${maximum}`
    return undefined
  }
  if (type === 'boolean') {
    return /^(0|1|on|off|yes|no|true|false)$/i.test(value)
      ? undefined
      : `type check ('boolean') failed - got '${value}'`
  }
  if (property.enum !== undefined && !property.enum.includes(value)) {
    return `value '${value}' does not have a value in the enumeration '${property.enum.join(', ')}'`
  }
  if (maxLength !== undefined && value.length > maxLength) return `value may only be ${maxLength} characters long`
  if (property.pattern !== undefined && !new RegExp(`^(?:${property.pattern})$`).test(value)) {
    return 'value does not match the regex pattern'
  }
  const format = FORMAT_PATTERNS[property.format ?? '']
  if (format !== undefined && !format.test(value)) {
    return `invalid format - value does not look like a valid ${property.format}`
  }
  return undefined
}

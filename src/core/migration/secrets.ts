import { isRecord, parseJsonObject } from '../json.ts'

/** The forms in which IDs and names are stored today. They need hashes, which the core does not compute. */
export type SafeForms = {
  readonly computeCommandId: (argv: readonly string[]) => string
  readonly addressWithoutSecrets: (address: string) => string
  readonly concealName: (serviceKind: string, name: string) => string
}

/** Every old device ID contains one of these strings, so text without them can be skipped. */
export const OLD_ID_MARKERS = ['command [', 'fence_'] as const

/** Matches an ID such as `command ["/usr/local/bin/outlet","--password","hunter2"]`. */
const COMMAND_ID = /command (\["(?:[^"\\]|\\.)*"(?:,"(?:[^"\\]|\\.)*")*\])/g
/** Matches an ID that was truncated or escaped, and the rest of the text. */
const TRUNCATED_COMMAND_ID = /command \[(?:\\*"|&quot;|&#34;)[\s\S]*$/
const FENCE_DEVICE_ID = /\bfence_\w+(?: \w+=\S+)*/g

/**
 * Replaces the old device IDs in a text, also inside JSON. Up to 0.1.0, the ID of a command or a fence agent was its
 * whole command line, which could contain a password, and appeared in events and alerts.
 */
export function replaceOldIds(text: string, forms: SafeForms): string {
  if (!text.includes('command [') && !/fence_[^"]*[@?]/.test(text)) return text
  if (!/^\s*[[{"]/.test(text)) return replaceInSentence(text, forms)
  try {
    return JSON.stringify(replaceInValue(JSON.parse(text), forms))
  } catch {
    return replaceInSentence(text, forms)
  }
}

function replaceInValue(value: unknown, forms: SafeForms): unknown {
  if (typeof value === 'string') return replaceOldIds(value, forms)
  if (Array.isArray(value)) return value.map((item) => replaceInValue(item, forms))
  if (!isRecord(value)) return value
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, replaceInValue(child, forms)]))
}

function replaceInSentence(text: string, { computeCommandId, addressWithoutSecrets }: SafeForms): string {
  return text
    .replace(COMMAND_ID, (_, argv: string) => computeCommandId(JSON.parse(argv)))
    .replace(TRUNCATED_COMMAND_ID, 'a command')
    .replace(FENCE_DEVICE_ID, (id) =>
      /[@?]/.test(id) ? id.replace(/=(\S+)/g, (_, value: string) => `=${addressWithoutSecrets(value)}`) : id,
    )
}

/**
 * Conceals the host names of channels and heartbeats in the JSON of a dependency map. Version 0.3.0 stored them as they
 * are, and took the Pushover user key in a short URL for one. Returns `json` itself if there are none.
 */
export function concealOldNames(json: string, { concealName }: SafeForms): string {
  const map = parseJsonObject(json)
  if (!Array.isArray(map?.services)) return json
  const services = map.services.map((service: unknown) => {
    if (!isRecord(service) || !Array.isArray(service.hostNames)) return service
    return { ...service, hostNames: service.hostNames.map((name) => concealName(String(service.kind), String(name))) }
  })
  return JSON.stringify(services) === JSON.stringify(map.services) ? json : JSON.stringify({ ...map, services })
}

import { MissingSecretError, Secret } from '../../../config/secret.ts'
import { secretArguments } from '../../../io/process/command-secrets.ts'
import type { FenceSettings } from './driver.ts'

export type AgentAction = 'on' | 'off' | 'status' | 'monitor' | 'list' | 'list-status'

/** Matches the options that are treated as secrets even if the configuration gives them as plain values. */
export const SECRET_OPTION_PATTERN = /pass|secret|token|community|api.?key/i

/** The input for a fence agent. `text` goes to its standard input. `secrets` must be redacted from any output. */
export type AgentInput = { readonly text: string; readonly secrets: readonly string[] }

/**
 * Builds the `key=value` lines that fence agents read (ClusterLabs FenceAgentAPI.md). Secrets are read on each call.
 * Returns `problem` if a secret is missing or a value does not fit on one line.
 */
export function buildAgentInput(
  settings: FenceSettings,
  action: AgentAction,
  outlet: string,
): AgentInput | { readonly problem: string } {
  const lines = [`action=${action}`]
  const secrets: string[] = []
  for (const [key, option] of Object.entries(settings.options)) {
    if (outlet !== '' && key === settings.plugOption) continue
    const value = resolveOptionValue(option)
    if (typeof value !== 'string') return { problem: `could not set the option ${key}: ${value.problem}` }
    if ((option instanceof Secret || SECRET_OPTION_PATTERN.test(key)) && value !== '') secrets.push(value)
    else secrets.push(...secretArguments([value].filter((text) => /[@?]/.test(text))))
    if (/[\r\n\0]/.test(value)) return { problem: `the option ${key} must be one line of text` }
    lines.push(`${key}=${quoteIfNeeded(value)}`)
  }
  if (outlet !== '') {
    if (/[\r\n\0]/.test(outlet)) return { problem: 'the outlet must be one line of text' }
    lines.push(`${settings.plugOption}=${quoteIfNeeded(outlet)}`)
  }
  return { text: `${lines.join('\n')}\n`, secrets }
}

function resolveOptionValue(option: FenceSettings['options'][string]): string | { readonly problem: string } {
  // A flag such as lanplus is sent as 1 or 0, because some agents accept only those values.
  if (typeof option === 'boolean') return option ? '1' : '0'
  if (!(option instanceof Secret)) return String(option)
  try {
    return option.reveal()
  } catch (error) {
    if (error instanceof MissingSecretError) return { problem: error.message }
    throw error
  }
}

/**
 * Quotes a value if the fence agent would otherwise alter it. Agents trim each line and strip one pair of double
 * quotes.
 */
function quoteIfNeeded(value: string): string {
  return value !== value.trim() || /^".*"$/.test(value) ? `"${value}"` : value
}

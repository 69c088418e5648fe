import { isRecord } from '../json.ts'
import { upgradeInput } from './rows/upgrade.ts'
import { convertRow, convertState, upgradeState } from './state.ts'

// Each function takes the parsed JSON of a file in any version. It returns a file of version 1 as version 2, and anything
// else unchanged, for its reader to validate.

export function convertExport(file: unknown): unknown {
  if (!isRecord(file) || file.version !== 1) return file
  return { ...file, version: 2, state: convertState(file.state) }
}

export function convertSupportFile(file: unknown): unknown {
  if (!isRecord(file) || file.version !== 1) return file
  const upgradeAll = (decisions: unknown) => (Array.isArray(decisions) ? decisions.map(upgradeDecision) : decisions)
  // Version 0.4.0 always wrote the sentences.
  const { hasSentences = true } = file
  return { ...file, version: 2, hasSentences, decisions: upgradeAll(file.decisions), current: upgradeAll(file.current) }
}

/** Converts a decision or a message in `recordings/`. Version 1 had no number. */
export function convertRecording(recording: unknown): unknown {
  if (!isRecord(recording) || recording.version !== undefined) return recording
  return { ...(upgradeDecision(recording) as object), version: 2 }
}

function upgradeDecision(decision: unknown): unknown {
  if (!isRecord(decision) || decision.state === undefined) return decision
  const { state, input } = decision
  return { ...decision, state: upgradeState(state), ...(input !== undefined && { input: upgradeInput(input) }) }
}

/** Converts a slot of `orders.reserve`. Version 1 had no number. */
export function convertReserveSlot(slot: unknown): unknown {
  if (!isRecord(slot) || slot.version !== undefined || !Array.isArray(slot.rows)) return slot
  const changes = slot.rows.map((row) =>
    isRecord(row) ? { key: row.key, ...convertRow(String(row.collection), row.value) } : row,
  )
  return { version: 2, sequence: slot.sequence, changes }
}

/**
 * Lists the names in `addresses.json` that may be secrets. Version 0.3.0 took the keys and tokens in short URLs for
 * names without a dot.
 */
export function listMistakenNames(names: readonly string[], configuredNames: readonly string[]): string[] {
  return names.filter((name) => !name.includes('.') && !configuredNames.includes(name))
}

import { capitalize } from '../../core/format.ts'
import type { Backups } from '../backups.ts'

/** Gives each piece of advice once, after the state that it is for. */
export function listBackupAdvice(guests: Backups['guests']): string[] {
  const lines = guests.flatMap(({ state, advice }) =>
    advice === undefined ? [] : `${capitalize(state.replace('-', ' '))}: ${advice}`,
  )
  return [...new Set(lines)]
}

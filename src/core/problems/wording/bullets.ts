import { limitLines } from '../../format.ts'
import { MAX_NAMES } from '../format.ts'
import type { ProblemAlert } from '../types.ts'

// This file lays out the lists in a message.

export const MAX_CONSEQUENCES = 10

/** A line of a list, and the alert that it stands for. */
export type Bullet = { readonly sentence: string; readonly alert?: ProblemAlert }

export const truncateLines = <Line>(lines: readonly Line[]) => limitLines(lines, MAX_CONSEQUENCES)

/** If many guests have the same alert, this keeps the first and counts the others. */
export function formatBullets(bullets: readonly Bullet[]): readonly string[] {
  const groups = Map.groupBy(bullets, ({ sentence, alert }) =>
    alert?.labels.guest === undefined || alert.labels.application !== undefined
      ? sentence
      : `${alert.name}/${alert.guestState === 'intended'}`,
  )
  const sentences = [...groups.values()].flatMap((group) => {
    const distinct = [...new Set(group.map(({ sentence }) => sentence))]
    return distinct.length > MAX_NAMES ? `${distinct[0]} (likewise ${distinct.length - 1} more guests)` : distinct
  })
  return truncateLines(sentences).map((sentence) => `• ${sentence}`)
}

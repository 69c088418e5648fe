import { cachedPerCollection } from './derived.ts'
import type { State } from './types.ts'

// These lists are cached, because most decisions iterate over them several times without changing them.

export const operationsIn = cachedPerCollection((operations: State['operations']) => rowsOf(operations))
export const requestsIn = cachedPerCollection((requests: State['requests']) => rowsOf(requests))
export const alertsIn = cachedPerCollection((alerts: State['alerts']) => rowsOf(alerts))

const rowsOf = <Row>(rows: Readonly<Record<string, Row>>): readonly Row[] => Object.values(rows)

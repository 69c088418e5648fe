import { derived } from './derived.ts'
import type { State } from './types.ts'

// Most decisions go through these several times and change none of them.

export const operationsIn = derived((operations: State['intents']) => rowsOf(operations))
export const requestsIn = derived((requests: State['claims']) => rowsOf(requests))
export const alertsIn = derived((alerts: State['alerts']) => rowsOf(alerts))

const rowsOf = <Row>(rows: Readonly<Record<string, Row>>): readonly Row[] => Object.values(rows)

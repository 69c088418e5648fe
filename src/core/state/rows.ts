import { memoizeByCollection } from './memoize.ts'
import type { State } from './types.ts'

// These lists are cached, because most decisions iterate over them several times without changing them.

export const listOperations = memoizeByCollection((operations: State['operations']) => listRows(operations))
export const listRequests = memoizeByCollection((requests: State['requests']) => listRows(requests))
export const listAlertRecords = memoizeByCollection((alerts: State['alerts']) => listRows(alerts))

const listRows = <Row>(rows: Readonly<Record<string, Row>>): readonly Row[] => Object.values(rows)

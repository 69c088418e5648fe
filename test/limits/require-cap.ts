// Runs before each file that tests a limit, because without the heap cap such a test would pass and prove less.
import { getHeapStatistics } from 'node:v8'
import { TEST_HEAP_MIB, YOUNG_MIB } from './heap-cap.ts'

const heapMib = getHeapStatistics().heap_size_limit / 1024 ** 2
if (heapMib > TEST_HEAP_MIB + YOUNG_MIB) throw new Error(`the heap is not capped: it may grow to ${heapMib} MiB`)

// This program simulates a whole idle day on virtual time, and prints its rows as JSON.
import { countIdleWrites, MAX_IDLE_WRITES_PER_DAY } from '../test/sim/together/idle-cost.ts'
import { rowWithAbsoluteLimit } from './row.ts'

const counts = await countIdleWrites(24)
const measured = [...counts.values()].reduce((sum, count) => sum + count, 0)
const name = 'synced writes in an idle day with 5 nodes'
console.log(JSON.stringify([rowWithAbsoluteLimit(MAX_IDLE_WRITES_PER_DAY, { name, measured, unit: 'writes' })]))
process.exit(0)

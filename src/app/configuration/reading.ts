import { writeFileSync } from 'node:fs'
import { loadConfiguration } from './load.ts'
import { answerOf } from './read-apart.ts'

// The process that `readApart` starts: it reads one configuration, hands it over, and is gone with all that it took.

/** If memory runs short it is this process that goes, and not the watchdog. */
function goFirst(): void {
  try {
    writeFileSync('/proc/self/oom_score_adj', '900')
  } catch {
    // Not everywhere there, and only a courtesy.
  }
}

goFirst()
// A terminal that is closed signals every process; only the watchdog has a use for it.
process.on('SIGHUP', () => undefined)
process.on('disconnect', () => process.exit())

const file = process.argv[2]
const before = new Set(Object.keys(process.env))
const loaded = loadConfiguration({ file, env: process.env })
process.send?.(answerOf(loaded, before, process.env), () => process.disconnect())

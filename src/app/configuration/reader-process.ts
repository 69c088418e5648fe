import { writeFileSync } from 'node:fs'
import { loadConfiguration } from './load.ts'
import { encodeReply } from './read-in-child.ts'

// This child process reads the configuration once, sends it to the daemon and exits.

/** Makes the OOM killer choose this process rather than the watchdog. */
function raiseOomScore(): void {
  try {
    writeFileSync('/proc/self/oom_score_adj', '900')
  } catch {
    // Errors are ignored, because oom_score_adj does not exist on every system.
  }
}

raiseOomScore()
// Ignore SIGHUP. Closing a terminal sends it to the whole process group, but only the daemon should handle it.
process.on('SIGHUP', () => undefined)
process.on('disconnect', () => process.exit())

const file = process.argv[2]
const initialEnvNames = new Set(Object.keys(process.env))
const loadResult = loadConfiguration({ file, env: process.env })
process.send?.(encodeReply(loadResult, initialEnvNames, process.env), () => process.disconnect?.())

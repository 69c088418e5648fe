import type { Clock } from '../../ports/clock.ts'
import { PacedClock } from '../system-clock.ts'
import type { ContainerBoot, ContainerMessage } from './lab-container.ts'
import { preloadDaemon, startLabDaemon } from './lab-daemon.ts'

// This child process is the watchdog in the container of the lab's single node.

process.on('disconnect', () => process.exit())
const send = (message: ContainerMessage) => process.send?.(message)
const fail = (sentence: string) => send({ kind: 'failed', sentence })

const { file, endpoints, pace, wallOffsetMs, bootId, bootedAtMonoMs }: ContainerBoot = JSON.parse(process.argv[2] ?? '')
const labClock = new PacedClock(pace)
// A container has the boot ID and the monotonic clock of its node.
const clock: Clock = {
  pace,
  sleep: (ms, signal) => labClock.sleep(ms, signal),
  now() {
    const { monoMs } = labClock.now()
    return { wallMs: monoMs + wallOffsetMs, bootId, monoMs: monoMs - bootedAtMonoMs }
  },
}

await preloadDaemon()
const started = await startLabDaemon(file, endpoints, { clock, onFatal: fail })
if (started.ok) {
  send({ kind: 'started', tcp: started.http.tcp() })
  started.daemon.subscribe((event) => send({ kind: 'event', event }))
  process.once('SIGTERM', () => started.stop(new AbortController().signal).then(() => process.exit()))
} else fail(started.sentence)

import type { Clock } from '../../ports/clock.ts'
import type { Notifier } from '../../ports/notifier.ts'
import type { Recorder } from './recorder.ts'

const MAX_RECORDED_LINES = 40

/**
 * Returns a notifier that also records what it sends. Drills and the repeated pushes to Alertmanager are routine, and
 * are not recorded.
 */
export function withRecording(notifier: Notifier, recorder: Recorder, clock: Clock): Notifier {
  return {
    name: notifier.name,
    type: notifier.type,
    get edits() {
      return notifier.edits
    },
    get servers() {
      return notifier.servers
    },
    presses: notifier.presses,
    readBack: notifier.readBack?.bind(notifier),
    close: () => notifier.close(),
    async send(request, signal) {
      const outcome = await notifier.send(request, signal)
      const { kind, title, alerts } = request.message
      if (kind === 'drill' || notifier.servers !== undefined) return outcome
      const lines = alerts.flatMap(({ problem, summary, description }) => problem?.lines ?? [summary, description])
      recorder.recordMessage({
        atMs: clock.now().wallMs,
        channel: notifier.name,
        title,
        lines: lines.slice(0, MAX_RECORDED_LINES),
        isEdit: request.edit !== undefined,
        result: outcome.ok ? 'sent' : outcome.code,
      })
      return outcome
    },
  }
}

import { listTroubledGuests } from '../../assessment/assess.ts'
import { CLEAN_SHUTDOWN_GRACE_MS } from '../../cluster/clean-stops.ts'
import { isFailedDaemon } from '../../cluster/daemons.ts'
import type { NodeModel } from '../../cluster/model-types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../time.ts'
import type { ClusterContext } from './check.ts'
import type { SourceCheckResults } from './evaluate.ts'

// A check can change its mind without new data only while it waits for a trouble to end, as for a guest to boot.

/** No check waits longer for a trouble to end than for a node that was shut down. */
const LONGEST_WAIT_MS = CLEAN_SHUTDOWN_GRACE_MS + 5 * MINUTE_MS

/** When each trouble of a cluster was first seen. A trouble that changes gets a new key. */
export type Troubles = ReadonlyMap<string, Instant>

export function followTroubles(before: Troubles, context: ClusterContext, { alerts }: SourceCheckResults): Troubles {
  const { model, now } = context
  const keys = [
    model.trusted ? [] : 'untrusted',
    model.nodes.flatMap((node) => listNodeTroubles(node, context).map((trouble) => `${node.name}: ${trouble}`)),
    listTroubledGuests(context).map(({ guest, condition, applications, excuses }) =>
      [guest.id, condition, applications.length, ...excuses.map(({ code }) => code)].join(' '),
    ),
    alerts.flatMap(({ name, findings }) =>
      findings.flatMap(({ subject, suppressedBy }) => (suppressedBy === undefined ? [] : `${name}/${subject}`)),
    ),
  ].flat()
  return new Map(keys.map((key) => [key, before.get(key) ?? now]))
}

function listNodeTroubles(node: NodeModel, context: ClusterContext): readonly string[] {
  const { stop, reason } = context.presence(node.name)
  return [
    node.isPresent === true ? [] : 'absent',
    stop ?? [],
    reason === undefined ? [] : 'excused',
    Object.entries(node.errors).flatMap(([section, { code }]) =>
      code === 'not-supported' ? [] : `${section} ${code}`,
    ),
    node.services?.value.filter(isFailedDaemon).map(({ name }) => name) ?? [],
  ].flat()
}

/** Reports whether a check may still be waiting for one of the troubles to end. */
export function isAwaited(troubles: Troubles, now: Instant): boolean {
  return troubles.values().some((since) => elapsedMs(since, now) < LONGEST_WAIT_MS)
}

import { type Finding, unknownName } from './finding.ts'
import type { Sketch, SketchName } from './sketch.ts'

/** Names in the alert path that stand for nothing. */
export function unknownAlertingNames({ channels, receivers, chains, routed }: Sketch): Finding[] {
  const channelNames = channels.flatMap(({ name }) => name ?? [])
  const receiverNames = receivers.flatMap(({ name }) => name ?? [])
  return [
    ...unknown(chains, channelNames, 'channel', 'channels'),
    ...unknown(routed, receiverNames, 'receiver', 'alerts.receivers'),
  ]
}

function unknown(used: readonly SketchName[], known: readonly string[], what: string, section: string): Finding[] {
  return used
    .filter(({ name }) => !known.includes(name))
    .map(({ name, path }) => ({ path, ...unknownName(what, name, known, section) }))
}

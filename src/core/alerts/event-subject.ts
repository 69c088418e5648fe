import type { Labels } from '../alert-catalog/types.ts'
import { findEventHost } from '../state/node-hosts.ts'
import type { Event, State } from '../state/types.ts'

export type EventSubject = Pick<Event, 'host' | 'facts'>

/** Returns the host and the guest that an alert names, so that the alert's events are part of their history. */
export function toEventSubject(state: State, { host, cluster, node, guest }: Labels): EventSubject {
  const name = host ?? (node && findEventHost(state, cluster, node))
  return { ...(name && { host: name }), ...(cluster && guest && { facts: { guest: `${cluster}/${guest}` } }) }
}

import { Entry, type Source } from './entry.ts'
import type { Finding } from './finding.ts'
import type { Need, Notes } from './grammar/notes.ts'
import { needsNewer, readGrammar } from './grammar/refusals.ts'
import type { Labels, Matcher } from './matcher-types.ts'
import { matchersOf, pairs } from './read-matchers.ts'
import { type Receiver, receiversOf, type Webhook, webhooksOf } from './receivers.ts'
import { type Route, resolve, routesOf } from './routes.ts'

export type CheckOptions = {
  /** Name of the alert that always fires, so that its silence is noticed. */
  readonly deadMan: string
  /** Addresses of the relays, where they are known. */
  readonly relays: readonly string[]
}

/** An alertmanager.yml as the checks see it. */
export type Model = {
  readonly options: CheckOptions
  readonly root: Entry
  readonly route: Route
  readonly receivers: readonly Receiver[]
  readonly webhooks: readonly Webhook[]
  readonly inhibitions: readonly Inhibition[]
  /** What only a newer Alertmanager takes. */
  readonly needs: readonly Need[]
}

export type Check = (model: Model) => readonly Finding[]

/** What could not be read is reported in `findings`, and left out of the model. */
export function modelOf(source: Source, options: CheckOptions, findings: Finding[]): Model {
  const root = new Entry(source.data)
  const receivers = receiversOf(root)
  const notes = readGrammar(root)
  const route = routesOf(root.get('route'), notes)
  const inhibitions = inhibitionsOf(root, notes)
  findings.push(...notes.findings, ...needsNewer(notes.needs))
  return { options, root, route, receivers, webhooks: webhooksOf(receivers, root), inhibitions, needs: notes.needs }
}

/** The alert that always fires, as the usual rule files make it. */
export function deadManLabels({ deadMan }: CheckOptions): Labels {
  return { alertname: deadMan, severity: 'none' }
}

/** Any critical alert: of no name that a route could know. */
export const CRITICAL: Labels = { alertname: 'AnyCriticalAlert', severity: 'critical' }
/** Any other one. */
export const WARNING: Labels = { alertname: 'AnyOtherAlert', severity: 'warning' }

export function integrationsOf({ receivers }: Model, { receiver }: Route): Receiver['integrations'] {
  return receivers.find(({ name }) => name === receiver)?.integrations ?? []
}

/** The routes of an alert, apart by whether anybody is notified there. */
export function waysOf(
  model: Model,
  labels: Labels,
): { readonly all: readonly Route[]; readonly notifying: readonly Route[] } {
  const all = resolve(model.route, labels)
  return { all, notifying: all.filter((route) => integrationsOf(model, route).some(({ isDeaf }) => !isDeaf)) }
}

/** Where the receiver of a route is written: with the route, or with the nearest one above it that names it. */
export function receiverEntry(route: Route, root: Entry): Entry {
  const keys = route.entry.path
  for (let length = keys.length; length >= 1; length -= 1) {
    const above = keys.slice(0, length).reduce<Entry>((entry, key) => step(entry, key), root)
    const receiver = above.get('receiver')
    if (receiver.text() !== undefined) return receiver
  }
  return route.entry
}

function step(entry: Entry, key: string | number): Entry {
  return typeof key === 'string' ? entry.get(key) : (entry.items()[key] ?? new Entry(undefined, [...entry.path, key]))
}

type Inhibition = {
  readonly entry: Entry
  readonly source: readonly Matcher[]
  readonly target: readonly Matcher[]
  readonly equal: readonly string[]
}

function inhibitionsOf(root: Entry, notes: Notes): readonly Inhibition[] {
  return root
    .get('inhibit_rules')
    .items()
    .filter(({ isMap }) => isMap)
    .map((entry) => ({
      entry,
      source: side(entry, 'source', notes),
      target: side(entry, 'target', notes),
      equal: entry.get('equal').texts(),
    }))
}

function side(entry: Entry, which: 'source' | 'target', notes: Notes): readonly Matcher[] {
  return [
    ...pairs(entry.get(`${which}_match`), '=', notes),
    ...pairs(entry.get(`${which}_match_re`), '=~', notes),
    ...matchersOf(entry.get(`${which}_matchers`), notes),
  ]
}

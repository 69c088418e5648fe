import { YamlEntry, type YamlSource } from './entry.ts'
import type { AlertmanagerFinding } from './finding.ts'
import type { FindingCollector, VersionRequirement } from './grammar/notes.ts'
import { validateGrammar, versionFindings } from './grammar/refusals.ts'
import type { Labels, Matcher } from './matcher-types.ts'
import { matchersOf, parseLegacyMatchers } from './read-matchers.ts'
import { type Receiver, receiversOf, type Webhook, webhooksOf } from './receivers.ts'
import { buildRouteTree, matchRoutes, type Route } from './routes.ts'

export type CheckOptions = {
  /** The name of the always-firing alert that feeds the dead man's switch. */
  readonly deadMan: string
  /** The URLs of the relays, if they are known. */
  readonly relays: readonly string[]
}

/** The parsed form of an alertmanager.yml that the checks work on. */
export type AlertmanagerModel = {
  readonly options: CheckOptions
  readonly root: YamlEntry
  readonly route: Route
  readonly receivers: readonly Receiver[]
  readonly webhooks: readonly Webhook[]
  readonly inhibitions: readonly Inhibition[]
  /** The settings that require a newer Alertmanager. */
  readonly needs: readonly VersionRequirement[]
}

export type Check = (model: AlertmanagerModel) => readonly AlertmanagerFinding[]

/** Builds the model. Invalid parts of the file are added to `findings` and left out of the model. */
export function buildModel(
  source: YamlSource,
  options: CheckOptions,
  findings: AlertmanagerFinding[],
): AlertmanagerModel {
  const root = new YamlEntry(source.data)
  const receivers = receiversOf(root)
  const notes = validateGrammar(root)
  const route = buildRouteTree(root.get('route'), notes)
  const inhibitions = inhibitionsOf(root, notes)
  findings.push(...notes.findings, ...versionFindings(notes.needs))
  return { options, root, route, receivers, webhooks: webhooksOf(receivers, root), inhibitions, needs: notes.needs }
}

/** Returns the labels that common rule files give the always-firing alert. */
export function deadManLabels({ deadMan }: CheckOptions): Labels {
  return { alertname: deadMan, severity: 'none' }
}

/** A sample critical alert with a name that no route matches specifically. */
export const SAMPLE_CRITICAL_LABELS: Labels = { alertname: 'AnyCriticalAlert', severity: 'critical' }
/** A sample non-critical alert. */
export const SAMPLE_WARNING_LABELS: Labels = { alertname: 'AnyOtherAlert', severity: 'warning' }

export function integrationsOf({ receivers }: AlertmanagerModel, { receiver }: Route): Receiver['integrations'] {
  return receivers.find(({ name }) => name === receiver)?.integrations ?? []
}

/** Returns all routes that an alert takes, and the subset of them that actually send a notification. */
export function matchingRoutes(
  model: AlertmanagerModel,
  labels: Labels,
): { readonly all: readonly Route[]; readonly notifying: readonly Route[] } {
  const all = matchRoutes(model.route, labels)
  return { all, notifying: all.filter((route) => integrationsOf(model, route).some(({ isDeaf }) => !isDeaf)) }
}

/** Returns the entry that sets a route's receiver, either in the route itself or in its nearest ancestor. */
export function receiverEntry(route: Route, root: YamlEntry): YamlEntry {
  const keys = route.entry.path
  for (let length = keys.length; length >= 1; length -= 1) {
    const above = keys.slice(0, length).reduce<YamlEntry>((entry, key) => childEntry(entry, key), root)
    const receiver = above.get('receiver')
    if (receiver.text() !== undefined) return receiver
  }
  return route.entry
}

function childEntry(entry: YamlEntry, key: string | number): YamlEntry {
  return typeof key === 'string'
    ? entry.get(key)
    : (entry.items()[key] ?? new YamlEntry(undefined, [...entry.path, key]))
}

type Inhibition = {
  readonly entry: YamlEntry
  readonly source: readonly Matcher[]
  readonly target: readonly Matcher[]
  readonly equal: readonly string[]
}

function inhibitionsOf(root: YamlEntry, notes: FindingCollector): readonly Inhibition[] {
  return root
    .get('inhibit_rules')
    .items()
    .filter(({ isMap }) => isMap)
    .map((entry) => ({
      entry,
      source: inhibitMatchers(entry, 'source', notes),
      target: inhibitMatchers(entry, 'target', notes),
      equal: entry.get('equal').stringItems(),
    }))
}

function inhibitMatchers(entry: YamlEntry, which: 'source' | 'target', notes: FindingCollector): readonly Matcher[] {
  return [
    ...parseLegacyMatchers(entry.get(`${which}_match`), '=', notes),
    ...parseLegacyMatchers(entry.get(`${which}_match_re`), '=~', notes),
    ...matchersOf(entry.get(`${which}_matchers`), notes),
  ]
}

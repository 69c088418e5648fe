import { YamlEntry, type YamlSource } from './entry.ts'
import type { AlertmanagerFinding } from './finding.ts'
import type { FindingCollector, VersionRequirement } from './grammar/finding-collector.ts'
import { buildVersionFindings, validateGrammar } from './grammar/validate.ts'
import type { Labels, Matcher } from './matcher-types.ts'
import { parseLegacyMatchers, parseMatcherEntries } from './read-matchers.ts'
import { collectWebhooks, parseReceivers, type Receiver, type Webhook } from './receivers.ts'
import { type AlertmanagerRoute, buildRouteTree, matchRoutes } from './routes.ts'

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
  readonly route: AlertmanagerRoute
  readonly receivers: readonly Receiver[]
  readonly webhooks: readonly Webhook[]
  readonly inhibitions: readonly InhibitRule[]
  /** The settings that require a minimum Alertmanager version. */
  readonly versionRequirements: readonly VersionRequirement[]
}

export type AlertmanagerCheck = (model: AlertmanagerModel) => readonly AlertmanagerFinding[]

/** Builds the model. Invalid parts of the file are added to `findings` and left out of the model. */
export function buildModel(
  source: YamlSource,
  options: CheckOptions,
  findings: AlertmanagerFinding[],
): AlertmanagerModel {
  const root = new YamlEntry(source.data)
  const receivers = parseReceivers(root)
  const collector = validateGrammar(root)
  const route = buildRouteTree(root.get('route'), collector)
  const inhibitions = parseInhibitRules(root, collector)
  findings.push(...collector.findings, ...buildVersionFindings(collector.versionRequirements))
  return {
    options,
    root,
    route,
    receivers,
    webhooks: collectWebhooks(receivers, root),
    inhibitions,
    versionRequirements: collector.versionRequirements,
  }
}

/** Returns the labels of the always-firing alert. Widely used Prometheus rule files give it `severity: none`. */
export function deadMansSwitchLabels({ deadMan }: CheckOptions): Labels {
  return { alertname: deadMan, severity: 'none' }
}

/**
 * A sample critical alert for testing the routing. Its name is made up, so that routes for specific alerts do not match
 * it.
 */
export const SAMPLE_CRITICAL_LABELS: Labels = { alertname: 'AnyCriticalAlert', severity: 'critical' }
/** A sample non-critical alert. */
export const SAMPLE_WARNING_LABELS: Labels = { alertname: 'AnyOtherAlert', severity: 'warning' }

export function getRouteIntegrations(
  { receivers }: AlertmanagerModel,
  { receiver }: AlertmanagerRoute,
): Receiver['integrations'] {
  return receivers.find(({ name }) => name === receiver)?.integrations ?? []
}

/**
 * Returns the routes that match an alert. `notifyingRoutes` omits routes that have no integration capable of accepting
 * a notification.
 */
export function findMatchingRoutes(
  model: AlertmanagerModel,
  labels: Labels,
): { readonly all: readonly AlertmanagerRoute[]; readonly notifyingRoutes: readonly AlertmanagerRoute[] } {
  const all = matchRoutes(model.route, labels)
  return {
    all,
    notifyingRoutes: all.filter((route) =>
      getRouteIntegrations(model, route).some(({ rejectsNotifications }) => !rejectsNotifications),
    ),
  }
}

/** Returns the entry that sets a route's receiver, either in the route itself or in its nearest ancestor. */
export function findReceiverEntry(route: AlertmanagerRoute, root: YamlEntry): YamlEntry {
  const keys = route.entry.path
  for (let length = keys.length; length >= 1; length -= 1) {
    const ancestor = keys.slice(0, length).reduce<YamlEntry>((entry, key) => childEntry(entry, key), root)
    const receiver = ancestor.get('receiver')
    if (receiver.text() !== undefined) return receiver
  }
  return route.entry
}

function childEntry(entry: YamlEntry, key: string | number): YamlEntry {
  return typeof key === 'string'
    ? entry.get(key)
    : (entry.items()[key] ?? new YamlEntry(undefined, [...entry.path, key]))
}

type InhibitRule = {
  readonly entry: YamlEntry
  readonly source: readonly Matcher[]
  readonly target: readonly Matcher[]
  readonly equal: readonly string[]
}

function parseInhibitRules(root: YamlEntry, collector: FindingCollector): readonly InhibitRule[] {
  return root
    .get('inhibit_rules')
    .items()
    .filter(({ isMap }) => isMap)
    .map((entry) => ({
      entry,
      source: parseInhibitMatchers(entry, 'source', collector),
      target: parseInhibitMatchers(entry, 'target', collector),
      equal: entry.get('equal').asStringList(),
    }))
}

function parseInhibitMatchers(
  entry: YamlEntry,
  side: 'source' | 'target',
  collector: FindingCollector,
): readonly Matcher[] {
  return [
    ...parseLegacyMatchers(entry.get(`${side}_match`), '=', collector),
    ...parseLegacyMatchers(entry.get(`${side}_match_re`), '=~', collector),
    ...parseMatcherEntries(entry.get(`${side}_matchers`), collector),
  ]
}

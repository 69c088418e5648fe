import { type AlertmanagerFinding, buildConfigFinding } from '../finding.ts'
import { FILE_REJECTED_MESSAGE } from '../grammar/finding-collector.ts'
import type { AlertmanagerCheck } from '../model.ts'
import type { Receiver } from '../receivers.ts'
import { flattenRoutes } from '../routes.ts'

/** Checks that every route refers to a receiver that exists. */
export const checkRouteReceivers: AlertmanagerCheck = ({ route, receivers }) => {
  const names = new Set(receivers.map(({ name }) => name))
  return flattenRoutes(route).flatMap(({ entry }) => {
    const receiver = entry.get('receiver')
    const name = receiver.text()
    if (receiver.value === null)
      return [unquotedNullFinding(receiver.path.length > 2 ? 'the parent route' : 'nothing', entry)]
    if (name === undefined || name === '' || names.has(name)) return []
    return [
      buildConfigFinding('error', 'receiver-undefined', receiver, {
        sentence: `Receiver ${name} is not defined.`,
        impact: FILE_REJECTED_MESSAGE,
        remedy: 'Define the receiver in `receivers`, or use an existing receiver.',
      }),
    ]
  })
}

function unquotedNullFinding(
  inheritedFrom: string,
  entry: Parameters<typeof buildConfigFinding>[2],
): AlertmanagerFinding {
  return buildConfigFinding('warning', 'receiver-null', entry.get('receiver'), {
    sentence: 'An unquoted null is not a valid receiver name.',
    impact: `YAML reads an unquoted null as an empty value, so the route inherits its receiver from ${inheritedFrom}.`,
    remedy: 'Write receiver: "null", and quote the name in `receivers` too.',
  })
}

/** Checks that every receiver has a unique name, at least one integration and a route that uses it. */
export const checkReceivers: AlertmanagerCheck = ({ route, receivers }) => {
  const allRoutes = flattenRoutes(route)
  return receivers.flatMap((receiver, index) => {
    // If the receiver is not a YAML map, `validateGrammar` already reports the error.
    if (receiver.name === '') return receiver.entry.isMap ? [unnamedReceiverFinding(receiver)] : []
    if (receivers.findIndex(({ name }) => name === receiver.name) !== index) return [duplicateReceiverFinding(receiver)]
    const routes = allRoutes.filter((candidate) => candidate.receiver === receiver.name)
    if (routes.length === 0) return route.entry.isMap ? [unusedReceiverFinding(receiver)] : []
    return receiver.integrations.length > 0 ? [] : [emptyReceiverFinding(receiver, routes.length)]
  })
}

function unnamedReceiverFinding({ entry }: Receiver): AlertmanagerFinding {
  return buildConfigFinding('error', 'receiver-unnamed', entry, {
    sentence: 'A receiver has no name.',
    impact: FILE_REJECTED_MESSAGE,
    remedy: 'Give the receiver a name. If the name should be null, use quotes: name: "null".',
  })
}

function duplicateReceiverFinding({ entry, name }: Receiver): AlertmanagerFinding {
  return buildConfigFinding('error', 'receiver-twice', entry.get('name'), {
    sentence: `There are two receivers named ${name}.`,
    impact: FILE_REJECTED_MESSAGE,
    remedy: 'Merge the integrations of both receivers into one receiver.',
  })
}

function unusedReceiverFinding({ entry, name }: Receiver): AlertmanagerFinding {
  return buildConfigFinding('warning', 'receiver-unused', entry.get('name'), {
    sentence: `No route uses the receiver ${name}.`,
    impact: 'This receiver never sends a notification.',
    remedy: 'Use the receiver in a route, or remove it.',
  })
}

function emptyReceiverFinding({ entry, name }: Receiver, routeCount: number): AlertmanagerFinding {
  return buildConfigFinding('note', 'receiver-empty', entry.get('name'), {
    sentence: `Receiver ${name} has no integrations, but ${routeCount === 1 ? 'one route uses' : `${routeCount} routes use`} it.`,
    impact: 'Alerts routed to this receiver are silently dropped.',
    remedy: 'If this is unintended, check the routes that use the receiver.',
  })
}

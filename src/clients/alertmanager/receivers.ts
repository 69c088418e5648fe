import { findIncompatibleService } from './address.ts'
import { YamlEntry } from './entry.ts'

export type Integration = {
  /** The type of integration, such as `webhook`, `email` or `slack`. */
  readonly kind: string
  readonly entry: YamlEntry
  /** Whether this is a webhook whose URL is known to reject Alertmanager notifications. */
  readonly rejectsNotifications: boolean
}

export type Receiver = {
  /** The name of the receiver, or an empty string if it has none. */
  readonly name: string
  readonly entry: YamlEntry
  readonly integrations: readonly Integration[]
}

export type Webhook = {
  readonly receiver: Receiver
  readonly entry: YamlEntry
  /** The webhook URL. It is undefined if the URL is kept in a file. */
  readonly url?: string
  /** The webhook's own `http_config`, or the global one if it has none. */
  readonly httpConfig: YamlEntry
}

/** Returns the receivers defined in the file. Every item of a list named `..._configs` is treated as an integration. */
export function parseReceivers(root: YamlEntry): readonly Receiver[] {
  return root
    .get('receivers')
    .items()
    .map((entry) => ({
      name: entry.get('name').text() ?? '',
      entry,
      integrations: entry.fields().flatMap(([key, list]) => {
        const kind = /^(\w+)_configs$/.exec(key)?.[1]
        return kind === undefined
          ? []
          : list.items().map((item) => ({ kind, entry: item, rejectsNotifications: isIncompatibleWebhook(kind, item) }))
      }),
    }))
}

function isIncompatibleWebhook(kind: string, entry: YamlEntry): boolean {
  return kind === 'webhook' && findIncompatibleService(entry.get('url').text() ?? '') !== undefined
}

export function collectWebhooks(receivers: readonly Receiver[], root: YamlEntry): readonly Webhook[] {
  const globalHttpConfig = root.get('global').get('http_config')
  return receivers.flatMap((receiver) =>
    receiver.integrations
      .filter(({ kind }) => kind === 'webhook')
      .map(({ entry }) => {
        const url = entry.get('url').text()
        const webhookHttpConfig = entry.get('http_config')
        return { receiver, entry, httpConfig: webhookHttpConfig.isMap ? webhookHttpConfig : globalHttpConfig, url }
      }),
  )
}

/** Returns the webhook's `url` entry, or the webhook's own entry if it has no `url`. */
export function webhookUrlEntry({ entry }: Webhook): YamlEntry {
  const url = entry.get('url')
  return url.isPresent ? url : new YamlEntry(entry.value, entry.path)
}

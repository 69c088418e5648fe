import { isDeepStrictEqual } from 'node:util'
import { findUrlDriver, validateChannelUrl } from '../../../app/alerting/url-notifier.ts'
import { findUnusedName } from '../../../app/setup/draft.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import { type SetupResult, type SetupSession, setupFailure } from '../session.ts'
import type { ChannelAnswer } from './form.ts'
import { splitTopicUrl } from './ntfy-address.ts'

type ConfigEntry = Readonly<Record<string, unknown>>

/**
 * Converts a URL into the configuration entry of a notification channel. The URL is a secret, so it is never included
 * in error messages.
 */
export function buildChannelEntry(
  session: SetupSession,
  { address, type }: ChannelAnswer,
): SetupResult<{ name: string; entry: ConfigEntry }> {
  const url = URL.parse(address)
  if (url === null) return setupFailure('That is not a valid URL. It should begin with https://.')
  if (type === undefined) {
    const [found, problem] = [
      findUrlDriver(new InMemorySecret(address)),
      validateChannelUrl(new InMemorySecret(address)),
    ]
    if (!found.ok || problem !== undefined) return setupFailure(`That URL cannot be used: ${problem}.`)
    const name = found.driver.type
    return { ok: true, name, entry: { type: 'url', url: session.storeSecret(`${name}-url`, address) } }
  }
  if (type !== 'ntfy') {
    const secret = session.storeSecret(`${type}-url`, address)
    return { ok: true, name: type, entry: { type, [type === 'webhook' ? 'url' : 'webhook']: secret } }
  }
  const { server, topic } = splitTopicUrl(url)
  if (topic === undefined) return setupFailure('The address must end with the topic, as in https://ntfy.sh/TOPIC.')
  const [username, password] = [url.username, url.password].map(
    (part) => new URLSearchParams(`_=${part.replaceAll('+', '%2B')}`).get('_') ?? '',
  )
  // If the URL has a password but no user name, the password is an ntfy access token.
  const secret = password ? session.storeSecret('ntfy-password', password) : undefined
  const login = username ? { username, password: secret } : { token: secret }
  return {
    ok: true,
    name: type,
    entry: { type, server, topic: session.storeSecret('ntfy-topic', topic), ...login },
  }
}

/** Adds a named entry to a list, unless an identical entry exists from an earlier run. Returns the entry's name. */
export function addEntry({ draft }: SetupSession, key: string, preferredName: string, entry: ConfigEntry): string {
  const entries = draft.entries([key])
  const existing = entries.find((candidate) =>
    Object.entries(entry).every(([name, value]) => isDeepStrictEqual(candidate[name], value)),
  )
  if (existing !== undefined) return String(existing.name)
  const name = findUnusedName(preferredName, (candidate) => entries.some((other) => other.name === candidate))
  draft.append([key], { name, ...entry })
  return name
}

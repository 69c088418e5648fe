import { parseChannelUrl } from '../../../app/alerting/url-notifier.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import { hasLogin, type NtfySettings, ntfyDriver } from '../../../drivers/channels/ntfy/driver.ts'
import { isGeneratedTopic, tryRevealTopic } from '../../../drivers/channels/ntfy/topics.ts'

/** A channel's URL, and the service behind it if it is an HTTP address. */
type Answer = { readonly address: string; readonly type?: string }

/** `topic` is undefined if an address names only the server. */
export type NtfyAddress = { readonly server: string; readonly topic?: string | undefined }

/** Splits an address such as https://ntfy.sh/TOPIC. The server may be under a path. */
export function splitTopicUrl({ origin, pathname }: URL): NtfyAddress {
  const [, base, topic] = /^(.*)\/([\w-]+)\/?$/.exec(pathname) ?? []
  return { server: origin + (base ?? pathname.replace(/\/$/, '')), topic }
}

export function toNtfyAddress({ server, topic }: NtfySettings): NtfyAddress {
  return { server: server.replace(/\/$/, ''), topic: tryRevealTopic(topic) }
}

/** Returns the server and topic of an ntfy address that has neither a login nor a random topic. */
export function findGuessableAddress(answer: Answer): NtfyAddress | undefined {
  const found = findAddressWithoutLogin(answer)
  return isGeneratedTopic(found?.topic ?? '') ? undefined : found
}

function findAddressWithoutLogin({ address, type }: Answer): NtfyAddress | undefined {
  if (type === 'ntfy') {
    const url = new URL(address)
    return url.password === '' ? splitTopicUrl(url) : undefined
  }
  const parsed = type === undefined ? parseChannelUrl(new InMemorySecret(address)) : undefined
  if (!parsed?.ok || parsed.driver !== ntfyDriver) return undefined
  const settings = parsed.settings as NtfySettings
  return hasLogin(settings) ? undefined : toNtfyAddress(settings)
}

/** Returns the address with `topic` in place of its own. Its other settings stay. */
export function replaceTopic(address: string, server: string, topic: string): string {
  const url = new URL(address)
  url.pathname = `${new URL(server).pathname.replace(/\/$/, '')}/${topic}`
  return url.href
}

import { parseChannelUrl } from '../../../app/alerting/url-notifier.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import { hasLogin, type NtfySettings, ntfyDriver } from '../../../drivers/channels/ntfy/driver.ts'
import { isGeneratedTopic, tryRevealTopic } from '../../../drivers/channels/ntfy/topics.ts'
import type { ChannelAnswer } from './form.ts'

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
export function findGuessableAddress(answer: ChannelAnswer): NtfyAddress | undefined {
  const found = findAddressWithoutLogin(answer)
  return isGeneratedTopic(found?.topic ?? '') ? undefined : found
}

function findAddressWithoutLogin({ address, type }: ChannelAnswer): NtfyAddress | undefined {
  if (type === 'ntfy') {
    const url = new URL(address)
    return url.password === '' ? splitTopicUrl(url) : undefined
  }
  const parsed = type === undefined ? parseChannelUrl(new InMemorySecret(address)) : undefined
  if (!parsed?.ok || parsed.driver !== ntfyDriver) return undefined
  const settings = parsed.settings as NtfySettings
  return hasLogin(settings) ? undefined : toNtfyAddress(settings)
}

/** Returns the answer with `topic` in place of its own. The other settings of its URL stay. */
export function replaceTopic(answer: ChannelAnswer, { server }: NtfyAddress, topic: string): ChannelAnswer {
  const url = new URL(answer.address)
  url.pathname = `${new URL(server).pathname.replace(/\/$/, '')}/${topic}`
  return { ...answer, address: url.href }
}

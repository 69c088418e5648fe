import { Disclosed } from '../../config/secret.ts'
import type { FromUrl } from '../driver.ts'
import { yesOrNo } from '../short-url.ts'
import { type BodyForm, HEADER_NAME, HEADER_VALUE, METHODS, type WebhookSettings } from './settings.ts'

/** Options of the service itself; `__title` is a `title` of the address. */
const OPTIONS = ['contenttype', 'disabletls', 'template', 'title', 'titlekey', 'messagekey', 'method']
/** HTTP's own, and ours. */
const NOT_GIVEN = /^(?:content-length|host|connection|transfer-encoding|expect|upgrade|te|trailer|x-watchdog-.*)$/i

/** What stands behind the `?`, sorted. `kept` is the query of the address, spelled as it was. */
type Query = {
  readonly kept: readonly string[]
  readonly headers: ReadonlyMap<string, string>
  readonly extra: ReadonlyMap<string, string>
  readonly options: ReadonlyMap<string, string>
}

/**
 * `generic://HOST/PATH?QUERY` is https, `generic+http://` or `?disabletls=yes` http. As in shoutrrr `@NAME=VALUE` is a
 * header and `$NAME=VALUE` a field of the body, neither of them a part of the address, which ends in the logs of others;
 * all else stays as it is. Source: pkg/services/specialized/generic of nicholas-fedor/shoutrrr 0.9.1.
 */
export function fromUrl(url: URL): FromUrl<WebhookSettings> {
  const { protocol, host } = url
  if (host === '') return wrong('the host is missing; expected is generic://HOST/PATH')
  const { kept, headers, extra, options } = sorted(url.search)
  const disableTls = yesOrNo(options.get('disabletls') ?? 'no') === true
  const scheme = protocol === 'generic+http:' || (protocol === 'generic:' && disableTls) ? 'http' : 'https'
  const user = url.username === '' && url.password === '' ? '' : `${url.username}:${url.password}@`
  const address = `${scheme}://${user}${host}${url.pathname}${kept.length === 0 ? '' : `?${kept.join('&')}`}`
  if (!URL.canParse(address)) return wrong('it is no address; expected is generic://HOST/PATH')
  const method = METHODS.find((one) => one === (options.get('method') || 'POST').toUpperCase())
  if (method === undefined) return wrong(`method is one of ${METHODS.join(', ')}`)
  if (!/^(?:json)?$/i.test(options.get('template') ?? '')) return wrong('the only template is json')
  const type = options.get('contenttype') || undefined
  const all = [...(type === undefined ? [] : [['content-type', type] as const]), ...headers]
  // Neither name nor value is repeated: a forgotten `&` makes one a part of the other.
  if (all.some(([name, value]) => !HEADER_NAME.test(name) || NOT_GIVEN.test(name) || !HEADER_VALUE.test(value))) {
    return wrong(
      'a header (@NAME=VALUE) cannot be sent: it is one that HTTP or this program sets, or is not plain text',
    )
  }
  const form = formOf(options, extra)
  return {
    ok: true,
    settings: {
      url: new Disclosed(address),
      headers: Object.fromEntries(all.map(([name, value]) => [name, new Disclosed(value)])),
      ...(method === 'POST' ? {} : { method }),
      form,
      timeout: 10_000,
    },
  }
}

function sorted(search: string): Query {
  const kept: string[] = []
  const headers = new Map<string, string>()
  const extra = new Map<string, string>()
  const options = new Map<string, string>()
  /** The first of a name counts. */
  const put = (where: Map<string, string>, name: string, value: string) => {
    if (!where.has(name)) where.set(name, value)
  }
  for (const part of search.slice(1).split('&')) {
    const [name = '', value = ''] = [...new URLSearchParams(part)][0] ?? []
    if (/^@./.test(name)) put(headers, headerName(name.slice(1)), value)
    else if (/^\$./.test(name)) put(extra, name.slice(1), value)
    else if (OPTIONS.includes(name.toLowerCase())) put(options, name.toLowerCase(), value)
    else if (name.startsWith('__') && OPTIONS.includes(name.slice(2).toLowerCase())) kept.push(part.replace('__', ''))
    else if (part !== '') kept.push(part)
  }
  return { kept, headers, extra, options }
}

/** `acceptLanguage` is Accept-Language. What has a dash is written as a header already. */
function headerName(name: string): string {
  const dashed = name.includes('-') ? name : name.replace(/(?<=[a-z0-9])(?=[A-Z])/g, '-')
  return dashed.toLowerCase()
}

function formOf(options: Query['options'], extra: Query['extra']): BodyForm | undefined {
  const only = (options.get('template') ?? '') !== ''
  const [titleKey, messageKey] = [options.get('titlekey') || undefined, options.get('messagekey') || undefined]
  if (!only && titleKey === undefined && messageKey === undefined && extra.size === 0) return undefined
  return {
    only,
    titleKey: titleKey ?? (only ? 'title' : undefined),
    messageKey: messageKey ?? (only ? 'message' : undefined),
    extra: Object.fromEntries([...extra].map(([name, value]) => [name, new Disclosed(value)])),
  }
}

function wrong(sentence: string): FromUrl<WebhookSettings> {
  return { ok: false, sentence }
}

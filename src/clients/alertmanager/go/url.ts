import type { Result } from '../../../core/result.ts'

/**
 * The result of parsing a URL with the rules of Go's `url.Parse` (net/url/url.go in Go 1.22). Go and JavaScript
 * disagree on which URLs are valid. For example, Go accepts `http://host:99999/` and a space in the path.
 */
export type GoUrl = Result<{ scheme: string; host: string }>

const invalidUrl = (sentence: string): GoUrl => ({ ok: false, sentence })

export function parseGoUrl(text: string): GoUrl {
  if ([...text].some((character) => character < ' ' || character === '\x7f'))
    return invalidUrl('it contains a control character')
  const [beforeFragment = '', ...fragment] = text.split('#')
  if (beforeFragment.startsWith(':')) return invalidUrl('it is missing a scheme, such as http://')
  const scheme = /^([A-Za-z][A-Za-z0-9+.-]*):/.exec(beforeFragment)?.[1] ?? ''
  const rest = (scheme === '' ? beforeFragment : beforeFragment.slice(scheme.length + 1)).replace(/\?.*$/s, '')
  if (!rest.startsWith('/')) {
    if (scheme !== '') return { ok: true, scheme: scheme.toLowerCase(), host: '' }
    if (/^[^/]*:/.test(rest)) return invalidUrl('it is missing a scheme, such as http://')
  }
  const hasHost = rest.startsWith('//') && (scheme !== '' || !rest.startsWith('///'))
  const authority = hasHost ? (/^\/\/([^/]*)/.exec(rest)?.[1] ?? '') : ''
  const path = hasHost ? rest.slice(authority.length + 2) : rest
  const error = authorityError(authority) ?? percentEncodingError(path) ?? percentEncodingError(fragment.join('#'))
  if (error !== undefined) return invalidUrl(error)
  return { ok: true, scheme: scheme.toLowerCase(), host: authority.slice(authority.lastIndexOf('@') + 1) }
}

function authorityError(authority: string): string | undefined {
  const atIndex = authority.lastIndexOf('@')
  const user = atIndex < 0 ? '' : authority.slice(0, atIndex)
  const host = authority.slice(atIndex + 1)
  if (!/^[A-Za-z0-9\-._:~!$&'()*+,;=%@]*$/.test(user))
    return 'its user name or password contains a character that must be percent-encoded'
  const port = host.startsWith('[') ? host.slice(host.lastIndexOf(']') + 1) : (/:[^:]*$/.exec(host)?.[0] ?? '')
  if (host.startsWith('[') && !host.includes(']')) return 'its IPv6 address is missing the closing bracket'
  if (!/^(?::[0-9]*)?$/.test(port)) return 'its port is not a number'
  // In a host, a percent sign may only encode a non-ASCII byte or start the zone of an IPv6 address.
  const unescapedHost = host.replace(/%(?:25|[89A-Fa-f][0-9A-Fa-f])/g, '')
  if (/[^A-Za-z0-9\-_.~!$&'()*+,;=:[\]<>"\u0080-\u{10ffff}]/u.test(unescapedHost)) {
    return 'its host name contains an invalid character'
  }
  return percentEncodingError(user)
}

function percentEncodingError(text: string): string | undefined {
  return /%(?![0-9A-Fa-f]{2})/.test(text) ? 'it contains an invalid percent-encoding' : undefined
}

/** Returns why Alertmanager (`config.parseURL`) would reject the URL, or undefined if it is valid. */
export function httpUrlError(text: string): string | undefined {
  const url = parseGoUrl(text)
  if (!url.ok) return url.sentence
  if (url.scheme !== 'http' && url.scheme !== 'https') return 'it does not begin with http:// or https://'
  return url.host === '' ? 'it has no host' : undefined
}

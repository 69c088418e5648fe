import type { StartPageTitle } from '../../core/state/features/applications.ts'
import { type HttpResponse, httpCall } from './call.ts'

/** Titles lie in the first few kilobytes of a page. */
const MAX_PAGE_BYTES = 64 * 1024
/** The time for a page and its redirects together. */
const TIMEOUT_MS = 5_000
const MAX_REDIRECTS = 2
const TITLE = /<title(?:\s[^<>]{0,200})?>([^<]{0,500})<\/title/i
/** A picture in the page may have a title too. */
const END_OF_HEAD = /<(?:body|svg)[\s>]/i
const ENTITIES: ReadonlyMap<string, string> = new Map(
  Object.entries({ amp: '&', apos: "'", nbsp: ' ', ndash: '–', middot: '·' }),
)

/** Start pages are read through this object, so that a simulation can replace its method. */
export const startPages = {
  /** Returns the title of the page at `url`, after the redirects that stay at its address and port. */
  async readTitle(url: string, signal: AbortSignal): Promise<StartPageTitle> {
    const endMs = performance.now() + TIMEOUT_MS
    let next: string | undefined = url
    for (let redirects = 0; next !== undefined && redirects <= MAX_REDIRECTS; redirects += 1) {
      const response = await httpCall({
        url: next,
        headers: { 'user-agent': 'proxmox-watchdog', accept: 'text/html', 'accept-language': 'en' },
        tls: { verify: false },
        timeoutMs: Math.max(1, endMs - performance.now()),
        maxResponseBytes: MAX_PAGE_BYTES,
        truncates: true,
        signal,
      })
      if (!response.ok || response.status >= 500) return undefined
      if (response.status === 401) return { asksForPassword: true }
      // Pi-hole names itself in a 403. The title of any other error is about that error.
      if (response.status < 300 || response.status === 403) return findTitle(response.text)
      next = findRedirect(next, response)
    }
    return ''
  },
}

function findRedirect(from: string, { status, headers: { location } }: HttpResponse): string | undefined {
  const to = status < 400 && typeof location === 'string' ? URL.parse(location, from) : null
  const staysThere = to?.origin === new URL(from).origin && to.username === '' && to.password === ''
  return staysThere ? to.href : undefined
}

function findTitle(page: string): string {
  const [head = ''] = page.split(END_OF_HEAD, 1)
  const [, title = ''] = TITLE.exec(head) ?? []
  return title.replace(/&(#\d{1,5}|#x[\da-f]{1,5}|\w+);/gi, (entity, name: string) =>
    name.startsWith('#') ? String.fromCodePoint(Number(`0${name.slice(1)}`)) : (ENTITIES.get(name) ?? entity),
  )
}

import type { StartPageTitle } from '../../core/state/features/applications.ts'
import { type HttpResponse, httpCall } from './call.ts'

/** Titles lie in the first few kilobytes of a page. */
const MAX_PAGE_BYTES = 64 * 1024
/** The time for a page and its redirects together. */
const TIMEOUT_MS = 5_000
const MAX_REDIRECTS = 2

/** Start pages are read through this object, so that a simulation can replace its method. */
export const startPages = {
  /** Returns the title of the page at `url`, after the redirects that stay at its address and port. */
  async readTitle(url: string, signal: AbortSignal): Promise<StartPageTitle> {
    const endMs = performance.now() + TIMEOUT_MS
    let next: string | undefined = url
    for (let redirects = 0; next !== undefined && redirects <= MAX_REDIRECTS; redirects += 1) {
      // The response's own text is always decoded as UTF-8.
      const chunks: Buffer[] = []
      const response = await httpCall({
        url: next,
        headers: { 'user-agent': 'proxmox-watchdog', accept: 'text/html', 'accept-language': 'en' },
        tls: { verify: false },
        timeoutMs: Math.max(1, endMs - performance.now()),
        maxResponseBytes: MAX_PAGE_BYTES,
        truncates: true,
        onData: (chunk) => chunks.push(chunk),
        signal,
      })
      if (!response.ok || response.status >= 500) return undefined
      if (response.status === 401) return { asksForPassword: true }
      // Pi-hole names itself in a 403. The title of any other error is about that error.
      if (response.status < 300 || response.status === 403) return parseTitle(chunks, response)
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

/** The parser is loaded only here, so that a daemon without applications does not pay for it. */
async function parseTitle(chunks: readonly Buffer[], { headers }: HttpResponse): Promise<string> {
  const { findTitle } = await import('./page-title.ts')
  return findTitle(Buffer.concat(chunks).subarray(0, MAX_PAGE_BYTES), headers['content-type']?.toString())
}

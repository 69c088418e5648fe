import type { Context, Hono } from 'hono'
import type { PageFiles } from './files.ts'

/**
 * The Content-Security-Policy of the web page. It forbids:
 * - inline code
 * - resources from other origins
 * - assigning plain strings to DOM sinks such as `innerHTML`
 * - embedding the page in a frame
 */
const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "manifest-src 'self'",
  "form-action 'self'",
  "base-uri 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ')

/** Each file under this path has the hash of its content in its name. */
const HASHED_ASSET_PREFIX = '/assets/'
const DOCUMENTS: Readonly<Record<string, string>> = { '/': 'index.html', '/runbook': 'runbook.html' }
const UNHASHED_ASSET_PATHS = [
  ...Object.keys(DOCUMENTS),
  '/manifest.webmanifest',
  '/icon.svg',
  '/icon-192.png',
  '/icon-512.png',
]

/**
 * Serves the page at `/` and the runbook at `/runbook`. The files are loaded at the first request, and a failed load is
 * retried at the next one.
 */
export function addPageAssets(app: Hono, load: () => Promise<PageFiles> = loadFiles): void {
  let files: Promise<PageFiles> | undefined
  app.on('GET', [...UNHASHED_ASSET_PATHS, `${HASHED_ASSET_PREFIX}:name`], async (context) => {
    files ??= load().catch((error: unknown) => {
      files = undefined
      throw error
    })
    return serveFile(context, await files)
  })
}

async function loadFiles(): Promise<PageFiles> {
  return (await import('./files.ts')).loadPageFiles()
}

function serveFile(context: Context, files: PageFiles): Response | Promise<Response> {
  const { path } = context.req
  const file = files.get(DOCUMENTS[path] ?? path.slice(1))
  if (file === undefined) return context.notFound()
  const headers = {
    'content-type': file.type,
    'cache-control': path.startsWith(HASHED_ASSET_PREFIX) ? 'public, max-age=31536000, immutable' : 'no-cache',
    // The ETag is weak (`W/`), because the plain, gzip and Brotli versions of a file share the same tag.
    etag: `W/"${file.hash}"`,
    vary: 'accept-encoding',
    'content-security-policy': CONTENT_SECURITY_POLICY,
    'referrer-policy': 'same-origin',
  }
  if (context.req.header('if-none-match')?.includes(`"${file.hash}"`)) return context.body(null, 304, headers)
  const accepted = acceptedEncodings(context.req.header('accept-encoding'))
  for (const encoding of ['br', 'gzip'] as const) {
    const body = file[encoding]
    if (body !== undefined && accepted.includes(encoding)) {
      return context.body(body, 200, { ...headers, 'content-encoding': encoding })
    }
  }
  return context.body(file.body, 200, headers)
}

function acceptedEncodings(header = ''): string[] {
  return header.split(',').flatMap((entry) => {
    const [name = '', weight = '1'] = entry.toLowerCase().replaceAll(' ', '').split(';q=')
    return Number(weight) > 0 ? [name] : []
  })
}

import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import { PATIENCE_MS } from '../e2e/site/until.ts'
import { peer } from '../peers/find-peer.ts'

export const SCREENS = {
  narrow: { viewport: { width: 320, height: 568 }, isMobile: true, hasTouch: true },
  phone: { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true },
  desktop: { viewport: { width: 1280, height: 800 } },
  wall: { viewport: { width: 1920, height: 1080 } },
} as const satisfies Record<string, BrowserContextOptions>

/** It reaches loopback and nothing else: no other name or address resolves, and it takes no proxy from the environment. */
export function launchBrowser(): Promise<Browser> {
  const found = peer('chromium')
  if ('missing' in found) throw new Error(`There is no browser: ${found.missing}`)
  return chromium.launch({
    executablePath: found.path,
    timeout: PATIENCE_MS,
    args: [
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*',
      '--no-proxy-server',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--disable-quic',
      '--disable-gpu',
    ],
  })
}

export type Tab = {
  readonly page: Page
  /** Uncaught errors, and whatever the content security policy had to block. */
  readonly faults: readonly string[]
  /** Where it has sent requests. */
  readonly origins: ReadonlySet<string>
}

/** One person's browser, with cookies and a cache of its own. */
export async function openTab(browser: Browser, options: BrowserContextOptions = {}): Promise<Tab> {
  const page = await browser.newPage({ ...SCREENS.desktop, locale: 'en-GB', timezoneId: 'UTC', ...options })
  page.setDefaultTimeout(Number(process.env.PAGE_PATIENCE_MS ?? PATIENCE_MS))
  const faults: string[] = []
  const origins = new Set<string>()
  page.on('pageerror', (error) => faults.push(error.stack ?? error.message))
  page.on('console', (message) => {
    if (/Content Security Policy|Trusted(?:HTML|Script)/.test(message.text())) faults.push(message.text())
  })
  page.on('request', (request) => {
    // The browser draws some of its own controls from such addresses.
    if (!request.url().startsWith('data:')) origins.add(new URL(request.url()).origin)
  })
  return { page, faults, origins }
}

import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import { PATIENCE_MS } from '../e2e/site/until.ts'
import { peer } from '../peers/find-peer.ts'

/** The timeout for browser actions. Lower it while writing a test, so that a wrong test fails sooner. */
export const PAGE_PATIENCE_MS = Number(process.env.PAGE_PATIENCE_MS ?? PATIENCE_MS)

export const SCREENS = {
  narrow: { viewport: { width: 320, height: 568 }, isMobile: true, hasTouch: true },
  phone: { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true },
  desktop: { viewport: { width: 1280, height: 800 } },
  wall: { viewport: { width: 1920, height: 1080 } },
} as const satisfies Record<string, BrowserContextOptions>

/** The Chromium features to disable. This list replaces Playwright's own. */
const DISABLED_FEATURES = [
  // These features contact the network.
  ...['MediaRouter', 'NetworkTimeServiceQuerying', 'OptimizationHints', 'PreconnectToSearch', 'AimEnabled'],
  // These features interfere with Playwright.
  ...['AvoidUnnecessaryBeforeUnloadCheckSync', 'DestroyProfileOnBrowserClose', 'HttpsUpgrades', 'PaintHolding'],
  // These features render an invisible address bar, which costs half a second of CPU per tab.
  ...['WebUIOmniboxPopup', 'WebUIOmniboxAimPopup'],
]

/**
 * Launches a browser that can reach only loopback. No other name or address resolves, and proxy settings in the
 * environment are ignored.
 */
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
      `--disable-features=${DISABLED_FEATURES.join(',')}`,
    ],
  })
}

export type Tab = {
  readonly page: Page
  /** The uncaught errors and content security policy violations of the page. */
  readonly faults: readonly string[]
  /** The origins to which the page has sent requests. */
  readonly origins: ReadonlySet<string>
}

/** Opens a tab with its own cookies and cache, as a separate user would have. */
export async function openTab(browser: Browser, options: BrowserContextOptions = {}): Promise<Tab> {
  const page = await browser.newPage({ ...SCREENS.desktop, locale: 'en-GB', timezoneId: 'UTC', ...options })
  page.setDefaultTimeout(PAGE_PATIENCE_MS)
  const faults: string[] = []
  const origins = new Set<string>()
  page.on('pageerror', (error) => faults.push(error.stack ?? error.message))
  page.on('console', (message) => {
    if (/Content Security Policy|Trusted(?:HTML|Script)/.test(message.text())) faults.push(message.text())
  })
  page.on('request', (request) => {
    // The browser loads some of its built-in controls from `data:` URLs.
    if (!request.url().startsWith('data:')) origins.add(new URL(request.url()).origin)
  })
  return { page, faults, origins }
}

import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import { PATIENCE_MS } from '../e2e/site/until.ts'
import { peer } from '../peers/find-peer.ts'

/** Whoever writes a test sets it lower, so that a wrong one fails sooner. */
export const PAGE_PATIENCE_MS = Number(process.env.PAGE_PATIENCE_MS ?? PATIENCE_MS)

export const SCREENS = {
  narrow: { viewport: { width: 320, height: 568 }, isMobile: true, hasTouch: true },
  phone: { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true },
  desktop: { viewport: { width: 1280, height: 800 } },
  wall: { viewport: { width: 1920, height: 1080 } },
} as const satisfies Record<string, BrowserContextOptions>

/** Takes the place of Playwright's own list. */
const DISABLED_FEATURES = [
  // These reach out to the network.
  ...['MediaRouter', 'NetworkTimeServiceQuerying', 'OptimizationHints', 'PreconnectToSearch', 'AimEnabled'],
  // These get in Playwright's way.
  ...['AvoidUnnecessaryBeforeUnloadCheckSync', 'DestroyProfileOnBrowserClose', 'HttpsUpgrades', 'PaintHolding'],
  // These draw an address bar that nobody sees, at half a second of CPU for each tab.
  ...['WebUIOmniboxPopup', 'WebUIOmniboxAimPopup'],
]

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
      `--disable-features=${DISABLED_FEATURES.join(',')}`,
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
  page.setDefaultTimeout(PAGE_PATIENCE_MS)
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

import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest'
import { missingPeers } from '../peers/find-peer.ts'
import { launchBrowser, openTab, PAGE_PATIENCE_MS, type Tab } from './browser.ts'
import { PASSWORD, PageSite, type SiteOptions } from './page-site.ts'

export const HEALTHY = /^5 hosts and \d+ guests are up\./

type Visit = BrowserContextOptions & {
  /** The user to log in as before opening the page. */
  readonly as?: string
  /** Another origin that the test is allowed to send the browser to. */
  readonly leavesFor?: string
}

/**
 * Sets up one site and one browser for a test file, and skips the tests if there is no browser. A test also fails if
 * one of its pages threw, violated the content security policy, or contacted another origin.
 *
 * The site runs in real time. A test lets more time pass with `showsLater`, or with the site's `runUntil` and `reports`.
 */
export function useSite(options?: SiteOptions) {
  const missing = missingPeers('chromium')
  const tabs: (Tab & { allowed: (string | undefined)[] })[] = []
  let browser: Browser
  let site: PageSite

  beforeAll(async () => {
    if (missing !== undefined) return
    browser = await launchBrowser()
    site = await PageSite.open(options)
    site.slowDown()
  })
  beforeEach(({ skip }) => skip(missing !== undefined, missing))
  afterEach(async () => {
    for (const { page, faults, origins, allowed } of tabs.splice(0)) {
      await page.close()
      expect.soft(faults).toEqual([])
      expect.soft([...origins].filter((origin) => !allowed.includes(origin))).toEqual([])
    }
  })
  afterAll(async () => {
    await browser?.close()
    await site?.close()
  })

  async function visit(where = '', { as, leavesFor, ...context }: Visit = {}): Promise<Page> {
    const url = new URL(where, site.url)
    const tab = await openTab(browser, context)
    tabs.push({ ...tab, allowed: [url.origin, leavesFor] })
    if (as !== undefined) {
      const data = { name: as, password: PASSWORD }
      await tab.page.request.post(new URL('api/v1/session/login', url).href, { data, failOnStatusCode: true })
    }
    await tab.page.goto(url.href)
    if (as !== undefined) await button(tab.page, 'Log out').waitFor()
    return tab.page
  }

  /**
   * Fast-forwards the site until the page shows the text. The site is minutes ahead of the page by then, so the state
   * must be one that lasts. For any other, use `runUntil` or `reports`, and then `shows`.
   */
  const showsLater = (part: Locator, text: string | RegExp) => site.fastForward(() => shows(part, text))
  return { site: () => site, visit, showsLater }
}

type Part = Page | Locator

export const headline = (page: Page) => page.getByRole('heading', { level: 1 })
export const topBar = (page: Page) => page.getByRole('banner')
export const dialog = (page: Page) => page.getByRole('dialog')
export const card = (page: Page, name: string) => page.getByRole('region', { name, exact: true })
export const button = (part: Part, name: string | RegExp) => part.getByRole('button', { name, exact: true })
export const link = (part: Part, name: string | RegExp) => part.getByRole('link', { name, exact: true })
export const row = (part: Part, hasText: string | RegExp) => part.getByRole('listitem').filter({ hasText })

/** Returns the visible text of an element on one line, or an empty string if the element does not exist. */
export async function textOf(part: Locator): Promise<string> {
  return (await part.allInnerTexts()).join(' ').replace(/\s+/g, ' ')
}

export const shows = (part: Locator, text: string | RegExp) =>
  expect.poll(() => textOf(part), POLL_OPTIONS).toMatch(text)

/** The interval is long because each poll forces a layout, and the browser shares the machine with the lab. */
const POLL_OPTIONS = { interval: 150, timeout: PAGE_PATIENCE_MS }

export async function logIn(part: Part, name: string, password = PASSWORD): Promise<void> {
  await part.getByLabel('Name', { exact: true }).fill(name)
  await part.getByLabel('Password', { exact: true }).fill(password)
  await button(part, 'Log in').click()
}

/**
 * Dismisses the notice about the last action, and returns a function that waits for the text of the next one. The page
 * itself watches for it, because the notice of a success goes away after five seconds.
 */
export async function watchForNotice(page: Page): Promise<() => Promise<string>> {
  const watch = await page.evaluateHandle(() => {
    document.querySelector<HTMLElement>('[aria-label=Outcome] button')?.click()
    const { promise, resolve } = Promise.withResolvers<string>()
    const observer = new MutationObserver(() => {
      const list = document.querySelector<HTMLElement>('[aria-label=Outcome] ul')
      if (list === null || !list.checkVisibility()) return
      observer.disconnect()
      // biome-ignore lint/performance/useDomNodeTextContent: the test reads what a person sees.
      resolve(list.innerText.replace(/\s+/g, ' '))
    })
    observer.observe(document.body, { childList: true, subtree: true })
    return { promise }
  })
  return () => watch.evaluate(({ promise }) => promise)
}

/** Confirms the open dialog, repeating that if a guard has changed in the meantime. Returns the text of the outcome. */
export async function confirm(page: Page, verb: string, typed?: string): Promise<string> {
  const [agree, close] = [button(dialog(page), verb), button(dialog(page), 'Close')]
  const readNotice = await watchForNotice(page)
  const askedAgain = dialog(page).locator('[aria-busy=false]').getByText('Something changed')
  const withoutDialog = page.locator('body:not(:has(dialog))')
  do {
    if (typed !== undefined) await page.getByLabel(`Type ${typed} to confirm`).fill(typed)
    await agree.click()
    await close.or(askedAgain).or(withoutDialog).waitFor()
  } while (await askedAgain.isVisible())
  if (!(await close.isVisible())) return readNotice()
  const outcome = await textOf(dialog(page).getByRole('status'))
  await close.click()
  return outcome
}

/** Performs an action from start to finish: it clicks the button, waits for the preview and confirms. */
export async function act(part: Locator, verb: string, typed?: string): Promise<string> {
  await button(part, verb).click()
  await shows(dialog(part.page()), /What will happen \S/i)
  return confirm(part.page(), verb, typed)
}

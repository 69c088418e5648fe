import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest'
import { missingPeers } from '../peers/find-peer.ts'
import { launchBrowser, openTab, PAGE_PATIENCE_MS, type Tab } from './browser.ts'
import { PASSWORD, PageSite, type SiteOptions } from './page-site.ts'

export const HEALTHY = 'All 5 hosts are up.'

type Visit = BrowserContextOptions & {
  /** Logged in as this user already. */
  readonly as?: string
  /** An origin that the test sends the browser to. */
  readonly leavesFor?: string
}

/**
 * One site and one browser for the tests of a file, which are skipped where there is no browser. A test fails, too, if
 * one of its pages threw, broke the content security policy, or asked anybody but the server that it came from.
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
    await tab.page.goto(as === undefined ? url.href : new URL('#/login', url).href)
    if (as !== undefined) {
      await logIn(tab.page, as)
      await button(tab.page, 'Log out').waitFor()
      await tab.page.goto(new URL(url.hash || '#/', url).href)
    }
    return tab.page
  }
  return { site: () => site, visit }
}

type Part = Page | Locator

export const headline = (page: Page) => page.getByRole('heading', { level: 1 })
export const topBar = (page: Page) => page.getByRole('banner')
export const dialog = (page: Page) => page.getByRole('dialog')
export const card = (page: Page, name: string) => page.getByRole('region', { name, exact: true })
export const button = (part: Part, name: string | RegExp) => part.getByRole('button', { name, exact: true })
export const link = (part: Part, name: string | RegExp) => part.getByRole('link', { name, exact: true })
export const row = (part: Part, hasText: string | RegExp) => part.getByRole('listitem').filter({ hasText })

/** What a person can read there, on one line; empty where there is no such part. */
export async function textOf(part: Locator): Promise<string> {
  return (await part.allInnerTexts()).join(' ').replace(/\s+/g, ' ')
}

export const shows = (part: Locator, text: string | RegExp) => expect.poll(() => textOf(part), LOOKS).toMatch(text)

/** Each look costs the browser a layout, and the lab shares the machine with it. */
const LOOKS = { interval: 150, timeout: PAGE_PATIENCE_MS }

export async function logIn(part: Part, name: string, password = PASSWORD): Promise<void> {
  await part.getByLabel('Name', { exact: true }).fill(name)
  await part.getByLabel('Password', { exact: true }).fill(password)
  await button(part, 'Log in').click()
}

/** Agrees to the open dialog, once more where it asks again because a guard has changed. Answers what came of it. */
export async function confirm(page: Page, verb: string, typed?: string): Promise<string> {
  const [agree, close] = [button(dialog(page), verb), button(dialog(page), 'Close')]
  const askedAgain = dialog(page).locator('[aria-busy=false]').getByText('Something changed')
  do {
    if (typed !== undefined) await page.getByLabel(`Type ${typed} to confirm`).fill(typed)
    await agree.click()
    await close.or(askedAgain).waitFor()
  } while (!(await close.isVisible()))
  const outcome = await textOf(dialog(page).getByRole('status'))
  await close.click()
  return outcome
}

/** The whole way of an action: its button, the preview, the agreement. */
export async function act(part: Locator, verb: string, typed?: string): Promise<string> {
  await button(part, verb).click()
  await shows(dialog(part.page()), /What it will do \S/i)
  return confirm(part.page(), verb, typed)
}

import { setTimeout as sleep } from 'node:timers/promises'
import type { Browser, CDPSession, Page } from 'playwright-core'
import { bundlePage } from '../scripts/page/bundle.ts'
import { applyUpdate, type Overview, type OverviewUpdate, PAGE_PATHS } from '../src/api/page.ts'
import { homeLabWithUps } from '../src/lab/world/index.ts'
import { launchBrowser, openTab, SCREENS } from '../test/page/browser.ts'
import { PageSite } from '../test/page/page-site.ts'
import { missingPeers } from '../test/peers/find-peer.ts'
import { rowWithCalibratedLimit } from './calibration.ts'
import { median } from './median.ts'
import { loopbackAddresses } from './probing-targets.ts'
import { type BenchModule, type BenchRow, rowWithAbsoluteLimit, rowWithoutLimit } from './row.ts'

/**
 * The gzipped size of the entry script of Uptime Kuma, another monitoring tool, which serves as a baseline. The size
 * was measured outside this benchmark.
 */
const UPTIME_KUMA_KB = 620
/** These settings emulate a slow 4G connection. Latency is in milliseconds, and throughput in bytes per second. */
const SLOW_4G_NETWORK = { offline: false, latency: 150, downloadThroughput: 200_000, uploadThroughput: 93_750 }
const CPU_SLOWDOWN = 4
const HOSTS = 1_000
const GUESTS = 500
const UPDATE_COUNT = 5_000
const PAGE_LOADS = 3
const ALERT_COUNT = 5
const SELECTORS = { headline: '.headline h1', 'whole overview': '.host' }

/** Measures the page's size, load time, scrolling and memory growth in Chromium. */
export const benchPage: BenchModule = async () => {
  const rows = await measureBundleSizes()
  const missing = missingPeers('chromium', 'fping')
  if (missing !== undefined) return [...rows, { name: 'the page in a browser', skipped: missing }]
  await using browser = await launchBrowser()
  {
    await using site = await PageSite.open({ pace: 1 })
    rows.push(
      await measureRenderTime(browser, site, 'headline', 80),
      await measureAlertLatency(browser, site),
      ...(await measureMemoryGrowth(browser, site)),
    )
  }
  await using site = await openLargeSite()
  return [
    ...rows,
    await measureRenderTime(browser, site, 'headline'),
    await measureRenderTime(browser, site, 'whole overview'),
    await measureScrolling(browser, site.url, '1,000 hosts', 'host-1', 'host-994', 3),
    await measureScrolling(browser, `${site.url}#/guests`, '500 guests', 'guest-1', 'guest-499', 6.5),
  ]
}

function buildResultRow(name: string, measured: number, baseline: number, unit: string, max: number): BenchRow {
  return rowWithAbsoluteLimit(max, { name, measured, baseline, unit })
}

async function measureBundleSizes(): Promise<BenchRow[]> {
  const { files, chunks, initialScripts } = await bundlePage()
  const kb = (paths: readonly string[]) => paths.reduce((sum, path) => sum + files.get(`${path}.gz`)!.length, 0) / 1000
  const allScripts = chunks.map(({ fileName }) => fileName)
  return [
    buildResultRow('script of the page, gzip (peer: Uptime Kuma)', kb(initialScripts), UPTIME_KUMA_KB, 'kB', 70),
    buildResultRow(
      'script of the page with its graphs, gzip (peer: Uptime Kuma)',
      kb(allScripts),
      UPTIME_KUMA_KB,
      'kB',
      70,
    ),
  ]
}

function openLargeSite(): Promise<PageSite> {
  const lab = homeLabWithUps()
  const guests = Array.from({ length: GUESTS }, (_, i) => ({
    vmid: 100 + i,
    name: `guest-${i}`,
    node: `pve${1 + (i % 4)}`,
    memoryMiB: 32,
  }))
  return PageSite.open({
    pace: 1,
    spec: { ...lab, clusters: [{ name: 'main', guests }] },
    configure: ({ hosts }) => {
      const addresses = loopbackAddresses(HOSTS - hosts.length)
      hosts.push(...addresses.map((address, i) => ({ name: `host-${i}`, address, cluster: 'rack', probes: ['icmp'] })))
    },
  })
}

async function openOnSlowPhone(browser: Browser): Promise<Page> {
  const { page } = await openTab(browser, SCREENS.phone)
  const devtools = await page.context().newCDPSession(page)
  await devtools.send('Network.enable')
  await devtools.send('Network.emulateNetworkConditions', SLOW_4G_NETWORK)
  await devtools.send('Emulation.setCPUThrottlingRate', { rate: CPU_SLOWDOWN })
  return page
}

/**
 * Measures how long the given part of the page takes to appear when the browser cache is empty. Timing starts at
 * navigation and stops once the browser has rendered that part.
 */
async function measureRenderTime(
  browser: Browser,
  site: PageSite,
  part: keyof typeof SELECTORS,
  maxRatio?: number,
): Promise<BenchRow> {
  // When the daemon runs from a Git checkout, it bundles the page on the first request. Fetch the page once here, so
  // that bundling is not measured.
  await fetch(site.url)
  const times: number[] = []
  for (let run = 0; run < PAGE_LOADS; run += 1) {
    await using phone = await openOnSlowPhone(browser)
    await phone.addInitScript((selector) => {
      new MutationObserver((_, observer) => {
        if (document.querySelector(selector) === null) return
        observer.disconnect()
        requestAnimationFrame(() => setTimeout(() => console.info(performance.now())))
      }).observe(document, { childList: true, subtree: true })
    }, SELECTORS[part])
    const [message] = await Promise.all([
      phone.waitForEvent('console', (line) => line.type() === 'info'),
      phone.goto(site.url),
    ])
    times.push(Number(message.text()))
  }
  const hosts = site.configuration.hosts.length.toLocaleString('en')
  const name = `cold to the ${part} on a slow phone, ${hosts} hosts`
  if (maxRatio !== undefined) return rowWithCalibratedLimit(name, median(times), maxRatio)
  const baseline = (UPTIME_KUMA_KB * 1e6) / SLOW_4G_NETWORK.downloadThroughput
  return rowWithoutLimit({
    name: `${name} (peer: downloading ${UPTIME_KUMA_KB} kB)`,
    measured: median(times),
    baseline,
    unit: 'ms',
  })
}

async function measureAlertLatency(browser: Browser, site: PageSite): Promise<BenchRow> {
  await using tab = (await openTab(browser)).page
  await tab.goto(`${site.url}#/alerts`)
  const times: number[] = []
  for (let run = 0; run < ALERT_COUNT; run += 1) {
    // Vary the delay, so that the alerts fire at different times between two of the server's page updates.
    await sleep(1_000 + (run * 500) / ALERT_COUNT)
    const [title, startMs] = [`Change ${run}`, performance.now()]
    await site.fire({ title })
    await tab.waitForFunction((text) => document.body.textContent?.includes(text), title)
    times.push(performance.now() - startMs)
  }
  // Most of this time is a fixed delay, so the limit does not depend on the machine.
  const name = `from an alert to an open page, slowest of ${ALERT_COUNT}`
  return rowWithAbsoluteLimit(580, { name, measured: Math.max(...times), unit: 'ms' })
}

/**
 * Measures how the page's memory use grows over many updates. The updates are generated in the browser, because the
 * daemon would take hours to send that many.
 */
async function measureMemoryGrowth(browser: Browser, site: PageSite): Promise<BenchRow[]> {
  const overview = applyUpdate(undefined, await (await fetch(new URL(PAGE_PATHS.overview, site.url))).json())
  await using tab = (await openTab(browser)).page
  const devtools = await tab.context().newCDPSession(tab)
  await tab.addInitScript(
    'EventSource = class extends EventSource { constructor(url) { super(url); window.stream = this } }',
  )
  await tab.goto(site.url)
  await tab.waitForFunction(() => Reflect.get(window, 'stream')?.readyState === EventSource.OPEN)
  // The warm-up updates let the browser finish its JIT compilation before memory is measured.
  const warmUpCount = UPDATE_COUNT / 10
  await tab.evaluate(dispatchUpdates, { overview, from: 0, to: warmUpCount })
  const before = await readPageMemory(devtools)
  await tab.evaluate(dispatchUpdates, { overview, from: warmUpCount, to: warmUpCount + UPDATE_COUNT })
  const after = await readPageMemory(devtools)
  return [
    buildResultRow(
      'heap of the page after 5,000 updates (peer: before)',
      after.heapMb,
      before.heapMb,
      'MB',
      Number((before.heapMb + 1).toFixed(1)),
    ),
    buildResultRow(
      'DOM nodes of the page after 5,000 updates (peer: before)',
      after.nodes,
      before.nodes,
      'nodes',
      Math.round(before.nodes * 1.1),
    ),
  ]
}

/**
 * Dispatches updates inside the browser and verifies that each one is rendered. Every update changes all hosts, the
 * alert and the event list.
 */
async function dispatchUpdates({
  overview,
  from,
  to,
}: {
  overview: Overview
  from: number
  to: number
}): Promise<void> {
  for (let n = from; n < to; n += 1) {
    const sentence = `Update ${n}.`
    const hosts = overview.hosts.map((host) => ({ ...host, watts: n % 300, remarks: n % 2 ? [sentence] : [] }))
    const alert = { ...overview.alerts[0]!, id: n, summary: sentence }
    const update: OverviewUpdate = {
      version: 'bench',
      now: Date.now(),
      sections: {
        headline: { tone: n % 2 ? 'ok' : 'critical', sentence },
        events: overview.events.map((event) => ({ ...event, sentence })),
      },
      tables: { hosts: { rows: hosts }, alerts: { rows: [alert], order: [n] } },
    }
    Reflect.get(window, 'stream').dispatchEvent(new MessageEvent('message', { data: JSON.stringify(update) }))
    await Promise.resolve()
    if (document.querySelector('h1')?.textContent !== sentence) throw new Error(`the page did not take update ${n}`)
    if (n % 10 === 0) await new Promise(requestAnimationFrame)
  }
}

async function readPageMemory(devtools: CDPSession): Promise<{ heapMb: number; nodes: number }> {
  // Wait for the next frame, because the browser does not release removed DOM nodes before then.
  await sleep(200)
  await devtools.send('HeapProfiler.collectGarbage')
  const { usedSize } = await devtools.send('Runtime.getHeapUsage')
  return { heapMb: usedSize / 1e6, nodes: (await devtools.send('Memory.getDOMCounters')).nodes }
}

/** Scrolls the page from top to bottom at 50 px per frame, which is the speed of a fast swipe. */
async function measureScrolling(
  browser: Browser,
  url: string,
  label: string,
  firstRowText: string,
  lastRowText: string,
  maxRatio: number,
): Promise<BenchRow> {
  await using phone = await openOnSlowPhone(browser)
  await phone.goto(url)
  await phone.getByText(firstRowText, { exact: true }).waitFor()
  const frameDurations = await phone.evaluate(async () => {
    const frameTimestamps = [await new Promise<number>(requestAnimationFrame)]
    while (scrollY + innerHeight < document.documentElement.scrollHeight - 50) {
      scrollBy({ top: 50, behavior: 'instant' })
      frameTimestamps.push(await new Promise<number>(requestAnimationFrame))
    }
    return frameTimestamps.slice(1).map((end, index) => end - frameTimestamps[index]!)
  })
  // Verify that the rows were rendered, because scrolling through an empty list would also give fast frames.
  await phone
    .getByRole('region')
    .filter({ hasText: firstRowText, has: phone.locator('ul, tbody') })
    .first()
    .locator('ul, tbody')
    .last()
    .scrollIntoViewIfNeeded()
  await phone.getByText(lastRowText, { exact: true }).waitFor()
  const p95 = frameDurations.sort((a, b) => a - b)[Math.floor(frameDurations.length * 0.95)]!
  const name = `scrolling ${label} on a slow phone, 95th percentile of ${frameDurations.length} frames`
  return rowWithCalibratedLimit(name, p95, maxRatio)
}

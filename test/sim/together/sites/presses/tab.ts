import assert from 'node:assert/strict'
import { join } from 'node:path'
import { compileFunction } from 'node:vm'
import { build, type Plugin } from 'rolldown'
import type { Site } from '../../site.ts'
import { ROOT } from '../player.ts'
import { DOCUMENT, Element } from './element.ts'
import { serve } from './server.ts'

/** A tab draws what it has received within this many turns of the event loop. */
const QUIET_TURNS = 3
/** A request that needs more turns than this is waiting for virtual time, such as a reply from Proxmox. */
const QUICK_TURNS = 200
const PATIENCE_MS = 60_000

const ignore = () => {}

/** The graphs need a canvas. */
const WITHOUT_GRAPHS: Plugin = {
  name: 'without-graphs',
  resolveId: (id) => (id === 'uplot' ? '\0graphs' : undefined),
  load: (id) => (id === '\0graphs' ? 'export default class { setData() {} destroy() {} }' : undefined),
}

const { output } = await build({
  cwd: join(ROOT, 'src/web'),
  input: 'main.tsx',
  platform: 'browser',
  plugins: [WITHOUT_GRAPHS],
  write: false,
  logLevel: 'silent',
  output: { format: 'iife', codeSplitting: false },
})
let page: ReturnType<typeof compileFunction> | undefined

/** The page gets its globals as arguments, because a new context for each tab would have to compile it again. */
function runPage(window: object): void {
  page ??= compileFunction(output[0].code, Object.keys(window))
  page(...Object.values(window))
}

class IdleObserver {
  observe = ignore
  unobserve = ignore
  disconnect = ignore
}

/** The page polls if its stream fails. */
class BrokenEventSource {
  close = ignore
  set onerror(giveUp: () => void) {
    queueMicrotask(giveUp)
  }
}

/** The real page without a browser, on the virtual time of a site. Using it takes only milliseconds of that time. */
export class Tab implements Disposable {
  readonly #site: Site
  readonly #body = new Element('body')
  readonly #timers = new Set<object>()
  #isOpen = true
  #pendingCount = 0

  /** Opens an address such as `#/alerts/3`. */
  static async open(site: Site, address: string): Promise<Tab> {
    const tab = new Tab(site)
    runPage(tab.#createWindow(address))
    await tab.settle()
    return tab
  }

  private constructor(site: Site) {
    this.#site = site
  }

  get main(): Element {
    return this.#body.find('main') ?? assert.fail(`The page shows only "${this.#body.text}".`)
  }

  get dialog(): Element | undefined {
    return this.#body.find('dialog')
  }

  get toast(): Element | undefined {
    return this.#body.find('.toast')
  }

  /** Sends an event to an element, and waits for what follows. */
  async use(element: Element | undefined, type = 'click', entered?: object): Promise<void> {
    element?.fire(type, entered)
    await this.settle()
  }

  /** Waits until every request has been answered and drawn. */
  async settle(): Promise<void> {
    const site = this.#site
    const beganAtMs = site.time.nowMs
    for (let turn = 0, quietTurns = 0; quietTurns < QUIET_TURNS; turn += 1) {
      assert.deepEqual(site.faults, [])
      await site.pass(turn < QUICK_TURNS ? 1 : 100)
      quietTurns = this.#pendingCount > 0 ? 0 : quietTurns + 1
      assert(site.time.nowMs - beganAtMs < PATIENCE_MS, 'A request of the page gets no reply.')
    }
  }

  [Symbol.dispose](): void {
    this.#isOpen = false
  }

  #setTimeout(work: () => void, ms = 0, timer = {}): object {
    this.#timers.add(timer)
    this.#site.time.after(Math.round(ms), () => this.#isOpen && this.#timers.delete(timer) && work())
    return timer
  }

  #setInterval(work: () => void, ms: number, timer = {}): object {
    const repeat = () => {
      this.#setInterval(work, ms, timer)
      work()
    }
    return this.#setTimeout(repeat, ms, timer)
  }

  async #fetch(url: string, request: RequestInit): Promise<Response> {
    this.#pendingCount += 1
    try {
      const response = serve(this.#site, url.slice(1), request)
      // This preview may forecast the power failure, which takes many turns but no virtual time.
      if (`${request.body}`.includes('"postpone"') && url.endsWith('/preview'))
        this.#site.standStill(async () => void (await response))
      const answer = await response
      // A screen that has not loaded would break no rule.
      if (answer.status === 500) this.#site.fault(`${url} has failed with an internal error`)
      return answer
    } finally {
      this.#pendingCount -= 1
    }
  }

  #createWindow(address: string): object {
    const site = this.#site
    const clearTimer = (timer: object) => this.#timers.delete(timer)
    return {
      Date: class extends Date {
        static override now = () => site.epochMs + site.time.nowMs
      },
      performance: { now: () => site.time.nowMs },
      setTimeout: (work: () => void, ms?: number) => this.#setTimeout(work, ms),
      setInterval: (work: () => void, ms: number) => this.#setInterval(work, ms),
      requestAnimationFrame: (work: () => void) => this.#setTimeout(work),
      clearTimeout: clearTimer,
      clearInterval: clearTimer,
      cancelAnimationFrame: clearTimer,
      fetch: (url: string, request: RequestInit) => this.#fetch(url, request),
      EventSource: BrokenEventSource,
      IntersectionObserver: IdleObserver,
      ResizeObserver: IdleObserver,
      NodeFilter: {},
      addEventListener: ignore,
      scrollTo: ignore,
      matchMedia: () => ({}),
      reportError: (error: Error) => site.fault(`the page has thrown ${error.stack}`),
      location: { hash: address, search: '', hostname: 'watchdog.example' },
      document: { ...DOCUMENT, hidden: false, documentElement: new Element('html'), getElementById: () => this.#body },
    }
  }
}

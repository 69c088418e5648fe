/** Other elements may stand apart on the screen without a space in the markup. */
const INLINE_TAGS = new Set(['code', '#text'])
const ignore = () => {}

/** As much of a DOM node as Preact needs to draw the page. It has no layout, so folded parts count as open. */
export class Element {
  readonly localName: string
  readonly childNodes: Element[] = []
  readonly attributes: Record<string, string> = {}
  readonly style = { setProperty: ignore }
  readonly classList = { toggle: ignore }
  readonly ownerDocument = DOCUMENT
  readonly focus = ignore
  readonly showModal = ignore
  readonly close = ignore
  parentNode: Element | null = null
  data: string
  readonly #listeners = new Map<string, (event: object) => void>()

  constructor(localName: string, data = '') {
    this.localName = localName
    this.data = data
  }

  get nodeType(): number {
    return this.localName === '#text' ? 3 : 1
  }

  get firstChild(): Element | null {
    return this.childNodes[0] ?? null
  }

  get nextSibling(): Element | null {
    const siblings = this.parentNode?.childNodes ?? []
    return siblings[siblings.indexOf(this) + 1] ?? null
  }

  get isConnected(): boolean {
    return this.localName === 'body' || this.parentNode?.isConnected === true
  }

  /** The words that a reader sees. */
  get text(): string {
    return this.#rawText.replaceAll(/\s+/g, ' ').trim()
  }

  get #rawText(): string {
    const inside = `${this.data}${this.childNodes.map((child) => child.#rawText).join('')}`
    return INLINE_TAGS.has(this.localName) ? inside : ` ${inside} `
  }

  insertBefore(child: Element, before: Element | null): void {
    child.remove()
    this.childNodes.splice(before ? this.childNodes.indexOf(before) : this.childNodes.length, 0, child)
    child.parentNode = this
  }

  removeChild(child: Element): void {
    child.remove()
  }

  remove(): void {
    this.parentNode?.childNodes.splice(this.parentNode.childNodes.indexOf(this), 1)
    this.parentNode = null
  }

  setAttribute(name: string, value: unknown): void {
    this.attributes[name] = String(value)
  }

  removeAttribute(name: string): void {
    delete this.attributes[name]
  }

  addEventListener(type: string, listener: (event: object) => void): void {
    this.#listeners.set(type.toLowerCase(), (event) => listener.call(this, { type, ...event }))
  }

  removeEventListener(type: string): void {
    this.#listeners.delete(type.toLowerCase())
  }

  /** `target` stands for the element in the event, and has the value that the user has entered. */
  fire(type: string, target: object = this): void {
    this.#listeners.get(type)?.({ currentTarget: target, target, detail: 1, preventDefault: ignore })
  }

  /** `selector` is a tag or a `.class`. */
  matches(selector: string): boolean {
    if (!selector.startsWith('.')) return this.localName === selector
    return this.attributes.class?.split(' ').includes(selector.slice(1)) ?? false
  }

  /** Lists the elements inside this one that match the selector, and whose text matches `words`. */
  all(selector: string, words?: RegExp): Element[] {
    return this.childNodes.flatMap((child) => {
      const isMatch = child.matches(selector) && (words?.test(child.text) ?? true)
      return [...(isMatch ? [child] : []), ...child.all(selector, words)]
    })
  }

  find(selector: string, words?: RegExp): Element | undefined {
    return this.all(selector, words)[0]
  }

  closest(...selectors: string[]): Element | undefined {
    return selectors.some((selector) => this.matches(selector)) ? this : this.parentNode?.closest(...selectors)
  }
}

export const DOCUMENT = {
  createElement: (tag: string) => new Element(tag),
  createElementNS: (_namespace: string, tag: string) => new Element(tag),
  createTextNode: (text: string) => new Element('#text', text),
  createTreeWalker: () => ({ nextNode: ignore }),
  addEventListener: ignore,
}

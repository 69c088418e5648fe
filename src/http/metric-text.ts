/**
 * Pending text is moved to a buffer when it reaches this length. Keeping all output in one string would slow down large
 * scrapes, because every garbage collection would copy the string.
 */
const CHUNK_LENGTH = 16_384

/**
 * Writes the Prometheus text format. A client library is not used, because it would create and look up a label object
 * for every sample on every scrape. A cluster of 500 guests has about 17,000 samples.
 *
 * See https://prometheus.io/docs/instrumenting/exposition_formats/
 */
export class MetricText {
  readonly #chunks: Buffer[] = []
  #pendingText = ''

  /** Writes the header of a metric family. Call it once, before the samples. A family without samples is valid. */
  startFamily(name: string, type: 'gauge' | 'counter', help: string): void {
    this.appendLines(`# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n`)
  }

  /** Writes one sample. `labels` comes from `formatLabels`, and callers can reuse it for several samples. */
  sample(name: string, labels: string, value: number | boolean): void {
    this.appendLines(`${name}${labels} ${typeof value === 'number' ? formatSampleValue(value) : value ? '1' : '0'}\n`)
  }

  /** Appends text that consists of complete lines. */
  appendLines(text: string): void {
    this.#pendingText += text
    if (this.#pendingText.length >= CHUNK_LENGTH) this.#flush()
  }

  append(other: MetricText): void {
    this.#flush()
    this.#chunks.push(...other.#chunks)
    this.#pendingText = other.#pendingText
  }

  #flush(): void {
    this.#chunks.push(Buffer.from(this.#pendingText))
    this.#pendingText = ''
  }

  toString(): string {
    return Buffer.concat([...this.#chunks, Buffer.from(this.#pendingText)]).toString()
  }
}

/** Formats labels, such as `{id="qemu/100",state="started"}`. Returns an empty string if there are none. */
export function formatLabels(labels: Readonly<Record<string, string>>): string {
  let text = ''
  for (const name in labels) {
    text += `${text === '' ? '' : ','}${name}="${escapeLabel(labels[name] ?? '')}"`
  }
  // `join` creates a flat string. A template literal would create a rope (a tree of string fragments), which would be
  // traversed again for every sample that uses these labels.
  return text === '' ? '' : ['{', text, '}'].join('')
}

export function formatSampleValue(value: number): string {
  if (Number.isFinite(value)) return String(value)
  if (Number.isNaN(value)) return 'NaN'
  return value > 0 ? '+Inf' : '-Inf'
}

const LABEL_ESCAPE_PATTERN = /[\\"\n]/
const ESCAPES: Readonly<Record<string, string>> = { '\\': '\\\\', '"': '\\"', '\n': '\\n' }

function escapeLabel(value: string): string {
  return LABEL_ESCAPE_PATTERN.test(value)
    ? value.replaceAll(/[\\"\n]/g, (character) => ESCAPES[character] ?? character)
    : value
}

function escapeHelp(help: string): string {
  return help.replaceAll(/[\\\n]/g, (character) => ESCAPES[character] ?? character)
}

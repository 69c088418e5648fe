import { SECTION_SCHEMAS } from '../../../src/clients/alertmanager/grammar/schemas.ts'

/** Sample YAML values for each type. The first table has valid values, and the second has nearly valid ones. */
const RIGHT: Readonly<Record<string, readonly string[]>> = {
  text: ['x', "'a b'", '0123', 'yes', '"null"', '12:30', '1.5', "'{{ .Status }}'"],
  flag: ['true', 'false', 'yes', 'Off', 'y', 'null'],
  integer: ['12', '-100200', '0x1F', '1_000', '12.5'],
  whole: ['0', '10', '1e2', '017'],
  duration: ['30s', '5m', '1d12h', '1h30m10s5ms', '"90s"', '1w', '2y'],
  timeSpan: ['30s', '1.5h', '"1m"', '2h45m'],
  url: ['http://10.0.0.7:8000/hook', "'https://example.org/a b?c=%zz#d'", 'http://:9093', "'HTTPS://u:p@[::1]:80/x'"],
  secretUrl: ['https://hooks.example.org/T1/B2', 'http://example.org'],
  templateUrl: ['http://10.0.0.7:8000/hooks/alertmanager', 'http://a_b.example:99999/', 'http://bücher.example/%41'],
  anyUrl: ['http://proxy:3128', 'proxy', "'//proxy'", 'socks5://proxy'],
  hostPort: ['mail.example.org:587', '":25"', "'[::1]:25'", 'mail:smtp'],
  tlsVersion: ['TLS12', '"TLS13"'],
  label: ['host', 'cluster', '_a1'],
  location: ['Europe/Berlin', 'UTC', '""', 'US/Eastern', 'EST5EDT', 'Etc/GMT+5', 'America/Port-au-Prince', 'GB'],
  weekdays: ["'monday:friday'", 'Sunday', "'sunday:saturday'"],
  daysOfMonth: ['1', "'1:15'", "'-3:-1'", "'20:-5'", "'+2'"],
  months: ['december', "'june:8'", '0', '13'],
  years: ['2026', "'2026:2028'", '-5'],
}
const ODD: Readonly<Record<string, readonly string[]>> = {
  text: ['[a]', '{a: b}', '[]'],
  flag: ['"true"', '1', 'tRUE', 'nope', '[true]'],
  integer: ['"12"', 'x', '12a', '[1]', '1.2.3'],
  whole: ['-1', '"10"', 'many'],
  duration: ['30', '5 m', '1.5h', '-5s', '""', '1m1h', '300y', '[5m]', '0', '0s', '1M', '106751d'],
  timeSpan: ['30', '5 m', 'soon', '1d'],
  url: [
    'example.org',
    'ftp://example.org',
    "'http://'",
    "'http://a b/'",
    'http://a:b/',
    "'http://a/%zz'",
    '10.0.0.7:80',
  ],
  secretUrl: ['example.org', 'x', "'http://[::1/'", "':foo'"],
  templateUrl: ['/hook', 'mailto:a@example.org', "'http://{a}/'", "'http://a|b/'", "'http://u ser@a/'"],
  anyUrl: ["':80'", "'http://a b'", "'1:2'", "'http://%41/'"],
  hostPort: ['mail.example.org', '"mail:"', "'::1:25'", "'[::1]25'", "'a:b:c'"],
  tlsVersion: ['TLS1.2', '12', 'tls12'],
  label: ["'a-b'", '1a', '""', "'a b'"],
  location: ['europe/berlin', 'Europe/Atlantis', 'CEST', "'+01:00'", '../UTC', 'Europe/BERLIN'],
  weekdays: ["'friday:monday'", 'mon', '1', "'monday:'", "'saturday:sunday'", "'a:b:c'"],
  daysOfMonth: ['0', '32', "'5:1'", "'-1:5'", '1-5', "'-1:-3'", "'20:-10'"],
  months: ['jan', "'december:january'", "'12:1'", '1.5'],
  years: ["'2028:2026'", 'next', "'2026-2027'"],
}
const MATCHERS = {
  right: [
    ...[
      `severity="critical"`,
      `a=~"x|y"`,
      `a!~b.*`,
      `{a="b", c!="d",}`,
      `a=`,
      `a:b=c`,
      `a="(b"`,
      `a=~"(?i)x[[:digit:]]{2,5}"`,
    ],
    ...[
      `a=~"\\\\Qa+b\\\\E\\\\z"`,
      `a=~"[^\\\\W_]+?"`,
      `a=~"(?P<n>x)"`,
      `a=~"\\\\p{Greek}\\\\012"`,
      '',
      '{}',
      `a=~"b)|(?:c"`,
    ],
  ],
  odd: [
    ...[
      `a=~"(?!x).*"`,
      `a=~"(?<=x)y"`,
      `a=~"(?<n>x)"`,
      `a=~"("`,
      `a=~"x**"`,
      `a=~"x{1001}"`,
      `a=~"[b-a]"`,
      `a=~"\\\\1"`,
    ],
    ...[
      `a`,
      `=b`,
      `a="b`,
      `a=b"`,
      `"a.b"="c"`,
      `a-b=c`,
      `a=b,,c=d`,
      ` {a=b}`,
      `a=="b"`,
      `a="b" or c="d"`,
      `ä=b`,
      `a=~"\\\\d++"`,
    ],
    ...[
      `a=~"*"`,
      `a=~"(x{500}){3}"`,
      `a=~"\\\\e"`,
      `a=~"\\\\pX"`,
      `a=~"[[:foo:]]"`,
      `a=~"(?>x)"`,
      `a=~"(?i-s:x)\\\\Z"`,
    ],
  ],
}

/** Returns a seeded generator of pseudo-random numbers from 0 to 1 (mulberry32). */
function numbers(seed: number): () => number {
  let state = seed
  return () => {
    state = (state + 0x6d2b79f5) | 0
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
}

/** Generates an alertmanager.yml that is usually valid or has a single mistake. The same seed gives the same file. */
export function generateConfiguration(seed: number): string {
  return new Generator(seed).file()
}

class Generator {
  readonly #next: () => number
  /** The number of mistakes that may still be introduced. */
  #slips: number

  constructor(seed: number) {
    this.#next = numbers(seed)
    this.#slips = this.#chance(0.35) ? 0 : 1
  }

  file(): string {
    const receivers = ['a', 'b', '"null"']
    const notThere = [
      'match',
      'match_re',
      'matchers',
      'continue',
      'routes',
      'mute_time_intervals',
      'active_time_intervals',
    ]
    const root = { ...this.#some('route', 0.25, this.#slip(0.1) ? ['routes'] : notThere), receiver: 'a' }
    const routes = Array.from({ length: 2 }, () => {
      const keys = this.#some('route', 0.3, ['routes', 'mute_time_intervals', 'active_time_intervals'])
      const muted: Record<string, string> = this.#chance(0.3)
        ? { mute_time_intervals: `[${this.#slip(0.2) ? 'day' : 'night'}]` }
        : {}
      return this.#map({ ...keys, receiver: this.#slip(0.05) ? 'c' : this.#one(receivers), ...muted })
    })
    const named = receivers.map((name) => this.#map({ name, ...this.#integrations() }))
    const parts: Record<string, string> = {
      global: this.#map(this.#some('global', 0.12)),
      route: this.#map({ ...root, routes: `[${routes.join(', ')}]` }),
      receivers: `\n  - ${named.join('\n  - ')}`,
      inhibit_rules: `[${this.#map(this.#some('inhibitRule', 0.4))}]`,
      time_intervals: `[${this.#map({ name: 'night', time_intervals: `[${this.#map(this.#some('times', 0.4))}]` })}]`,
    }
    if (this.#slip(0.05)) delete parts[this.#one(Object.keys(parts))]
    if (this.#slip(0.05)) parts[this.#one(['x', 'templates', 'receiver', 'Route'])] = 'x'
    return `${Object.entries(parts)
      .map(([key, value]) => `${key}: ${value}`)
      .join('\n')}\n`
  }

  #integrations(): Record<string, string> {
    const kinds = Object.entries(SECTION_SCHEMAS.receiver?.keys ?? {}).filter(([type]) => /^\[/.test(type))
    const [type, key = ''] = this.#one(kinds)
    const [name = '', since] = key.split('@')
    if (since !== undefined && !this.#slip(0.1)) return {}
    return { [name]: this.#value(type) }
  }

  /** Generates the required keys of a structure and a random share of the optional ones. */
  #some(name: string, share: number, without: readonly string[] = []): Record<string, string> {
    const { keys, needs = [] } = SECTION_SCHEMAS[name] as (typeof SECTION_SCHEMAS)[string]
    const wanted = new Set(needs.filter(() => !this.#slip(0.05)).map((group) => group.split(' ')[0]))
    const made: Record<string, string> = {}
    for (const [type, words] of Object.entries(keys)) {
      for (const word of words.split(' ')) {
        const [key = '', since] = word.split('@')
        const isRare = since !== undefined || type === 'any'
        if (without.includes(key) || (!wanted.has(key) && !this.#chance(isRare ? 0.01 : share))) continue
        if (isRare && !this.#slip(1)) continue
        made[this.#slip(0.01) ? `${key}s` : key] = this.#value(type)
      }
    }
    this.#untangle(name, made)
    return made
  }

  /** Resolves most conflicts between keys, so that mutually exclusive ones rarely appear together. */
  #untangle(name: string, made: Record<string, string>): void {
    for (const group of SECTION_SCHEMAS[name]?.onlyOne ?? []) {
      const others = group.split(' ').filter((key) => key in made)
      if (others.length > 1 && !this.#slip(0.2)) for (const key of others.slice(1)) delete made[key]
    }
    if (name === 'timeRange' && !this.#slip(0.3)) Object.assign(made, { start_time: '08:00', end_time: "'24:00'" })
    if (name === 'timeRange' && this.#slip(0.5)) Object.assign(made, { start_time: '22:00', end_time: '06:00' })
    if (name === 'oauth2' && !this.#slip(0.2)) Object.assign(made, { client_secret: 'x' })
    if (name === 'webex' && !this.#slip(0.2)) made.http_config = '{ authorization: { credentials: x } }'
    if (name === 'responder' && !this.#slip(0.2)) made.type = this.#one(['team', 'User', "'{{ .Status }}'"])
    if (name === 'wechat' && !this.#slip(0.2)) delete made.message_type
    if (name === 'telegram' && !this.#slip(0.2)) made.parse_mode = this.#one(['HTML', '""', 'Markdown'])
    if (name === 'sns' && !this.#slip(0.2)) for (const key of ['target_arn', 'phone_number']) delete made[key]
    if (name === 'sns' && !this.#slip(0.2)) made.topic_arn = 'arn'
    if (name === 'sigv4' && !this.#slip(0.2)) for (const key of ['access_key', 'secret_key']) delete made[key]
  }

  #value(type: string): string {
    if (type === 'matchers') return `[${this.#matcher()}, ${this.#matcher()}]`
    if (type === 'regexps') return `{ a: ${this.#regexp()} }`
    if (type === '[text]') return this.#slip(0.05) ? 'x' : '[]'
    if (type === 'details') return '{ a: b }'
    if (type.startsWith('[')) {
      const item = this.#value(type.slice(1, -1))
      return this.#slip(0.03) ? item : `[${item}]`
    }
    if (type.startsWith('{')) return this.#slip(0.05) ? '{ a-b: c }' : '{ a: b }'
    if (Object.hasOwn(SECTION_SCHEMAS, type)) return this.#map(this.#some(type, 0.2))
    const pool = (this.#slip(0.08) ? ODD : RIGHT)[type]
    return pool === undefined ? 'x' : this.#one(pool)
  }

  #matcher(): string {
    const text = this.#one(this.#slip(0.2) ? MATCHERS.odd : MATCHERS.right)
    return `'${text.replaceAll('\\\\', '\\')}'`
  }

  #regexp(): string {
    return this.#slip(0.3) ? this.#one(["'('", "'(?=a)'", "'a{2,1}'"]) : this.#one(["'a|b'", "'.*'", 'x'])
  }

  #map(parts: Readonly<Record<string, string>>): string {
    return `{ ${Object.entries(parts)
      .map(([key, value]) => `${key}: ${value}`)
      .join(', ')} }`
  }

  #one<T>(list: readonly T[]): T {
    return list[Math.floor(this.#next() * list.length)] as T
  }

  #chance(share: number): boolean {
    return this.#next() < share
  }

  #slip(share: number): boolean {
    if (this.#slips === 0 || !this.#chance(share)) return false
    this.#slips -= 1
    return true
  }
}

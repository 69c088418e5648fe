import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { TEST_REGISTRIES } from '../../test/support/config/registries.ts'
import { toApplicationPolicy } from './applications.ts'
import { parseConfiguration } from './load.ts'
import { formatProblem } from './problem.ts'

/** The first guest is on line 3 of the file. */
function load(guests: readonly string[], clusters = ['main']) {
  const proxmox = clusters.map((cluster) => ({
    cluster,
    endpoints: [{ url: `https://${cluster}.test:8006` }],
    token: { id: 'watchdog@pve!main', secret: { env: 'TOKEN' } },
  }))
  const entries = guests.map((guest) => `    - ${guest}`)
  const text = ['applications:', '  guests:', ...entries, `proxmox: ${JSON.stringify(proxmox)}`].join('\n')
  return parseConfiguration({ file: 'c.yaml', text, env: { TOKEN: 'secret' } }, TEST_REGISTRIES)
}

function listErrors(guests: readonly string[], clusters?: string[]): string[] {
  const loaded = load(guests, clusters)
  return loaded.ok ? [] : loaded.problems.map(formatProblem)
}

const withChecks = (checks: string) => [`{ vmid: 130, checks: [${checks}] }`]

test.each([
  ['{ port: 2283 }', { id: '2283', protocol: 'http', port: 2283, path: '/', isEssential: false }],
  ['{ name: Immich, port: 80, path: /ping, essential: true }', { id: '80/ping', name: 'Immich', isEssential: true }],
  ['{ port: 5432, protocol: tcp }', { protocol: 'tcp', port: 5432 }],
  ['{ protocol: dns }', { id: '53/udp', protocol: 'dns', port: 53 }],
  ['{ protocol: dns, port: 5335 }', { id: '5335/udp', protocol: 'dns' }],
  ['{ url: "https://a.test/up?key=k" }', { id: 'a.test:443/up', protocol: 'https', host: 'a.test', path: '/up?key=k' }],
  ['{ url: "http://[fd00::5]/a b" }', { protocol: 'http', host: 'fd00::5', port: 80, path: '/a%20b' }],
])('the check %s becomes an application, and turns on neither discovery nor restarts', (check, application) => {
  const { applications } = load(withChecks(check)).configuration
  expect(toApplicationPolicy(applications, 'main').guests.get(130)).toMatchObject({
    discovers: false,
    mayRestart: undefined,
    checks: [{ ...application, origin: 'configured', choice: 'ring' }],
  })
})

test('a guest and a check each have a downAfter, of six minutes to 30 days', () => {
  const { configuration } = load(['{ vmid: 130, downAfter: 1d, checks: [{ port: 80, downAfter: 6m }] }'])
  expect(toApplicationPolicy(configuration.applications, 'main').guests.get(130)).toMatchObject({
    downAfterMs: 86_400_000,
    checks: [{ downAfterMs: 360_000 }],
  })
  expect(listErrors(['{ vmid: 130, downAfter: 5m }'])).toEqual([expect.stringContaining('at least 6m')])
  expect(listErrors(withChecks('{ port: 80, downAfter: 31d }'))).toEqual([expect.stringContaining('at most')])
})

test('the consent to restart a guest does not apply to its ID in another cluster', () => {
  const { configuration } = load(['{ vmid: 130, cluster: a, restart: true }', '{ vmid: 130, cluster: b }'], ['a', 'b'])
  const mayRestart = (cluster) => toApplicationPolicy(configuration.applications, cluster).guests.get(130).mayRestart
  expect(['a', 'b'].map(mayRestart)).toEqual([true, undefined])
})

test.each([
  ['{ name: Immich }', '[0]: specify a port or a url'],
  ['{ url: "http://a.test", port: 81 }', '[0]: a url already has its port'],
  ['{ port: 1883, protocol: tcp, path: / }', '[0]: a tcp check has no path'],
  ['{ protocol: dns, path: / }', '[0]: a dns check has no path'],
  ['{ protocol: dns }, { protocol: dns, port: 53 }', ': two checks have the same port'],
  ['{ port: 80, path: ping }', '[0].path: the path must start with /'],
  ['{ port: 80, path: "/a\\r\\nb" }', '[0].path: the path must start with /'],
  ['{ port: 80, name: "a\\nb" }', '[0].name: expected one line'],
  ['{ port: 65536 }', '[0].port: '],
  ['{ port: 53, protocol: udp }', '[0].protocol: '],
  ['{ url: a.test }', '[0].url: expected a URL such as'],
  ['{ url: "ftp://a.test" }', '[0].url: expected a URL such as'],
  ['{ url: "http://a.test:0" }', '[0]: the port must be between 1 and 65535'],
  ['{ url: "http://a.test:515" }', '[0]: printers print'],
  ['{ port: 9100, protocol: tcp }', '[0]: printers print'],
  ['{ port: 22 }', '[0]: port 22 belongs to SSH or a database'],
  ['{ port: 80 }, { port: 80, path: / }', ': two checks have the same port and path'],
  ['{ port: 80 }, { url: a.test }', '[1].url: expected a URL such as'],
  ['{ port: 80 }, { name: Immich }', '[1]: specify a port or a url'],
])('%s under `checks` gets one error, with its location', (checks, message) => {
  const errors = listErrors(withChecks(checks))
  expect(errors).toEqual([expect.stringContaining(`applications.guests[0].checks${message}`)])
  expect(errors[0]).toMatch(/^c\.yaml:3:\d+/)
})

test.each(['https://', 'htps://'])('a URL with a login after "%s" is rejected without its password', (scheme) => {
  const errors = listErrors(withChecks(`{ url: "${scheme}admin:hunter2@a.test/" }`)).join('\n')
  expect(errors).toMatch(/remove the login from the url|expected a URL/)
  expect(errors).not.toContain('hunter2')
})

test.each([
  [['{ vmid: 130 }'], [], /:3:.*guests\[0\]: .*must be configured under `proxmox`/],
  [['{ vmid: 130 }'], ['a', 'b'], /:3:.*guests\[0\]: add the guest’s `cluster` \(known: a, b\)/],
  [['{ vmid: 130, cluster: mian }'], ['main'], /:3:.*guests\[0\]\.cluster: .*mian.*main/],
  [['{ vmid: 130 }', '{ vmid: 130, cluster: main }'], ['main'], /:4:.*guests\[1\]\.vmid: .*listed twice/],
  [['{ restart: true }'], ['main'], /:3:.*guests\[0\].*vmid/],
])('the guests %j with the clusters %j get one error, with its location', (guests, clusters, message) => {
  expect(listErrors(guests, clusters)).toEqual([expect.stringMatching(message)])
})

test('no value under `applications.guests` makes the loader throw', async () => {
  const orJunk = (valid) => fc.oneof({ arbitrary: valid, weight: 3 }, fc.jsonValue({ maxDepth: 1 }))
  const oneOf = (...values) => orJunk(fc.constantFrom(...values))
  const entry = (fields) => orJunk(fc.record(fields, { requiredKeys: [] }))
  const check = entry({
    port: oneOf(80, 0, 1.5),
    protocol: oneOf('tcp', 'https'),
    path: oneOf('/', '?', 7),
    url: oneOf('http://a.test', 'http://[', 'mailto:a', { toString: 1 }),
  })
  const guest = entry({ vmid: oneOf(130), cluster: oneOf('main'), checks: orJunk(fc.array(check, { maxLength: 3 })) })
  await fc.assert(
    fc.property(guest, (value) => {
      for (const error of listErrors([JSON.stringify(value)])) expect(error).toMatch(/^c\.yaml:3:/)
    }),
    { numRuns: 60 },
  )
})

test('the error about a URL without a scheme does not print its login', () => {
  expect(listErrors(withChecks('{ url: "admin:hunter2@photos.test/" }'))).toEqual([
    expect.stringContaining('(found ***@photos.test/)'),
  ])
})

import { expect, test } from 'vitest'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { computeConfigDigests } from '../../src/app/pair/digest.ts'
import { findConfigurationRisks } from '../../src/config/risks/risks.ts'
import { decide } from '../../src/core/decide.ts'
import { describeInstanceMismatch } from '../../src/core/pair/members.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../src/core/state/initial.ts'
import { addMs } from '../../src/core/time.ts'
import { POLICY } from '../support/engine/fakes.ts'

const SITE = `
powerDevices: [{ name: strip, driver: kasa, address: 192.0.2.9, username: a@example.org, password: { env: ONE } }]
hosts: [{ name: pve1, address: 192.0.2.1, runsHere: false, power: [{ device: strip, outlet: 0 }] }]`
const SECURE = 'endpoints: [https://192.0.2.1:2379]'

function load(pair: string, site = SITE) {
  const loaded = loadConfiguration({ text: `pair: { ${pair} }${site}`, env: {} })
  if (!loaded.ok) throw new Error(loaded.problems.map(({ path, message }) => `${path} ${message}`).join('\n'))
  return loaded.configuration
}

test.each([
  ['', /^pair.*endpoints/],
  ['endpoints: 5, tls: {}', /^pair.endpoints/],
  ['endpoints: [192.0.2.1:2379]', /a URL such as https/],
  ['endpoints: [https://me:sesame@192.0.2.1]', /without credentials or a path/],
  ['endpoints: [http://192.0.2.1], tls: { caFile: ca }', /must begin with https/],
  [`${SECURE}, tls: { keyFile: key }`, /must be set together/],
  [`${SECURE}, lease: 5s`, /a third of `lease`/],
  [`${SECURE}, login: { username: me, password: sesame }`, /secrets cannot be written inline/],
])('pair: { %s } is refused', (pair, said) => {
  expect(() => load(pair)).toThrow(said)
})

test('an etcd that anybody can write to is a risk, and so is one that the power failure plan shuts down', () => {
  const codes = (...given: Parameters<typeof load>) =>
    findConfigurationRisks(load(...given))
      .map(({ code }) => code)
      .filter((code) => code.includes('etcd'))
  const known = `${SECURE}, login: { username: me, password: { env: ETCD } }`
  const ups = '\nups: { units: [{ name: rack, server: 192.0.2.8 }], hosts: [{ host: pve1, units: [rack] }] }'
  expect([codes(SECURE), codes(known), codes(known, SITE + ups)]).toEqual([['etcd-open'], [], ['plan-needs-etcd']])
})

test('differences between configurations are reported, except for machine-specific settings and between versions', () => {
  const member = (name: string, site: string) => {
    const settings = computeConfigDigests(load(`${SECURE}, name: ${name}`, site))
    return { name, version: '1', format: 2, observer: false, intervalMs: 1, problems: [], places: [], settings }
  }
  const against = (site: string, name = 'wd2') => describeInstanceMismatch(member('wd1', SITE), [member(name, site)])
  expect(against(`${SITE.replace('ONE', 'TWO').replace('false', 'true')}\nhttp: { port: 9 }`)).toBeUndefined()
  expect(against(`${SITE.replace('outlet: 0', 'outlet: 1')}\nrecovery: { cycleSpacing: 1s }`)).toBe(
    'The configurations of wd1 and wd2 differ in hosts.pve1 and recovery.cycleSpacing.',
  )
  expect(against(SITE, 'wd1')).toMatch(/Two instances are named wd1/)
  const otherVersion = { ...member('wd2', `${SITE}\nrecovery: { cycleSpacing: 1s }`), version: '2' }
  expect(describeInstanceMismatch(member('wd1', SITE), [otherVersion])).toBe('wd2 runs version 2, but wd1 runs 1.')
})

test('a default that is spelled out does not make the settings of a pair differ', () => {
  const ups = 'units: [{ name: rack, server: 192.0.2.8 }], hosts: [{ host: pve1, units: [rack] }]'
  const digest = (more: string) => computeConfigDigests(load(SECURE, `${SITE}\n${more}`))
  expect(digest(`ups: { ${ups}, stayUp: true }\nguests: { restart: false }`)).toEqual(digest(`ups: { ${ups} }`))
  expect(digest(`ups: { ${ups}, stayUp: false }`)).not.toEqual(digest(`ups: { ${ups} }`))
})

test('the alert about etcd ends once the watchdog runs without `pair`', () => {
  const start = { wallMs: 0, bootId: 'boot', monoMs: 0 }
  const inputs = [
    { kind: 'observed', name: 'WatchdogEtcdUnavailable', subject: 'wd1', holds: true, sentence: 'It is gone.' },
    { kind: 'wake' },
    { kind: 'started', breadcrumbs: [] },
    { kind: 'wake' },
  ] as const
  let state = initialState(EMPTY_SNAPSHOT, POLICY, start)
  const states = inputs.map((input, minute) => {
    state = decide(state, input, addMs(start, minute * 60_000)).state
    return state.alerts['WatchdogEtcdUnavailable/wd1']?.state
  })
  expect(states).toEqual(['pending', 'firing', 'firing', 'quiet'])
})

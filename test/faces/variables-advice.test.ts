import { expect, test } from 'vitest'
import { computeConfigDigests } from '../../src/app/pair/digest.ts'
import { REGISTRIES } from '../../src/app/registry.ts'
import { type Cli, fail } from '../../src/cli/cli.ts'
import { parseConfiguration } from '../../src/config/load.ts'
import { toPolicy } from '../../src/config/policy.ts'
import { findConfigurationRisks } from '../../src/config/risks/risks.ts'
import { adviseOnGuards } from '../../src/core/guards/remedies.ts'
import { getConflictRemedy } from '../../src/core/power/outlet-conflicts.ts'
import { RISKS, type RiskCode } from '../../src/core/risk-catalog/catalog.ts'
import { createRisk, describeRemedy, fitToMachine } from '../../src/core/risk-catalog/risk.ts'
import { listRisks } from '../../src/core/risks/list.ts'
import { getGuardPersistence } from '../../src/core/what-if/guard-persistence.ts'
import { listProtectionViews } from '../../src/http/views/protection.ts'
import type { Daemon } from '../../src/ports/daemon.ts'
import { NOON } from './clock.ts'
import { healthySiteState } from './situation.ts'

type Environment = Record<string, string>

const WATCHING = { MODE: 'dry-run', HOSTS: 'pve1=192.0.2.1' }
const SWITCHING = { HOSTS: 'pve1=192.0.2.1@0', KASA_IP: '192.0.2.9', KASA_USERNAME: 'me', KASA_PASSWORD: 'made-up' }
const FILE = 'mode: dry-run\nhosts: [{ name: pve1, address: 192.0.2.1 }]\n'

function load(env: Environment, text?: string) {
  const loaded = parseConfiguration({ env, text, file: text && 'config.yaml' }, REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return loaded.configuration
}

const loadState = (env: Environment, text?: string) => ({ ...healthySiteState(), policy: toPolicy(load(env, text)) })
const listStatusRisks = (env: Environment, text?: string) =>
  listRisks(loadState(env, text), { hasProxmox: false, needsRestart: [], channels: [], heartbeats: [] })

/** Returns the advice of `status` and `config check` for each risk. */
function listAdvice(env: Environment, text?: string): Record<string, string> {
  const risks = [...listStatusRisks(env, text), ...findConfigurationRisks(load(env, text), { guest: 'container' })]
  return Object.fromEntries(risks.map((risk) => [risk.code, describeRemedy(risk)]))
}

test('HTTP_READ and ALERTS_RING set their keys, also over a file, and a wrong value names its variable', () => {
  const env = { ...WATCHING, HTTP_READ: 'everybody', ALERTS_RING: 'critical' }
  for (const text of [undefined, `${FILE}http: { read: login }\nalerts: { ring: when-needed }\n`]) {
    const { http, alerting } = load(env, text)
    expect([http.read, alerting.alerts.ring]).toEqual(['everybody', 'critical'])
  }
  expect(() => load({ ...WATCHING, HTTP_READ: 'open' })).toThrow(/everybody.*HTTP_READ/)
  expect(() => load({ ...WATCHING, ALERTS_RING: 'always' })).toThrow(/when-needed.*ALERTS_RING/)
})

test.each<[RiskCode, Environment, RegExp]>([
  ['dry-run', WATCHING, /^Set MODE=act\.$/],
  ['no-power-device', WATCHING, /^Set KASA_IP, KASA_USERNAME and KASA_PASSWORD\. .* in HOSTS/],
  ['no-proxmox', WATCHING, /^This needs a configuration file/],
  ['no-channel', WATCHING, /^This needs a configuration file/],
  ['api-open', WATCHING, /^Set HTTP_READ=login, and give Prometheus a token from `tokens add`\.$/],
  ['no-reference', SWITCHING, /`references`.* needs a configuration file/],
  ['carrier-unknown', SWITCHING, /^Set RUNS_IN=none .*ACCEPT_SELF_CUT=true/],
  ['runs-in-unmatched', { ...SWITCHING, RUNS_IN: '105' }, /^Set RUNS_IN=none /],
  [
    'quick-to-cut',
    { ...SWITCHING, FAILURE_THRESHOLD: '1', CHECK_INTERVAL: '10' },
    /CHECK_INTERVAL or FAILURE_THRESHOLD/,
  ],
  ['off-hold-short', { ...SWITCHING, BOOT_WAIT_TIME: '2' }, /^Set BOOT_WAIT_TIME to `10s` or more\.$/],
  ['day-limit-first', { ...SWITCHING, MAX_POWER_CYCLES: '20' }, /^Lower MAX_POWER_CYCLES\./],
  ['address-mistyped', { HOSTS: 'pve1=192.0.2.1O' }, /^Write 192\.0\.2\.10 in HOSTS\.$/],
])('without a file, the advice for %s names its variable or asks for a file', (code, env, expected) => {
  const advice = listAdvice(env)[code]
  expect(advice).toMatch(expected)
  expect(advice).not.toContain('setup')
})

test('without a file, no risk of the catalogue advises `setup` without asking for a file, however often it is fitted', () => {
  const { policy } = loadState(WATCHING)
  const risks = fitToMachine(
    Object.keys(RISKS).map((code) => createRisk(code as RiskCode, '')),
    policy,
  )
  const advice = risks.map(describeRemedy)
  expect(advice.filter((text) => /setup/.test(text) && !/configuration file/.test(text))).toEqual([])
  expect(fitToMachine(risks, policy)).toEqual(risks)
})

test('with a file, advice names only the variables that override it', () => {
  const text = `${FILE}rounds: { interval: 10s }\n`
  const advice = listAdvice({ FAILURE_THRESHOLD: '1' }, text)
  expect(advice['quick-to-cut']).toMatch(/^Increase `rounds.interval` or FAILURE_THRESHOLD so .* s\.$/)
  expect(advice['no-channel']).toBe('Run `sudo proxmox-watchdog setup notifications`.')
})

test('with a file and HOSTS, advice says what keeps `setup` from running', () => {
  const advice = listAdvice(WATCHING, FILE)
  expect(advice['no-channel']).toMatch(/^Before you run `setup`, move HOSTS into the configuration file\. Run /)
  expect(advice['dry-run']).toBe('Set `mode: act` in the configuration file.')
})

test('without a file, the summary of the protection says what its features need', () => {
  const state = loadState({ ...SWITCHING, MODE: 'dry-run' })
  const daemon = {
    state: () => state,
    now: () => NOON,
    info: { configuration: 'environment', startedAt: NOON },
  } as unknown as Daemon
  const views = listProtectionViews(daemon, [])
  expect(views.find(({ area }) => area === 'power')).toMatchObject({
    sentence: expect.stringMatching(/^No UPS is set up\. This needs a configuration file/),
    command: undefined,
  })
})

test('without a file, the advice about a host that cannot be power-cycled names the variables', () => {
  const state = loadState(SWITCHING)
  expect(adviseOnGuards(state, 'pve1', ['may-run-here'])).toContain('set RUNS_IN')
  expect(adviseOnGuards(state, 'pve1', ['outlet-missing'])).toContain('its outlet in HOSTS')
  expect(getConflictRemedy('outlet-missing', 'pve1', state.policy)).toContain('Correct the outlet in HOSTS.')
  expect(getGuardPersistence(state, state.policy.hosts[0], 'may-run-here').remedy).toMatch(/^Set RUNS_IN=none/)
  expect(getGuardPersistence(state, state.policy.hosts[0], 'storm').remedy).toContain('needs a configuration file')
})

test('a command that refers to `setup` asks for a file if variables configure the watchdog', () => {
  const sentence = 'Run `proxmox-watchdog setup ssh`.'
  const lines: string[] = []
  for (const env of [{}, WATCHING]) {
    const cli = { env, globalOptions: () => ({}), terminal: { err: (line: string) => lines.push(line) } }
    fail(cli as unknown as Cli, { exit: 'no', sentence })
  }
  expect(lines).toEqual([sentence, expect.stringMatching(/ssh`\. .*configuration file/)])
})

test('a variable that repeats the file does not make the settings of a pair differ', () => {
  expect(computeConfigDigests(load({ FAILURE_THRESHOLD: '3' }, FILE))).toEqual(computeConfigDigests(load({}, FILE)))
})

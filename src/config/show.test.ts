import { expect, it } from 'vitest'
import { POWER_STRIP_YAML, TEST_REGISTRIES } from '../../test/support/config/registries.ts'
import { parseConfiguration } from './load.ts'
import { showConfiguration } from './show.ts'

const load = (text: string, env = {}) => {
  const loaded = parseConfiguration({ file: '/etc/c.yaml', text, env }, TEST_REGISTRIES)
  if (!loaded.ok) throw new TypeError(JSON.stringify(loaded.problems))
  return loaded
}

it('the output of config show loads to the same configuration', () => {
  const text = `stateDirectory: state
${POWER_STRIP_YAML}hosts:
  - &a { name: a, address: 10.0.0.1, probes: &p [icmp, { tcp: { port: 22 } }], power: [{ device: strip, outlet: 0 }] }
  - { name: b, address: 10.0.0.2, probes: *p }
`
  const loaded = load(text, { CHECK_INTERVAL: '20', KASA_USERNAME: 'u', KASA_PASSWORD: 'hunter2' })
  const shown = showConfiguration(loaded.configuration, loaded.rawConfiguration, TEST_REGISTRIES)
  expect(shown).toContain('interval: 20s # from CHECK_INTERVAL')
  expect(shown).toContain('password: { env: KASA_PASSWORD } # from KASA_PASSWORD')
  expect(shown).toContain('failureThreshold: 3 # default')
  expect(shown).toContain('bootGrace: 10m # default: offHold, and at least 10m')
  expect(shown).not.toContain('hunter2')
  // The output spells the defaults out, so it leaves no repair to be offered, and needs no variable.
  const { alerting } = loaded.configuration
  expect(load(shown).configuration).toEqual({
    ...loaded.configuration,
    alerting: { ...alerting, alerts: { ...alerting.alerts, ring: 'when-needed' } },
    undecidedRepairs: [],
    variables: undefined,
  })
})

const show = (text: string) => {
  const loaded = load(`hosts: [{ name: a, address: 10.0.0.1 }]\n${text}`)
  return showConfiguration(loaded.configuration, loaded.rawConfiguration, TEST_REGISTRIES)
}

it('config show says when the phone rings, also if the file does not', () => {
  expect(show('')).toContain('ring: when-needed # default')
  expect(show('alerts: { ring: critical }')).toMatch(/ring: critical$/m)
})

it('config show says that the watchdog’s host stays up, unless the file has stages or says otherwise', () => {
  const ups = 'ups:\n  units: [{ name: rack, server: 10.0.0.9 }]\n  hosts: [{ host: a, units: [rack] }]\n'
  expect(show(ups)).toContain('stayUp: true # default without stages')
  expect(show(`${ups}  stayUp: false`)).toMatch(/stayUp: false$/m)
  expect(show(`${ups}  stages: [{ name: all, after: 5m, hosts: [a] }]`)).not.toContain('stayUp')
})

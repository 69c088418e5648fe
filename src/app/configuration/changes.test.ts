import { expect, test } from 'vitest'
import { ConfigurationChanges } from './changes.ts'
import { loadConfiguration } from './load.ts'

const HOSTS = 'hosts: [{ name: pve1, address: 10.0.0.1 }]\n'

function configuration(more = '') {
  const loaded = loadConfiguration({ file: '/srv/config.yaml', text: HOSTS + more, env: {} })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return loaded.configuration
}

test('a reload names the sections that changed since the previous reload', () => {
  const changes = new ConfigurationChanges(configuration())
  expect(changes.record(configuration())).toMatchObject({ applied: [], needsRestart: [] })
  const next = configuration('mode: act\nhttp: { read: login }\n')
  expect(changes.record(next)).toMatchObject({ applied: ['mode', 'http'], needsRestart: [] })
  expect(changes.record(next).applied).toEqual([])
})

test('a changed listener needs a restart at every reload, until it is changed back', () => {
  const changes = new ConfigurationChanges(configuration())
  const next = configuration('http: { listen: 10.0.0.7 }\n')
  expect(changes.computeEffectiveConfiguration(next).http.listen).toBe(configuration().http.listen)
  changes.record(next)
  expect(changes.record(next)).toEqual({
    ok: true,
    sentence: 'The new configuration has been applied. Changes to http.listen take effect at the next restart.',
    applied: [],
    needsRestart: ['http.listen'],
  })
  expect(changes.record(configuration()).needsRestart).toEqual([])
})

test('a new secret whose variable the process does not have needs a restart', () => {
  const changes = new ConfigurationChanges(configuration())
  const next = configuration('channels: [{ name: phone, type: url, url: { env: ADDED_AFTER_THE_START } }]\n')
  expect(changes.record(next)).toMatchObject({
    applied: ['channels'],
    needsRestart: ['the secret ADDED_AFTER_THE_START'],
  })
})

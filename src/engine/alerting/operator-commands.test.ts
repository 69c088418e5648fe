import { afterEach, expect, test } from 'vitest'
import { AlertHarness } from '../../../test/support/engine/alert-harness.ts'
import { alertUpdate, HOUR } from '../../../test/support/engine/alert-samples.ts'

let bench: AlertHarness
afterEach(() => bench.stop())

async function start() {
  const events: string[] = []
  bench = await new AlertHarness({ onOrder: (sentence) => events.push(sentence) }).start()
  const labels = { cluster: 'home', guest: 'qemu/104' }
  await bench.submitAlerts(alertUpdate('PveGuestDown', { labels, annotations: { summary: 'web (104) is stopped' } }))
  return { events, path: bench.path, id: bench.incident('PveGuestDown').id }
}

test('each order about alerts leaves one event that names who gave it', async () => {
  const { events, path, id } = await start()
  path.acknowledge(id, 'anna', 'on my way')
  const silence = path.createSilence({ matchers: ['host=nas'], forMs: HOUR, by: 'ben', comment: '' })
  path.endSilence(silence.id ?? 0, 'cleo')
  const rule = path.ignore(id, 'dan', '')
  path.endSilence(rule.id ?? 0, 'eve')
  expect(events.map((sentence) => sentence.split(' ', 2).join(' '))).toEqual([
    'anna acknowledged',
    'ben silenced',
    'cleo ended',
    'dan ignored',
    'eve stopped',
  ])
  expect(events[0]).toBe('anna acknowledged “web (104) is stopped”: on my way')
})

test('an order that is refused, or changes nothing, leaves no event', async () => {
  const { events, path, id } = await start()
  path.acknowledge(id, 'anna', '')
  path.acknowledge(id, 'ben', '')
  path.acknowledge(99, 'ben', '')
  path.endSilence(99, 'ben')
  expect(events).toHaveLength(1)
})

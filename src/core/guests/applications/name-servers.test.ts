import { expect, test } from 'vitest'
import { choose, GUEST, JELLYFIN } from '../../../../test/support/core/guest-applications.ts'
import { DNS_ID } from './ports.ts'

const DNS = { ...JELLYFIN, id: DNS_ID, protocol: 'dns', port: 53 }
const ALLOW = { do: 'allow-restart', isAllowed: true } as const
const web = (port: number, fields = {}) => ({ ...JELLYFIN, id: String(port), port, ...fields })
const withRecord = (applications, fields = {}) => ({ ...GUEST, record: { ...GUEST.record, applications, ...fields } })
const PIHOLE = withRecord([DNS, web(80)])

test('allowing restarts of a name server marks its DNS as essential, and changes no other choice', () => {
  const pages = [web(80, { choice: 'ring' }), web(443), web(5380)]
  const { record } = choose(withRecord([{ ...DNS, choice: 'warn' }, ...pages]), ALLOW)
  expect(record.applications).toEqual([{ ...DNS, choice: 'warn', isEssential: true }, ...pages])
})

test.each([
  ['has another application', withRecord([DNS, web(80), web(8096)])],
  ['has another application that is not watched', withRecord([DNS, web(80), web(8096, { isIgnored: true })])],
  ['has another in the configuration', { ...PIHOLE, policy: { discovers: true, checks: [web(8096)] } }],
  [
    'has another that is being learned',
    { ...PIHOLE, observations: { health: { 8096: { reply: { outcome: 'answered' } } } } },
  ],
  ['has a DNS that is not watched', withRecord([{ ...DNS, isIgnored: true }, web(80)])],
  ['could be restarted already', withRecord([DNS, web(80)], { mayRestart: true })],
])('allowing restarts marks nothing in a guest that %s', (_, guest) => {
  expect(choose(guest, ALLOW).record.applications).toEqual(guest.record.applications)
})

test('a mark that the owner has removed does not return with a later consent', () => {
  const choices = [
    ALLOW,
    { do: 'mark-essential', id: DNS_ID, isEssential: false },
    { ...ALLOW, isAllowed: false },
    ALLOW,
  ]
  expect(choices.reduce(choose, PIHOLE).record.applications).toContainEqual({ ...DNS, isEssential: false })
})

test('turning restarts off marks nothing', () => {
  expect(choose(PIHOLE, { ...ALLOW, isAllowed: false }).record.applications).toEqual(PIHOLE.record.applications)
})

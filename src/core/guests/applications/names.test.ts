import { expect, test } from 'vitest'
import { findNameInTitle } from './names.ts'

test.each([
  ['Gitea: Git with a cup of tea', 'Gitea'],
  ['Login – Nextcloud', 'Nextcloud'],
  ['Sign In - Miniflux', 'Miniflux'],
  ['Paperless-ngx sign in', 'Paperless-ngx'],
  ['Welcome to nginx!', 'nginx'],
  ['Login: Wiki', 'Wiki'],
  ['Wiki — Home', 'Wiki'],
  ['Dashboard » Wiki', 'Wiki'],
  ['3 unread - Reader', 'Reader'],
  ['2FAuth', '2FAuth'],
  ['Dashboard | Uptime Kuma', 'Uptime Kuma'],
  ['Home · Mealie', 'Mealie'],
  ['\n    Node-RED\n  ', 'Node-RED'],
  ['🏠 Homer', 'Homer'],
  ['Bücher & Filme', 'Bücher & Filme'],
  ['Logins', 'Logins'],
])('the title %j names %s', (title, name) => {
  expect(findNameInTitle(title)).toBe(name)
})

test.each([
  ['Pi-hole pihole', 'pihole', 'Pi-hole'],
  ['Pi-hole pihole', 'PiHole.lan', 'Pi-hole'],
  ['PBS - Proxmox Backup Server', 'PBS', 'Proxmox Backup Server'],
  ['Uptime Kuma', 'kuma', 'Uptime Kuma'],
  ['Technitium DNS Server', 'Technitium', 'Technitium DNS Server'],
  ['Pi-hole Pi-hole', 'Pi-hole', 'Pi-hole'],
  ['media netdata', 'media', 'netdata'],
  ['Login - n8n', 'n8n', 'n8n'],
  ['Gitea: Git with a cup of tea', 'Gitea', 'Gitea'],
])('the title %j in the guest %s names %s', (title, guestName, name) => {
  expect(findNameInTitle(title, guestName)).toBe(name)
})

test.each([
  '',
  '\u3164',
  'Login',
  'Login Page',
  'Please sign in',
  'Loading...',
  'Home',
  'Default Site',
  'Unauthorized',
  '403 Forbidden',
  'Index of /',
  'Prometheus Time Series Collection and Processing Server',
])('the title %j names nothing', (title) => {
  expect(findNameInTitle(title)).toBeUndefined()
})

test.each([
  '<b>Wiki</b>',
  '`qm destroy 100`',
  '@everyone',
  '[a](http://b.test)',
  '*Wiki*',
  '{{title}}',
  'http://b.test',
])('the markup %j does not become a name', (title) => {
  expect(findNameInTitle(title)).toBeUndefined()
})

test('a name has no control character, and does not change the direction of the text around it', () => {
  expect(findNameInTitle('Wi\u0007ki\u202e')).toBe('Wiki')
})

import { expect, test } from 'vitest'
import { JELLYFIN } from '../../../../test/support/core/guest-applications.ts'
import { buildApplicationUrl } from './ports.ts'

test.each([
  [{ path: '/web/?key=hunter2' }, 'http://[fd00::5]:8096/web/'],
  [{ path: '/#hunter2' }, 'http://[fd00::5]:8096/'],
  [{ host: 'photos.example.com', protocol: 'https', path: '/api/ping' }, 'https://photos.example.com:8096/'],
  [{ protocol: 'tcp', origin: 'configured' }, undefined],
])('the link to an application with %j is %s', (fields, url) => {
  expect(buildApplicationUrl({ ...JELLYFIN, ...fields }, 'fd00::5')).toBe(url)
})

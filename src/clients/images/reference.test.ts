import { expect, test } from 'vitest'
import { findTagUpdates, formatImageReference, isVersion, parseReference } from './reference.ts'

const DIGEST = `sha256:${'ab'.repeat(32)}`

test.each([
  ['nginx', 'docker.io/library/nginx:latest'],
  ['localhost:5000', 'docker.io/library/localhost:5000'],
  ['index.docker.io/nginx:1', 'docker.io/library/nginx:1'],
  ['grafana/loki:3.0', 'docker.io/grafana/loki:3.0'],
  ['localhost/app', 'localhost/app:latest'],
  ['[::1]:5000/a__b/c--d', '[::1]:5000/a__b/c--d:latest'],
  [`nas:5000/app@${DIGEST}`, `nas:5000/app@${DIGEST}`],
  [`app:V1@${DIGEST}`, `docker.io/library/app:V1@${DIGEST}`],
])('the reference %s expands to %s', (text, full) => {
  const parsed = parseReference(text)
  expect(parsed.ok && formatImageReference(parsed.reference)).toBe(full)
})

test.each([
  '',
  'Nginx',
  'app:',
  'app:1:2',
  'a b',
  'nas.lan/../x',
  'nas:99999/x',
  'app@sha256:abc',
  'https://nas.lan/app',
  'a'.repeat(256),
])('"%s" is not a valid image reference', (text) => {
  expect(parseReference(text)).toEqual({ ok: false, sentence: expect.stringContaining('not a valid reference') })
})

test.each([
  ['1.9', '1.10 1.8 1.11-rc1 1.11.0 v2.0 latest', '1.10'],
  ['1.27-alpine', '1.30 1.29-alpine 1.28-alpine 1.30-perl', '1.29-alpine'],
  ['9', '20250108 10', '10'],
  ['4.0.1-ls45', '4.0.1-ls46 4.0.0-ls99', '4.0.1-ls46'],
  ['2025.12.4', '2026.1.0 2026.2.0b1', '2026.1.0'],
  ['v2.1.0', 'v2.0.9 v2.1.0', undefined],
])('for the tag %s, the newest update among %s is %s', (tag, tags, newest) => {
  expect(isVersion(tag)).toBe(true)
  expect(findTagUpdates(tag, tags.split(' ')).newerTag).toBe(newest)
})

test.each(['latest', 'sha-1234567', '123a456', '1.2-g12ab345'])('the tag %s is not treated as a version', (tag) => {
  expect(isVersion(tag)).toBe(false)
})

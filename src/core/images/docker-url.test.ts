import { expect, test } from 'vitest'
import { parseDockerUrl } from './docker-url.ts'

test.each([
  ['unix:///run/podman/podman.sock', { kind: 'http', socketPath: '/run/podman/podman.sock' }],
  ['tcp://media', { origin: 'http://media:2375' }],
  ['tcp://[::1]:80/', { origin: 'http://[::1]:80' }],
  ['ssh://media', { user: 'root', address: 'media', port: 22, socketPath: '/var/run/docker.sock' }],
  ['ssh://anna@[::1]:2222/run/a.sock', { user: 'anna', address: '::1', port: 2222, socketPath: '/run/a.sock' }],
])('the Docker address %s is understood', (url, endpoint) => {
  expect(parseDockerUrl(url)).toMatchObject(endpoint)
})

test.each([
  'media',
  'media:2375',
  'unix://a.sock',
  'tcp://',
  'tcp://media/v1',
  'https://media',
  'ssh://a:secret@media',
  'ssh://-x',
])('the Docker address %s is rejected', (url) => {
  expect(parseDockerUrl(url)).toBeUndefined()
})

// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the variables of Compose files and Dockerfiles
import { expect, test } from 'vitest'
import { run } from '../../../test/faces/command-line.ts'
import { folderWith, StrictRegistry } from '../../../test/images/strict-registry.ts'
import { collectNewImageNotices, EMPTY_IMAGE_CHECK_HISTORY } from '../../core/images/notices.ts'
import { checkImages } from './check.ts'
import { findImages } from './files/find.ts'
import { findTagUpdates } from './reference.ts'

type Files = Record<string, string>

/** Checks files in which `APP` stands for a repository with these tags. */
async function check(files: Files, tags = ['1'], updates = false) {
  const { address } = await StrictRegistry.with(...tags.map((tag) => `app:${tag}`))
  const texts = Object.entries(files).map(([name, text]) => [name, text.replaceAll('APP', `${address}/app`)])
  const path = folderWith(Object.fromEntries(texts))
  return { path, ...(await checkImages({ sources: [{ path, name: '.' }], registries: [], ignore: [], updates })) }
}

const pod = (image: string) => `apiVersion: v1\nkind: Pod\nspec:\n  containers:\n    - image: ${image}\n`
const service = (fields: string) => `services: { a: { ${fields} } }`
const chart = (template: string, more: Files = {}) => ({
  'Chart.yaml': 'appVersion: 0',
  'values.yaml': 'image: { repository: APP }',
  'templates/pod.yaml': pod(template),
  ...more,
})
const PLAIN = '"{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"'
const DEFAULTED = service('image: "APP:${TAG:-0}"')
const base = (kustomization: string, more: Files = {}) => ({
  'p.yaml': pod('APP:0'),
  'kustomization.yaml': `resources: [p.yaml]\n${kustomization}`,
  ...more,
})

test.each<[string, Files, string]>([
  ['a chart with the usual template', chart(PLAIN), 'missing'],
  ['a chart with a helper', chart('{{ include "image" . }}'), 'unknown'],
  ['a chart that adds a v', chart(PLAIN.replace(':', ':v')), 'unknown'],
  ['a chart with other values', chart(PLAIN, { 'values-prod.yaml': 'image: { tag: 1 }' }), 'unknown'],
  ['a disabled part of a chart', { 'values.yaml': 'db: { enabled: false, image: "APP:0" }' }, 'unknown'],
  ['a default that nothing replaces', { 'c.yaml': DEFAULTED }, 'missing'],
  ['a default that another file replaces', { 'c.yaml': DEFAULTED, 'prod.env': 'TAG=1' }, 'unknown'],
  ['an included file', { 'c.yaml': 'include: [a/c.yaml]', '.env': 'TAG=1', 'a/c.yaml': DEFAULTED }, 'exists'],
  [
    'an included file with its env_file',
    { 'c.yaml': 'include: [{ path: a/c.yaml, env_file: vars }]', vars: 'TAG=1', 'a/c.yaml': DEFAULTED },
    'exists',
  ],
  [
    'a service that extends a built one',
    { 'b.yaml': service('build: .'), 'c.yaml': service('extends: { file: b.yaml, service: a }, image: "APP:0"') },
    '',
  ],
  [
    'a service that an override builds',
    { 'compose.yaml': service('image: "APP:0"'), 'compose.override.yaml': service('build: .') },
    'unknown',
  ],
  ['an ARG that nothing sets', { Dockerfile: 'ARG V=0\nFROM APP:$V' }, 'missing'],
  ['an ARG that a script sets', { Dockerfile: 'ARG V=0\nFROM APP:$V', 'b.sh': 'make --build-arg V=1' }, 'unknown'],
  ['an image that a script builds', { 'p.yaml': pod('APP:0'), Makefile: '\tdocker build -t APP:0 .' }, 'unknown'],
  ['a base with a patch of something else', base('patches: [{ path: r.yaml }]', { 'r.yaml': 'a: 2' }), 'missing'],
  ['a base with a patch', base('patches: [{ path: i.yaml }]', { 'i.yaml': pod('APP:1') }), 'unknown exists'],
  ['a base with a JSON patch', base('patches: [{ patch: "- path: /spec/containers/0/image" }]'), 'unknown'],
  [
    'a base that Flux changes',
    base('', { 'f.yaml': 'apiVersion: a.io/v1\nkind: Kustomization\nspec: { images: [{ name: APP, newTag: 1 }] }' }),
    'unknown',
  ],
  ['an operator that adds the tag', { 'o.yaml': 'apiVersion: a.io/v1\nkind: Db\nspec: { image: APP }' }, 'unknown'],
  ['placeholders', { 'p.yaml': ['IMAGE_NAME', 'ko://a/b', 'APP:__TAG__', '<image>'].map(pod).join('---\n') }, ''],
])('an image is reported as missing only when that is certain: %s', async (_, files, states) => {
  const { images, unread } = await check(files)
  expect([images.map(({ state }) => state).join(' '), unread]).toEqual([states, []])
})

test.each([
  ['map.yaml', 'apiVersion: v1\nkind: ConfigMap\ndata:\n  pod: |\n    image: busybox:1.36', 'busybox:1.36'],
  ['env.yaml', `${pod('a')}      env:\n        - name: HELPER_IMAGE\n          value: helper:2`, 'helper:2'],
  ['args.yaml', `${pod('a')}      args: [--reloader=quay.io/a/b:v1]`, 'quay.io/a/b:v1'],
  ['argo.yaml', 'apiVersion: v1\nkind: App\nvalues: |\n  image:\n    repository: a/b', 'a/b'],
  ['.gitlab-ci.yml', 'test:\n  image:\n    name: node:24', 'node:24'],
  ['pod.json', '{"image":"redis:7"}', 'redis:7'],
  ['web.container', '[Container]\nImage=docker.io/library/nginx', 'docker.io/library/nginx'],
  ['main.tf', 'image = "grafana/loki:3.0"', 'grafana/loki:3.0'],
  [
    'run.sh',
    'curl https://nas.lan/a:1\ndocker run -p 80:80 -v data:/d \\\n -u me:1 -e A=me:2secret nginx:1.27',
    'nginx:1.27',
  ],
])('an image in %s is listed as skipped', (name, text, image) => {
  const { found } = findImages([{ path: folderWith({ [name]: text }), name: '.' }], () => false)
  expect(found.filter(({ skipReason }) => skipReason).map((use) => use.text)).toEqual([image])
})

test('Compose reads no variables from outside the folders that are searched', () => {
  const outside = folderWith({ secrets: 'TAG=hunter2' })
  const path = folderWith({
    'c.yaml': `include: [{ path: a.yaml, env_file: ${outside}/secrets }]`,
    'a.yaml': DEFAULTED,
  })
  expect(findImages([{ path, name: '.' }], () => false).found).toMatchObject([{ text: 'APP:0' }])
})

test.each([
  ['5.1.2', '5.1.4 14.3.9 20.04.1', { newerTag: '5.1.4' }],
  ['5.1.2', '5.1.4 5.2.0 6.0.0', { newerTag: '6.0.0', closerTags: ['5.1.4', '5.2.0'] }],
  ['5.1.4', '14.3.9', { possibleUpdateTag: '14.3.9' }],
  ['5.1.4-arm32v6', '5.1.4-arm32v7 5.1.4-arm64v8 20.04.1', {}],
  ['1.2-bullseye', '1.4-bookworm', { possibleUpdateTag: '1.4-bookworm' }],
  ['1.27', '1.27.3 1.28-rc1 20250108', {}],
  ['20250108', '20250301', { newerTag: '20250301' }],
])('for the tag %s, the registry tags %s give %j', (tag, tags, updates) => {
  expect(findTagUpdates(tag, tags.split(' '))).toEqual(updates)
})

test('an image whose updates are unknown does not look up to date, and a version among them is reported', async () => {
  const files = { Dockerfile: 'FROM APP:latest\nFROM APP:1.0-old\nFROM APP:2.0' }
  const { path, ...report } = await check(files, ['latest', '1.0-old', '2.0'], true)
  const { out } = await run(['images', 'check', '--updates', '--all', path])
  expect(out.match(/^\w.*app:.*/gm)?.map((line) => line.replace(/ +\S+\/app/, ''))).toEqual([
    'cannot tell:1.0-old',
    'cannot tell:latest',
    'exists:2.0',
  ])
  expect(out).toContain('Could not check 2 images for updates.')
  expect(
    collectNewImageNotices(report, collectNewImageNotices(report, EMPTY_IMAGE_CHECK_HISTORY).history).notices,
  ).toMatchObject([{ code: 'image-check-incomplete', sentence: expect.stringContaining('app:1.0-old') }])
})

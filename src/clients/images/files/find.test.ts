// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the variables of Compose files and Dockerfiles
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { folderWith } from '../../../../test/images/strict-registry.ts'
import { findImages, MAX_FILE_BYTES } from './find.ts'

const search = (path: string) => findImages([{ path, name: '.' }], (name) => name === 'ignored')

function found(files: Parameters<typeof folderWith>[0]): string[] {
  const { found, readErrors } = search(folderWith(files))
  expect(readErrors).toEqual([])
  return found.map(({ file, line, text, skipReason }) => `${file}:${line} ${text}${skipReason ? ' (skipped)' : ''}`)
}

const pod = (image: string) => `apiVersion: v1\nkind: Pod\nspec: { containers: [{ image: ${image} }] }\n`

test('Kubernetes objects name images at any depth, but not in labels or data', () => {
  const text = `${pod('a:1')}---
apiVersion: batch/v1
kind: CronJob
metadata: { labels: { image: label } }
spec: { jobTemplate: { initContainers: [{ image: b }, { image: c, imagePullPolicy: Never }] } }
---
{ apiVersion: v1, kind: ConfigMap, data: { image: logo.png } }
---
{ apiVersion: v2, kind: HelmRelease, spec: { values: { app: { image: { repository: d, tag: 1.10 } } } } }
---
`
  expect(found({ 'k.yml': text })).toEqual(['k.yml:3 a:1', 'k.yml:8 b', 'k.yml:8 c (skipped)', 'k.yml:12 d:1.10'])
})

test('a placeholder in a Kustomize base is checked only as each overlay replaces it', () => {
  expect(
    found({
      'base/pod.yaml': `${pod('app:0')}---\n${pod('side:1')}`,
      'base/kustomization.yaml': 'resources: [pod.yaml]',
      'prod/kustomization.yaml': 'resources: [../base]\nimages: [{ name: app, newName: real, newTag: "2" }]',
      'test/kustomization.yaml': 'resources: [../base]\nimages: [{ name: app, newName: other }]',
    }),
  ).toEqual(['base/pod.yaml:7 side:1', 'prod/kustomization.yaml:2 real:2', 'test/kustomization.yaml:2 other:0'])
})

test('a kustomization that includes itself loses no image', () => {
  expect(found({ 'kustomization.yaml': 'resources: [., p.yaml]', 'p.yaml': pod('a') })).toEqual(['p.yaml:3 a'])
})

test('Compose takes variables from .env and images from anchors, and skips what it builds', () => {
  const text = [
    'x-common: &common { image: "a:${TAG}" }',
    'services:',
    '  a: { <<: [*common], ports: !reset [] }',
    '  b: { image: "b:${EMPTY:-${OTHER:-7}}" }',
    '  c: { image: "c:$UNSET" }',
    '  d: { image: d, build: . }',
    '  worker: { image: d }',
  ].join('\n')
  expect(found({ 'c.yaml': text, '.env': 'TAG="3" # pinned\nEMPTY=\n' })).toEqual([
    'c.yaml:1 a:3',
    'c.yaml:4 b:7',
    'c.yaml:5 c:$UNSET (skipped)',
    'c.yaml:6 d (skipped)',
    'c.yaml:7 d (skipped)',
  ])
})

test('a Dockerfile names images by its ARGs, and not by its stages or here-documents', () => {
  const text = [
    'ARG V="12" NONE',
    'ARG BASE=debian:${V}-slim',
    'from --platform=$BUILDPLATFORM \\',
    '# comment',
    '  $BASE as Build',
    'ARG V=13',
    "RUN python3 <<'END'",
    'from os import path',
    'END',
    'FROM build',
    'FROM scratch',
    'FROM node:$V',
    'FROM $NONE',
    'COPY --from=build /a /a',
    'COPY --link --from=tool:1 /b /b',
    'RUN --mount=type=bind,from=tool:2,target=/c mail --from=a@b',
  ].join('\n')
  expect(found({ Dockerfile: text }).map((line) => line.replace('Dockerfile:', ''))).toEqual([
    '3 debian:12-slim',
    '12 node:12',
    '13 $NONE (skipped)',
    '15 tool:1',
    '16 tool:2',
  ])
})

test('policy patterns, encrypted values and empty ARGs are skipped rather than reported as invalid', () => {
  expect(
    found({
      Dockerfile: 'ARG NONE=""\nFROM $NONE\nFROM a:${NONE}-slim\nFROM ${NONE}b\nFROM c:',
      'policy.yaml': pod('"!*:latest"'),
      'values.sops.yaml': 'image: { repository: a, tag: "ENC[AES256_GCM,data:eA==,type:str]" }',
    }),
  ).toEqual([
    'Dockerfile:2 $NONE (skipped)',
    'Dockerfile:3 a:${NONE}-slim (skipped)',
    'Dockerfile:4 b',
    'Dockerfile:5 c:',
    'policy.yaml:3 !*:latest (skipped)',
    'values.sops.yaml:1 The image (skipped)',
  ])
})

test('references are assembled from Helm values, and only the main image gets the chart version', () => {
  const values = `image: { registry: nas.lan, repository: app, tag: "" }
db: { image: { repository: db, tag: null } }
initImage: { repository: init, tag: 2 }
old: { image: old, imageTag: 3 }
git: { repository: https://example.org/x, tag: v1 }`
  expect(found({ 'values.yaml': values, 'Chart.yaml': 'appVersion: 1.20', 'templates/p.yaml': pod('x') })).toEqual([
    'values.yaml:1 nas.lan/app:1.20',
    'values.yaml:2 db (skipped)',
    'values.yaml:3 init:2',
    'values.yaml:4 old:3',
  ])
})

test('workflows name images as containers, services and steps', () => {
  const text =
    'jobs:\n  a: { container: a, services: { db: { image: b } } }\n  b: { container: { image: "${{ matrix.os }}" }, steps: [{ uses: x/y@v1 }, { uses: "docker://c" }] }'
  expect(found({ '.github/workflows/ci.yml': text }).map((line) => line.split('yml:')[1])).toEqual([
    '2 a',
    '2 b',
    '3 ${{ matrix.os }} (skipped)',
    '3 c',
  ])
})

test('files from Windows are read, and pictures, packages and ignored folders are not', () => {
  const files = {
    'a.yaml': Buffer.from(`\ufeff${pod('a').replaceAll('\n', '\r\n')}`, 'utf16le'),
    'b.Dockerfile': '\ufeffFROM \\\r\n b\r\n',
    'card.yaml': 'image: /local/house.png',
    'node_modules/x/Dockerfile': 'FROM x',
    'ignored/Dockerfile': 'FROM x',
  }
  expect(found(files)).toEqual(['a.yaml:3 a', 'b.Dockerfile:1 b'])
})

test('symbolic links are not followed, even for .env', () => {
  const outside = folderWith({ secrets: 'TOKEN=hunter2', Dockerfile: 'FROM x' })
  const folder = folderWith({ 'c.yaml': 'services: { a: { image: a/$TOKEN } }' })
  symlinkSync(join(outside, 'secrets'), join(folder, '.env'))
  symlinkSync(outside, join(folder, 'more'))
  expect(search(folder).found.map(({ text }) => text)).toEqual(['a/$TOKEN'])
})

test('a file that is broken or too large is named, and the others are read', () => {
  const files = {
    'a.yaml': 'image: a\n  password: hunter2: [',
    'b.yaml': Buffer.alloc(MAX_FILE_BYTES + 1),
    'c.yaml': `image: ${'['.repeat(20_000)}`,
    'd.yaml': pod('d'),
    'e.yaml': Buffer.from(pod('e'), 'utf16le'),
  }
  expect(search(folderWith(files))).toMatchObject({
    found: [{ text: 'd' }],
    readErrors: [
      { place: 'a.yaml', why: 'Line 1 is not valid YAML.' },
      { place: 'b.yaml', why: 'The file is larger than 8 MiB.' },
      { place: 'c.yaml' },
      { place: 'e.yaml', why: expect.stringContaining('UTF-16 without a byte order mark') },
    ],
  })
})

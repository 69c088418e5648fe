import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, describe, expect, test } from 'vitest'
import { parse, parseAllDocuments, stringify } from 'yaml'
import { isExecutable } from '../../scripts/peers/unpack.ts'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { peer } from '../peers/find-peer.ts'
import { complaints } from './kubernetes-schemas.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const home = mkdtempSync(join(tmpdir(), 'watchdog-kubernetes-'))
afterAll(() => rmSync(home, { recursive: true, force: true }))

const manifests = join(home, 'proxmox-watchdog/deploy/kubernetes')
cpSync(join(root, 'deploy/kubernetes'), manifests, { recursive: true })

/** The page tells its reader to create folders. Their files are the code blocks that begin with a path. */
const page = readFileSync(join(root, 'docs/kubernetes.md'), 'utf8')
for (const [, path, text] of page.matchAll(/```\w+\n# (\w+\/[\w.]+)\n(.*?)```/gs)) {
  mkdirSync(join(home, path, '..'), { recursive: true })
  writeFileSync(join(home, path), text)
}

cpSync(join(home, 'home/kasa.env'), join(home, 'three/kasa.env'))
cpSync(join(manifests, 'overlays/watchdog-pair/config.yaml'), join(home, 'three/config.yaml'))
for (const name of ['ca.crt', 'tls.crt', 'tls.key']) writeFileSync(join(home, 'three', name), name)

/** Debian 12 has kubectl 1.20, which knows only the deprecated fields. It builds a copy that is translated to them. */
const translated = mkdtempSync(join(tmpdir(), 'watchdog-kubernetes-'))
afterAll(() => rmSync(translated, { recursive: true, force: true }))
cpSync(home, translated, { recursive: true })
const kustomizations = globSync('**/kustomization.yaml', { cwd: home })
for (const path of kustomizations) {
  const { resources, patches = [], secretGenerator = [], ...rest } = parse(readFileSync(join(home, path), 'utf8'))
  const old = {
    ...rest,
    bases: resources.filter((name) => !name.endsWith('.yaml')),
    resources: resources.filter((name) => name.endsWith('.yaml')),
    patchesStrategicMerge: patches.map((patch) => patch.path),
    secretGenerator: secretGenerator.map(({ envs, ...generator }) => ({ ...generator, env: envs?.[0] })),
  }
  writeFileSync(join(translated, path), stringify(old))
}

const own = peer('kubectl')
const installed = (process.env.PATH ?? '')
  .split(':')
  .map((folder) => join(folder, 'kubectl'))
  .find(isExecutable)
const kubectls = [...new Set(['path' in own ? own.path : [], installed ?? []].flat())]
const why = kubectls.length > 0 ? '' : `: ${own.missing}`

const tooOld = kubectls.filter((kubectl) => /v1\.20\./.test(String(execFileSync(kubectl, ['version', '--client']))))

function build(kubectl, folder) {
  const path = tooOld.includes(kubectl) ? folder.replace(home, translated) : folder
  const { stdout, stderr, status } = spawnSync(kubectl, ['kustomize', path], { encoding: 'utf8' })
  expect({ stderr, status }).toEqual({ stderr: '', status: 0 })
  return parseAllDocuments(stdout).map((document) => unfoldSecret(document.toJS()))
}

/** Kustomize folds long base64 values. The API server ignores those line breaks, but the schema does not. */
function unfoldSecret(object) {
  if (object.kind !== 'Secret' || object.data === undefined) return object
  const data = Object.entries(object.data).map(([key, value]) => [key, value.replaceAll('\n', '')])
  return { ...object, data: Object.fromEntries(data) }
}

const folders = [
  ...['watchdog', 'relay', 'monitoring'].map((name) => join(manifests, name)),
  ...readdirSync(join(manifests, 'overlays')).map((name) => join(manifests, 'overlays', name)),
  join(home, 'home'),
  join(home, 'relays'),
  join(home, 'three'),
]
const objectsIn = (folder) => build(kubectls[0], folder)
const named = (objects, kind, name) =>
  objects.find((object) => object.kind === kind && (name === undefined || object.metadata.name === name))

/** The environment that a container gets from the objects. */
function environmentOf(objects, { envFrom = [] }) {
  const data = envFrom.flatMap(({ configMapRef, secretRef }) => {
    const object = named(objects, configMapRef ? 'ConfigMap' : 'Secret', (configMapRef ?? secretRef).name)
    const decoded = Object.entries(object.kind === 'Secret' ? (object.data ?? {}) : {})
    return [
      ...Object.entries(object.kind === 'ConfigMap' ? object.data : (object.stringData ?? {})),
      ...decoded.map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
    ]
  })
  return Object.fromEntries(data)
}

const containerOf = (objects) => objects.find(({ spec }) => spec?.template).spec.template.spec.containers[0]
const said = (loaded) => (loaded.ok ? [] : loaded.problems.map(({ path, message }) => `${path} ${message}`))

test('the schemas reject a value and a field that the API server would reject', async () => {
  const service = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'a' } }
  const wrong = [{ ports: [{ port: 'x' }] }, { selektor: {} }].map((spec) => ({ ...service, spec }))
  expect((await complaints(wrong)).join()).toMatch(/port must be integer.*selektor"' does not exist/s)
})

test.for(kustomizations)('%s has no field that a current kubectl warns about', (path) => {
  expect(readFileSync(join(home, path), 'utf8')).not.toMatch(/^(?:bases|patches\w+|commonLabels|vars|imageTags):/m)
})

describe.skipIf(why !== '')(`the manifests${why}`, () => {
  test('the manifests are valid for the API server when built with every installed kubectl', async () => {
    const built = kubectls.flatMap((kubectl) => folders.flatMap((folder) => build(kubectl, folder)))
    expect(await complaints(built)).toEqual([])
    const images = built.filter(({ spec }) => spec?.template).map((object) => containerOf([object]).image)
    expect(images.filter((image) => !/:[0-9a-f]{12}$/.test(image))).toEqual([])
    const elsewhere = built.filter(
      ({ kind, metadata }) => kind !== 'Namespace' && metadata.namespace !== 'proxmox-watchdog',
    )
    expect(elsewhere).toEqual([])
  })

  test('the watchdog rejects the shipped placeholders, and runs in dry-run once they are filled in as documented', () => {
    const shipped = objectsIn(join(manifests, 'watchdog'))
    const keys = ['BOOT_WAIT_TIME', 'CHECK_INTERVAL', 'FAILURE_THRESHOLD', 'HOSTS', 'KASA_IP', 'MAX_POWER_CYCLES']
    expect(Object.keys(named(shipped, 'ConfigMap', 'watchdog-config').data).sort()).toEqual([
      ...keys,
      'METRICS_PORT',
      'MODE',
    ])
    const placeholders = ['HOSTS', 'KASA_IP', 'KASA_USERNAME', 'KASA_PASSWORD']
    expect(said(loadConfiguration({ env: environmentOf(shipped, containerOf(shipped)) }))).toEqual(
      placeholders.map((name) => expect.stringMatching(`^${name} is still set to the placeholder`)),
    )
    const filled = objectsIn(join(home, 'home'))
    const loaded = loadConfiguration({ env: environmentOf(filled, containerOf(filled)) })
    expect(said(loaded)).toEqual([])
    expect(loaded.configuration).toMatchObject({ mode: 'dry-run', hosts: [{ name: 'pve1' }, { name: 'pve2' }] })
  })

  test.for(['watchdog', 'overlays/watchdog-file', 'overlays/watchdog-pair'])(
    '%s tells the pod its node’s address',
    (name) => {
      expect(containerOf(objectsIn(join(manifests, name))).env).toEqual([
        { name: 'NODE_IP', valueFrom: { fieldRef: { fieldPath: 'status.hostIP' } } },
      ])
    },
  )

  test('the variant with a configuration file drops the environment keys, and its addresses must be filled in', () => {
    const objects = objectsIn(join(manifests, 'overlays/watchdog-file'))
    const env = environmentOf(objects, containerOf(objects))
    expect(Object.keys(env)).toEqual(['KASA_PASSWORD', 'KASA_USERNAME'])
    const text = named(objects, 'ConfigMap', 'watchdog-config').data['config.yaml']
    const problems = said(loadConfiguration({ text, env: {} }))
    expect(problems).toEqual([expect.stringContaining('ADDRESS is a placeholder')])
    expect(said(loadConfiguration({ text: text.replaceAll('ADDRESS', '10.0.0.1'), env: {} }))).toEqual([])
  })

  test('three replicas run on different nodes, with a configuration that lets only one of them act', () => {
    const objects = objectsIn(join(manifests, 'overlays/watchdog-pair'))
    const { replicas, template } = named(objects, 'Deployment').spec
    expect(replicas).toBe(3)
    expect(template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution).toEqual([
      { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: template.metadata.labels } },
    ])
    const text = named(objects, 'ConfigMap').data['config.yaml']
    expect(said(loadConfiguration({ text, env: {} }))).not.toEqual([])
    const { configuration } = loadConfiguration({ text: text.replaceAll('ADDRESS', '10.0.0.1'), env: {} })
    const { mountPath } = containerOf(objects).volumeMounts.find(({ name }) => name === 'etcd')
    expect(configuration.pair.tls.keyFile).toBe(`${mountPath}/tls.key`)
  })

  test('no documented folder puts a placeholder into a Secret, with any installed kubectl', () => {
    const applied = [...page.matchAll(/kubectl apply -k ([\w/-]+)/g)].map(([, folder]) =>
      join(home, folder.startsWith('deploy/') ? 'proxmox-watchdog' : '', folder),
    )
    expect(applied).toContain(join(home, 'three'))
    const built = kubectls.flatMap((kubectl) => applied.flatMap((folder) => build(kubectl, folder)))
    const secrets = built.filter(({ kind }) => kind === 'Secret')
    expect(JSON.stringify(secrets)).not.toMatch(new RegExp(`REPLACE-ME|${btoa('REPLACE-ME')}`))
  })

  test('each relay has a configuration that names the other by its service', () => {
    const objects = objectsIn(join(manifests, 'relay'))
    const { data } = named(objects, 'ConfigMap', 'relay-config')
    const peers = ['relay-0', 'relay-1'].map((name) => {
      expect(named(objects, 'Service', name).spec.selector).toEqual({ 'statefulset.kubernetes.io/pod-name': name })
      const loaded = loadConfiguration({ text: data[`${name}.yaml`], env: {} })
      expect(said(loaded)).toEqual([])
      return loaded.configuration.alerting.relay.peer
    })
    expect(peers).toEqual(['http://relay-1:8000', 'http://relay-0:8000'])
  })
})

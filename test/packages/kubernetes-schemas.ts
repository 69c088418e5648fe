import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

type KubernetesObject = { readonly apiVersion: string; readonly kind: string }

const root = fileURLToPath(new URL('../..', import.meta.url))
const OF_OPERATORS: Readonly<Record<string, string>> = {
  'monitoring.coreos.com': '@kubernetes-models/prometheus-operator',
  'external-secrets.io': '@kubernetes-models/external-secrets',
}

const moduleOf = (apiVersion: string) =>
  `${OF_OPERATORS[apiVersion.split('/')[0] as string] ?? 'kubernetes-models'}/${apiVersion}`

/**
 * Returns the problems that the API server would reject: invalid values and unknown fields. The schemas accept unknown
 * fields, so the objects are also compiled as typed literals, which makes the compiler report those fields.
 */
export async function complaints(objects: readonly KubernetesObject[]): Promise<string[]> {
  const found: string[] = []
  for (const object of objects) {
    const Model = (await import(moduleOf(object.apiVersion)))[object.kind]
    try {
      new Model(object).validate()
    } catch (error) {
      found.push(`${object.kind}: ${(error as Error).message}`)
    }
  }
  return [...found, ...unknownFields(objects)]
}

function unknownFields(objects: readonly KubernetesObject[]): string[] {
  const literals = objects.map((object, index) => {
    const type = `import('${moduleOf(object.apiVersion)}').I${object.kind}`
    return `export const object${index}: ${type} = ${JSON.stringify(object, null, 1)}`
  })
  // The folder must be inside the project, so that the compiler finds the packages.
  mkdirSync(join(root, '.cache'), { recursive: true })
  const folder = mkdtempSync(join(root, '.cache/kubernetes-'))
  try {
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
    writeFileSync(join(folder, 'objects.ts'), literals.join('\n'))
    const options = [
      '--noEmit',
      '--strict',
      '--skipLibCheck',
      '--module',
      'nodenext',
      '--types',
      '',
      '--pretty',
      'false',
    ]
    const compiler = join(root, 'node_modules/typescript/bin/tsc')
    execFileSync(process.execPath, [compiler, ...options, '--ignoreConfig', 'objects.ts'], { cwd: folder })
    return []
  } catch (error) {
    return String((error as { stdout?: Buffer }).stdout ?? error)
      .trim()
      .split('\n')
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

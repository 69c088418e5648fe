import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { decodeText } from '../../config/text-encoding.ts'
import { isRecord, parseJsonObject } from '../../core/json.ts'
import type { RegistryAccess } from './registry.ts'

/** Returns the credentials that `docker login` stored in `config.json`. Credential helpers are not run. */
export function readDockerCredentials({ DOCKER_CONFIG, HOME = '/' }: NodeJS.ProcessEnv): RegistryAccess[] {
  let auths: unknown
  try {
    const file = join(DOCKER_CONFIG || join(HOME, '.docker'), 'config.json')
    auths = parseJsonObject(decodeText(readFileSync(file)))?.auths
  } catch {
    return []
  }
  return Object.entries(isRecord(auths) ? auths : {}).flatMap(([address, entry]) => {
    if (!isRecord(entry) || typeof entry.auth !== 'string' || entry.auth === '') return []
    // Docker Hub is stored as https://index.docker.io/v1/.
    return [{ registry: address.replace(/^\w+:\/\/|\/.*/g, ''), login: Buffer.from(entry.auth, 'base64').toString() }]
  })
}

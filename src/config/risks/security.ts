import { isRecord } from '../../core/json.ts'
import { createRisk } from '../../core/risk-catalog/risk.ts'
import { arrayOrEmpty } from '../path.ts'
import {
  collectSecrets,
  findSecretProblem,
  MissingSecretError,
  type Secret,
  UndecodableSecretError,
} from '../secret.ts'
import { configuredComponents, type RiskRule } from './rule.ts'

const WORLD_WRITABLE_BIT = 0o002
const WORLD_READABLE_BIT = 0o004

export const unverifiedTlsRisk: RiskRule = (configuration) => {
  return configuredComponents(configuration).flatMap(({ name, settings }) => {
    if (collectSecrets(settings).length === 0 || !skipsVerification(settings)) return []
    const sentence = `The secret for ${name} could be sent to an impostor, because the server’s certificate is not verified.`
    return [createRisk('tls-unverified', sentence)]
  })
}

/** Detects `tls: { verify: false }` and the fence agents' `ssl_insecure` option. */
function skipsVerification(settings: unknown): boolean {
  if (!isRecord(settings)) return false
  if (arrayOrEmpty(settings.endpoints).some(skipsVerification)) return true
  if (isRecord(settings.tls) && settings.tls.verify === false) return true
  const options = isRecord(settings.options) ? settings.options : {}
  return ['ssl_insecure', 'ssl-insecure'].some((key) => ['1', 'true', 'yes', 'on'].includes(String(options[key])))
}

export const missingSecretRisk: RiskRule = (configuration, { revealSecrets = false }) => {
  if (!revealSecrets) return []
  return configuredComponents(configuration).flatMap(({ name, settings }) =>
    collectSecrets(settings).flatMap(({ path, secret }) => {
      try {
        secret.reveal()
        return []
      } catch (error) {
        if (!(error instanceof MissingSecretError)) throw error
        if (error instanceof UndecodableSecretError) return []
        const sentence = `The ${path} for ${name} is missing: ${error.message}.`
        const envHint = 'env' in secret.source ? ` as a line \`${secret.source.env}=...\`, without \`export\`` : ''
        const remedy = `Set it on the watchdog’s machine, in the systemd unit or its environment file${envHint}.`
        return [createRisk('secret-missing', sentence, { remedy })]
      }
    }),
  )
}

/**
 * Warns about invalid characters and stray whitespace in secrets, which would otherwise only show up as a failed login.
 */
export const malformedSecretRisk: RiskRule = (configuration, { revealSecrets = false }) => {
  if (!revealSecrets) return []
  return configuredComponents(configuration).flatMap(({ name, settings }) =>
    collectSecrets(settings).flatMap(({ path, secret }) => {
      const problem = inspectSecret(secret)
      if (problem === undefined) return []
      const sourceName = 'env' in secret.source ? secret.source.env : secret.source.file
      const sentence = `The ${path} for ${name} (from ${sourceName}) ${problem.description}.`
      return [createRisk(problem.isUsable ? 'secret-blank' : 'secret-unusable', sentence, { remedy: problem.remedy })]
    }),
  )
}

function inspectSecret(secret: Secret): ReturnType<typeof findSecretProblem> {
  try {
    return findSecretProblem(secret.reveal(), secret.form)
  } catch (error) {
    if (error instanceof UndecodableSecretError) return error.problem
    if (error instanceof MissingSecretError) return undefined
    throw error
  }
}

export const worldReadableSecretRisk: RiskRule = (configuration, { getFileMode }) => {
  const files = configuredComponents(configuration).flatMap(({ settings }) =>
    collectSecrets(settings).flatMap(({ secret }) => ('file' in secret.source ? [secret.source.file] : [])),
  )
  return [...new Set(files)].flatMap((file) => {
    if (((getFileMode?.(file) ?? 0) & WORLD_READABLE_BIT) === 0) return []
    const sentence = `The secret in ${file} can be read by every user on this machine.`
    return [createRisk('secret-readable', sentence, { remedy: `Run \`chmod o= ${file}\`.` })]
  })
}

export const worldWritableConfigRisk: RiskRule = ({ file }, { getFileMode }) => {
  if (file === undefined || ((getFileMode?.(file) ?? 0) & WORLD_WRITABLE_BIT) === 0) return []
  const sentence = `Every user on this machine can write to ${file}, and can therefore cut power to hosts and run programs as the watchdog.`
  return [createRisk('file-writable', sentence, { remedy: `Run \`chmod o-w ${file}\`.` })]
}

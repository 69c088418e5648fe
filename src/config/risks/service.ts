import { dirname, resolve, sep } from 'node:path'
import { formatRootCommand } from '../../core/format.ts'
import { createRisk } from '../../core/risk-catalog/risk.ts'
import type { Configuration } from '../configuration.ts'
import { DEFAULT_STATE_DIRECTORY, SERVICE_CONFIG_FILE } from '../locate.ts'
import { collectSecrets } from '../secret.ts'
import type { RiskRule } from './rule.ts'

/** The systemd unit hides these directories from the service (ProtectHome, PrivateTmp). */
const HIDDEN_DIRECTORIES = ['/home', '/root', '/run/user', '/tmp', '/var/tmp']

const isWithin = (path: string, folder: string) => path === folder || path.startsWith(folder + sep)

/**
 * Warns if the systemd service cannot write to the state directory. The same directory may be writable when the
 * watchdog is started from a shell.
 */
export const unwritableStateRisk: RiskRule = ({ file, stateDirectory }) => {
  const isInConfigDirectory = file !== undefined && isWithin(stateDirectory, resolve(dirname(file)))
  if (!isInConfigDirectory && !HIDDEN_DIRECTORIES.some((folder) => isWithin(stateDirectory, folder))) return []
  const sentence = `The state directory is ${stateDirectory}. That is fine for a trial run, but the service cannot write there and will not start.`
  const remedy = `Remove \`stateDirectory\` before you start the service, which keeps its state in ${DEFAULT_STATE_DIRECTORY}.`
  return [createRisk('state-out-of-reach', sentence, { remedy })]
}

/**
 * Warns about files that the service cannot read. The problem is easy to miss, because root and the file's owner can
 * read them.
 */
export const unreadableFileRisk: RiskRule = (configuration, { canServiceUserRead, lacksSudo }) => {
  const { file } = configuration
  if (file === undefined || resolve(file) !== SERVICE_CONFIG_FILE || canServiceUserRead === undefined) return []
  const secrets = collectSecrets(configuration).flatMap(({ secret }) =>
    'file' in secret.source ? [secret.source.file] : [],
  )
  return [...new Set([file, ...secrets, ...listNonSecretFiles(configuration)])].flatMap((path) => {
    const isHidden = HIDDEN_DIRECTORIES.some((folder) => isWithin(resolve(path), folder))
    if (!isHidden && canServiceUserRead(path) !== false) return []
    // ssh refuses a private key that its group can read, so the service has to own the key.
    const commands = listSshKeyFiles(configuration).includes(path)
      ? [`chown proxmox-watchdog ${path}`, `chmod 600 ${path}`]
      : [`chgrp proxmox-watchdog ${path}`, `chmod g+r ${path}`]
    const grantCommand = commands.map((command) => formatRootCommand(command, lacksSudo)).join(' && ')
    const remedy = isHidden ? `Move it to ${dirname(SERVICE_CONFIG_FILE)}.` : `Run \`${grantCommand}\`.`
    return [createRisk('file-out-of-reach', `The service cannot read ${path}.`, { remedy })]
  })
}

/** Warns about keys, certificates and folders that do not exist. Another rule reports missing secrets. */
export const missingFileRisk: RiskRule = (configuration, { isMissing }) =>
  [...new Set(listNonSecretFiles(configuration))]
    .filter((file) => isMissing?.(file))
    .map((file) => createRisk('file-missing', `The configuration refers to ${file}, which does not exist.`))

const listSshKeyFiles = ({ proxmox, ups, images }: Configuration) => {
  const logins = [...proxmox.map(({ ssh }) => ssh), ...(ups?.logins ?? []), ...(images?.dockerHosts ?? [])]
  return [...new Set(logins.flatMap((ssh) => ssh?.keyFile ?? []))]
}

/** Returns the paths of the files that the configuration refers to, except for secret files. */
function listNonSecretFiles(configuration: Configuration): string[] {
  const { http, pair, images } = configuration
  const certificates = [http.tls, pair?.tls].flatMap((tls) => Object.values(tls ?? {}))
  return [...listSshKeyFiles(configuration), ...certificates, ...(images?.paths ?? [])]
}

/** Warns about lines in the environment file that `config check` accepts but systemd ignores. */
export const ignoredEnvironmentLinesRisk: RiskRule = ({ file }, { findEnvironmentFileProblem }) => {
  const problem =
    file !== undefined && resolve(file) === SERVICE_CONFIG_FILE ? findEnvironmentFileProblem?.() : undefined
  if (problem === undefined) return []
  const sentence = `The service is missing variables from ${problem.file}: systemd ignores ${problem.message}.`
  return [createRisk('environment-passed-over', sentence)]
}

import { dirname, resolve, sep } from 'node:path'
import type { Configuration } from '../configuration.ts'
import { DEFAULT_STATE_DIRECTORY, SERVICE_CONFIG_FILE } from '../locate.ts'
import { secretsOf } from '../secret.ts'
import type { Risk, RiskRule } from './risk.ts'

/** The systemd unit hides these directories from the service (ProtectHome, PrivateTmp). */
const HIDDEN_DIRECTORIES = ['/home', '/root', '/run/user', '/tmp', '/var/tmp']

const isWithin = (path: string, folder: string) => path === folder || path.startsWith(folder + sep)

/**
 * Warns about a state directory that works when the watchdog is run by hand, but that the systemd service cannot write
 * to.
 */
export const unwritableStateRisk: RiskRule = ({ file, stateDirectory }) => {
  const isBeside = file !== undefined && isWithin(stateDirectory, resolve(dirname(file)))
  if (!isBeside && !HIDDEN_DIRECTORIES.some((folder) => isWithin(stateDirectory, folder))) return []
  return [
    {
      code: 'state-out-of-reach',
      sentence: `The state directory is ${stateDirectory}. That is fine for a trial run, but the service cannot write there and will not start.`,
      remedy: `Remove \`stateDirectory\` before you start the service, which keeps its state in ${DEFAULT_STATE_DIRECTORY}.`,
    },
  ]
}

/**
 * Warns about files that the service cannot read. The problem is easy to miss, because root and the file's owner can
 * read them.
 */
export const unreadableFileRisk: RiskRule = (configuration, { serviceMayRead }) => {
  const { file } = configuration
  if (file === undefined || resolve(file) !== SERVICE_CONFIG_FILE || serviceMayRead === undefined) return []
  const secrets = secretsOf(configuration).flatMap(({ secret }) =>
    'file' in secret.source ? [secret.source.file] : [],
  )
  return [...new Set([file, ...secrets, ...otherFiles(configuration)])].flatMap((each): Risk[] => {
    const isHidden = HIDDEN_DIRECTORIES.some((folder) => isWithin(resolve(each), folder))
    if (!isHidden && serviceMayRead(each) !== false) return []
    // ssh refuses a private key that its group can read, so the service has to own the key.
    const grant = sshKeys(configuration).includes(each)
      ? `sudo chown proxmox-watchdog ${each} && sudo chmod 600 ${each}`
      : `sudo chgrp proxmox-watchdog ${each} && sudo chmod g+r ${each}`
    const remedy = isHidden ? `Move it to ${dirname(SERVICE_CONFIG_FILE)}.` : grant
    return [{ code: 'file-out-of-reach', sentence: `The service cannot read ${each}.`, remedy }]
  })
}

/** Warns about keys, certificates and folders that do not exist. Another rule reports missing secrets. */
export const missingFileRisk: RiskRule = (configuration, { isMissing }) =>
  [...new Set(otherFiles(configuration))]
    .filter((file) => isMissing?.(file))
    .map((file) => ({
      code: 'file-missing',
      sentence: `The configuration refers to ${file}, which does not exist.`,
      remedy: 'Create it, or correct the path.',
    }))

const sshKeys = ({ proxmox }: Configuration) => proxmox.flatMap(({ ssh }) => ssh?.keyFile ?? [])

/** Returns the files that the configuration names, except for secrets. */
function otherFiles(configuration: Configuration): string[] {
  const { http, pair, images } = configuration
  const certificates = [http.tls, pair?.tls].flatMap((tls) => Object.values(tls ?? {}))
  return [...sshKeys(configuration), ...certificates, ...(images?.paths ?? [])]
}

/** Warns about lines in the environment file that `config check` accepts but systemd ignores. */
export const ignoredEnvironmentRisk: RiskRule = ({ file }, { environmentTrouble }) => {
  const trouble = file !== undefined && resolve(file) === SERVICE_CONFIG_FILE ? environmentTrouble?.() : undefined
  if (trouble === undefined) return []
  return [
    {
      code: 'environment-passed-over',
      sentence: `The service is missing variables from ${trouble.file}: systemd ignores ${trouble.words}.`,
      remedy: 'Save the file as UTF-8 without a byte order mark.',
    },
  ]
}

import { statfsSync } from 'node:fs'
import type { Configuration } from '../../config/configuration.ts'
import { listAlertingTargets } from '../../config/risks/alerting.ts'
import { findApiExposure } from '../../config/risks/plaintext.ts'
import type { AlertingPath } from '../../core/audit/types.ts'
import { isProgramInPath } from '../../io/process/in-path.ts'
import type { AlertingStatus } from '../../ports/alerting.ts'
import { readTestRings } from '../../store/test-rings.ts'

/** The values of TMPFS_MAGIC and RAMFS_MAGIC from statfs(2). */
const MEMORY_FILESYSTEMS = new Set([0x01021994, 0x858458f6])
const IMAGE_ENV_VAR = 'PROXMOX_WATCHDOG_IMAGE'

/** Collects what the audit needs to know about the delivery of alerts. */
export function gatherAlertingPath(
  configuration: Configuration,
  nowMs: number,
  alerting: AlertingStatus | undefined,
): AlertingPath {
  const image = process.env[IMAGE_ENV_VAR]
  const drill = alerting && {
    ...(alerting.drill === undefined ? {} : { lastMs: alerting.drill.startedMs, lastOk: alerting.drill.ok }),
    ...(alerting.lastSuccessfulDrillAtMs === undefined ? {} : { lastOkMs: alerting.lastSuccessfulDrillAtMs }),
  }
  return {
    nowMs,
    ...listAlertingTargets(configuration),
    drill,
    testRings: readTestRings(configuration.stateDirectory),
    hasFping: isProgramInPath('fping', process.env.PATH ?? ''),
    stateDirectory: configuration.stateDirectory,
    stateOnTmpfs: isOnMemoryFilesystem(configuration.stateDirectory),
    openApi: findApiExposure(configuration.http),
    ...(image === undefined || image === ''
      ? {}
      : { image: { reference: image, pinned: /@sha256:[0-9a-f]{64}$/.test(image) } }),
  }
}

function isOnMemoryFilesystem(directory: string): boolean {
  try {
    return MEMORY_FILESYSTEMS.has(statfsSync(directory).type)
  } catch {
    return false
  }
}

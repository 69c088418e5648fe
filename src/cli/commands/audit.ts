import { Command } from 'commander'
import type { AuditFinding } from '../../api/audit.ts'
import type { Result } from '../../core/result.ts'
import { type Cli, fail } from '../cli.ts'
import type { CliFailure } from '../client.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = { readonly all?: boolean; readonly json?: boolean; readonly offline?: boolean }
type AuditResult = Result<{ findings: readonly AuditFinding[]; note?: string }, CliFailure>

/** The timeout is long because the audit inspects every node and reads its journal. */
const TIMEOUT_MS = 120_000

const EPILOGUE = `
Exits with 0 if there are no findings or only informational ones, 1 if there are warnings, and 2 if any finding is critical.
If the watchdog is not running, this command checks the clusters directly and cannot report on alert drills or temporarily disarmed node watchdogs.`

export function auditCommand(cli: Cli): Command {
  return new Command('audit')
    .description('check the clusters for fencing risks, fragile quorum and weak points in alerting')
    .option('--all', 'also explain informational findings')
    .option('--json', 'print JSON')
    .option('--offline', 'do not contact a running watchdog; audit directly from the configuration')
    .addHelpText('after', EPILOGUE)
    .action(async (options: Options) => cli.setExitStatus(await runAudit(cli, options)))
}

async function runAudit(cli: Cli, options: Options): Promise<ExitStatus> {
  const result = await fetchAuditFindings(cli, options.offline === true)
  if (!result.ok) return fail(cli, result)
  const { findings } = result
  const { worstSeverity } = await import('../../core/audit/audit.ts')
  const severity = worstSeverity(findings)
  if (options.json === true) {
    cli.terminal.out(JSON.stringify({ worst: severity ?? null, findings }, null, 2))
  } else {
    const { renderAudit } = await import('../render/audit.ts')
    const { createCanvas } = await import('../text/canvas.ts')
    const canvas = createCanvas(cli.terminal)
    cli.terminal.out(renderAudit(findings, canvas, options.all))
    if (result.note !== undefined) cli.terminal.out(result.note)
  }
  if (severity === 'critical') return 'critical'
  return severity === 'warning' ? 'no' : 'ok'
}

async function fetchAuditFindings(cli: Cli, offline: boolean): Promise<AuditResult> {
  if (offline) return auditFromConfiguration(cli)
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return found
  const reply = await found.client.call('audit', { timeoutMs: TIMEOUT_MS })
  if (reply.ok) return { ok: true, ...reply.value }
  if (reply.exit !== 'unavailable') return reply
  cli.terminal.err(`${reply.sentence} Auditing directly from the configuration.`)
  return auditFromConfiguration(cli)
}

async function auditFromConfiguration(cli: Cli): Promise<AuditResult> {
  const { loadCliConfiguration } = await import('../configuration.ts')
  const loaded = loadCliConfiguration(cli)
  if (!loaded.ok) return loaded
  const { auditOffline } = await import('../../app/proxmox/audit-offline.ts')
  const { toAuditJson } = await import('../../core/risk-catalog/outputs.ts')
  return { ok: true, findings: (await auditOffline(loaded.configuration)).map(toAuditJson) }
}

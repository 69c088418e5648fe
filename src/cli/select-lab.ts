import { findRunningLabs, type LabPaths, labDirectory, labPaths } from '../app/lab/lab-directory.ts'
import type { Result } from '../core/result.ts'
import type { Cli } from './cli.ts'
import type { CliFailure } from './client.ts'

/**
 * Selects the lab (simulated cluster) given by `--lab`, or the first running lab by default. It never connects to
 * another user's lab, which could impersonate the real watchdog. If no lab can be selected, it prints a warning about
 * such labs.
 */
export async function selectLab(
  cli: Cli,
  getSocketPath: (paths: LabPaths) => string,
): Promise<Result<{ paths: LabPaths }, CliFailure>> {
  const { lab } = cli.globalOptions()
  const { running, warnings } = await findRunningLabs(cli.env, getSocketPath)
  const [first, ...others] = running
  const number = lab ?? first
  if (number !== undefined && running.includes(number)) {
    if (lab === undefined && others.length > 0) {
      cli.terminal.err(`Labs ${running.join(', ')} are running. Using lab ${number}; select another with --lab NUMBER.`)
    }
    return { ok: true, paths: labPaths(labDirectory(cli.env, number)) }
  }
  for (const sentence of warnings) cli.terminal.err(sentence)
  const reason = lab === undefined ? 'No lab is running.' : `Lab ${lab} is not running under your user.`
  const exit = warnings.length > 0 ? 'noPermission' : 'unavailable'
  return { ok: false, exit, sentence: `${reason} Start one in another terminal: proxmox-watchdog lab.` }
}

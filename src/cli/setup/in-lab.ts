import { existsSync } from 'node:fs'
import { readInstallerOptions } from '../../app/lab/fresh-lab.ts'
import { sendLabCommand } from '../../app/lab/lab-control.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { selectLab } from '../select-lab.ts'
import type { Prompts } from './dialogue.ts'
import type { SetupOptions, StepArgument } from './options.ts'
import { runSetup } from './run.ts'

/** Runs `setup` on the configuration of a fresh lab. It ignores this machine's variables, network and service. */
export async function runSetupInLab(
  cli: Cli,
  step: StepArgument | undefined,
  options: SetupOptions,
  prompts: Prompts | undefined,
): Promise<ExitStatus> {
  const found = await selectLab(cli, ({ socket }) => socket)
  if (!found.ok) return fail(cli, found)
  const { paths } = found
  const installerOptions = readInstallerOptions(paths)
  if (installerOptions === undefined) {
    const sentence =
      'This lab writes its own configuration. To try setup, start one with: proxmox-watchdog lab --single-node --fresh'
    return fail(cli, { exit: 'usage', sentence })
  }
  const startWatchdog = async () => {
    const reply = await sendLabCommand(paths.socket, { kind: 'start-watchdog' })
    return reply === 'unavailable' ? { ok: false, sentence: 'The lab has exited.' } : reply
  }
  return runSetup(
    { ...cli, env: {}, globalOptions: () => ({ config: paths.configuration }) },
    step,
    existsSync(paths.configuration) ? options : { ...installerOptions, ...options },
    prompts,
    { machine: {}, networks: [], startWatchdog },
  )
}

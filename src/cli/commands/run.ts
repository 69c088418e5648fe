import { Command } from 'commander'
import type { Cli } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

const EXIT_STATUS_BY_OUTCOME = {
  ok: 'ok',
  configuration: 'configuration',
  state: 'state',
  late: 'software',
  forced: 'cutShort',
} as const satisfies Record<string, ExitStatus>

export function runCommand(cli: Cli): Command {
  return new Command('run')
    .description('monitor the configured hosts until SIGTERM; SIGHUP reloads the configuration')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog run --config /etc/proxmox-watchdog/config.yaml\n  proxmox-watchdog run --state-directory ./state     # try it as an ordinary user\n  KASA_IP=192.168.1.205 KASA_USERNAME=me@example.com KASA_PASSWORD=... HOSTS=pve1=192.168.1.105@0 proxmox-watchdog run',
    )
    .action(async () => cli.setExitStatus(await run(cli)))
}

export async function run(cli: Cli): Promise<ExitStatus> {
  const { runDaemon } = await import('../../app/run.ts')
  const { config, stateDirectory } = cli.globalOptions()
  return EXIT_STATUS_BY_OUTCOME[await runDaemon({ env: cli.env, config, stateDirectory })]
}

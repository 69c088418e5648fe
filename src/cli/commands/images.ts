import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { Command, InvalidArgumentError } from 'commander'
import { collectRepeatedOption } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = {
  readonly updates?: boolean
  readonly ignore?: readonly string[]
  readonly plainHttp?: readonly string[]
  readonly all?: boolean
  readonly json?: boolean
}

function collectHostOption(host: string, previous?: readonly string[]): string[] {
  if (/[/@]/.test(host) || !URL.canParse(`http://${host}`))
    throw new InvalidArgumentError('Expected HOST or HOST:PORT.')
  return collectRepeatedOption(host, previous)
}

export function imagesCommand(cli: Cli): Command {
  const images = new Command('images').description('check the images of your files and running containers')
  images
    .command('check')
    .description(
      'look up each image in its registry; exits with 1 if one is missing, or with 69 if one could not be checked',
    )
    .argument(
      '[path...]',
      'files and folders to search; by default the current folder, or the sources under `images:` if --config is given',
    )
    .option('--updates', 'also look for newer versions and digests')
    .option('--ignore <pattern>', 'skip these images or files; * matches any text (repeatable)', collectRepeatedOption)
    .option('--plain-http <registry>', 'connect to this registry without TLS (repeatable)', collectHostOption)
    .option('--all', 'also list the images that exist, and the references that were skipped')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      "\nExamples:\n  proxmox-watchdog images check kubernetes/ compose.yaml\n  proxmox-watchdog images check --updates --ignore 'registry.lan/*'\n  sudo proxmox-watchdog images check --config /etc/proxmox-watchdog/config.yaml",
    )
    .action(async (paths: string[], options: Options) => cli.setExitStatus(await runImageCheck(cli, paths, options)))
  return images
}

async function runImageCheck(cli: Cli, paths: readonly string[], options: Options): Promise<ExitStatus> {
  const missingPath = paths.find((path) => !existsSync(path))
  if (missingPath !== undefined) return fail(cli, { exit: 'usage', sentence: `${missingPath} does not exist.` })
  const configured = await loadImageSettings(cli)
  if (!configured.ok) return fail(cli, configured)
  const { runImageCheck: runCheck } = await import('../../app/images/run-check.ts')
  const { readDockerCredentials } = await import('../../clients/images/docker-logins.ts')
  const { interruptSignal } = await import('../interruption.ts')
  const { settings = { paths: ['.'], repositories: [], registries: [], ignore: [] } } = configured
  const sources = paths.length === 0 ? settings : { ...settings, paths, repositories: [], dockerHosts: [] }
  const plainHttpRegistries = (options.plainHttp ?? []).map((registry) => ({ registry, url: `http://${registry}` }))
  const signal = interruptSignal()
  const report = await runCheck(
    { ...sources, ignore: [...settings.ignore, ...(options.ignore ?? [])] },
    { updates: options.updates === true, registries: [...readDockerCredentials(cli.env), ...plainHttpRegistries] },
    signal,
  )
  if (signal.aborted) return 'interrupted'
  const { images, containers = [], skipped, unread } = report
  if (options.json === true) cli.terminal.out(JSON.stringify({ images, containers, skipped, unread }, null, 2))
  else {
    const { renderImages } = await import('../render/images.ts')
    const { createCanvas } = await import('../text/canvas.ts')
    cli.terminal.raw(`${renderImages(report, options.all === true, createCanvas(cli.terminal))}\n`)
  }
  if (images.some(({ state }) => state === 'missing')) return 'no'
  return unread.length > 0 || images.some(({ state }) => state === 'unknown') ? 'unavailable' : 'ok'
}

/**
 * Loads the `images` section only if `--config` is given, so that a CI job never picks up an unrelated configuration
 * file.
 */
async function loadImageSettings(cli: Cli) {
  if (cli.globalOptions().config === undefined) return { ok: true, settings: undefined } as const
  const { loadCliConfiguration } = await import('../configuration.ts')
  const loaded = loadCliConfiguration(cli)
  if (!loaded.ok) return loaded
  const { resolveImageSettings } = await import('../../app/images/docker-hosts.ts')
  const stateDirectory = resolve(cli.globalOptions().stateDirectory ?? loaded.configuration.stateDirectory)
  return { ok: true, settings: resolveImageSettings({ ...loaded.configuration, stateDirectory }) } as const
}

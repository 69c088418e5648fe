import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { runCommand } from './apt.ts'

/** Installs a package of conda-forge into `workDir/root`, without its dependencies, and keeps no download. */
export async function fetchCondaPackage(
  name: string,
  workDir: string,
  signal: AbortSignal,
): Promise<{ reason: string } | null> {
  const downloads = join(workDir, 'downloads')
  const target = ['--prefix', join(workDir, 'root'), '--root-prefix', downloads]
  const source = ['--override-channels', '--channel', 'conda-forge', '--no-deps', name]
  const env = { ...process.env, CONDA_PKGS_DIRS: downloads }
  const result = await runCommand('micromamba', ['create', '--yes', '--quiet', ...target, ...source], { signal, env })
  rmSync(downloads, { recursive: true, force: true })
  if (result.ok) return null
  return {
    reason: `${name} could not be fetched from conda-forge with micromamba: ${result.stderr.trim().split('\n').at(-1)}`,
  }
}

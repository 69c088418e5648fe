import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runCommand } from './apt.ts'

/** These settings speed up the installation by skipping fsync, documentation and translations. */
const DPKG_SETTINGS = `force-unsafe-io
path-exclude /usr/share/doc/*
path-exclude /usr/share/locale/*
path-exclude /usr/share/man/*
`

/** The installation runs in its own namespaces, so that it has no network and leaves no process or mount behind. */
const UNSHARE_FLAGS = ['--mount', '--pid', '--fork', '--kill-child', '--net', '--uts', '--ipc']

/**
 * Installs a Debian system, including its dpkg database, into `root`. `workDir` must contain all packages, including
 * debootstrap itself. Passing the packages as a tarball skips debootstrap's dependency resolution and verification,
 * which take longer than the installation.
 */
export async function debootstrap(
  workDir: string,
  root: string,
  signal: AbortSignal,
): Promise<{ readonly reason: string } | null> {
  const debNames = readdirSync(workDir).filter((name) => name.endsWith('.deb'))
  const debootstrapDeb = debNames.find((name) => name.startsWith('debootstrap_')) ?? ''
  const extractResult = await runCommand(
    'dpkg-deb',
    ['-x', join(workDir, debootstrapDeb), join(workDir, 'debootstrap')],
    { signal },
  )
  if (!extractResult.ok) return { reason: `dpkg-deb: ${extractResult.stderr.trim()}` }
  const release = readFileSync('/etc/os-release', 'utf8')
  const suite = /^VERSION_CODENAME=(\w+)$/m.exec(release)?.[1] ?? 'stable'
  const archive = await makePackageTarball(
    workDir,
    debNames.filter((name) => name !== debootstrapDeb),
    suite,
    signal,
  )
  const shareDir = join(workDir, 'debootstrap/usr/share/debootstrap')
  const result = await runCommand(
    'unshare',
    [
      ...[...UNSHARE_FLAGS, 'sh', join(workDir, 'debootstrap/usr/sbin/debootstrap')],
      ...['--variant=minbase', '--no-check-gpg', `--unpack-tarball=${archive}`, suite, root],
    ],
    { signal, timeout: 0, env: { ...process.env, DEBOOTSTRAP_DIR: shareDir, LC_ALL: 'C.UTF-8' } },
  )
  if (!result.ok) return { reason: `debootstrap: ${(result.stderr || result.stdout).trim().split('\n').at(-1)}` }
  // Remove the files that are specific to the build machine or were needed only during the installation.
  for (const path of ['etc/dpkg/dpkg.cfg.d/making', 'etc/resolv.conf', 'etc/machine-id', 'var/cache/apt', 'dev']) {
    rmSync(join(root, path), { recursive: true, force: true })
  }
  mkdirSync(join(root, 'dev'))
  mkdirSync(join(root, 'var/cache/apt/archives/partial'), { recursive: true })
  writeFileSync(join(root, 'etc/hostname'), 'debian\n')
  for (const path of [archive, join(workDir, debootstrapDeb), join(workDir, 'debootstrap')])
    rmSync(path, { recursive: true })
  return null
}

const DERIVED_ROOTFS_SCRIPT = `
base=$1 work=$2 root=$3
cp -a "$base" "$root"
cd "$root"
mount -t tmpfs -o mode=755 tmpfs dev
for name in null urandom; do touch dev/$name; mount --bind /dev/$name dev/$name; done
mount -t tmpfs tmpfs run
mount -t proc -o ro proc proc
mv "$work"/*.deb run
printf %s "$4" >etc/dpkg/dpkg.cfg.d/making
printf '#!/bin/sh\\nexit 101\\n' >usr/sbin/policy-rc.d
chmod +x usr/sbin/policy-rc.d
chroot . sh -c 'apt-get install -qq --no-install-recommends -o Dpkg::Use-Pty=0 /run/*.deb'
rm -f etc/dpkg/dpkg.cfg.d/making usr/sbin/policy-rc.d etc/ssh/ssh_host_* var/lib/dbus/machine-id
`

/** Copies the Debian root file system at `base` to `root`, and installs the packages from `workDir` into the copy. */
export async function buildDerivedRootfs(
  base: string,
  workDir: string,
  root: string,
  signal: AbortSignal,
): Promise<{ readonly reason: string } | null> {
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C.UTF-8', DEBIAN_FRONTEND: 'noninteractive' }
  const script = ['sh', '-ec', DERIVED_ROOTFS_SCRIPT, 'sh', base, workDir, root, DPKG_SETTINGS]
  const result = await runCommand('unshare', [...UNSHARE_FLAGS, ...script], { signal, timeout: 0, env })
  return result.ok ? null : { reason: `apt-get install: ${result.stderr.trim().split('\n').slice(-3).join(' ')}` }
}

async function makePackageTarball(
  workDir: string,
  debNames: readonly string[],
  suite: string,
  signal: AbortSignal,
): Promise<string> {
  const folder = join(workDir, 'packages')
  const write = (path: string, text: string) => {
    mkdirSync(join(folder, path, '..'), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  const archives = 'var/cache/apt/archives'
  const toPackageName = (file: string) => file.replace(/_.*/, '')
  write('debootstrap/debpaths', debNames.map((file) => `${toPackageName(file)} /${archives}/${file}\n`).join(''))
  write('debootstrap/required', debNames.map(toPackageName).join(' '))
  write('debootstrap/base', '')
  write('etc/dpkg/dpkg.cfg.d/making', DPKG_SETTINGS)
  const lists = `var/lib/apt/lists/deb.debian.org_debian_dists_${suite}_main_binary`
  const { stdout } = await runCommand('dpkg', ['--print-architecture'], { signal })
  write(`${lists}-${stdout.trim()}_Packages`, '')
  mkdirSync(join(folder, archives), { recursive: true })
  for (const file of debNames) renameSync(join(workDir, file), join(folder, archives, file))
  await runCommand('tar', ['-C', folder, '-cf', `${folder}.tar`, '.'], { signal })
  rmSync(folder, { recursive: true })
  return `${folder}.tar`
}

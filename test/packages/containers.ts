import { execFile, spawn } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, readdirSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { until } from '../e2e/site/until.ts'
import { peer } from '../peers/find-peer.ts'

const TOOLS = ['podman', 'buildah', 'skopeo', 'docker-registry', 'conmon', 'runc'] as const
type Tool = (typeof TOOLS)[number]

export type Ended = { readonly code: number; readonly out: string; readonly err: string }

const pathOf = (tool: Tool): string => {
  const found = peer(tool)
  if ('missing' in found) throw new Error(found.missing)
  return found.path
}

/** Runs container tools with their data in `folder`. Anything that they still write elsewhere is removed on close. */
export class Containers {
  readonly folder: string
  /** The control group of the containers. */
  readonly group: string
  /** The paths that the tools write to regardless of their settings, unless they existed before. */
  readonly #elsewhere = ['/var/lib/containers'].filter((path) => !existsSync(path))
  readonly #env: NodeJS.ProcessEnv

  constructor(folder: string, env: NodeJS.ProcessEnv = {}) {
    this.folder = folder
    this.group = `/${basename(folder)}`
    const write = (name: string, text: string) => {
      mkdirSync(join(folder, name, '..'), { recursive: true })
      writeFileSync(join(folder, name), text)
      return join(folder, name)
    }
    this.#env = {
      ...process.env,
      ...env,
      HOME: folder,
      XDG_RUNTIME_DIR: folder,
      TMPDIR: folder,
      CONTAINERS_CONF: write('containers.conf', this.#settings()),
      CONTAINERS_STORAGE_CONF: write(
        'storage.conf',
        `[storage]\ndriver = "overlay"\ngraphroot = "${folder}/store"\nrunroot = "${folder}/run"\n`,
      ),
      CONTAINERS_REGISTRIES_CONF: write('registries.conf', 'unqualified-search-registries = []\n'),
    }
    write('.config/containers/policy.json', '{ "default": [{ "type": "insecureAcceptAnything" }] }')
    // By default, runc keeps its state in /run/runc, which tests that run at the same time would share.
    chmodSync(write('runc', `#!/bin/sh\nexec "${pathOf('runc')}" --root "${folder}/runc-state" "$@"\n`), 0o755)
  }

  #settings(): string {
    // The default limits can be higher than this machine allows, and its control groups may have no controllers.
    return `[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
pids_limit = 0
cgroups = "no-conmon"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "none"
lock_type = "file"
runtime = "runc"
conmon_path = ["${pathOf('conmon')}"]
tmp_dir = "${this.folder}/tmp"
[engine.runtimes]
runc = ["${this.folder}/runc"]
`
  }

  /** Removes every container and everything that it left behind. */
  async close(): Promise<void> {
    await this.try('podman', 'rm', '--all', '--force', '--volumes', '--time=0')
    await this.try('podman', 'rmi', '--all', '--force')
    // cgroup v2 has a single hierarchy, and v1 has one for each controller.
    for (const hierarchy of ['.', ...readdirSync('/sys/fs/cgroup')]) {
      const path = join('/sys/fs/cgroup', hierarchy, this.group)
      if (existsSync(path)) rmdirSync(path)
    }
    for (const path of [...this.#elsewhere, this.folder]) rmSync(path, { recursive: true, force: true })
  }

  /** Runs a tool and returns its result, even if it fails. */
  async try(tool: Tool, ...args: readonly string[]): Promise<Ended> {
    const options = { env: this.#env, maxBuffer: 1e8, encoding: 'utf8', cwd: this.folder } as const
    try {
      const { stdout, stderr } = await promisify(execFile)(pathOf(tool), args, options)
      return { code: 0, out: stdout, err: stderr }
    } catch (error) {
      const { code, stdout = '', stderr = '' } = error as { code: number; stdout?: string; stderr?: string }
      return { code, out: stdout, err: stderr || String(error) }
    }
  }

  async run(tool: Tool, ...args: readonly string[]): Promise<string> {
    const { code, out, err } = await this.try(tool, ...args)
    if (code !== 0) throw new Error(`${tool} ${args.join(' ')} ended with ${code}: ${out}${err}`)
    return out.trim()
  }

  /** Serves Podman's API on a socket in the folder. Returns its URL and a function that stops it. */
  async serveApi(): Promise<{ readonly url: string; stop(): Promise<void> }> {
    const socket = join(this.folder, 'api.sock')
    const url = `unix://${socket}`
    const server = spawn(pathOf('podman'), ['system', 'service', '--time=0', url], { env: this.#env, stdio: 'ignore' })
    const ended = new Promise<void>((resolve) => server.once('close', () => resolve()))
    await until(() => existsSync(socket))
    const stop = () => {
      server.kill()
      return ended
    }
    return { url, stop }
  }

  /** Starts Debian's registry on loopback. Returns its address and a function that stops it. */
  async registry(): Promise<{ readonly address: string; stop(): Promise<void> }> {
    const address = `127.0.0.1:${await freePort()}`
    const settings = { version: 0.1, storage: { filesystem: { rootdirectory: join(this.folder, 'registry') } } }
    const file = join(this.folder, 'registry.json')
    writeFileSync(file, JSON.stringify({ ...settings, http: { addr: address }, log: { level: 'error' } }))
    const server = spawn(pathOf('docker-registry'), ['serve', file], { env: this.#env, stdio: 'ignore' })
    const ended = new Promise<void>((resolve) => server.once('close', () => resolve()))
    while (
      server.exitCode === null &&
      !(await fetch(`http://${address}/v2/`).then(
        ({ ok }) => ok,
        () => false,
      ))
    ) {
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
    const stop = () => {
      server.kill()
      return ended
    }
    return { address, stop }
  }
}

function freePort(): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer().once('error', reject)
    server.listen(0, '127.0.0.1', () => {
      const { port } = server.address() as { port: number }
      server.close(() => resolve(port))
    })
  })
}

// Checks the types of the projects that the arguments name. A file that several projects contain is checked only in the
// first, whereas `tsc` would check the whole program again for the browser tests that import it.
import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { API, type Program } from 'typescript/async'

const TSC = fileURLToPath(new URL('../node_modules/.bin/tsc', import.meta.url))

async function hasErrors(program: Program, files: readonly string[]): Promise<boolean> {
  const diagnostics = [
    await program.getConfigFileParsingDiagnostics(),
    await program.getProgramDiagnostics(),
    await program.getSyntacticDiagnostics(),
  ]
  for (const file of files) diagnostics.push(await program.getSemanticDiagnostics(file))
  diagnostics.push(await program.getGlobalDiagnostics())
  return diagnostics.flat().length > 0
}

// The compiler is written in Go. More threads and frequent garbage collections would cost it more CPU time.
Object.assign(process.env, { GOMAXPROCS: '1', GOGC: '400', GOMEMLIMIT: '2GiB' })

const configs = process.argv.slice(2).map((folder) => resolve(folder, 'tsconfig.json'))
const api = new API()
const snapshot = await api.createSnapshot({ openProjects: configs })
const checkedFiles = new Set<string>()
const failedConfigs: string[] = []
for (const config of configs) {
  const program = snapshot.getConfiguredProject(config)?.program
  if (program === undefined) throw new Error(`${config} could not be loaded.`)
  const files = (await program.getSourceFileNames()).filter((file) => !checkedFiles.has(file))
  for (const file of files) checkedFiles.add(file)
  if (await hasErrors(program, files)) failedConfigs.push(config)
}
await api.close()

// The API cannot format errors, so `tsc` prints them.
for (const config of failedConfigs) spawnSync(TSC, ['--singleThreaded', '-p', config], { stdio: 'inherit' })
if (failedConfigs.length > 0) process.exitCode = 1

// Checks the types of the projects that the arguments name. A file that several projects contain is checked only in the
// first, whereas `tsc` would check the whole program again for the browser tests that import it.
import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { API, type Program } from 'typescript/unstable/sync'

const TSC = fileURLToPath(new URL('../node_modules/.bin/tsc', import.meta.url))

function hasErrors(program: Program, files: readonly string[]): boolean {
  const diagnostics = [
    ...program.getConfigFileParsingDiagnostics(),
    ...program.getProgramDiagnostics(),
    ...program.getSyntacticDiagnostics(),
    ...files.flatMap((file) => program.getSemanticDiagnostics(file)),
    ...program.getGlobalDiagnostics(),
  ]
  return diagnostics.length > 0
}

// The compiler is written in Go. More threads and frequent garbage collections would cost it more CPU time.
Object.assign(process.env, { GOMAXPROCS: '1', GOGC: '400', GOMEMLIMIT: '2GiB' })

const configs = process.argv.slice(2).map((folder) => resolve(folder, 'tsconfig.json'))
const api = new API()
const snapshot = api.updateSnapshot({ openProjects: configs })
const checkedFiles = new Set<string>()
const failedConfigs: string[] = []
for (const config of configs) {
  const program = snapshot.getProject(config)?.program
  const files = program?.getSourceFileNames().filter((file) => !checkedFiles.has(file)) ?? []
  for (const file of files) checkedFiles.add(file)
  if (program === undefined || hasErrors(program, files)) failedConfigs.push(config)
}
api.close()

// The API cannot format errors, so `tsc` prints them.
for (const config of failedConfigs) spawnSync(TSC, ['--singleThreaded', '-p', config], { stdio: 'inherit' })
if (failedConfigs.length > 0) process.exitCode = 1

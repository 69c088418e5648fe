import { runCli } from './cli/run-cli.ts'

const exitCode = await runCli(process.argv.slice(2))
const streams = [process.stdout, process.stderr]
await Promise.all(streams.map((stream) => new Promise<void>((resolve) => stream.write('', () => resolve()))))
// The process exits explicitly, because Node's own teardown can spin forever on sockets that are still connecting.
process.exit(exitCode)

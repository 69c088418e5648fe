import { runCli } from './cli/run-cli.ts'

const exitCode = await runCli(process.argv.slice(2))
const streams = [process.stdout, process.stderr]
await Promise.all(streams.map((stream) => new Promise<void>((resolve) => stream.write('', () => resolve()))))
// Exit explicitly, because Node.js can hang during its normal shutdown if sockets are still connecting.
process.exit(exitCode)

import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net'
import { runCli } from './cli/run-cli.ts'
import { ADDRESS_ATTEMPT_MS } from './io/address-attempts.ts'

setDefaultAutoSelectFamilyAttemptTimeout(ADDRESS_ATTEMPT_MS)
const exitCode = await runCli(process.argv.slice(2))
const streams = [process.stdout, process.stderr]
await Promise.all(streams.map((stream) => new Promise<void>((resolve) => stream.write('', () => resolve()))))
// Exit explicitly, because Node.js can hang during its normal shutdown if sockets are still connecting.
process.exit(exitCode)

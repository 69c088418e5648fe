// A test runs this with a low limit of open files. It probes more targets than it has descriptors, and prints the
// results.
import { tcp } from '../../src/drivers/probes/tcp.ts'

const probe = await tcp.create()
const settings = tcp.schema.parse({ port: Number(process.argv[2]), timeout: '1s' })
const targets = Array.from({ length: 200 }, (_, i) => ({ id: `h${i}`, address: '127.0.0.1', settings }))
const answers = await probe.round(targets, 2000, new AbortController().signal)
await probe.close()
console.log(JSON.stringify(answers))

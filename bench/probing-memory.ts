// This child process of the probing benchmark runs a few rounds of ICMP and HTTPS probes and prints its peak memory.
import { httpsTargets, icmpTargets } from './probing-targets.ts'

const [count = 0, port = 0] = process.argv.slice(2).map(Number)

if (count > 0) {
  const { https } = await import('../src/drivers/probes/https.ts')
  const { icmp } = await import('../src/drivers/probes/icmp.ts')
  const icmpProbe = await icmp.create()
  const httpsProbe = await https.create()
  const signal = new AbortController().signal
  for (let i = 0; i < 5; i += 1) {
    const results = await Promise.all([
      icmpProbe.round(icmpTargets(count), 30_000, signal),
      httpsProbe.round(httpsTargets(count, port), 30_000, signal),
    ])
    const failure = results.flat().find(({ outcome }) => outcome !== 'life')
    if (failure) throw new Error(`${failure.id}: ${failure.outcome}: ${failure.detail}`)
  }
  await Promise.all([icmpProbe.close(), httpsProbe.close()])
}
console.log(process.resourceUsage().maxRSS / 1024)

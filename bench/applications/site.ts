// This program runs the large idle site with an application in each guest, and prints the daemon's CPU time per minute. Its
// argument is the number of guests whose applications are already watched. Without it, discovery is off.
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { selfSigned } from '../../test/sockets/certificate.ts'
import { LARGE, measureSite } from '../idle.ts'
import { getGuestAddress, getGuestProtocol, PORTS } from './guests.ts'

/** Three large sites at a higher speed would compete for two cores. */
const PACE = 1
const MINUTES = 3
const FIRST_VMID = 100

const credentials = selfSigned('application', '127.0.0.1', 'rsa')

/** Starts the application of each guest. Returns the VMIDs of those that get a request. */
async function serveApplications(): Promise<ReadonlySet<number>> {
  const probed = new Set<number>()
  for (let vmid = FIRST_VMID; vmid < FIRST_VMID + LARGE.guests; vmid += 1) {
    const respond: RequestListener = (_request, response) => {
      probed.add(vmid)
      response.end('<title>Log in</title>')
    }
    const protocol = getGuestProtocol(vmid)
    const server = protocol === 'https' ? createTlsServer(credentials, respond) : createServer(respond)
    await once(server.listen(PORTS[protocol], getGuestAddress(vmid)), 'listening')
  }
  return probed
}

const [known] = process.argv.slice(2).map(Number)
const discovery = known !== undefined && {
  sections: { applications: { discover: true } },
  nodeFlags: ['--import', new URL(`./seed.ts?known=${known}`, import.meta.url).href],
}
const getGuestOptions = (vmid: number) => ({ agent: true, addresses: [getGuestAddress(vmid)] })
const probed = await serveApplications()
const { cpuMs } = await measureSite({ ...LARGE, pace: PACE, getGuestOptions, ...discovery }, MINUTES)
// All known applications must have had their turn, and a scan must have found another if there is one.
if (known !== undefined && probed.size < Math.min(known + 1, LARGE.guests))
  throw new Error(`Only ${probed.size} applications were probed on a site with ${known} known guests.`)
console.log(JSON.stringify(cpuMs))
process.exit(0)

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { SOCKET_NAME } from '../../src/api/socket-name.ts'
import { listDiscoverableEndpoints } from '../../src/app/lab/fresh-lab.ts'
import { preloadDaemon, startLabDaemon } from '../../src/app/lab/lab-daemon.ts'
import { ConfigurationDraft } from '../../src/app/setup/draft.ts'
import { SystemClock } from '../../src/app/system-clock.ts'
import { Client } from '../../src/cli/client.ts'
import { LAB_API_TOKEN } from '../../src/lab/servers/index.ts'
import { singleNodeLab } from '../../src/lab/world/cluster/home-cluster.ts'
import { SetupSite } from './site.ts'

/** Opens a single node, and returns the options with which the installer starts `setup` in its container. */
export async function openLoneNode(spec = singleNodeLab()) {
  const site = await SetupSite.open({ spec })
  site.environment = { machine: { guest: 'container', ownAddresses: [`${site.network}.200`] }, networks: [] }
  const tokenFile = site.secret(JSON.stringify({ 'full-tokenid': LAB_API_TOKEN.id, value: LAB_API_TOKEN.secret }))
  return { site, options: { address: site.address(), fingerprint: site.fingerprint(), tokenFile, runsIn: '110' } }
}

/** Opens a single node on which `setup` can start a real watchdog. */
export async function openWithService(spec = singleNodeLab()) {
  const { site, options } = await openLoneNode(spec)
  const startWatchdog = async () => {
    // The watchdog of a test stays on loopback.
    const draft = new ConfigurationDraft(site.text())
    draft.set(['http', 'listen'], `${site.network}.200`)
    writeFileSync(site.file, draft.text())
    await preloadDaemon()
    const started = await startLabDaemon(site.file, listDiscoverableEndpoints(site.lab), {
      clock: new SystemClock(),
      onFatal() {},
    })
    if (!started.ok) return started
    onTestFinished(() => started.stop(AbortSignal.abort()))
    return { ok: true, sentence: 'Started.' }
  }
  site.environment = { ...site.environment, startWatchdog }
  const client = new Client(join(site.folder, 'state', SOCKET_NAME))
  const readAnswers = async () => {
    const { guests } = (await client.call('applications')).value
    const listGuests = (isSo) => guests.filter(isSo).map(({ title }) => title)
    return {
      mode: (await client.call('status')).value.mode,
      ringing: listGuests(({ applications }) => applications.some(({ origin }) => origin === 'confirmed')),
      restarted: listGuests(({ restart }) => restart.isAllowed),
    }
  }
  return { site, options, client, readAnswers }
}

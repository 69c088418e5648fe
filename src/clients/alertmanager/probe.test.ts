import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { closedPort } from '../../../test/sockets/listeners.ts'
import { YamlEntry } from './entry.ts'
import { probeWebhooks } from './probe.ts'
import { collectWebhooks, parseReceivers } from './receivers.ts'

const never = new AbortController().signal
const open: Server[] = []
afterEach(() => {
  for (const server of open.splice(0)) server.close()
})

async function serve(answer: (method: string) => { status: number; location?: string }) {
  const asked: string[] = []
  const server = createServer((incoming, outgoing) => {
    let body = ''
    incoming.on('data', (chunk) => {
      body += chunk
    })
    incoming.on('end', () => {
      asked.push(`${incoming.method} ${incoming.url} ${body}`)
      const { status, location } = answer(incoming.method ?? '')
      outgoing.writeHead(status, location === undefined ? {} : { location }).end()
    })
  })
  open.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return { asked, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
}

function probe(...configs: unknown[]) {
  const root = new YamlEntry({ receivers: [{ name: 'r', webhook_configs: configs }] })
  return probeWebhooks(collectWebhooks(parseReceivers(root), root), never)
}

describe('probing webhook URLs', () => {
  it('the probe reports a redirect without following it', async () => {
    const elsewhere = await serve(() => ({ status: 200 }))
    const server = await serve(() => ({ status: 301, location: `${elsewhere.url}/hooks/alertmanager?token=hunter2` }))
    const [found, ...more] = await probe({ url: `${server.url}/hooks/alertmanager?token=hunter2` })
    expect(more).toEqual([])
    expect(found).toMatchObject({
      code: 'url-redirects',
      severity: 'error',
      path: ['receivers', 0, 'webhook_configs', 0, 'url'],
    })
    expect(found?.sentence).toContain(`responds with a redirect (301) to ${elsewhere.url}/hooks/alertmanager.`)
    expect(JSON.stringify(found)).not.toContain('hunter2')
    expect([server.asked, elsewhere.asked]).toEqual([['HEAD /hooks/alertmanager?token=hunter2 '], []])
  })

  // Go's client was observed to repeat the POST with its body after 307 and 308.
  it.each([
    [301, true, 'error', 'empty GET'],
    [302, true, 'error', 'empty GET'],
    [303, true, 'error', 'empty GET'],
    [307, true, 'note', 'alerts are delivered'],
    [308, true, 'note', 'alerts are delivered'],
    [308, false, 'error', 'does not follow'],
    [304, true, 'error', 'does not follow'],
  ])(
    'the probe explains the effect of status %i on alerts (follow_redirects: %s)',
    async (status, follow_redirects, severity, why) => {
      const server = await serve(() => ({ status, location: '/elsewhere' }))
      const found = await probe({ url: `${server.url}/x`, http_config: { follow_redirects } })
      expect(found).toMatchObject([{ code: 'url-redirects', severity, impact: expect.stringContaining(why) }])
    },
  )

  it('the probe sends an empty POST if the server does not support HEAD', async () => {
    const server = await serve((method) => ({ status: method === 'HEAD' ? 405 : 307, location: 'not a url%' }))
    expect(await probe({ url: `${server.url}/x` })).toMatchObject([{ code: 'url-redirects' }])
    expect(server.asked).toEqual(['HEAD /x ', 'POST /x '])
  })

  it('the probe ignores other statuses but reports an unreachable server', async () => {
    const [healthy, refuses] = [await serve(() => ({ status: 200 })), await serve(() => ({ status: 401 }))]
    const nobody = `http://127.0.0.1:${await closedPort()}/hunter2`
    const found = await probe(
      { url: `${healthy.url}/` },
      { url: `${refuses.url}/` },
      { url: nobody },
      { url_file: '/x' },
      { url: 'x' },
    )
    expect(found).toMatchObject([
      { code: 'url-unreachable', severity: 'warning', path: ['receivers', 0, 'webhook_configs', 2, 'url'] },
    ])
    expect(JSON.stringify(found)).not.toContain('hunter2')
  })
})

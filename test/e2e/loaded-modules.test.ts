import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, type TestContext, test } from 'vitest'
import { PROGRAM_FROM_SOURCE } from '../faces/program.ts'
import { openSite } from './site/lab-site.ts'

const OPTIONAL =
  /(?:channels\/\w+\/notifier|power\/\w+\/device|probes\/\w+\/probe|http-client\/call|api\/openapi|event-stream|cluster-service|ups-service|updates\/step)(?=\.ts$)|(?<=node_modules\/)nodemailer/gm
const KASA_AND_SOCKETS = ['power/kasa/device', 'probes/socket/probe']

/** A watchdog with a Kasa strip and TCP and HTTPS probes. What a reload adds points at a closed port of its site. */
async function start(context: TestContext, env: NodeJS.ProcessEnv = {}) {
  const site = await openSite(context)
  const list = join(site.directory, 'modules')
  const NODE_OPTIONS = `--import=${new URL('./site/list-modules.ts', import.meta.url)}`
  const daemon = await site.startWatching({
    program: PROGRAM_FROM_SOURCE,
    env: { NODE_OPTIONS, MODULE_LIST: list, ...env },
  })
  const modules = () => readFileSync(list, 'utf8')
  return {
    site,
    daemon,
    mail: { name: 'mail', type: 'email', host: site.address, port: 1, from: 'a@example.org', to: ['b@example.org'] },
    ups: { units: [{ name: 'rack', server: site.address, port: 1 }], hosts: [{ host: 'pve1', units: ['rack'] }] },
    modules,
    loaded: () => new Set(modules().match(OPTIONAL)),
    reload: async (more: object) => {
      site.configure((configuration) => ({ ...configuration, ...more }))
      return (await daemon.ask('POST', '/api/v1/reload', {})).text
    },
  }
}

test('only configured modules are loaded, and a reload loads new ones before they are needed', async (context) => {
  const { site, daemon, mail, ups, modules, loaded, reload } = await start(context)
  expect(loaded()).toEqual(new Set(KASA_AND_SOCKETS))
  expect(modules()).not.toContain('node:https')
  expect(modules()).not.toMatch(/src\/(?:clients\/etcd|(?:core|engine|app)\/pair)\//)

  expect(await reload({ channels: [mail] })).toContain('has been applied')
  const withMail = [...KASA_AND_SOCKETS, 'channels/email/notifier', 'nodemailer']
  expect(loaded()).toEqual(new Set(withMail))

  const secret = { file: site.passwordFile }
  const url = `https://${site.address}:1`
  const cluster = site.configuration().hosts[0]?.cluster
  const proxmox = [
    { cluster, endpoints: [{ url }], tls: { verify: false }, token: { id: 'watchdog@pve!test', secret } },
  ]
  const heartbeats = [{ name: 'other', type: 'watchdog', url, expectedAs: 'lab', token: secret }]
  expect(await reload({ proxmox, ups, heartbeats })).toContain('has been applied')
  expect(loaded()).toEqual(new Set([...withMail, 'cluster-service', 'ups-service', 'http-client/call']))
  await expect.poll(async () => (await daemon.get('/metrics')).text).toContain(`${site.address}:1`)
  expect(await daemon.stop()).toMatchObject({ code: 0 })
})

test.for(['email/notifier.ts', 'ups-service.ts'])(
  'a reload that cannot load %s changes nothing',
  async (path, context) => {
    const { daemon, mail, ups, reload } = await start(context, { MISSING_MODULE: path })
    expect(await reload({ mode: 'dry-run', channels: [mail], ups })).toContain('internal error (the file is missing)')
    expect(await daemon.status()).toMatchObject({ mode: 'act' })
    expect(await reload({ mode: 'dry-run' })).toContain('has been applied')
  },
)

test('the audit works without a cluster', async (context) => {
  const { daemon } = await start(context)
  const { findings } = JSON.parse((await daemon.ask('GET', '/api/v1/audit')).text)
  expect(findings.length).toBeGreaterThan(0)
})

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { stringify } from 'yaml'
import { DaemonProcess } from './site/daemon-process.ts'
import { openSite } from './site/lab-site.ts'

test('two watchdogs that run by mistake with separate state cut a dead host only once', async (context) => {
  const site = await openSite(context)
  const place = {
    address: site.address.replace(/\d+$/, '250'),
    stateDirectory: join(site.directory, 'other-state'),
    configurationFile: join(site.directory, 'other.yaml'),
  }
  mkdirSync(place.stateDirectory)
  const usual = site.configuration()
  // An OFF is sent within five seconds of the last check, which is shorter than any realistic off hold.
  const configuration = { ...usual, recovery: { ...usual.recovery, offHold: '8s' } }
  const http = { listen: place.address, port: 8000 }
  site.configure(() => configuration)
  writeFileSync(place.configurationFile, stringify({ ...configuration, stateDirectory: place.stateDirectory, http }))
  const second = DaemonProcess.start(place)
  context.onTestFinished(() => second.kill())
  const both = [await site.startWatching(), second]
  await second.sees(({ hosts }) => hosts.length > 0 && hosts.every(({ verdict }) => verdict === 'up'), 'every host up')

  await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
  await Promise.all(both.map((daemon) => daemon.sees(({ hosts }) => hosts[1]?.verdict === 'down', 'the outage')))
  for (const daemon of both) {
    await daemon.sees(({ operations, hosts }) => operations.length === 0 && hosts[1]?.verdict === 'up', 'the recovery')
  }
  const { cuts, violations } = site.lab.state()
  expect(violations).toEqual([])
  expect(cuts).toMatchObject([{ host: 'pve2', previousHostState: 'hung' }])
  expect(site.outlet(1)?.on).toBe(true)
})

import { expect, test } from 'vitest'
import { openAlertSite } from '../e2e/site/alert-site.ts'
import { folderWith, StrictRegistry } from './strict-registry.ts'

test('every update and a missing image reach a channel with their links, and show in the metrics', async (context) => {
  const old = Array.from({ length: 20 }, (_, index) => `app${index}:1`)
  const registry = await StrictRegistry.with(...old, ...old.map((image) => `${image}0`))
  const paths = [folderWith({ Dockerfile: registry.dockerfile(...old, 'app0:gone') })]
  const site = await openAlertSite(context, { images: { paths } })
  const daemon = await site.start()
  for (const image of [...old, 'app0:gone']) {
    const { text } = await site.arrives(({ text }) => new RegExp(`/${image}[ .]`).test(text), image)
    expect(text).toContain(`http://${registry.address}/v2/${image.split(':')[0]}/tags/list`)
  }
  const metrics = async () => (await daemon.get('/metrics')).text
  await expect.poll(metrics).toContain(`image_state{image="${registry.address}/app0:gone",state="missing"} 1`)
  expect(await metrics()).toContain(`image_update_available{image="${registry.address}/app0:1"} 1`)
  expect(await daemon.stop()).toMatchObject({ code: 0 })
})

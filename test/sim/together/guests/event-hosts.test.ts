import { expect, test } from 'vitest'
import { toEventQuery } from '../../../../src/http/views/events.ts'
import { open } from '../applications/night.ts'

test('the events of a guest stay with the host that it was on, after it has migrated', async () => {
  const { site, guest, act, wait, daemon } = await open({}, { spec: { nodes: '3' } })
  const listCodes = (host: string) =>
    daemon()
      .events(toEventQuery({ host, limit: 1_000 }))
      .flatMap(({ code, facts }) => (facts?.guest === 'main/qemu/103' ? code : []))
  const from = guest.node
  const to = site.cluster.nodes.find(({ name }) => name !== from).name
  act('guest-freeze')
  await wait(4)
  act('guest-resume')
  await wait(4)
  const codes = listCodes(from)
  expect(codes).toContain('trouble-observed')
  act('migrate', { to })
  await wait(2)
  expect([guest.node, listCodes(from), listCodes(to)]).toEqual([to, codes, []])
  act('guest-freeze')
  await wait(4)
  expect(listCodes(from)).toEqual(codes)
  expect(listCodes(to)).toContain('trouble-observed')
})

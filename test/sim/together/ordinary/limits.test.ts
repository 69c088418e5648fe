import { expect, test } from 'vitest'
import { sampleAlert, sampleMessage } from '../../../support/drivers/channels/sample-message.ts'
import type { Arrival } from '../../problems/audience.ts'
import { listExceededLimits } from './limits.ts'
import { listCausedPosts, type Post } from './posts.ts'
import { selectNights } from './table.ts'

const buildPosts = (length: number, ringCount: number) =>
  Array.from(
    { length },
    (_, index): Post => ({ afterMs: 0, text: '', loudness: index < ringCount ? 'rings' : 'silent' }),
  )

test.each([
  ['crash rack', 2, 0],
  ['ups-7min rack', 4, 0],
  ['nas-reboots lone/outside', 2, 1],
  ['found-app-dies mini', 1, 0],
  ['shutdown two/container +0s', 1, 0],
  ['reboot lone/container +0s', 2, 0],
])('the night "%s" may have %i posts and %i rings, and no more', (name, posts, rings) => {
  const [night] = selectNights(name)
  expect(listExceededLimits(night, buildPosts(posts, rings))).toEqual([])
  expect(listExceededLimits(night, buildPosts(posts + 1, rings + 1))).toHaveLength(2)
})

test.each(['ups-25min lone/container', 'firmware-20min two/outside +0s'])('the night "%s" may ring once', (name) => {
  const [night] = selectNights(name)
  expect(listExceededLimits(night, buildPosts(5, 2))).toEqual(['too many rings: 2, limit 1'])
})

test('the posts of a night leave out the evening and standing advice, but not its repetition', () => {
  const post = (atMs: number, alertname: string, text: string): Arrival => {
    const message = sampleMessage({ alerts: [sampleAlert({ labels: { alertname } })] })
    return { channel: 'slack', how: 'post', post: atMs, atMs, text, message }
  }
  const posts = [
    post(9, 'ProxmoxHostDown', '🔥 CRITICAL pve1 is down'),
    post(11, 'PveUpdatesPending', 'ℹ️ INFO pve1 has updates to install'),
    post(12, 'ProxmoxHostDown', '🔥 CRITICAL pve1 is down'),
    post(13, 'PveUpdatesPending', 'ℹ️ INFO pve1 has updates to install'),
  ]
  expect(listCausedPosts(posts, 10)).toMatchObject([
    { afterMs: 2, loudness: 'rings' },
    { afterMs: 3, loudness: 'normal' },
  ])
})

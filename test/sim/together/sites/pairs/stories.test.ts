import { expect, test } from 'vitest'
import { REQUEST_KINDS } from '../../failing-requests.ts'
import { drawStory } from '../story.ts'
import { normalize, traitsOf } from '../traits.ts'
import { EVENT_NAMES, isOnlyInHousehold, isPaired, listGaps } from './events.ts'
import { drawGuestStory, FIRST_GUEST_SEED, FIRST_HOUSEHOLD_SEED, listPairs } from './stories.ts'

const pairs = listPairs()
const COMMON_EVENTS = EVENT_NAMES.filter((name) => !isOnlyInHousehold(name))
const listGapsOf = (subject, ...events) =>
  pairs
    .filter((each) => each.story.site.subject === subject && `${each.events}` === `${events}`)
    .map(({ name }) => Number(/@([\d.]+)/.exec(name)[1]))

test('the second event comes soon after the beginning and the end of the first, and ten minutes after each', () => {
  expect(listGapsOf('vm', 'backup', 'crash')).toEqual([0.5, 10.2, 15.5, 25.2])
  expect(listGaps('crash')).toEqual([0.5, 10.2])
})

test('the container and the VM without an application get one gap of a pair', () => {
  expect([listGapsOf('container', 'backup', 'crash'), listGapsOf('bare-vm', 'backup', 'crash')].flat()).toHaveLength(2)
})

test('a pair is left out where it is impossible or harmless', () => {
  expect(listGapsOf('vm', 'backup', 'stop')).toEqual([15.5, 25.2])
  expect(listGapsOf('vm', 'crash', 'console')).toEqual([])
  expect(listGapsOf('vm', 'console', 'backup')).toEqual([])
  expect(listGapsOf('container', 'hangs', 'mute')).toEqual([])
  expect(listGapsOf('bare-vm', 'app-dies', 'mute')).toEqual([])
})

test('every event comes first and second, unless it needs an earlier failure or has to lie in the past', () => {
  const listMissing = (position) =>
    COMMON_EVENTS.filter(isPaired).filter((name) => !pairs.some(({ events }) => events[position] === name))
  expect([listMissing(0), listMissing(1)]).toEqual([['acknowledge', 'remedy'], ['console-forgotten']])
})

test('each kind of request fails in several pairs, both with an error and without a response', () => {
  const episodes = pairs.flatMap(({ story }) => story.episodes.filter(([, kind]) => kind.startsWith('requests')))
  const counts = [...Map.groupBy(episodes, ([, kind, subject]) => `${kind} ${subject}`).values()].map(
    (all) => all.length,
  )
  expect(counts).toHaveLength(2 * REQUEST_KINDS.length)
  expect(Math.min(...counts)).toBeGreaterThan(2)
})

test('about half of the stories of each subject allow restarts', () => {
  for (const stories of Map.groupBy(pairs, ({ story }) => story.site.subject).values())
    expect(stories.filter(({ story }) => story.site.restarts).length / stories.length).toBeCloseTo(0.5, 1)
})

test('the seeds of the longer stories draw three to six events, and all kinds of them', () => {
  const stories = Array.from({ length: 300 }, (_, index) => drawGuestStory(FIRST_GUEST_SEED + index))
  expect(new Set(stories.map(({ events }) => events.length))).toEqual(new Set([3, 4, 5, 6]))
  expect(new Set(stories.flatMap(({ events }) => events))).toEqual(new Set(COMMON_EVENTS))
  expect(drawStory(FIRST_GUEST_SEED)).toEqual(stories[0].story)
})

test('the longer stories have clusters of two and three nodes, each with HA or a UPS', () => {
  const sites = Array.from({ length: 300 }, (_, index) => drawGuestStory(FIRST_GUEST_SEED + index).story.site)
  const kinds = sites.map(({ nodes, ha, upses }) => `${nodes}${ha ? ' ha' : ''}${upses ? ' ups' : ''}`)
  expect(new Set(kinds)).toEqual(new Set(['1', '2 ha', '2 ups', '3 ha', '3 ups']))
  for (const site of sites) expect(traitsOf(normalize(site))).toEqual(traitsOf(site))
})

test('the stories of a household have both of its guests, and the failures that only these have', () => {
  const stories = Array.from({ length: 100 }, (_, index) => drawGuestStory(FIRST_HOUSEHOLD_SEED + index))
  expect(new Set(stories.map(({ story }) => story.site.subject))).toEqual(new Set(['pihole', 'docker-vm']))
  const special = stories.flatMap(({ events }) => events.filter(isOnlyInHousehold))
  expect(new Set(special)).toEqual(new Set(['one-app-dies', 'dns-dies', 'dns-update']))
})

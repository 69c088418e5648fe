import { readFileSync, writeFileSync } from 'node:fs'
import { formatPosts, formatSections, parseSections } from '../ordinary/messages.ts'
import type { Post } from '../ordinary/posts.ts'
import { type Appointment, DAYS, toSiteMs } from './calendar.ts'
import { HOMES, START_MS } from './home.ts'

const FILE = new URL('month.txt', import.meta.url)
const INTRODUCTION = `A test writes and checks this file. It has every post that Telegram gets in a lived-in month, on two sites.
Each day begins with what happens on it. Every day, the plug is also away for five minutes, and the internet reconnects at 03:30.
Each post begins with its time, and with how loud it is. A normal post makes a sound. Edits make none, and are left out.`

const nameSection = (home: string, day: number) => `${home} day ${day}`
const formatTime = (siteMs: number) => new Date(START_MS + siteMs).toISOString().slice(11, 16)

/** Returns the sections of month.txt for some days of a site, by their names. */
export function describeDays(
  home: string,
  days: readonly number[],
  appointments: readonly Appointment[],
  posts: readonly Post[],
): Map<string, string> {
  const describeDay = (day: number) => {
    const isToday = (ms: number) => ms >= toSiteMs(day) && ms < toSiteMs(day + 1)
    const agenda = appointments
      .filter(({ atMs, sentence }) => isToday(atMs) && sentence !== undefined)
      .map(({ atMs, sentence }) => `${formatTime(atMs)} ${sentence}`)
    const todaysPosts = posts.filter(({ afterMs }) => isToday(afterMs))
    return `${agenda.join('\n')}\n\n${formatPosts(todaysPosts, formatTime)}`.trim()
  }
  return new Map(days.map((day) => [nameSection(home, day), describeDay(day)]))
}

export const readMonthFile = () => parseSections(readFileSync(FILE, 'utf8'))

/** Replaces these sections, and keeps the others. */
export function updateMonthFile(sections: ReadonlyMap<string, string>): void {
  const names = Object.keys(HOMES).flatMap((home) => DAYS.map((day) => nameSection(home, day)))
  writeFileSync(FILE, formatSections(INTRODUCTION, names, new Map([...readMonthFile(), ...sections])))
}

import assert from 'node:assert/strict'
import type { Site } from '../../site.ts'
import { word } from '../wording.ts'
import type { Element } from './element.ts'
import { Tab } from './tab.ts'

// This file reads the screens as an owner does, and is the one that knows their markup.

export type ApplicationRow = {
  readonly guest: string
  readonly port: number
  readonly state: string
  /** The column "If it fails". */
  readonly outlook: string
  /** Whether its notes say that it may be off for a while. */
  readonly mayBeOff: boolean
}

/** An alert or a problem. Its marks say whether it is acknowledged, silenced or ignored. */
export type MarkedRow = { readonly title: string; readonly marks: string }

/** What a press may change. Each row has a key that it keeps from one reading to the next. */
export type Screens = {
  readonly applications: ReadonlyMap<string, ApplicationRow>
  readonly alerts: ReadonlyMap<string, MarkedRow>
  readonly problems: ReadonlyMap<string, MarkedRow>
  /** The buttons that would end a silence, a mute, an ignored alert or a pause. */
  readonly endings: readonly string[]
  /** How many lines under Events name the owner. */
  readonly ownersEventCount: number
}

export async function readScreen<Value>(site: Site, address: string, read: (main: Element) => Value): Promise<Value> {
  using tab = await Tab.open(site, address)
  return read(tab.main)
}

export async function readScreens(site: Site): Promise<Screens> {
  const overview = await readScreen(site, '#/', (main) => main)
  const alerts = await readScreen(site, '#/alerts', (main) => main)
  const endings = [overview, alerts].flatMap((main) => main.all('button', /^(End silence|Unmute|Stop ignoring|Resume)/))
  return {
    applications: await readApplications(site),
    alerts: new Map(alerts.all('.card', /^Firing alerts/).flatMap((card) => card.all('li').map(readAlert))),
    problems: new Map(
      overview
        .all('.problem')
        .map(readProblem)
        .map((row) => [row.title, row]),
    ),
    endings: endings.map(({ text }) => text),
    ownersEventCount: await readScreen(site, '#/events', (main) => main.all('li', /\bowner\b/).length),
  }
}

export async function readApplications(site: Site): Promise<Screens['applications']> {
  const lines = await readScreen(site, '#/applications', (main) => main.all('li'))
  const rows = lines.filter((line) => line.matches('.application')).map((line) => readApplication(site, line))
  return new Map(rows.map((row) => [`port ${row.port} of ${row.guest}`, row]))
}

function readApplication(site: Site, line: Element): ApplicationRow {
  const [guest] = listNames(site, line.text)
  const outlook = line.find('.application-outlook')?.find('span')?.text
  const state = line.find('.badge')?.text
  assert(guest && outlook && state, `The row "${line.text}" cannot be read.`)
  return { guest, port: readPort(line), state, outlook, mayBeOff: /may be off for/.test(line.text) }
}

/** A problem that is alone under Notices has its title in the fold around it. */
export function readWithTitle(line: Element): string {
  const isUntitled = line.find('.problem') !== undefined && (line.find('.heading') ?? line.find('h3')) === undefined
  return isUntitled ? `${line.closest('details')?.find('summary')?.text} ${line.text}` : line.text
}

export function readPort(line: Element): number {
  const title = findUnfolder(line)?.attributes['aria-label'] ?? readWithTitle(line)
  const port = Number(/port (\d+)/i.exec(title)?.[1])
  assert(port > 0, `The row "${line.text}" names no port.`)
  return port
}

/** Returns the button that shows the further choices of an application. */
export const findUnfolder = (line: Element) =>
  line.all('button').find(({ attributes }) => 'aria-expanded' in attributes)

const readMarks = (text = '') => (text.match(/\b(?:acknowledged|silenced|ignored|muted)\b/g) ?? []).join(', ')

function readAlert(line: Element): [address: string, row: MarkedRow] {
  const link = line.find('a')
  assert(link?.attributes.href, `The alert "${line.text}" has no link.`)
  return [link.attributes.href, { title: link.text, marks: readMarks(line.find('.dim')?.text) }]
}

/** `inside` is any part of a problem on the overview. A problem that is alone under Notices has its title in the fold. */
export function readProblem(inside: Element): MarkedRow {
  const frame = inside.closest('li', '.lead')
  const heading = frame?.find('.heading') ?? frame?.find('h3') ?? frame?.closest('details')?.find('summary')
  assert(heading, `The problem "${frame?.text}" has no title.`)
  const title = (heading.find('.summary') ?? heading).text.replace(/\.?(?: \(\w+\))?$/, '')
  return { title, marks: readMarks(`${heading.text} ${frame?.closest('details')?.find('summary')?.text}`) }
}

/** Lists the nodes and guests that a text names, in its order. */
export function listNames({ cluster }: Site, text: string): string[] {
  const names = [...cluster.nodes, ...cluster.guests].map(({ name }) => name).filter((name) => word(name).test(text))
  return names.sort((a, b) => text.search(word(a)) - text.search(word(b)))
}

import { MINUTE_MS, type Site } from '../../site.ts'
import type { Chronicle } from '../chronicle.ts'
import { CONTROLS, type Target } from './controls.ts'
import type { Element } from './element.ts'
import { findUnfolder, listNames, readPort, readProblem, readScreens, readWithTitle, type Screens } from './screens.ts'
import { Tab } from './tab.ts'

export type Press = {
  readonly atMs: number
  readonly address: string
  /** Its key in `CONTROLS`. */
  readonly control: string
  readonly target: Target
  /** The title of the problem on the overview that it was pressed on. */
  readonly problem: string | undefined
  /** The words of the dialog, if there was one. */
  readonly dialog: string | undefined
  readonly reply: string
  /** Whether it was carried out, and not refused. */
  readonly isDone: boolean
  readonly before: Screens
  readonly after: Screens
}

type Button = { readonly element: Element; readonly control: string; readonly target: Target }

/** Presses buttons on the page as its owner, and tells the judge what they have chosen. */
export class Presser {
  readonly presses: Press[] = []
  readonly #site: Site
  readonly #chronicle: Chronicle

  constructor(site: Site, chronicle: Chronicle) {
    this.#site = site
    this.#chronicle = chronicle
  }

  /** Presses the button that `select` returns from those on a screen, and confirms its dialog. */
  async press(address: string, select: (shown: readonly Button[]) => Button | undefined): Promise<Press | undefined> {
    const site = this.#site
    using tab = await Tab.open(site, address)
    for (const line of tab.main.all('.application')) findUnfolder(line)?.fire('click')
    await tab.settle()
    const button = select(this.#listButtons(tab, address))
    if (button === undefined) return undefined

    const { element, control, target } = button
    const problem = address === '#/' && element.closest('.problem') ? readProblem(element).title : undefined
    const before = await readScreens(site)
    const atMs = site.time.nowMs
    await tab.use(element)
    const dialog = tab.dialog?.text
    // The judge has to know of a remedy before its request leaves.
    const isOffered = dialog === undefined || tab.dialog?.find('button', /^Check again$/) === undefined
    if (isOffered) CONTROLS[control]?.teach?.(this.#chronicle, target, atMs, before)
    if (isOffered) await confirm(tab)
    const reply = (tab.dialog ?? tab.toast)?.text ?? ''
    const isDone = isOffered && !/Not done|nothing was done/i.test(reply)

    const press = {
      atMs,
      address,
      control,
      target,
      problem,
      dialog,
      reply,
      isDone,
      before,
      after: await readScreens(site),
    }
    site.note(`PERSON ${describePress(press)}`)
    this.presses.push(press)
    return press
  }

  /** Looks for the button that takes a press back, on its own screen and on those that list silences, pauses and choices. */
  async undo({ address, control, target }: Press): Promise<Press | undefined> {
    const isUndo = (button: Button) =>
      button.control === CONTROLS[control]?.undo &&
      (target.port === undefined || (button.target.port === target.port && button.target.names[0] === target.names[0]))
    for (const each of new Set([address, '#/alerts', '#/', '#/applications'])) {
      const press = await this.press(each, (shown) => selectNearest(shown.filter(isUndo), target))
      if (press !== undefined) return press
    }
    return undefined
  }

  #listButtons(tab: Tab, address: string): Button[] {
    const { guests, nodes } = this.#site.cluster
    const ownGuest = guests.find(({ vmid }) => address === `#/guest/${vmid}`)
    const ownNode = nodes.find(({ name }) => address === `#/hosts/${name}`)
    const subject = ownGuest ?? ownNode
    return tab.main.all('button').flatMap((element) => {
      const control = findControl(element)
      // The dialog of this button asks for which guests, so the owner allows restarts on each guest's screen.
      if (control === undefined || (control === 'Allow restarts' && ownGuest === undefined)) return []
      // The judge knows only the pause of all hosts.
      if (ownNode !== undefined && (control === 'Pause' || control === 'Resume')) return []
      const row = control === 'Let them ring' ? undefined : element.closest('li', '.lead')
      const names = subject ? [subject.name] : listNames(this.#site, row ? readWithTitle(row) : '')
      const isChoice = row?.matches('.application') || control === 'Stop watching'
      const named = guests.filter(({ name }) => names.length === 0 || names.includes(name))
      return { element, control, target: { names, guests: named, port: row && isChoice ? readPort(row) : undefined } }
    })
  }
}

function findControl(button: Element): string | undefined {
  const control = Object.keys(CONTROLS).find((key) => CONTROLS[key]?.label.test(button.text))
  // The button for all undecided applications is in the singular if there is only one.
  return control === 'Let it ring' && !button.closest('.application') ? 'Let them ring' : control
}

async function confirm(tab: Tab): Promise<void> {
  const field = tab.dialog?.find('label', /^Type .* to confirm/)
  if (field !== undefined) await tab.use(field.find('input'), 'input', { value: field.find('b')?.text })
  await tab.use(tab.dialog?.find('form'), 'submit')
}

function selectNearest(buttons: readonly Button[], { names }: Target): Button | undefined {
  return buttons.findLast(({ target }) => target.names[0] === names[0]) ?? buttons.at(-1)
}

function describePress({ atMs, address, control, target, problem, dialog, reply }: Press): string {
  const subject = problem ?? [...target.names, ...(target.port === undefined ? [] : [target.port])].join(' ')
  const minute = (atMs / MINUTE_MS).toFixed(1)
  return `presses "${control}" at minute ${minute} on ${address} (${subject}). Dialog: ${dialog ?? 'none.'} Reply: ${reply}`
}

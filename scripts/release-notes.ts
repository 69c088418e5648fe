// `bin/node scripts/release-notes.ts VERSION BASE_URL` prints the text of a release page: the version's section of the
// changelog. BASE_URL is where the files of that version can be browsed.

import { readFileSync } from 'node:fs'
import { argv } from 'node:process'

/** Returns the section of a version without its heading, or undefined if it is missing or empty. */
export function extractReleaseNotes(changelog: string, version: string, baseUrl: string): string | undefined {
  const section = changelog.split(/^## /m).find((text) => text.split(/\s/, 1)[0] === version)
  const notes = section?.replace(/^.*/, '').trim()
  if (!notes) return undefined
  return (
    notes
      // A release page shows every line break, and does not resolve links against the repository's files.
      .replaceAll(/^ *```[\s\S]*?^ *```$|(?<=\S)(?<!^#.*)\n *(?=[^\s|#])(?!- |\d+\. |```)/gm, (text) =>
        text.includes('```') ? text : ' ',
      )
      .replaceAll(/\]\((?![a-z]+:)(#?)/g, (_, anchor) => `](${baseUrl}/${anchor && 'CHANGELOG.md#'}`)
  )
}

if (argv[1] === import.meta.filename) {
  const [version = '', baseUrl = '.'] = argv.slice(2)
  const notes = extractReleaseNotes(readFileSync(new URL('../CHANGELOG.md', import.meta.url), 'utf8'), version, baseUrl)
  if (notes === undefined) {
    console.error(`CHANGELOG.md has no section "## ${version}". Write it, and then move the tag.`)
    process.exitCode = 1
  } else console.log(notes)
}

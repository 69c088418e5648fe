/** Returns the explicit anchors of a Markdown page, and those that GitHub makes from its headings. */
export function listAnchors(markdown: string): string[] {
  return [...markdown.matchAll(/^#+ (.+)|<a id="(.+?)">/gm)].map(
    ([, heading = '', id]) =>
      id ??
      heading
        .toLowerCase()
        .replaceAll(/[^\w -]/g, '')
        .replaceAll(' ', '-'),
  )
}

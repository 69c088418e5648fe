import { createImageUse, expandVariables, type ImageUse, unsetVariables } from './use.ts'

type Instruction = { readonly name: string; readonly words: readonly string[]; readonly line: number }

/** Returns the images used by `FROM`, `COPY --from` and `RUN --mount`, excluding the file's own stages. */
export function imagesInDockerfile(text: string): ImageUse[] {
  const instructions = instructionsOf(text)
  const defaults = new Map<string, string>()
  const stages = new Set(['scratch'])
  const bases: ImageUse[] = []
  const copied: ImageUse[] = []
  const nested = new Map<string, string[]>()
  const argumentsOf = (written: string) => [
    ...new Set(unsetVariables(written).flatMap((key) => [key, ...(nested.get(key) ?? [])])),
  ]
  let hasBegun = false
  for (const { name, words, line } of instructions) {
    // A FROM instruction can use only an ARG that is declared before the first FROM.
    if (name === 'ARG' && !hasBegun) {
      for (const [key = '', ...value] of words.map((word) => word.split('='))) {
        nested.set(key, argumentsOf(value.join('=')))
        if (value.length > 0) defaults.set(key, expandVariables(value.join('='), defaults))
      }
    }
    const flags = words.slice(
      0,
      words.findIndex((word) => !word.startsWith('--')),
    )
    if (name === 'FROM') {
      const [written = '', , stage] = words.slice(flags.length)
      const image = expandVariables(written, defaults)
      // An empty default such as `ARG VERSION=""` means that the value comes from --build-arg.
      const isIncomplete = /^$|^[/:]|:-|[:@]$/.test(image)
      if (!stages.has(image.toLowerCase()))
        bases.push({ ...createImageUse(isIncomplete ? written : image, line), defaulted: argumentsOf(written) })
      if (stage !== undefined) stages.add(stage.toLowerCase())
      hasBegun = true
    }
    for (const flag of flags) {
      const from = /^--(?:mount=(?:.*,)?)?from=([^,]+)/.exec(flag)?.[1]
      // A bare word names a stage, a stage number or a build context rather than an image.
      if (from !== undefined && /[:/@]/.test(from)) copied.push(createImageUse(from, line))
    }
  }
  return [...bases, ...copied]
}

/**
 * Splits a Dockerfile into instructions and joins continued lines. It skips comments and here-documents, which may
 * contain Python's `from`.
 */
function instructionsOf(text: string): Instruction[] {
  const continues = /^#\s*escape\s*=\s*`/im.test(text) ? '`' : '\\'
  const instructions: Instruction[] = []
  let begun: { text: string; line: number } | undefined
  let documentEnds: string[] = []
  for (const [index, raw] of text.split('\n').entries()) {
    const line = raw.trimEnd()
    if (documentEnds.length > 0) {
      if (line.trim() === documentEnds[0]) documentEnds.shift()
      continue
    }
    if (/^\s*(?:#|$)/.test(line)) continue
    begun ??= { text: '', line: index + 1 }
    begun.text += line.endsWith(continues) ? line.slice(0, -1) : line
    if (line.endsWith(continues)) continue
    const [name = '', ...words] = begun.text.replace(/["']/g, '').trim().split(/\s+/)
    instructions.push({ name: name.toUpperCase(), words, line: begun.line })
    documentEnds = words.flatMap((word) => /^\d*<<-?([A-Za-z_][\w.-]*)$/.exec(word)?.[1] ?? [])
    begun = undefined
  }
  return instructions
}

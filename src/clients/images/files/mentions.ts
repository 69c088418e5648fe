import { splitReference } from '../reference.ts'
import type { ImageOccurrence } from './image-use.ts'

/** The image-related text that was found by scanning a file without parsing it. */
export type ImageMentions = {
  /** Words that look like image references. */
  readonly uses: readonly ImageOccurrence[]
  /** The variables that the file sets. They may override a default in another file. */
  readonly variables: readonly string[]
  /** The names of the images that the file builds or replaces. */
  readonly builtOrReplacedImages: readonly string[]
}

const WORD_PATTERN = /(?:\$?\{\{[^{}\n]{0,200}\}\}|\$\{[^{}\n]{0,200}\}|[^\s"'`,;=\\[\](){}])+/g
const MAX_WORD_LENGTH = 400
const QUALIFIED_IMAGE =
  /^(?:[\w-]+(?:\.[\w-]+)+(?::\d+)?|[\w-]+:\d+|localhost)\/[a-z0-9][\w./-]*:[\w${]|^[\w./:-]+@sha256:/
const KNOWN_REGISTRY_PREFIX = /^(?:docker\.io|ghcr\.io|quay\.io|lscr\.io|gcr\.io|registry\.k8s\.io)\/\w/
const TAGGED_IMAGE = /^[a-z][\w./-]*:[\w${][^/]*$/
const NAMESPACED_IMAGE = /^\w[\w.:-]*\/\w[\w./:-]*$/
const VERSIONED_IMAGE = /^[a-z][\w-]*\/[a-z][\w-]*:(?:v?\d[\w.-]*|latest)$/
const COMMON_TAG_PATTERN = /:(?:v?\d|\$|latest|stable|edge|alpine|slim|main)/
const NON_CONTAINER_IMAGE_FILE = /\.(?:png|jpe?g|gif|svg|webp|ico|qcow2|img|iso|raw|gz|xz|zst)$/i
const IMAGE_KEY_PATTERN = /image(?:[-_]?(?:name|ref|url|uri))?:?$|^(?:FROM|container:?)$/i
const CONTAINER_RUN_COMMAND = /\b(?:docker|podman|nerdctl|crictl)(?: container| image)? (?:run|pull|create)\b/
const IMAGE_BUILD_COMMAND = /\b(?:docker|podman|buildah|nerdctl)(?: buildx| image)? (?:build|bud|tag)\b|\bset image\b/

export function scanForImageMentions(text: string): ImageMentions {
  const uses: ImageOccurrence[] = []
  const builtOrReplacedImages: string[] = []
  const isSkaffold = /^apiVersion: *skaffold/m.test(text)
  let command = ''
  let previousWord = ''
  for (const [index, line] of text.split('\n').entries()) {
    if (/^\s*(?:#(?! *syntax=)|\/\/)/.test(line)) continue
    command = `${command.endsWith('\\') ? command.slice(0, MAX_WORD_LENGTH) : ''}${line.trimEnd()}`
    const [isRunCommand, isBuildCommand] = [CONTAINER_RUN_COMMAND.test(command), IMAGE_BUILD_COMMAND.test(command)]
    for (const { 0: rawWord, index: offset } of line.matchAll(WORD_PATTERN)) {
      // Skip list markers and keys such as `name:` and `value:`, and leave `previousWord` unchanged. These words can
      // appear between a key such as `image:` and the image reference.
      if (/^(?:-|:|name:|value:|default:?)$/.test(rawWord) || rawWord.length > MAX_WORD_LENGTH) continue
      const word = rawWord.replace(/^docker:\/\//, '')
      const followsImageKey = IMAGE_KEY_PATTERN.test(previousWord) || previousWord === 'images:' || word !== rawWord
      // In a command such as `docker run`, treat an argument as an image only if its tag looks typical (`:1.2`,
      // `:latest`). Ignore option values, so that secrets such as `-e LOGIN=admin:secret` stay out of the report.
      const isArgument =
        isRunCommand &&
        line[offset - 1] !== '=' &&
        COMMON_TAG_PATTERN.test(word) &&
        !/^(?:-[a-ce-hj-su-z]|--(?:volume|user|env|add-host|label|network))$/.test(previousWord)
      const isImage =
        [QUALIFIED_IMAGE, KNOWN_REGISTRY_PREFIX, VERSIONED_IMAGE].some((pattern) => pattern.test(word)) ||
        ((followsImageKey || isArgument) && TAGGED_IMAGE.test(word)) ||
        ((followsImageKey || previousWord === 'repository:') && NAMESPACED_IMAGE.test(word))
      if (isImage && !NON_CONTAINER_IMAGE_FILE.test(word) && !word.includes('ENC'))
        uses.push({
          text: word,
          line: index + 1,
          skipReason: 'looks like an image, but appears in an unsupported file type or field',
        })
      if ((isBuildCommand && (isImage || /^(?:-t|--tag|image)$/.test(previousWord))) || (isSkaffold && followsImageKey))
        builtOrReplacedImages.push(splitReference(word).name)
      previousWord = rawWord
    }
  }
  const variables = [...text.matchAll(/(?<![\w${]|ARG )([A-Z][A-Z0-9_]{0,99})(?:=\S|: +\S| +[?:]?= )/g)]
  return { uses, builtOrReplacedImages, variables: variables.map(([, name = '']) => name) }
}

import { parseJson, parseJsonObject } from '../../core/json.ts'
import { asRow, asRows, asText, maybeText, type Row } from '../../core/lenient-parse.ts'
import type { Result } from '../../core/result.ts'
import { httpCall } from '../../io/http-client/call.ts'
import {
  DOCKER_REQUEST_TIMEOUT_MS,
  type DockerApi,
  type DockerFailure,
  type DockerResponse,
  MAX_DOCKER_RESPONSE_BYTES,
  NO_RESPONSE,
} from '../../ports/docker.ts'
import { DIGEST_PATTERN, formatImageReference, parseReference, splitReference } from './reference.ts'

// The paths have no API version, because no version is accepted by both old and new releases of Docker.

export type RunningContainer = {
  readonly host: string
  readonly name: string
  /** The reference from which the container was created. */
  readonly image: string
  readonly imageId: string
  /** The digests under which the running image was pulled. */
  readonly digests: readonly string[]
  /** The image's platform, such as `linux/amd64`. */
  readonly platform?: string
  /** Why the image cannot be compared with a registry. */
  readonly uncheckedReason?: string
}

export const MAX_CONTAINERS_PER_HOST = 1_000
const MAX_NAME_LENGTH = 100
/** A longer reference is invalid, and remains so when it is cut to this length. */
const MAX_REFERENCE_LENGTH = 600
const MAX_DIGESTS_PER_IMAGE = 50
/** If more requests for details fail, the host is at fault and not a single container. */
const MAX_FAILED_DETAILS = 3
const ID_PATTERN = /^(?:sha256:)?[a-f\d]{12,64}$/
const OPT_OUT_LABELS = ['diun.enable', 'wud.watch']

/** Connects to `origin`, or to a Unix socket if its path is given. */
export function createHttpDockerApi(origin: string, socketPath?: string): DockerApi {
  return async (paths, signal, maxFailures = 0) => {
    const responses: DockerResponse[] = []
    let maxResponseBytes = MAX_DOCKER_RESPONSE_BYTES
    let failures = 0
    for (const path of paths) {
      const limits = { timeoutMs: DOCKER_REQUEST_TIMEOUT_MS, maxResponseBytes, signal }
      const response = await httpCall({ method: 'GET', url: `${origin}${path}`, socketPath, ...limits })
      if (!response.ok) {
        const sentence = `Could not read ${socketPath ?? origin}: ${response.sentence}. Check that Docker is running and that the watchdog may connect to it.`
        failures += 1
        if (failures > maxFailures) return { ok: false, sentence }
        responses.push(NO_RESPONSE)
        continue
      }
      maxResponseBytes -= Buffer.byteLength(response.text)
      responses.push(response)
    }
    return { ok: true, responses }
  }
}

/**
 * Lists the running containers that have not opted out. Their environment, command and labels are not returned. Every
 * field has a bounded size, because the result passes through the daemon.
 */
export async function listRunningContainers(
  host: string,
  api: DockerApi,
  signal: AbortSignal,
): Promise<Result<{ containers: readonly RunningContainer[] }, DockerFailure>> {
  const lists = await readLists(api, signal)
  if (!lists.ok) return lists
  const watched = lists.containers.filter((row) => !hasOptedOut(row))
  if (watched.length > MAX_CONTAINERS_PER_HOST)
    return {
      ok: false,
      sentence: `It runs more than ${MAX_CONTAINERS_PER_HOST} containers. Label some with diun.enable=false.`,
    }
  const inspectable = watched.filter(hasIds)
  // Once a tag has moved to another image, the list shows an ID, and only the container's details have the reference
  // (moby, daemon/list.go, refreshImage). The details include the environment, so they are requested only then.
  const unnamed = inspectable.filter((row) => ID_PATTERN.test(asText(row.Image)))
  const paths = [...new Set([...inspectable.map(getImagePath), ...unnamed.map(getContainerPath)])]
  const reply = paths.length === 0 ? undefined : await api(paths, signal, MAX_FAILED_DETAILS)
  if (reply?.ok === false) return reply
  const responses = new Map(reply?.responses.map((response, index) => [paths[index], response]))
  const listedImages = new Map(lists.images.map((image) => [image.Id, image]))
  const images = new Map<unknown, ImageFacts>()
  const pulledTags = new Set(lists.images.flatMap(listPulledTags))
  const containers = watched.map((row): RunningContainer => {
    const details = parseJsonObject(responses.get(getContainerPath(row))?.text ?? '')
    const image = (maybeText(asRow(details?.Config)?.Image) ?? asText(row.Image)).slice(0, MAX_REFERENCE_LENGTH)
    const container = { host, name: getContainerName(row), image }
    if (!hasIds(row)) {
      const uncheckedReason = 'The host reports no image for it. That is normal for the infra container of a pod.'
      return { ...container, imageId: '', digests: [], uncheckedReason }
    }
    const facts = images.getOrInsertComputed(row.ImageID, () =>
      parseImage(listedImages.get(row.ImageID), responses.get(getImagePath(row))),
    )
    // An image can lose its digests when a pull moves its tag. The image that now has the tag then shows the origin.
    const wasPulled = facts.repositories?.has(getRepository(image)) || pulledTags.has(normalize(image))
    return {
      ...container,
      imageId: asText(row.ImageID),
      digests: facts.digests,
      platform: facts.platform,
      uncheckedReason: facts.uncheckedReason ?? findUncheckedReason(row, image, wasPulled),
    }
  })
  return { ok: true, containers }
}

type ImageFacts = Pick<RunningContainer, 'digests' | 'platform' | 'uncheckedReason'> & {
  readonly repositories?: ReadonlySet<string>
}

function parseImage(listed: Row | undefined, details: DockerResponse = NO_RESPONSE): ImageFacts {
  if (details.status === NO_RESPONSE.status)
    return { digests: [], uncheckedReason: 'The details of its image could not be read. Try `docker image inspect`.' }
  const { RepoDigests, Os, Architecture } = { ...listed, ...parseJsonObject(details.text) }
  const repoDigests = asTexts(RepoDigests)
  const digests = new Set(repoDigests.map((text) => splitReference(text).digest ?? ''))
  if (digests.size > MAX_DIGESTS_PER_IMAGE)
    return { digests: [], uncheckedReason: `Its image has more than ${MAX_DIGESTS_PER_IMAGE} digests.` }
  return {
    digests: [...digests].filter((text) => DIGEST_PATTERN.test(text)),
    platform: Architecture ? `${asText(Os)}/${asText(Architecture)}`.slice(0, MAX_NAME_LENGTH) : undefined,
    repositories: new Set(repoDigests.map(getRepository)),
  }
}

async function readLists(
  api: DockerApi,
  signal: AbortSignal,
): Promise<Result<Record<'containers' | 'images', readonly Row[]>, DockerFailure>> {
  const reply = await api(['/containers/json', '/images/json'], signal)
  if (!reply.ok) return reply
  const refusal = reply.responses.find(({ status }) => status !== 200)
  if (refusal !== undefined) {
    const sentence = `It returned HTTP ${refusal.status}. Check the URL, and that a socket proxy allows GET /containers/json and /images/json.`
    return { ok: false, sentence }
  }
  const [containers, images] = reply.responses.map(({ text }) => asRows(parseJson(text)))
  const isFromDocker = containers?.length === 0 || containers?.some(({ Id }) => ID_PATTERN.test(asText(Id)))
  if (images !== undefined && containers !== undefined && isFromDocker) return { ok: true, containers, images }
  return { ok: false, sentence: 'The response is not from Docker’s API. Check the URL.' }
}

/** Podman lists a container that has no image with the `ImageID` "sha256:". */
const hasIds = ({ Id, ImageID }: Row) => ID_PATTERN.test(asText(Id)) && ID_PATTERN.test(asText(ImageID))
const getImagePath = (container: Row) => `/images/${container.ImageID}/json`
const getContainerPath = (container: Row) => `/containers/${asText(container.Id)}/json`
const getLabel = (container: Row, name: string) => asText(asRow(container.Labels)?.[name])
const asTexts = (value: unknown) => (Array.isArray(value) ? value.map(asText) : [])

function hasOptedOut(container: Row): boolean {
  return OPT_OUT_LABELS.some((label) => getLabel(container, label).toLowerCase() === 'false')
}

/** A linked container has further names, such as `/web/db`. */
function getContainerName({ Names, Id }: Row): string {
  const name = asTexts(Names).find((candidate) => /^\/[\w.-]+$/.test(candidate))
  return name?.slice(1, MAX_NAME_LENGTH) ?? asText(Id).slice(0, MAX_NAME_LENGTH)
}

function findUncheckedReason(container: Row, image: string, wasPulled: boolean): string | undefined {
  if (ID_PATTERN.test(image))
    return 'The host reports only the ID of its image, not a tag. If you have pulled a newer image, recreate the container.'
  // Podman and the containerd image store give local builds a digest too, so their default names are recognized.
  const composeName = ['project', 'service'].map((key) => getLabel(container, `com.docker.compose.${key}`)).join('-')
  const isLocal = !wasPulled || image.startsWith('localhost/') || splitReference(image).name === composeName
  return isLocal ? 'Its image was built or loaded locally.' : undefined
}

function listPulledTags({ RepoTags, RepoDigests }: Row): string[] {
  const repositories = new Set(asTexts(RepoDigests).map(getRepository))
  return asTexts(RepoTags)
    .filter((tag) => repositories.has(getRepository(tag)))
    .map(normalize)
}

function getRepository(text: string): string {
  return splitReference(normalize(text)).name
}

function normalize(text: string): string {
  const parsed = parseReference(text)
  return parsed.ok ? formatImageReference(parsed.reference) : text
}

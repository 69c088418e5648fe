import { z } from 'zod'
import { DOCKER_URL_FORMS, parseDockerUrl } from '../../core/images/docker-url.ts'
import { HOUR_MS } from '../../core/time.ts'
import { tlsSchema } from '../../io/tls/pinning.ts'
import { duration, entryName, secret } from '../values.ts'
import { sshConnectionFields } from './proxmox.ts'
import { section } from './section.ts'

const credentialFields = {
  username: z.string().min(1).optional().describe('The username to log in with.'),
  password: secret('token').optional().describe('The password or access token for `username`. Read access is enough.'),
}
const isCompleteLogin = ({ username, password }: { username?: unknown; password?: unknown }) => !username === !password
const INCOMPLETE_LOGIN_MESSAGE = 'a username and a password must be set together'

const repositorySchema = section({
  url: z
    .string()
    .regex(
      /^(?:https?|file):\/\/[^@\s]+$/,
      'expected an https:// URL without credentials; set `username` and `password` instead',
    )
    .describe('URL of the repository: `https://`, `http://` or `file://`.'),
  branch: z.string().min(1).optional().describe('The branch to check. Default: the repository’s default branch.'),
  ...credentialFields,
}).refine(isCompleteLogin, INCOMPLETE_LOGIN_MESSAGE)

const registrySchema = section({
  registry: z
    .string()
    .regex(/^[^/@\s]+$/, 'expected a registry hostname with an optional port, such as registry.lan:5000')
    .describe('The registry as it appears in image references, such as `docker.io` or `registry.lan:5000`.'),
  url: z
    .string()
    .refine((url) => /^https?:\/\/[^/@\s]+\/?$/.test(url) && URL.canParse(url), 'expected http://HOST or https://HOST')
    .optional()
    .describe('An alternative URL for the registry, such as a mirror or the same host over `http://`.'),
  tls: tlsSchema().optional(),
  ...credentialFields,
}).refine(isCompleteLogin, INCOMPLETE_LOGIN_MESSAGE)

const dockerHostSchema = section({
  name: entryName().describe('The name of the host in messages.'),
  url: z
    .string()
    .refine((url) => parseDockerUrl(url) !== undefined, `expected ${DOCKER_URL_FORMS}`)
    .describe('The address, as in `DOCKER_HOST`: `unix:///PATH`, `tcp://HOST:PORT` or `ssh://USER@HOST`.'),
  keyFile: sshConnectionFields.keyFile
    .optional()
    .describe('Path to the private key for `ssh://`, without a passphrase.'),
  forcedCommand: z
    .boolean()
    .optional()
    .describe('Set it to false if the SSH login has a shell, but the server does not report that, as with Dropbear.'),
}).refine(({ url, keyFile }) => keyFile !== undefined || !/^ssh:/i.test(url), 'an ssh:// URL needs `keyFile`')

export const imagesSchema = section({
  dockerHosts: z
    .array(dockerHostSchema)
    .refine((hosts) => new Set(hosts.map(({ name }) => name)).size === hosts.length, 'each host needs its own name')
    .optional()
    .describe('Docker or Podman hosts whose running containers are checked.'),
  paths: z.array(z.string().min(1)).prefault([]).describe('Directories and files to search for image references.'),
  repositories: z
    .array(repositorySchema)
    .prefault([])
    .describe('Git repositories to search for image references. They are cloned for each check, which requires `git`.'),
  everyMs: duration(HOUR_MS).prefault('1d').describe('Interval between checks. Must be at least one hour.'),
  ignore: z.array(z.string().min(1)).prefault([]).describe('Images and files to exclude; `*` matches any text.'),
  registries: z
    .array(registrySchema)
    .prefault([])
    .describe('Registries that need a login, a certificate or plain HTTP.'),
})
  .refine(
    ({ paths, repositories, dockerHosts }) => paths?.length + repositories?.length + (dockerHosts?.length ?? 0) !== 0,
    'expected at least one entry under `dockerHosts`, `paths` or `repositories`',
  )
  .optional()
  .describe('Reports container images that are missing or have an update available (docs/images.md).')

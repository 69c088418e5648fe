import { z } from 'zod'
import { HOUR_MS } from '../../core/time.ts'
import { tlsSchema } from '../../io/tls/pinning.ts'
import { duration, secret } from '../values.ts'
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

export const imagesSchema = section({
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
    ({ paths, repositories }) => paths?.length + repositories?.length !== 0,
    'expected at least one entry under `paths` or `repositories`',
  )
  .optional()
  .describe('Reports container images that are missing or have an update available (docs/images.md).')

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { Caller, FORWARDED } from '../faces/caller.ts'
import { startTestServer } from '../faces/serving.ts'
import { RELEASED_STATES } from '../support/store/released-states.ts'

// These secrets were made up for the samples.
test.each([
  ['schema-3-3772619', 'anna', 'made-up-password-3772619', 'pmwd_jYTi9ZY3_IZK8JmebYiJxoRuwWLoDMQNIiYsPszArow'],
  ['schema-4-19f03a5', 'anna', 'made-up-password-19f03a5', 'pmwd_X_HBV5TzheNHwGTlIcsm0W3ZGUCwxtcOGA8MV_hwClM'],
  ['schema-4-3271dc6', 'anna', 'made-up-password-3271dc6', 'pmwd_ONNgOCbxVh2yzs1zUOqqIXwQstMKCxTmyTs-KQCwq9w'],
  ['schema-4-36d511f', 'anna', 'made-up-password-36d511f', 'pmwd_lgdFQuCS67TUB8NmxebHlzl0hUzsa5KDtVUk97cIiAs'],
  ['schema-4-80be8b0', 'anna', 'made-up-password-80be8b0', 'pmwd_JwI1FZgQNxIXLLCVKlzAXEA8H9Lfb2h49_sk1d_l78g'],
  ['schema-4-abb7c6a', 'admin', 'made-up-password-abb7c6a', 'pmwd_1u8qrfPgmA_nJHrWQlrn1fPlpqmFfvMemBxWmHdKIOU'],
  ['schema-4-c6ecbc5', 'admin', 'made-up-password-c6ecbc5', 'pmwd_y-igs-1cVk80ektcfhS_f9PzUsVZ4ATK9qvyt4VQN9A'],
  ['schema-4-ccb64a9', 'admin', 'made-up-password-ccb64a9', 'pmwd_Mur8o6SQUU5Vnpx-kabJhmOKJPfcHjqgOsBsL464ejk'],
])('the user and the token of %s still log in', async (folder, user, password, token) => {
  const served = await startTestServer()
  onTestFinished(() => served.close())
  const accounts = gunzipSync(readFileSync(join(RELEASED_STATES, folder, 'accounts.sqlite.gz')))
  writeFileSync(join(served.directory, 'accounts.sqlite'), accounts, { mode: 0o600 })
  const caller = new Caller(served.url, { ...FORWARDED, authorization: `Bearer ${token}` })
  expect((await caller.call('/api/v1/page/overview')).status).toBe(200)
  expect((await new Caller(served.url).logIn(user, password)).status).toBe(200)
})

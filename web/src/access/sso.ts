// Single sign-on, which registers a new login key. That key waits in the store under the `state` of its attempt while the
// browser is at the provider, so each tab has its own, and the previous login remains until the new one has succeeded.
import { post, type Schemas } from '../api/api.ts';
import { deviceName } from './device_name.ts';
import { inStore, loginOf, type NewKey, newKey, saveKey, savedKey, signature } from './login_key.ts';

export const callbackPath = '/ui/callback.html';

export interface Attempt extends NewKey {
  /** The page that the user wanted, as `location.hash`. */
  page: string;
  ends: number;
}

const prefix = 'sso ';

async function deleteAbandonedAttempts(): Promise<void> {
  const names = await inStore((store) => store.getAllKeys());
  for (const name of names.filter((one) => String(one).startsWith(prefix))) {
    const attempt = await inStore<Attempt | undefined>((store) => store.get(name));
    if (attempt && attempt.ends < Date.now()) await inStore((store) => store.delete(name));
  }
}

/** Leaves for the provider. */
export async function startSso(page: string): Promise<void> {
  const key = await newKey();
  await deleteAbandonedAttempts();
  const request = { public_key: key.publicKey, replaces: (await savedKey())?.sso?.publicKey, redirect_uri: location.origin + callbackPath, device: deviceName() };
  const started = await post<Schemas['SsoStarted']>('/auth/sso/start', request);
  const attempt: Attempt = { ...key, page, ends: Date.now() + started.expires_in * 1000 };
  await inStore((store) => store.put(attempt, prefix + started.state));
  location.assign(started.authorization_url);
}

/** Undefined if another browser has started this login, or if it was taken before. */
export async function takeAttempt(response: URLSearchParams): Promise<Attempt | undefined> {
  const name = prefix + response.get('state');
  const take = (store: IDBObjectStore) => {
    const found = store.get(name);
    store.delete(name);
    return found;
  };
  return inStore<Attempt | undefined>(take).catch(() => undefined);
}

/** Saves the login, and returns the node's warnings. Without an attempt it posts all the same: the node then audits its refusal, and voids the code. */
export async function finishSso(response: URLSearchParams, attempt: Attempt | undefined): Promise<string[]> {
  const given = Object.fromEntries(['state', 'code', 'iss', 'error', 'error_description'].map((name) => [name, response.get(name) ?? '']));
  const signed = attempt ? await signature(attempt.key, `p2p-sso\n${given['state']}\n${given['code']}`) : '';
  const outcome = await post<Required<Schemas['SsoOutcome']>>('/auth/sso/finish', { ...given, signature: signed });
  await saveKey({ ...loginOf(attempt!, outcome), sso: { publicKey: attempt!.publicKey, expires: outcome.expires } });
  return outcome.warnings ?? [];
}

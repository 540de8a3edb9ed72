// The login key of this browser (docs/adr/0055-a-browser-keeps-a-login-key.md). As with `p2p_admin login`, a claim token
// or single sign-on (sso.ts) registers it, and its signatures get access tokens. Scripts can sign with it, but cannot export it.
import { ApiError, post, type Schemas } from '../api/api.ts';
import { deviceName } from './device_name.ts';
import { texts } from '../base/texts.ts';
import { dateAndTime } from '../base/units.ts';

const t = texts({
  en: {
    failed: 'Cannot log in', join: 'This is a join token for a machine.', cut: 'The invitation is incomplete; copy all of it.', insecure: 'An invitation works only over HTTPS.',
    unable: 'This browser cannot store a login key.', unspent: 'The invitation is still valid.', removed: 'The cluster no longer accepts this browser’s login key.',
    ask: 'Ask an administrator for a new invitation.', open: 'Open {url}',
    over: 'Your login has ended', expired: 'It expired at {time}.', ended: 'It has expired, or your access was changed.', again: 'Log in again to continue.',
  },
  ru: {
    failed: 'Не удалось войти', join: 'Это токен для машины.', cut: 'Скопируйте приглашение целиком.', insecure: 'Для приглашения нужен HTTPS.',
    unable: 'Браузер не может сохранить ключ.', unspent: 'Приглашение не использовано.', removed: 'Кластер больше не принимает ключ этого браузера.',
    ask: 'Попросите у администратора новое приглашение.', open: 'Откройте {url}',
    over: 'Ваш вход завершён', expired: 'Его срок истёк {time}.', ended: 'Его срок истёк, или ваши права изменились.', again: 'Войдите снова.',
  },
});

export interface LoginKey {
  key: CryptoKey;
  kid: string;
  user: string;
  issuer: string;
  /** The URI of the node, which a page cannot read from its certificate. */
  audience: string;
  sso?: { publicKey: string; expires: string };
}

/** A key that no node knows yet. */
export interface NewKey {
  key: CryptoKey;
  kid: string;
  publicKey: string;
}

const algorithm = 'Ed25519';
const signatureSeconds = 60; // the longest that nodes accept

const refusal = (detail: string, hint = '', status = 400) => new ApiError({ title: t('failed'), status, detail, hint });
const loginEnded = (detail: string) => new ApiError({ title: t('over'), status: 401, reason: 'login_expired', detail, hint: t('again') });
const bytesOf = (text: string) => new TextEncoder().encode(text);
const base64url = (bytes: ArrayBuffer | Uint8Array) => btoa(String.fromCharCode(...new Uint8Array(bytes))).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');

/** Makes one request to the store of keys, and waits until it is on disk. */
export function inStore<T>(work: (store: IDBObjectStore) => IDBRequest<T>): Promise<T> {
  return new Promise<IDBDatabase>((resolve, reject) => {
    const opening = indexedDB.open('p2p');
    opening.onupgradeneeded = () => opening.result.createObjectStore('keys');
    opening.onsuccess = () => resolve(opening.result);
    opening.onerror = () => reject(opening.error);
  }).then((database) => new Promise((resolve, reject) => {
    const transaction = database.transaction('keys', 'readwrite', { durability: 'strict' });
    database.close(); // takes effect after the transaction
    const request = work(transaction.objectStore('keys'));
    transaction.oncomplete = () => resolve(request.result);
    transaction.onabort = () => reject(transaction.error);
  }));
}

export const saveKey = (login: LoginKey) => inStore((store) => store.put(login, 'login'));
export const savedKey = () => inStore<LoginKey | undefined>((store) => store.get('login')).catch(() => undefined);
export const deleteKey = () => inStore((store) => store.clear());

/** A new key that this browser has proved able to store. */
async function makeKey(): Promise<NewKey> {
  const pair = (await crypto.subtle.generateKey(algorithm, false, ['sign'])) as CryptoKeyPair;
  const trial = `trial ${crypto.randomUUID()}`; // another tab may be doing the same
  await inStore((store) => store.put(pair.privateKey, trial));
  const key = await inStore<CryptoKey>((store) => store.get(trial));
  await inStore((store) => store.delete(trial));
  await crypto.subtle.sign(algorithm, key, bytesOf(''));
  const raw = await crypto.subtle.exportKey('raw', pair.publicKey);
  return { key, publicKey: base64url(raw), kid: base64url(await crypto.subtle.digest('SHA-256', raw)).slice(0, 16) };
}

export const newKey = (hint = ''): Promise<NewKey> => makeKey().catch(() => Promise.reject(refusal(t('unable'), hint)));

export function loginOf({ key, kid }: NewKey, granted: { user: string; cluster_id: string; audience?: string }): LoginKey {
  const issuer = `p2p://${granted.cluster_id}`;
  return { key, kid, user: granted.user, issuer, audience: granted.audience ?? issuer };
}

/** Whether the text has a claim token or a join token, alone or in its command. */
export const isInvitation = (text: string) => /(^|[\s=])p2p[cj]1\./.test(text);

/** Spends the invitation on a new key, and saves that. */
export async function claim(invitation: string): Promise<LoginKey> {
  const [, id, secret] = invitation.match(/p2pc1\.(\w{12})\.([\w-]{22})\./) ?? [];
  if (!id) throw invitation.includes('p2pj1.') ? refusal(t('join'), t('ask')) : refusal(t('cut'));
  if (!isSecureContext) throw refusal(t('insecure'));
  const key = await newKey(t('unspent'));
  const name = invitation.match(/--name[ =](\S+)/)?.[1] ?? 'admin'; // only the first administrator has none yet
  const access = await post<Schemas['claimUser']>('/auth/claim', { token_id: id, secret, public_key: key.publicKey, name, device: deviceName() }).catch(({ problem }: ApiError) => {
    if (problem.coordinator) problem.hint = t('open', { url: `https://${problem.coordinator}/ui/` });
    else if (problem.status === 401) problem.hint = t('ask');
    throw new ApiError(problem);
  });
  const login = loginOf(key, access);
  await saveKey(login);
  return login;
}

export const signature = async (key: CryptoKey, text: string): Promise<string> => base64url(await crypto.subtle.sign(algorithm, key, bytesOf(text)));

async function sign({ key, kid, user, issuer, audience, sso }: LoginKey): Promise<string> {
  const now = Math.floor(Date.now() / 1000);
  const claims = { iss: issuer, aud: audience, sub: user, iat: now, nbf: now, exp: now + signatureSeconds, jti: base64url(crypto.getRandomValues(new Uint8Array(16))), role: 'viewer', amr: [sso ? 'sso' : 'key'] };
  const text = [{ alg: 'EdDSA', typ: 'at+jwt', kid }, claims].map((part) => base64url(bytesOf(JSON.stringify(part)))).join('.');
  return `${text}.${await signature(key, text)}`;
}

/** Logs in with a signature. A node names itself when a good signature is addressed to another. */
export async function openSession<T>(login: LoginKey, mayRepeat = true): Promise<T> {
  // Otherwise each tab that was left open would count as a failed login, and delay the next one.
  if (login.sso && Date.parse(login.sso.expires) <= Date.now()) throw loginEnded(t('expired', { time: dateAndTime(login.sso.expires) }));
  try {
    return await post<T>('/auth/session', { token: await sign(login) });
  } catch (error) {
    const { audience, reason } = (error as ApiError).problem ?? {};
    if (reason === 'unknown_key') throw refusal(t('removed'), t('ask'), 401);
    if (reason === 'login_expired') throw loginEnded(t('ended'));
    if (!audience || !mayRepeat) throw error;
    await saveKey({ ...login, audience });
    return openSession({ ...login, audience }, false);
  }
}

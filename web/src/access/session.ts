// Who uses this page. On the node's own machine that needs no secret. Elsewhere the browser's login key or a pasted token
// gets a cookie that scripts cannot read.
import { batch, computed, effect, signal } from '@preact/signals';

import { ApiError, get, post, type Schemas, send, unlessSilent, whenUnauthenticated } from '../api/api.ts';
import { claim, deleteKey, isInvitation, type LoginKey, openSession, savedKey } from './login_key.ts';
import { store, stored } from '../base/texts.ts';

export type Role = 'viewer' | 'operator' | 'admin';
export type Session = Schemas['Session'] & { role: Role };

/** undefined: not known yet; null: nobody is logged in. */
export const session = signal<Session | null | undefined>(undefined);

/** Why the last attempt to log in has failed. */
export const loginError = signal<unknown>(null);

/** Whether this page had a login that has ended without the user's doing. */
export const hasEnded = signal(false);

/** Whether the cluster runs on one machine alone. */
export const isLocal = (): boolean => !(session.value?.network_mode ?? location.protocol === 'https:');

const ranks: Role[] = ['viewer', 'operator', 'admin'];
export const role = computed<Role>(() => session.value?.role ?? 'viewer');
export function may(needed: string): boolean {
  return ranks.indexOf(role.value) >= ranks.indexOf(needed as Role);
}

/** How this browser has logged in, `yes`: with a token. Then it has a cookie, unless that has expired. */
const remembered = 'logged_in';
const lastLogout = 'logged_out';
/** Whether this browser has the login key of an invitation, which logging out deletes. */
export const hasKey = signal(false);
const isOut = (error: unknown) => error instanceof ApiError && error.problem.status === 401;

async function logInLocally(): Promise<Session> {
  const known = await post<Session>('/auth/session');
  store(remembered, 'local');
  return known;
}

async function logInWithKey(key: LoginKey): Promise<Session> {
  const known = await openSession<Session>(key);
  store(remembered, 'key');
  hasKey.value = !key.sso;
  return known;
}

/** Continues with the login that the browser has: each new one is a token more that counts. */
async function findSession(): Promise<Session | null> {
  const how = stored(remembered, ['yes', 'key', 'local', '']);
  const key = await savedKey();
  hasKey.value = key !== undefined && !key.sso;
  const explain = (error: unknown) => {
    loginError.value = error;
    throw error;
  };
  try {
    const known = how ? await get<Session>('/auth/session') : null;
    if (known) return known.outdated && key && how === 'key' ? await logInWithKey(key).catch(() => known) : known;
  } catch (error) {
    if (how === 'yes' || !isOut(error)) throw error;
  }
  if (key) return logInWithKey(key).catch(explain);
  // A node on a network would refuse a login without a secret, and record that in its audit log.
  return location.protocol === 'https:' && how !== 'local' ? null : logInLocally();
}

/** The next page that is loaded ignores the cookie. */
export const forgetSession = (): void => store(remembered, '');

function setSession(known: Session | null): void {
  if (known) loginError.value = null;
  else forgetSession();
  batch(() => {
    hasEnded.value = !known && (hasEnded.value || Boolean(session.value));
    session.value = known;
  });
}

/** Whether the page comes through `p2p_admin ui`: a node on a network would have served it with TLS. */
export const isRelayed = (): boolean => location.protocol === 'http:' && session.peek()?.network_mode === true;
/** `p2p_admin ui` exits when its user is removed. While it runs, it responds even if the node does not. */
const hasRelayEnded = (error: unknown) => isRelayed() && error instanceof ApiError && error.problem.status === 0;

export async function begin(): Promise<void> {
  await findSession().then(setSession, (error: unknown) => {
    if (!session.value || isOut(error) || hasRelayEnded(error)) setSession(null); // else the node is away: the login may still be good when it returns
  });
}

/** `text`: an invitation or an access token. */
export async function logIn(text: string): Promise<void> {
  if (isInvitation(text)) {
    setSession(await logInWithKey(await claim(text)));
    return;
  }
  setSession(await post<Session>('/auth/session', { token: text }));
  store(remembered, 'yes');
}

async function endSession(): Promise<void> {
  await unlessSilent((signal) => send('DELETE', '/auth/session', undefined, { signal }));
  if (await savedKey()) await deleteKey();
  hasKey.value = false;
  forgetSession();
  store(lastLogout, String(Date.now()));
  loginError.value = session.value = null;
}

/** A renewal or a logout that is in progress. Requests that are refused meanwhile wait for it, instead of logging in again. */
let renewal: Promise<void> | undefined;

/** If the node does not end the session, this fails, and the user stays logged in. */
export async function logOut(): Promise<void> {
  while (renewal) await renewal;
  const ending = endSession();
  renewal = ending.catch(() => {}).finally(() => {
    renewal = undefined;
  });
  await ending;
}

/** Asks the node whether the login is still good, and renews its token if necessary. */
export async function checkSession(): Promise<void> {
  if (!session.value) return;
  renewal ??= begin().finally(() => {
    renewal = undefined;
  });
  await renewal;
}
whenUnauthenticated(checkSession);

effect(() => {
  const left = Date.parse(session.value?.login_expires_at ?? '') - Date.now();
  if (!(left > 0)) return;
  const timer = setTimeout(checkSession, left + 1000);
  return () => clearTimeout(timer);
});

// A hidden page asks for nothing, so it would not notice by itself that its user was removed.
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) void checkSession();
});

// Another tab has logged in or out.
addEventListener('storage', ({ key, newValue }) => {
  if (key === `p2p.${lastLogout}` && session.value) setSession(null);
  if (key === `p2p.${remembered}` && newValue && session.value === null) begin();
});

// Who uses this page. On the node's own machine that needs no secret; elsewhere a token is pasted once and becomes a
// cookie that scripts cannot read.
import { computed, signal } from '@preact/signals';

import { ApiError, get, post, send, whenUnauthenticated } from './api.ts';
import { store, stored } from './texts.ts';

export type Role = 'viewer' | 'operator' | 'admin';
export interface Session {
  subject: string;
  role: Role;
  expires_at: string;
  trust?: string;
  network_mode?: boolean;
}

/** undefined: not known yet; null: nobody is logged in. */
export const session = signal<Session | null | undefined>(undefined);

/** Whether the cluster runs on one machine alone. */
export const isLocal = (): boolean => !(session.value?.network_mode ?? location.protocol === 'https:');

const ranks: Role[] = ['viewer', 'operator', 'admin'];
export const role = computed<Role>(() => session.value?.role ?? 'viewer');
export function may(needed: string): boolean {
  return ranks.indexOf(role.value) >= ranks.indexOf(needed as Role);
}

/** How this browser has logged in, `yes`: with a token. Then it has a cookie, unless that has expired. */
const remembered = 'logged_in';
const isOut = (error: unknown) => error instanceof ApiError && error.problem.status === 401;

async function logInLocally(): Promise<Session> {
  const known = await post<Session>('/auth/session');
  store(remembered, 'local');
  return known;
}

/** Goes on with the login that the browser has: each new one is a token more that counts. */
async function findSession(): Promise<Session> {
  const how = stored(remembered, ['yes', 'local', '']);
  if (!how) return logInLocally();
  try {
    return await get<Session>('/auth/session');
  } catch (error) {
    if (how === 'local' && isOut(error)) return logInLocally();
    throw error;
  }
}

export async function begin(): Promise<void> {
  await findSession().then(
    (known) => {
      session.value = known;
    },
    (error: unknown) => {
      if (session.value && !isOut(error)) return; // the node is away: the login may still be good when it returns
      store(remembered, '');
      session.value = null;
    },
  );
}

export async function logIn(token: string): Promise<void> {
  session.value = await post<Session>('/auth/session', { token });
  store(remembered, 'yes');
}

export async function logOut(): Promise<void> {
  await send('DELETE', '/auth/session');
  store(remembered, '');
  session.value = null;
}

let renewing = false;
whenUnauthenticated(() => {
  if (!session.value || renewing) return;
  renewing = true;
  begin().finally(() => {
    renewing = false;
  });
});

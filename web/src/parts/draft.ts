// What a form holds, also after a look at another page. Its fields and the parameters of its address are one state: they
// return together or not at all, so that a command never runs with the options or the machines of another.
import { signal } from '@preact/signals';
import { useLayoutEffect, useState } from 'preact/hooks';

import { route, setParameters } from '../base/route.ts';
import { forgetAtLogout } from '../cluster/live.ts';

/** Only in memory, since a field may hold a secret. */
const drafts = signal<Record<string, { parameters: string; fields: object }>>({});
forgetAtLogout(drafts);

/** These describe a result, and not the form. */
const ofResults = ['id', 'q', 'sort', 'keys'];

const formParameters = () => new URLSearchParams([...route.value.parameters].filter(([name]) => !ofResults.includes(name)).sort()).toString();

/** A link with other parameters, such as "Reboot this machine", starts with `blank`. */
export function useDraft<Fields extends object>(name: string, blank: Fields): [Fields, (change: Partial<Fields>) => void] {
  const parameters = formParameters();
  const [kept] = useState(() => [drafts.peek()[name]].find((draft) => parameters === '' || parameters === draft?.parameters));
  const [fields, setFields] = useState((kept?.fields as Fields | undefined) ?? blank);
  useLayoutEffect(() => {
    if (kept) setParameters(Object.fromEntries(new URLSearchParams(kept.parameters)));
  }, []);
  useLayoutEffect(() => {
    drafts.value = { ...drafts.peek(), [name]: { parameters, fields } };
  }, [parameters, fields]);
  return [fields, (change) => setFields((before) => ({ ...before, ...change }))];
}

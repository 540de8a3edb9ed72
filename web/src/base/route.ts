// Where in the page one is: #/nodes/web-1?sort=-cpu. Everything that changes what is seen is in the address, so that a
// link shows the same.
import { batch, computed, signal } from '@preact/signals';

const hash = signal(location.hash);
const placeOf = (address: string) => address.split('?')[0];

/** Changes whenever the user goes to an address, but not when a page changes its own parameters. */
export const visit = signal(0);

/** While it is set, the page stays, and this gets the function that leaves it. */
let onLeaving: ((leave: () => void) => void) | null = null;

addEventListener('hashchange', () => {
  const wanted = location.hash;
  if (!onLeaving || placeOf(wanted) === placeOf(hash.peek())) {
    batch(() => {
      hash.value = wanted;
      visit.value += 1;
    });
    return;
  }
  history.pushState(null, '', hash.peek());
  onLeaving(() => {
    onLeaving = null;
    location.hash = wanted;
  });
});

/** Returns the function that lets the user leave freely again. */
export function askBeforeLeaving(question: (leave: () => void) => void): () => void {
  onLeaving = question;
  return () => {
    onLeaving = null;
  };
}

/** Unlike decodeURIComponent, it leaves a stray % as it is. */
const decoded = (part: string) => new URLSearchParams(`part=${part.replace(/[+&]/g, encodeURIComponent)}`).get('part')!;

export const route = computed(() => {
  const [path = '', query = ''] = hash.value.replace(/^#\/?/, '').split('?');
  return { parts: path.split('/').filter(Boolean).map(decoded), parameters: new URLSearchParams(query) };
});

export function link(parts: string[], parameters: Record<string, string> = {}): string {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)).toString();
  return `#/${parts.map(encodeURIComponent).join('/')}${query ? `?${query}` : ''}`;
}

export function parameter(name: string): string {
  return route.value.parameters.get(name) ?? '';
}

/** Changes parameters without a new entry in the browser's history. */
export function setParameters(changes: Record<string, string>): void {
  if (location.hash !== hash.peek()) return; // the user has just left this page, and `hashchange` is yet to come
  const all = { ...Object.fromEntries(route.peek().parameters), ...changes };
  history.replaceState(null, '', link(route.peek().parts, all));
  hash.value = location.hash;
}

// The first entries of a list, and the button that shows the others.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

import { texts } from '../../base/texts.ts';

const t = texts({ en: { more: 'Show {n} more' }, ru: { more: 'Показать ещё {n}' } });

export function useFirstOf<T>(all: T[], most: number): [shown: T[], button: ComponentChildren] {
  const [showsAll, setShowsAll] = useState(false);
  if (showsAll || all.length <= most) return [all, null];
  return [all.slice(0, most), <p key="more"><button type="button" class="small" onClick={() => setShowsAll(true)}>{t('more', { n: all.length - most })}</button></p>];
}

// Names of machines in running text. A long list shows its beginning, and the rest on request.
import { useState } from 'preact/hooks';

import { texts } from '../base/texts.ts';

const t = texts({ en: { more: 'and {n} more' }, ru: { more: 'и ещё {n}' } });

export function Names({ of: names, most = 8 }: { of: string[]; most?: number }) {
  const [showsAll, setShowsAll] = useState(false);
  if (showsAll || names.length <= most) return <>{names.join(', ')}</>;
  return (
    <>
      {names.slice(0, most).join(', ')} <button type="button" class="quiet" onClick={() => setShowsAll(true)}>{t('more', { n: names.length - most })}</button>
    </>
  );
}

// Chooses the first layout in which a table fits: one line per row, wrapped cells, or one card per row.
import { signal } from '@preact/signals';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

type Layout = 'plain' | 'wrapped' | 'stacked';

const widestPhone = 720; // as in phone.css
const windowWidth = signal(document.documentElement.offsetWidth);
addEventListener('resize', () => {
  windowWidth.value = document.documentElement.offsetWidth;
});
export const isPhone = (): boolean => windowWidth.value <= widestPhone;
// The font arrives after the first layout, and has other widths than the one that stood in for it.
const loadedFonts = signal(0);
document.fonts.addEventListener('loadingdone', () => loadedFonts.value++);

/** `box` is for the element around the table. New rows never bring a wider layout back, so that a live table does not flicker. */
export function useTableLayout(columns: number, mayScroll: boolean) {
  const box = useRef<HTMLDivElement>(null);
  const shape = `${windowWidth.value} ${loadedFonts.value} ${columns} ${mayScroll}`;
  const [found, setFound] = useState<{ shape: string; layout: Layout }>();
  const first: Layout = isPhone() ? 'stacked' : 'plain';
  const layout = found?.shape === shape ? found.layout : first;
  useLayoutEffect(() => {
    const last: Layout = mayScroll ? 'wrapped' : 'stacked';
    if (layout !== 'stacked' && layout !== last && box.current && box.current.scrollWidth > box.current.clientWidth)
      setFound({ shape, layout: layout === 'plain' ? 'wrapped' : 'stacked' });
  });
  return { box, layout };
}

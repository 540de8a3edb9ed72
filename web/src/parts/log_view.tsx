// Lines of output in a box that stays at its end until the user scrolls up.
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

export function LogView({ label, children }: { label: string; children: ComponentChildren }) {
  const view = useRef<HTMLDivElement>(null);
  const atEnd = useRef(true);
  useLayoutEffect(() => {
    if (atEnd.current) view.current!.scrollTop = view.current!.scrollHeight;
  });
  // The event may arrive after the box has been removed, when `view` is empty.
  const onScroll = (event: Event) => {
    const { scrollTop, scrollHeight, clientHeight } = event.currentTarget as HTMLElement;
    atEnd.current = scrollTop + clientHeight > scrollHeight - 30;
  };
  return <div class="log" ref={view} onScroll={onScroll} tabIndex={0} role="region" aria-label={label}>{children}</div>;
}

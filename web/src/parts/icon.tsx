// An icon of Lucide (https://lucide.dev/icons), in the size and colour of the text around it:
//
//   import { Server } from 'lucide';
//   <Icon of={Server} />
//
// Screen readers skip it, so put a word beside it. The bundle contains only the icons that are imported.
import { ArrowLeft, type IconNode, TriangleAlert } from 'lucide';
import { type ComponentChildren, h } from 'preact';

export function Icon({ of: shapes }: { of: IconNode }) {
  return <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">{shapes.map(([tag, attributes]) => h(tag, attributes))}</svg>;
}

export const WarningIcon = () => <Icon of={TriangleAlert} />;

/** Above a page's heading: the link to the list that it belongs to. */
export function Back({ href, children }: { href: string; children: ComponentChildren }) {
  return <p><a href={href}><Icon of={ArrowLeft} /> {children}</a></p>;
}

// The value of a fact, marked if it is stale.
import { factText, isDiskUsage, type MachineFacts } from '../machines/facts.ts';
import { texts } from '../base/texts.ts';
import { percent } from '../base/units.ts';
import { WarningIcon } from './icon.tsx';

const t = texts({ en: { stale: 'stale' }, ru: { stale: 'устарело' } });

/** Not a <meter>, which is slow to lay out in a table with a thousand rows. */
export function Meter({ value }: { value: number | null | undefined }) {
  if (value == null) return <>–</>;
  return <span class={`meter ${value >= 90 ? 'full' : value >= 80 ? 'high' : ''}`} style={{ '--fill': `${Math.round(value)}%` }}>{percent(value)}</span>;
}

export function StaleMark({ why }: { why: string | undefined }) {
  return why === undefined ? null : <small class="warn" title={why}> <WarningIcon /> {t('stale')}</small>;
}

export function FactValue({ machine, name }: { machine: MachineFacts | undefined; name: string }) {
  const fact = machine?.facts[name];
  return (
    <>
      {isDiskUsage(name) && typeof fact === 'number' ? <Meter value={fact} /> : factText(name, fact)}
      <StaleMark why={machine?.stale?.[name]} />
    </>
  );
}

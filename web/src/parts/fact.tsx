// The value of a fact, marked if it is stale.
import { factText, isDiskUsage, type MachineFacts } from '../facts.ts';
import { texts } from '../texts.ts';
import { percent } from '../units.ts';

const t = texts({ en: { stale: 'stale' }, ru: { stale: 'устарело' } });

export function Meter({ value, label }: { value: number | null | undefined; label: string }) {
  if (value == null) return <>–</>;
  return (
    <span class="meter">
      <meter min={0} max={100} low={80} high={90} optimum={20} value={value} aria-label={label} /> {percent(value)}
    </span>
  );
}

export function StaleMark({ why }: { why: string | undefined }) {
  return why === undefined ? null : <small class="warn" title={why}> ▲ {t('stale')}</small>;
}

export function FactValue({ machine, name }: { machine: MachineFacts | undefined; name: string }) {
  const fact = machine?.facts[name];
  return (
    <>
      {isDiskUsage(name) && typeof fact === 'number' ? <Meter value={fact} label={`${name}, ${machine!.node_id}`} /> : factText(name, fact)}
      <StaleMark why={machine?.stale?.[name]} />
    </>
  );
}

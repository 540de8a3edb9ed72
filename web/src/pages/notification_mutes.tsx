// The machines about which nobody is notified for a time.
import { mayByRoleOrRule } from '../access/rules.ts';
import { post, type Schemas } from '../api/api.ts';
import { wordsOf } from '../machines/globs.ts';
import { useAction } from '../parts/action.ts';
import { useDraft } from '../parts/draft.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { parameter, setParameters } from '../base/route.ts';
import { selectorMembers } from '../machines/selection.ts';
import { machinesText } from '../machines/selection_text.ts';
import { texts } from '../base/texts.ts';
import { dateAndTime } from '../base/units.ts';
import type { Changed } from './receiver_form.tsx';

const t = texts({
  en: {
    title: 'Muted machines', none: 'No machine is muted.', nodes: 'Machines', labels: 'Labels', count: 'Selected now', until: 'Until', by: 'User', time: 'Duration', mute: 'Mute', unmute: 'Unmute',
    hours: { one: '{n} hour', other: '{n} hours' }, days: { one: '{n} day', other: '{n} days' },
  },
  ru: {
    title: 'Заглушённые машины', none: 'Заглушённых машин нет.', nodes: 'Машины', labels: 'Метки', count: 'Сейчас выбрано', until: 'До', by: 'Кто', time: 'Срок', mute: 'Заглушить', unmute: 'Вернуть уведомления',
    hours: { one: '{n} час', few: '{n} часа', many: '{n} часов', other: '{n} часа' }, days: { one: '{n} день', few: '{n} дня', many: '{n} дней', other: '{n} дня' },
  },
});

type Mute = Schemas['Mute'];
const hourChoices = [1, 2, 8, 24, 7 * 24, 30 * 24];
const hour = 3_600_000;
const nameOf = ({ nodes, labels }: Mute) => machinesText({ nodes, labels });

export function Mutes({ mutes, changed }: { mutes: Mute[]; changed: Changed }) {
  const [{ hours }, edit] = useDraft('mute', { hours: 2 });
  const { run, isBusy, error } = useAction();
  const isLocked = isBusy || !mayByRoleOrRule('admin', 'mute');
  const [nodes, labels] = [wordsOf(parameter('nodes')), wordsOf(parameter('labels'))];
  const change = (route: string, body: object) => run(async () => changed(await post(route, body)));
  const submit = (event: Event) => {
    event.preventDefault();
    change('/notify/mute', { ...selectorMembers(nodes, labels), duration_ms: hours * hour });
  };
  const columns: Column<Mute>[] = [
    { id: 'nodes', title: t('nodes'), value: nameOf },
    { id: 'count', title: t('count'), value: (mute) => mute.machines },
    { id: 'until', title: t('until'), value: (mute) => mute.until, cell: (mute) => dateAndTime(mute.until) },
    { id: 'by', title: t('by'), value: (mute) => mute.by },
    { id: 'end', title: '', value: () => '', cell: (mute) => <button type="button" class="small" disabled={isLocked} onClick={() => change('/notify/unmute', selectorMembers(mute.nodes, mute.labels))}>{t('unmute')}</button> },
  ];
  const field = (name: 'nodes' | 'labels', example: string) => (
    <label class="field">{t(name)} <input autocapitalize="none" spellcheck={false} placeholder={example} value={parameter(name)} onInput={(event) => setParameters({ [name]: event.currentTarget.value })} /></label>
  );
  return (
    <section>
      <h2>{t('title')}</h2>
      <Table label={t('title')} rows={mutes} columns={columns} id={(mute) => mute.selection} empty={<p class="mute">{t('none')}</p>} />
      <form class="fields" onSubmit={submit}>
        {field('nodes', 'db-1 web-*')}
        {field('labels', 'env=test')}
        <label class="field">
          {t('time')}
          <select value={hours} onChange={(event) => edit({ hours: Number(event.currentTarget.value) })}>
            {hourChoices.map((n) => <option key={n} value={n}>{n < 24 ? t('hours', { n }) : t('days', { n: n / 24 })}</option>)}
          </select>
        </label>
        <button disabled={isLocked || nodes.length + labels.length === 0}>{t('mute')}</button>
      </form>
      {error !== null && <ProblemBox error={error} />}
    </section>
  );
}

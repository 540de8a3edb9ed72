// The variables of one service, for administrators and its owners. The node never sends the value of a secret.
import { useState } from 'preact/hooks';

import { path, post, query, type Schemas, send } from '../api/api.ts';
import { useAction } from '../parts/action.ts';
import { quoted } from '../parts/copy.tsx';
import { ask } from '../parts/dialog.tsx';
import { useDocument, useEvery } from '../parts/loaded.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { acceptMember, planWithRisks } from '../api/risks.ts';
import { selectorMembers } from '../machines/selection.ts';
import { flagsText } from '../machines/selection_text.ts';
import { texts } from '../base/texts.ts';
import { copiesInterval } from './service_copies.tsx';

const t = texts({
  en: {
    vars: 'Variables', name: 'Name', value: 'Value', machines: 'Machines', version: 'Version', secret: 'Secret', hidden: '(secret)', nodes: 'Nodes', labels: 'Labels', actions: 'Actions',
    add: 'Add a variable', edit: 'Edit', remove: 'Remove', save: 'Save', review: 'Review', close: 'Close', undo: 'Undo the change', none: 'No variables are set for this service.',
    effect: 'The change will reach {services} in batches. It will be undone if a copy rejects it or becomes unhealthy.', undoEffect: 'All machines will return to the earlier values.',
    silent: 'No response from {nodes}, so the versions in use there are unknown.', running: 'is being applied', done: 'was applied', incomplete: 'has not reached every machine', undone: 'was undone', change: 'The change of {names} {outcome}.',
    shared: 'Also for {services}, so change it with `p2p_admin var set`.', keptEffect: '{service} will no longer get this variable. It stays as it is for {services}.',
    where: 'Enter the nodes or labels of the machines that get this variable. For all machines, enter * as the nodes.',
  },
  ru: {
    vars: 'Переменные', name: 'Имя', value: 'Значение', machines: 'Машины', version: 'Версия', secret: 'Секрет', hidden: '(секрет)', nodes: 'Узлы', labels: 'Метки', actions: 'Действия',
    add: 'Добавить переменную', edit: 'Изменить', remove: 'Удалить', save: 'Сохранить', review: 'Проверить', close: 'Закрыть', undo: 'Отменить изменение', none: 'Для этого сервиса нет переменных.',
    effect: 'Изменение дойдёт до {services} партиями. Оно будет отменено, если копия отклонит его или станет неисправной.', undoEffect: 'Все машины вернутся к прежним значениям.',
    silent: 'Нет ответа от {nodes}, поэтому версии там неизвестны.', running: 'применяется', done: 'применено', incomplete: 'дошло не до всех машин', undone: 'отменено', change: 'Изменение {names} {outcome}.',
    shared: 'Используется и сервисами {services}, поэтому меняйте её командой `p2p_admin var set`.',
    keptEffect: '{service} больше не будет получать эту переменную. Для {services} она останется прежней.',
    where: 'Укажите узлы или метки машин, которые получат переменную. Для всех машин укажите * в поле узлов.',
  },
});

type Entry = Schemas['Variable'];
type Change = Schemas['VariableChange'];
type Listing = Schemas['Variables'];
type Wanted = Schemas['VariableRequest'];

const othersOf = (entry: Entry, service: string) => entry.for.filter((one) => one !== service);

/** The other services of an entry keep it. */
function removalOf(entry: Entry, service: string): Wanted {
  const [others, machines] = [othersOf(entry, service), selectorMembers(entry.nodes, entry.labels)];
  return others.length > 0 ? { keep: [entry.name], for: others, replace_for: true, ...machines } : { remove: [entry.name], for: [service], ...machines };
}

/**
 * A new entry is only for this service. The node refuses it if another service has an entry of that name on the same machines.
 * It also refuses to change an entry that is no longer as it was `shown`.
 */
async function review(wanted: Wanted, shown: Partial<Entry>, service: string, onStarted: () => void): Promise<void> {
  if (!wanted.nodes && !wanted.labels) throw new Error(t('where'));
  const body = { for: [service], ...wanted };
  const route = shown.version ? `/vars?${query({ if_version: String(shown.version) })}` : '/vars';
  const { plan, risks } = await planWithRisks((accept) => post<Change>(route, { ...body, ...acceptMember(accept), dry_run: true }));
  const loss = risks.find((risk) => risk.kind === 'data'); // of another service's secret
  if (loss) throw new Error(loss.text);
  const entry = plan.vars[0]!;
  const set = wanted.set?.[0];
  const words = set ? `set ${quoted(set.secret ? set.name : `${set.name}=${set.value}`)} --for ${service}` : wanted.keep ? `move ${entry.name} --for ${body.for.join(',')} --force` : `rm ${entry.name}`;
  ask({
    title: t(set ? 'save' : 'remove'),
    danger: !set,
    effect: t(wanted.keep ? 'keptEffect' : 'effect', { service, services: body.for.join(', ') }),
    risks,
    warnings: plan.warnings ?? [],
    notes: plan.notes ?? [],
    nodes: plan.nodes.map((node) => node.node_id),
    command: `p2p_admin var ${words} ${entry.selection}`,
    run: (_, accept) => post(route, { ...body, ...acceptMember(accept) }).then(onStarted),
  });
}

export function ServiceVars({ service }: { service: string }) {
  const { data, error, reload, refresh } = useDocument<Listing>(path`/vars?service=${service}`);
  const [edited, setEdited] = useState<Partial<Entry> | null>(null);
  const { run, error: refusal } = useAction();
  useEvery(data?.change?.status === 'running' ? 1000 : copiesInterval, refresh);
  const submit = (wanted: Wanted, shown = edited ?? {}) => run(() => review(wanted, shown, service, () => {
    setEdited(null);
    reload();
  }));
  const actions = (entry: Entry) => (
    <>
      <button type="button" disabled={othersOf(entry, service).length > 0} onClick={() => setEdited(entry)}>{t('edit')}</button>{' '}
      <button type="button" class="danger" onClick={() => submit(removalOf(entry, service), entry)}>{t('remove')}</button>
      {othersOf(entry, service).length > 0 && <div class="cell-text"><small><Sentence text={t('shared', { services: othersOf(entry, service).join(', ') })} /></small></div>}
    </>
  );
  const columns: Column<Entry>[] = [
    { id: 'variable', title: t('name'), value: (entry) => entry.name },
    { id: 'value', title: t('value'), value: (entry) => entry.value, cell: (entry) => <span class={entry.secret ? 'mute' : 'wrap'}>{entry.value ?? t('hidden')}</span> },
    { id: 'machines', title: t('machines'), value: (entry) => flagsText(entry.selection) },
    { id: 'change', title: t('version'), value: (entry) => entry.version, numeric: true },
    { id: 'actions', title: t('actions'), value: () => '', cell: actions },
  ];
  const problems = data?.uses.filter((use) => use.problem).map((use) => `${use.node_id}: ${use.name}: ${use.problem}`) ?? [];
  if (data?.unreachable.length) problems.push(t('silent', { nodes: data.unreachable.join(', ') }));
  return (
    <section>
      <h2>{t('vars')}</h2>
      {data && <Table label={t('vars')} rows={data.vars} columns={columns} id={(entry) => entry.name + entry.selection} empty={<p class="mute">{t('none')}</p>} />}
      {data?.change?.vars.some((entry) => entry.for.includes(service)) && <Progress change={data.change} />}
      {problems.length > 0 && <p class="note bad lines"><Sentence text={problems.join('\n')} /></p>}
      {edited && <Editor key={`${edited.name} ${edited.selection}`} entry={edited} submit={submit} close={() => setEdited(null)} />}
      {data && !edited && <p><button type="button" onClick={() => setEdited({})}>{t('add')}</button></p>}
      {(error ?? refusal) !== null && <ProblemBox error={error ?? refusal} />}
    </section>
  );
}

function Progress({ change }: { change: Change }) {
  const undo = () => ask({ title: t('undo'), effect: t('undoEffect'), nodes: [], command: 'p2p_admin var cancel', run: () => send('DELETE', `/vars/changes/${change.change_id}`) });
  return (
    <p class={`note ${change.status === 'done' ? 'ok' : change.status === 'running' ? '' : 'bad'}`} role="status">
      {t('change', { names: change.vars.map((entry) => entry.name).join(', '), outcome: t(change.status as Exclude<Change['status'], 'planned'>) })} {change.error}
      {change.phase === 'trying' && <button type="button" onClick={undo}>{t('undo')}</button>}
    </p>
  );
}

/** The value is in a text area, because a password field would drop the line ends of a pasted key. */
function Editor({ entry, submit, close }: { entry: Partial<Entry>; submit: (wanted: Wanted) => void; close: () => void }) {
  const [secret, setSecret] = useState(entry.secret ?? true);
  const exists = entry.name !== undefined;
  const read = (event: Event) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const terms = (field: string) => String(form.get(field)).match(/(?:\[[^\]]*\]|[^\s,])+/g) ?? [];
    const value = String(form.get('value')).replace(/^(.*)\n$/, '$1');
    submit({ set: [{ name: String(form.get('name')).trim(), value, secret }], ...selectorMembers(entry.nodes ?? terms('nodes'), entry.labels ?? terms('labels')) });
  };
  return (
    <form onSubmit={read} autocomplete="off" aria-label={t(exists ? 'edit' : 'add')}>
      <div class="row">
        <label>{t('name')} <input name="name" required readOnly={exists} defaultValue={entry.name ?? ''} /></label>
        <label>{t('nodes')} <input name="nodes" readOnly={exists} defaultValue={entry.nodes?.join(', ') ?? ''} placeholder={exists ? '' : 'web-1, web-2'} /></label>
        <label>{t('labels')} <input name="labels" readOnly={exists} defaultValue={entry.labels?.join(', ') ?? ''} placeholder={exists ? '' : 'env=prod'} /></label>
        <label><input type="checkbox" checked={secret} disabled={entry.secret === true} onChange={() => setSecret(!secret)} /> {t('secret')}</label>
      </div>
      <label>{t('value')} <textarea name="value" class={secret ? 'concealed' : ''} required={secret} spellcheck={false} autocapitalize="off" defaultValue={entry.value ?? ''} /></label>
      <div class="row">
        <button class="primary">{t('review')}</button>
        <button type="button" onClick={close}>{t('close')}</button>
      </div>
    </form>
  );
}

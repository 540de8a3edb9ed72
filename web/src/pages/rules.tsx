// The rules of all users and groups. Before a rule is added, a dry run shows its machines and its warnings.
import { useState } from 'preact/hooks';

import { path, post, type Schemas } from '../api/api.ts';
import { wordsOf } from '../machines/globs.ts';
import { milliseconds } from '../jobs/jobs.ts';
import { useAction } from '../parts/action.ts';
import { quoted } from '../parts/copy.tsx';
import { ask } from '../parts/dialog.tsx';
import { format } from '../parts/formats.ts';
import { WarningIcon } from '../parts/icon.tsx';
import { askWithImpact } from '../parts/impact.ts';
import { useDocument } from '../parts/loaded.ts';
import { Names } from '../parts/names.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { type Column, Table } from '../parts/table.tsx';
import type { Rule } from '../access/rules.ts';
import { optionsOf, selectorMembers, termsOf } from '../machines/selection.ts';
import { machinesText } from '../machines/selection_text.ts';
import { may } from '../access/session.ts';
import { texts } from '../base/texts.ts';
import type { User } from '../access/tokens.ts';
import { dateAndTime } from '../base/units.ts';

const t = texts({
  en: {
    title: 'Rules', about: 'A rule lets a user, or the members of a group, do one thing on some machines, in addition to what their role allows.', none: 'There are no rules.', user: 'User or group', action: 'Action', account: 'Account', ports: 'Ports',
    selects: 'Selects', machines: 'Machines now', warnings: 'Warnings', nodes: 'Nodes', labels: 'Labels', unit: 'Unit', call: 'Method', deploy: 'Service', own: 'Service', runbook: 'Runbook', add: 'Add rule', remove: 'Remove', removeTitle: 'Remove rule',
    addEffect: 'Allows {user} the action {action} on every machine that the rule selects, now or later.', removeEffect: 'This rule will no longer allow {user} the action {action}.', nowhere: 'The rule selects no machine at present.',
    rightsEffect: 'Allows {user} to see all users, groups and rules, and the settings of single sign-on.', cluster: 'the whole cluster',
    reviewEffect: 'Allows {user} to export the cluster’s definitions, and to compare a file with them in a dry run. It allows no change, and reveals no secret.',
    ownEffect: 'Makes {user} an owner of {service} on every machine that the rule selects, now or later. An owner deploys, restarts and disables the service, reads its logs, sets its own variables, runs commands in it, and backs it up.',
    slow: 'These nodes have not confirmed the change, and get it as soon as they respond:',
    exists: 'This rule exists already, and now has the expiry shown above.', expires: 'Expires', ttl: 'Expires after', never: 'never', unreachable: 'These nodes could not be reached, and will be updated when they return:',
  },
  ru: {
    title: 'Правила', about: 'Правило разрешает пользователю или участникам группы одно действие на некоторых машинах в дополнение к их роли.', none: 'Правил нет.', user: 'Пользователь или группа', action: 'Действие', account: 'Учётная запись', ports: 'Порты',
    selects: 'Выбор', machines: 'Машины сейчас', warnings: 'Предупреждения', nodes: 'Узлы', labels: 'Метки', unit: 'Юнит', call: 'Метод', deploy: 'Сервис', own: 'Сервис', runbook: 'Сценарий', add: 'Добавить правило', remove: 'Удалить', removeTitle: 'Удалить правило',
    addEffect: 'Разрешает {user} действие {action} на всех машинах, которые правило выбирает сейчас или выберет позже.', removeEffect: 'Это правило больше не будет разрешать {user} действие {action}.', nowhere: 'Сейчас правило не выбирает ни одной машины.',
    rightsEffect: 'Разрешает {user} видеть всех пользователей, группы, правила и настройки единого входа.', cluster: 'весь кластер',
    reviewEffect: 'Разрешает {user} выгружать описание кластера и сравнивать с ним файл в пробном запуске. Ничего менять и видеть секреты правило не позволяет.',
    ownEffect: 'Делает {user} владельцем сервиса {service} на всех машинах, которые правило выбирает сейчас или выберет позже. Владелец развёртывает, перезапускает и отключает сервис, читает его логи, задаёт его переменные, выполняет в нём команды и делает резервные копии.',
    slow: 'Эти узлы не подтвердили изменение и получат его, как только ответят:',
    exists: 'Такое правило уже есть; его нынешний срок указан выше.', expires: 'Истекает', ttl: 'Срок действия', never: 'никогда', unreachable: 'Эти узлы недоступны и получат изменение, когда вернутся:',
  },
});

const kinds = ['unit', 'logs', 'run', 'runbook', 'shell', 'cp', 'forward', 'reboot', 'call', 'deploy', 'own', 'mute', 'audit', 'rights', 'review'];
/** These apply to the whole cluster, and select no machines. */
const clusterKinds = ['rights', 'review'];
/** The actions that name what they act on, each with an example. */
const objects: Record<string, string> = { unit: 'nginx', call: 'shop/*', deploy: 'shop', own: 'shop', runbook: 'vacuum' };
const effects: Record<string, Parameters<typeof t>[0]> = { own: 'ownEffect', rights: 'rightsEffect', review: 'reviewEffect' };

const selectionOf = ({ action, nodes, labels }: Rule) => (clusterKinds.includes(action) ? t('cluster') : machinesText({ nodes, labels }));
const expiryOf = ({ expires }: Rule) => (expires ? dateAndTime(expires) : t('never'));

type Change = Partial<Schemas['addRule']>;

export function Rules({ users }: { users: User[] }) {
  const list = useDocument<{ rules: Rule[] }>('/admin/rules', users);
  const [change, setChange] = useState<Change>({});
  const changed = (result: Change) => {
    setChange(result);
    list.reload();
  };
  const remove = ({ id, user, action, machines }: Rule) =>
    askWithImpact({ title: t('removeTitle'), effect: t('removeEffect', { user, action }), nodes: machines, command: `p2p_admin allow rm ${id}`, verb: 'DELETE', target: path`/admin/rules/${id}`, done: changed });
  const columns: Column<Rule>[] = [
    { id: 'user', title: t('user'), value: (rule) => rule.user, cell: (rule) => <>{rule.user}{rule.warnings.length > 0 && <span class="bad"> <WarningIcon /></span>}</> },
    { id: 'action', title: t('action'), value: (rule) => [rule.action, ...rule.ports].join(' ') },
    { id: 'as', title: t('account'), value: (rule) => rule.as },
    { id: 'selects', title: t('selects'), value: (rule) => [...rule.nodes, ...rule.labels].join(' '), cell: (rule) => <span class="cell-text">{selectionOf(rule)}</span> },
    { id: 'machines', title: t('machines'), value: (rule) => rule.machines.join(' '), cell: (rule) => <span class="wrap">{rule.machines.length > 0 ? <Names of={rule.machines} most={3} /> : '–'}</span> },
    { id: 'expires', title: t('expires'), value: (rule) => rule.expires ?? '', cell: expiryOf },
    { id: 'warnings', title: t('warnings'), value: (rule) => rule.warnings.join('\n'), cell: (rule) => rule.warnings.map((warning) => <div key={warning}><span class="wrap long bad"><WarningIcon /> <Sentence text={warning} /></span></div>) },
  ];
  if (may('admin')) columns.push({ id: 'remove', title: '', value: () => '', cell: (rule) => <button type="button" class="danger" onClick={() => remove(rule)}>{t('remove')}</button> });
  return (
    <section>
      <h2>{t('title')}</h2>
      <p class="mute">{t('about')}</p>
      {list.error !== null && <ProblemBox error={list.error} />}
      {list.data && <Table label={t('title')} rows={list.data.rules} columns={columns} id={(rule) => rule.id} file="rules" empty={<p>{t('none')}</p>} />}
      {may('admin') && <RuleForm users={users} changed={changed} />}
      {change.added === false && <p class="note" role="status">{t('exists')}</p>}
      {change.unreachable?.length ? <p class="note warn" role="status">{t(change.slow ? 'slow' : 'unreachable')} <Names of={change.unreachable} /></p> : null}
    </section>
  );
}

function RuleForm({ users, changed }: { users: User[]; changed: (change: Change) => void }) {
  const [form, setForm] = useState({ user: '', kind: 'unit', object: '', as: '', ports: '', nodes: '', labels: '', ttl: '' });
  const { submit, error } = useAction();
  const { user, kind } = form;
  const takesAccount = ['run', 'shell', 'cp'].includes(kind);
  const takesMachines = !clusterKinds.includes(kind);
  const rule = {
    user,
    action: kind in objects ? `${kind}:${form.object.trim()}` : kind,
    ...(takesMachines ? selectorMembers(wordsOf(form.nodes), termsOf(form.labels)) : {}),
    ...(takesAccount && form.as.trim() ? { as: form.as.trim() } : {}),
    ...(form.ttl ? { ttl_seconds: (milliseconds(form.ttl) ?? 0) / 1000 } : {}),
    ...(kind === 'forward' ? { ports: wordsOf(form.ports).map(Number) } : {}),
  };
  const confirm = ({ rule: planned }: { rule: Rule }) => {
    const { machines, warnings } = planned;
    const options = [...optionsOf('node', rule.nodes ?? []), ...optionsOf('label', rule.labels ?? []), ...optionsOf('as', rule.as ? [rule.as] : []), ...optionsOf('port', rule.ports?.map(String) ?? []), ...optionsOf('expires', wordsOf(form.ttl))];
    ask({
      title: t('add'),
      effect: `${t(effects[kind] ?? 'addEffect', { user, action: rule.action, service: form.object.trim() })} ${t('expires')}: ${expiryOf(planned)}.`,
      warnings: machines.length > 0 ? warnings : [...warnings, t('nowhere')],
      nodes: takesMachines ? machines : [],
      command: ['p2p_admin allow', quoted(user), quoted(rule.action), ...options].join(' '),
      run: async () => changed(await post<Change>('/admin/rules', rule)),
    });
  };
  const propose = async () => confirm(await post<{ rule: Rule }>('/admin/rules', { ...rule, dry_run: true }));
  const bound = (name: keyof typeof form) => ({ value: form[name], onInput: (event: { currentTarget: { value: string } }) => setForm({ ...form, [name]: event.currentTarget.value }) });
  const field = (name: keyof typeof form, title: string, example: string, more = {}) => (
    <label class="field">{title}<input placeholder={example} autocapitalize="off" spellcheck={false} {...bound(name)} {...more} /></label>
  );
  return (
    <>
      <form class="fields many" aria-label={t('add')} onSubmit={submit(propose)}>
        <label class="field">{t('user')}<select required {...bound('user')}><option value="" />{users.map(({ name }) => <option key={name}>{name}</option>)}</select></label>
        <label class="field">{t('action')}<select {...bound('kind')}>{kinds.map((one) => <option key={one}>{one}</option>)}</select></label>
        {kind in objects && field('object', t(kind as 'unit'), objects[kind]!, { required: true })}
        {takesAccount && field('as', t('account'), 'postgres', { required: true })}
        {kind === 'forward' && field('ports', t('ports'), '5432', { required: true, ...format('ports') })}
        {takesMachines && field('nodes', t('nodes'), 'web-*', { required: !rule.labels })}
        {takesMachines && field('labels', t('labels'), 'team=shop')}
        {field('ttl', t('ttl'), '30d', format('duration'))}
        <button>{t('add')}</button>
      </form>
      {error !== null && <ProblemBox error={error} />}
    </>
  );
}

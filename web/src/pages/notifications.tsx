// The receivers of notifications, whether their messages arrive, and the machines that are muted.
import { useState } from 'preact/hooks';

import { may } from '../access/session.ts';
import { ApiError, path, post, type Schemas, send } from '../api/api.ts';
import { nodes } from '../cluster/live.ts';
import { useAction } from '../parts/action.ts';
import { ActButton } from '../parts/allowed.tsx';
import { CommandLine } from '../parts/copy.tsx';
import { ask } from '../parts/dialog.tsx';
import { useDocument, useEvery } from '../parts/loaded.ts';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { mayByRoleOrRule } from '../access/rules.ts';
import { texts } from '../base/texts.ts';
import { clock, duration } from '../base/units.ts';
import { Mutes } from './notification_mutes.tsx';
import { type Changed, formatNames, ReceiverForm } from './receiver_form.tsx';

const t = texts({
  en: {
    title: 'Notifications', role: 'Viewing and changing notifications requires the admin role. A rule can allow muting machines.', limited: 'Your rules allow muting some machines. Receivers require the admin role.', worker: 'Only coordinators send notifications. Open this page on a coordinator.',
    none: 'There are no receivers, so nobody is told about problems.', add: 'Add a receiver', lacking: 'The change is saved, but these coordinators do not have it yet: {names}',
    format: 'Format', runbook: 'Runbook', gets: 'Gets', failed: 'failed jobs and rollouts', unwatched: 'failed jobs and rollouts, except watched jobs', problem: 'problems that last {time}', heartbeat: 'a heartbeat every {time}',
    waiting: 'Waiting events', dropped: 'Dropped events', answer: 'Last answer', error: 'The last delivery failed', refusal: 'A message was refused, and a short substitute was sent',
    test: 'Send a test', testing: 'Sending …', delivered: 'The test message was delivered at {time}.', refused: 'The test message was not delivered', backlog: 'Other events have not arrived: {waiting} waiting, {dropped} dropped.',
    remove: 'Remove', effect: 'The receiver {name} will get no more messages. Its undelivered events ({n}) are discarded.',
  },
  ru: {
    title: 'Уведомления', role: 'Для просмотра и настройки уведомлений нужна роль admin. Правило может разрешить заглушать машины.', limited: 'Ваши правила разрешают заглушать некоторые машины. Для работы с получателями нужна роль admin.', worker: 'Уведомления отправляют только координаторы. Откройте эту страницу на координаторе.',
    none: 'Получателей нет, поэтому о проблемах никто не узнает.', add: 'Добавить получателя', lacking: 'Изменение сохранено, но ещё не дошло до координаторов: {names}',
    format: 'Формат', runbook: 'Сценарий', gets: 'Получает', failed: 'сбои заданий и развёртываний', unwatched: 'сбои развёртываний и заданий, за которыми не следили', problem: 'проблемы дольше {time}', heartbeat: 'контрольный сигнал раз в {time}',
    waiting: 'Событий в очереди', dropped: 'Событий потеряно', answer: 'Последний ответ', error: 'Последняя доставка не удалась', refusal: 'Сообщение отклонено, вместо него отправлено короткое',
    test: 'Отправить тест', testing: 'Отправка …', delivered: 'Тестовое сообщение доставлено в {time}.', refused: 'Тестовое сообщение не доставлено', backlog: 'Другие события не дошли: в очереди {waiting}, потеряно {dropped}.',
    remove: 'Удалить', effect: 'Получатель {name} больше не получит сообщений. Его недоставленные события ({n}) будут удалены.',
  },
});

type Receiver = Schemas['Receiver'];
type Tested = Schemas['testReceiver'];
const listInterval = 5000;
const isBehind = (queue: Tested) => Boolean(queue.error || queue.waiting || queue.dropped);

export function Notifications() {
  const isWorker = nodes.value?.some((node) => node.self && node.role === 'worker');
  const isAllowed = mayByRoleOrRule('admin', 'mute');
  return (
    <>
      <h1>{t('title')}</h1>
      {isAllowed && !isWorker ? <Listing /> : <p class="note warn">{t(isAllowed ? 'worker' : 'role')}</p>}
    </>
  );
}

function Listing() {
  const { data, error, reload, refresh } = useDocument<Schemas['Receivers']>('/notify');
  const [isAdding, setAdding] = useState(false);
  const [lacking, setLacking] = useState<string[]>([]);
  const [saved, setSaved] = useState(0); // a test says nothing about a receiver that was replaced since
  useEvery(listInterval, refresh);
  const changed: Changed = ({ unreachable = [] }) => {
    setLacking(unreachable);
    reload();
  };
  const replaced: Changed = (response) => {
    setSaved(saved + 1);
    changed(response);
  };
  const failure = error !== null && <ProblemBox error={error} />;
  if (!data) return <>{failure}</>;
  const receivers = data.receivers.toSorted((a, b) => Number(!a.error) - Number(!b.error));
  return (
    <>
      {failure}
      {lacking.length > 0 && <p class="note warn" role="status">{t('lacking', { names: lacking.join(', ') })}</p>}
      {data.limited ? <p class="note">{t('limited')}</p> : receivers.length === 0 && <Empty title={t('none')} />}
      {receivers.map((to) => <ReceiverCard key={`${to.name} ${saved}`} to={to} changed={changed} reload={reload} />)}
      {!data.limited && <p><button type="button" class="primary" disabled={!may('admin')} onClick={() => setAdding(true)}>{t('add')}</button></p>}
      {isAdding && <ReceiverForm title={t('add')} taken={receivers.map((to) => to.name)} changed={replaced} close={() => setAdding(false)} />}
      <Mutes mutes={data.mutes} changed={changed} />
      <CommandLine command="p2p_admin notify ls" />
    </>
  );
}

function eventsOf(to: Receiver): string {
  if (to.heartbeat_ms) return t('heartbeat', { time: duration(to.heartbeat_ms / 1000) });
  return (to.on ?? []).map((event) => t(event === 'failed' && to.skip_watched ? 'unwatched' : event, { time: duration(to.after_ms / 1000) })).join('; ');
}

function ReceiverCard({ to, changed, reload }: { to: Receiver; changed: Changed; reload: () => void }) {
  const test = useAction();
  const [tested, setTested] = useState<Tested | null>(null);
  const route = path`/notify/receivers/${to.name}`;
  const sendTest = () => test.run(async () => {
    setTested(null);
    setTested(await post<Tested>(`${route}/test`).finally(reload));
  });
  const remove = () => ask({
    title: t('remove'),
    effect: t('effect', { name: to.name, n: to.waiting ?? 0 }),
    danger: true,
    nodes: [],
    command: `p2p_admin notify rm ${to.name}`,
    run: async () => changed(await (await send('DELETE', route)).json()),
  });
  return (
    <section aria-label={to.name}>
      <h2>{to.name}</h2>
      {to.error && <div class="note bad"><b>{t('error')}</b><p><Sentence text={to.error} /></p></div>}
      {to.refusal && <div class="note warn"><b>{t('refusal')}</b><p><Sentence text={to.refusal} /></p></div>}
      <dl class="facts">
        <div><dt>{t(to.runbook ? 'runbook' : 'format')}</dt><dd>{to.runbook || formatNames[to.format ?? 'json']}</dd></div>
        <div><dt>{t('gets')}</dt><dd>{eventsOf(to)}</dd></div>
        {!to.heartbeat_ms && <div><dt>{t('waiting')}</dt><dd class={to.waiting ? 'warn' : ''}>{to.waiting ?? 0}</dd></div>}
        {Boolean(to.dropped) && <div><dt>{t('dropped')}</dt><dd class="bad">{to.dropped}</dd></div>}
        {to.answer && <div class="wide"><dt>{t('answer')}</dt><dd><code>{to.answer}</code></dd></div>}
      </dl>
      <div class="row">
        <ActButton needs="admin" disabled={test.isBusy} onClick={sendTest}>{t(test.isBusy ? 'testing' : 'test')}</ActButton>
        <ActButton needs="admin" danger onClick={remove}>{t('remove')}</ActButton>
      </div>
      {tested && <Delivered test={tested} />}
      {test.error !== null && <ProblemBox error={withTitle(test.error)} />}
    </section>
  );
}

/** The route reports a failed delivery as a conflict. */
function withTitle(error: unknown): unknown {
  if (!(error instanceof ApiError) || error.problem.code !== 'conflict') return error;
  return new ApiError({ title: t('refused'), status: error.problem.status, detail: error.problem.detail ?? '' });
}

function Delivered({ test }: { test: Tested }) {
  const [at] = useState(Date.now);
  return (
    <div class={isBehind(test) ? 'note warn' : 'note ok'} role="status">
      <b>{t('delivered', { time: clock(at) })}</b>
      {test.answer && <p><code>{test.answer}</code></p>}
      {Boolean(test.waiting || test.dropped) && <p>{t('backlog', { waiting: test.waiting ?? 0, dropped: test.dropped ?? 0 })}</p>}
    </div>
  );
}

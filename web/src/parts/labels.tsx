// The labels of machines, and the form that changes them.
import { useState } from 'preact/hooks';

import type { Schemas } from '../api/api.ts';
import { reloadNodes } from '../cluster/live.ts';
import type { Node } from '../api/model.ts';
import { link } from '../base/route.ts';
import { termsOf } from '../machines/selection.ts';
import { isLocal, may } from '../access/session.ts';
import { texts } from '../base/texts.ts';
import { quoted } from './copy.tsx';
import { askWithImpact } from './impact.ts';
import { Reasons } from './incomplete.tsx';

const t = texts({
  en: {
    change: 'Change labels', changes: 'Label changes', hint: 'KEY=VALUE sets a label, and KEY- removes it.', invalid: 'Invalid change: {word}. Write KEY=VALUE or KEY-.',
    effect: 'Applies {words}. Rules that select by label follow the change at once.', unconfirmed: 'Saved, but not yet confirmed by', saved: 'The labels were saved.',
    role: 'Changing labels requires the admin role.', local: 'Labels require a cluster of several machines.',
  },
  ru: {
    change: 'Изменить метки', changes: 'Изменения меток', hint: 'KEY=VALUE задаёт метку, KEY- удаляет её.', invalid: 'Неверное изменение: {word}. Пишите KEY=VALUE или KEY-.',
    effect: 'Применяет {words}. Правила, выбирающие по меткам, сразу учтут изменение.', unconfirmed: 'Сохранено, но ещё не подтверждено узлами', saved: 'Метки сохранены.',
    role: 'Для изменения меток нужна роль admin.', local: 'Метки есть только в кластере из нескольких машин.',
  },
});

export const pairsOf = (map: Record<string, string> = {}): string[] => Object.entries(map).map(([key, value]) => `${key}=${value}`);

/** Each label leads to the machines that have it. */
export function Labels({ node }: { node: Node }) {
  return <>{pairsOf(node.labels).map((pair) => <a key={pair} class="chip" href={link(['nodes'], { label: pair })}>{pair}</a>)}</>;
}

type Changed = Schemas['changeLabels']['nodes'][number];

export function LabelForm({ nodes }: { nodes: string[] }) {
  const [text, setText] = useState('');
  const [invalid, setInvalid] = useState<string | undefined>();
  const [changed, setChanged] = useState<Changed[] | null>(null);
  if (isLocal() || !may('admin')) return <p class="mute">{t(isLocal() ? 'local' : 'role')}</p>;
  const words = termsOf(text);
  const set = Object.fromEntries(words.filter((word) => word.includes('=')).map((word) => word.split(/=(.*)/s)));
  const remove = words.filter((word) => !word.includes('=')).map((word) => word.slice(0, -1));
  const done = (response: { nodes: Changed[] }) => {
    setChanged(response.nodes);
    setText('');
    reloadNodes();
  };
  const submit = (event: Event) => {
    event.preventDefault();
    const word = words.find((one) => !/.=|.-$/.test(one));
    setInvalid(word);
    setChanged(null);
    if (word === undefined) void askWithImpact({ title: t('change'), effect: t('effect', { words: words.join(' ') }), nodes, command: ['p2p_admin label', ...[nodes.join(','), ...words].map(quoted)].join(' '), verb: 'POST', target: '/admin/labels', body: { nodes, set, remove }, done });
  };
  return (
    <>
      <form class="row" onSubmit={submit}>
        <input required aria-label={t('changes')} placeholder="env=prod team-" autocapitalize="off" spellcheck={false} value={text} onInput={(event) => setText(event.currentTarget.value)} />
        <button disabled={nodes.length === 0 || words.length === 0}>{t('change')}</button>
        <small role="status">{t(changed?.every((one) => one.confirmed) ? 'saved' : 'hint')}</small>
      </form>
      {invalid !== undefined && <p class="note bad" role="alert">{t('invalid', { word: invalid })}</p>}
      <Reasons lead={t('unconfirmed')} reasons={(changed ?? []).map((one) => [one.node_id, one.confirmed ? undefined : (one.reason ?? '?')])} />
    </>
  );
}

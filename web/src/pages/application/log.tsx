// The log of all copies of a service, which can be followed and searched.
import { Radio } from 'lucide';
import { useState } from 'preact/hooks';

import { useLog } from '../../records/follow_log.ts';
import { CommandLine, quoted } from '../../parts/copy.tsx';
import { Icon } from '../../parts/icon.tsx';
import { useSettled } from '../../parts/loaded.ts';
import { LogView } from '../../parts/log_view.tsx';
import { Incomplete, Missing } from '../../parts/incomplete.tsx';
import { ProblemBox } from '../../parts/problem.tsx';
import { link, parameter, setParameters } from '../../base/route.ts';
import { may } from '../../access/session.ts';
import { texts } from '../../base/texts.ts';
import { Line } from '../logs.tsx';
import { Lacking, Uncovered } from './lacking.tsx';

const t = texts({
  en: {
    title: 'Log', lines: 'Log lines', role: 'Viewing logs requires the operator role.', search: 'Search the log', level: 'Level', copy: 'Copy', all: 'All copies', follow: 'Follow', earlier: 'Show earlier lines', others: 'All logs',
    none: 'No lines match.', loading: 'Reading…', cut: 'Only the last {n} lines are shown. Search to find older ones.',
  },
  ru: {
    title: 'Лог', lines: 'Строки лога', role: 'Для просмотра логов нужна роль operator.', search: 'Поиск в логе', level: 'Уровень', copy: 'Копия', all: 'Все копии', follow: 'Следить', earlier: 'Показать более ранние', others: 'Все логи',
    none: 'Нет подходящих строк.', loading: 'Чтение…', cut: 'Показаны только последние строки ({n}). Более ранние можно найти поиском.',
  },
});

const mostLines = 2000;
const levels = ['debug', 'info', 'warn', 'error'];

function Viewer({ service, nodes, silent }: { service: string; nodes: string[]; silent: Set<string> }) {
  const [follows, setFollows] = useState(true);
  const [level, node, text] = [parameter('level') || 'info', parameter('from'), useSettled(parameter('find'))];
  const log = useLog({ service, level, node, q: text }, follows, { page: 200, mostLines });
  const command = ['p2p_admin logs', follows && '-f', `--service ${quoted(service)}`, node && `--node ${quoted(node)}`, level !== 'info' && `--level ${quoted(level)}`, text && `--grep ${quoted(text)}`];
  return (
    <>
      <div class="row log-filters">
        <input type="search" aria-label={t('search')} placeholder={t('search')} value={parameter('find')} onInput={(event) => setParameters({ find: event.currentTarget.value })} />
        <select aria-label={t('copy')} value={node} onChange={(event) => setParameters({ from: event.currentTarget.value })}>
          {[...new Set(['', ...nodes, node])].map((one) => <option key={one} value={one}>{one || t('all')}</option>)}
        </select>
        <select aria-label={t('level')} value={level} onChange={(event) => setParameters({ level: event.currentTarget.value })}>
          {levels.map((one) => <option key={one}>{one}</option>)}
        </select>
        <button type="button" aria-pressed={follows} onClick={() => setFollows(!follows)}><Icon of={Radio} /> {t('follow')}</button>
      </div>
      {log.error !== null && <ProblemBox error={log.error} />}
      <Uncovered service={service} nodes={nodes} />
      <Missing nodes={log.nodes.filter((one) => !silent.has(one.node_id))} />
      <LogView key={[level, node, text].join()} label={t('lines')}>
        {log.cursor && <button type="button" class="more small" onClick={log.showEarlier}>{t('earlier')}</button>}
        {log.isCut && <Incomplete>{t('cut', { n: mostLines })}</Incomplete>}
        {!log.lines?.length && log.error === null && <div class="mute">{t(log.lines ? 'none' : 'loading')}</div>}
        {log.lines?.map((line, at) => <Line key={line.position ? line.node + line.position : at} line={line} />)}
      </LogView>
      <CommandLine command={command.filter(Boolean).join(' ')} />
    </>
  );
}

/** `silent`: nodes that the page has named already. */
export function ServiceLog({ service, nodes, silent, isAllowed }: { service: string; nodes: string[]; silent: Set<string>; isAllowed: boolean }) {
  return (
    <section class="application-log">
      <div class="row spread">
        <h2>{t('title')}</h2>
        {may('operator') && <a href={link(['logs'])}>{t('others')}</a>}
      </div>
      {isAllowed ? <Viewer service={service} nodes={nodes} silent={silent} /> : <Lacking service={service} text={t('role')} />}
    </section>
  );
}

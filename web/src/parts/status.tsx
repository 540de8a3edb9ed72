// A state: always a shape and a word besides the colour.
import { CircleCheck, CircleDashed, CircleMinus, CirclePause, CircleQuestionMark, CircleX, Clock, type IconNode, TriangleAlert } from 'lucide';

import { texts } from '../base/texts.ts';
import { Icon } from './icon.tsx';

const t = texts({
  en: {
    alive: 'alive', ready: 'ready', running: 'running', ok: 'ok', suspected: 'suspected', dead: 'dead', left: 'left',
    draining: 'drained', degraded: 'degraded', starting: 'starting', stopping: 'stopping', stopped: 'stopped',
    failed: 'failed', error: 'failed', pending: 'waiting', timeout: 'timeout', unreachable: 'unreachable',
    cancelled: 'cancelled', calling: 'calling', done: 'done', waiting: 'waiting', skipped: 'skipped', interrupted: 'interrupted',
    rolled_back: 'rolled back', removed: 'removed', fetching: 'fetching', active: 'active', inactive: 'inactive', activating: 'starting',
    deactivating: 'stopping', unknown: 'unknown', healthy: 'healthy', unhealthy: 'unhealthy', warning: 'warning', unchecked: 'not checked', warming_up: 'warming up', missed: 'missed', not_started: 'not started',
    down: 'down', on_trial: 'on trial',
    working: 'running',
  },
  ru: {
    alive: 'работает', ready: 'готов', running: 'работает', ok: 'успешно', suspected: 'не отвечает', dead: 'мёртв',
    left: 'ушёл', draining: 'выведен', degraded: 'с проблемой', starting: 'запускается', stopping: 'останавливается',
    stopped: 'остановлен', failed: 'сбой', error: 'сбой', pending: 'ждёт', timeout: 'нет ответа вовремя',
    unreachable: 'недоступен', cancelled: 'отменён', calling: 'вызывается', done: 'выполнено', waiting: 'ждёт', skipped: 'пропущен', interrupted: 'прервано',
    rolled_back: 'возвращён', removed: 'удалён', fetching: 'загружает', active: 'работает', inactive: 'не запущен', activating: 'запускается',
    deactivating: 'останавливается', unknown: 'неизвестно', healthy: 'исправен', unhealthy: 'неисправен', warming_up: 'прогревается', warning: 'предупреждение', unchecked: 'не проверяется', missed: 'просрочен', not_started: 'не начат',
    down: 'не работает', on_trial: 'на испытании',
    working: 'выполняется',
  },
});

type Known = Parameters<typeof t>[0];
export type Tone = 'ok' | 'warn' | 'bad' | 'mute';

const families: [Tone, IconNode, Known[]][] = [
  ['ok', CircleCheck, ['alive', 'ready', 'running', 'ok', 'done', 'active', 'healthy']],
  ['warn', TriangleAlert, ['degraded', 'rolled_back', 'warning']],
  ['warn', CircleQuestionMark, ['suspected', 'unknown']],
  ['warn', CirclePause, ['draining']],
  ['warn', Clock, ['pending', 'on_trial']],
  ['mute', CircleDashed, ['starting', 'stopping', 'calling', 'waiting', 'fetching', 'activating', 'deactivating', 'warming_up', 'working']],
  ['mute', CircleMinus, ['stopped', 'left', 'cancelled', 'skipped', 'removed', 'inactive', 'unchecked']],
  ['bad', CircleX, ['unhealthy', 'dead', 'down', 'failed', 'error', 'timeout', 'unreachable', 'interrupted', 'missed', 'not_started']],
];
const looks = new Map<string, { tone: Tone; icon: IconNode }>(families.flatMap(([tone, icon, states]) => states.map((state) => [state, { tone, icon }])));

/** A state that this page does not know is shown as a failure, under its own name. */
export const lookOf = (state: string) => looks.get(state) ?? { tone: 'bad' as const, icon: CircleX };
export const stateWord = (state: string): string => (looks.has(state) ? t(state as Known) : state.replaceAll('_', ' '));

/** Work that is running has not succeeded yet, unlike a service that is running. */
export const ofWork = (state: string): string => (state === 'running' ? 'working' : state);

export function Status({ of }: { of: string }) {
  const { tone, icon } = lookOf(of);
  return <span class={`status ${tone}`}><Icon of={icon} />{stateWord(of)}</span>;
}

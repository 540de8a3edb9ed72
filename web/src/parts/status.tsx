// A state: always a shape and a word besides the colour.
import { texts } from '../texts.ts';

const t = texts({
  en: {
    alive: 'alive', ready: 'ready', running: 'running', ok: 'ok', suspected: 'suspected', dead: 'dead', left: 'left',
    draining: 'drained', degraded: 'degraded', starting: 'starting', stopping: 'stopping', stopped: 'stopped',
    failed: 'failed', error: 'failed', pending: 'waiting', timeout: 'timeout', unreachable: 'unreachable',
    cancelled: 'cancelled', calling: 'calling', done: 'done', waiting: 'waiting', skipped: 'skipped', interrupted: 'interrupted',
    rolled_back: 'rolled back', removed: 'removed', fetching: 'fetching', active: 'active', inactive: 'inactive', activating: 'starting',
    deactivating: 'stopping', unknown: 'unknown', healthy: 'healthy', unhealthy: 'unhealthy', warning: 'warning', unchecked: 'not checked', warming_up: 'warming up', missed: 'missed', not_started: 'not started',
  },
  ru: {
    alive: 'работает', ready: 'готов', running: 'работает', ok: 'успешно', suspected: 'не отвечает', dead: 'мёртв',
    left: 'ушёл', draining: 'выведен', degraded: 'с проблемой', starting: 'запускается', stopping: 'останавливается',
    stopped: 'остановлен', failed: 'сбой', error: 'сбой', pending: 'ждёт', timeout: 'нет ответа вовремя',
    unreachable: 'недоступен', cancelled: 'отменён', calling: 'вызывается', done: 'выполнено', waiting: 'ждёт', skipped: 'пропущен', interrupted: 'прервано',
    rolled_back: 'возвращён', removed: 'удалён', fetching: 'загружает', active: 'работает', inactive: 'не запущен', activating: 'запускается',
    deactivating: 'останавливается', unknown: 'неизвестно', healthy: 'исправен', unhealthy: 'неисправен', warming_up: 'прогревается', warning: 'предупреждение', unchecked: 'не проверяется', missed: 'просрочен', not_started: 'не начат',
  },
});

type Known = Parameters<typeof t>[0];
const looks: Record<string, [tone: string, shape: string]> = {
  alive: ['ok', '●'], ready: ['ok', '●'], running: ['ok', '●'], ok: ['ok', '●'],
  suspected: ['warn', '◐'], degraded: ['warn', '▲'], draining: ['warn', '▮'], pending: ['warn', '◐'],
  starting: ['mute', '◌'], stopping: ['mute', '◌'], stopped: ['mute', '■'], left: ['mute', '○'], calling: ['mute', '◌'], cancelled: ['mute', '○'],
  done: ['ok', '●'], active: ['ok', '●'], waiting: ['mute', '◌'], fetching: ['mute', '◌'], activating: ['mute', '◌'], deactivating: ['mute', '◌'],
  skipped: ['mute', '○'], removed: ['mute', '○'], inactive: ['mute', '■'], rolled_back: ['warn', '▲'], unknown: ['warn', '?'],
  healthy: ['ok', '●'], unhealthy: ['bad', '✕'], warning: ['warn', '▲'], unchecked: ['mute', '○'], warming_up: ['mute', '○'],
};

export function Status({ of }: { of: string }) {
  const [tone, shape] = looks[of] ?? ['bad', '✕'];
  const word = of in looks || ['dead', 'failed', 'error', 'timeout', 'unreachable', 'interrupted', 'missed', 'not_started'].includes(of);
  return (
    <span class={`status ${tone}`}>
      <i aria-hidden="true">{shape}</i> {word ? t(of as Known) : of.replaceAll('_', ' ')}
    </span>
  );
}

// A shell on one node. It opens only on a click, so that a link cannot start one.
import type { Terminal } from '@xterm/xterm';
import { useEffect, useRef, useState } from 'preact/hooks';

import { AccountField, accountAmong } from '../parts/account.tsx';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { ask } from '../parts/dialog.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { Screen } from '../parts/screen.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { askBeforeLeaving, link, parameter, setParameters } from '../base/route.ts';
import { accountsFor, mayOn } from '../access/rules.ts';
import { hasEnded, may } from '../access/session.ts';
import { ShellSession } from '../terminal/shell.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    role: 'Opening a shell requires the admin role or a rule for this machine.', account: 'Account', start: 'Open shell', attach: 'Attach to the open shell', close: 'Close shell', replay: 'Replay', terminal: 'Terminal',
    hint: "The shell's output is recorded. Without an account, it runs as the node's user, inside the node's sandbox. Going to another page closes it.",
    connecting: 'Connecting …', open: 'Connected. The output is recorded. Ctrl+F6 moves the focus out of the terminal.', reconnecting: 'The connection was lost. Reconnecting for up to 10 minutes …', closing: 'Closing …', closed: 'The shell was closed.',
    left: 'The node cannot be reached. The shell ends within 10 minutes.', lost: 'The node cannot be reached. Your last keystrokes may not have arrived.', exited: 'The shell exited with status {status}.', failed: 'Not connected.',
    leave: 'Close the shell and leave', stay: 'Stay', leaving: 'Leaving this page closes the shell, and ends the commands that run in it.',
  },
  ru: {
    role: 'Для терминала нужна роль admin или правило для этой машины.', account: 'Учётная запись', start: 'Открыть терминал', attach: 'Подключиться к открытому', close: 'Закрыть терминал', replay: 'Запись', terminal: 'Терминал',
    hint: 'Вывод записывается. Без учётной записи оболочка работает от имени узла, в его песочнице. Переход на другую страницу закрывает её.',
    connecting: 'Подключение …', open: 'Подключено. Вывод записывается. Ctrl+F6 выводит фокус из терминала.', reconnecting: 'Связь потеряна. Повторное подключение, до 10 минут …', closing: 'Закрытие …', closed: 'Терминал закрыт.',
    left: 'Узел недоступен. Оболочка завершится в течение 10 минут.', lost: 'Узел недоступен. Последние нажатия клавиш могли не дойти.', exited: 'Оболочка завершилась с кодом {status}.', failed: 'Нет подключения.',
    leave: 'Закрыть оболочку и уйти', stay: 'Остаться', leaving: 'Уход с этой страницы закроет оболочку и завершит команды в ней.',
  },
});

export function NodeShell({ node }: { node: string }) {
  // When the login ends, the terminal stays, and says what has become of its shell.
  const isShown = useRef(false);
  isShown.current = mayOn(node, 'admin', 'shell') || (isShown.current && hasEnded.value);
  return isShown.current ? <Shell node={node} /> : <p class="note warn">{t('role')}</p>;
}

function Shell({ node }: { node: string }) {
  const [started, setStarted] = useState<{ number: number; attach: string } | null>(null);
  const [session, setSession] = useState<ShellSession | null>(null);
  const account = accountAmong(accountsFor('shell', node), parameter('as'));
  const state = session?.state.value;
  const isActive = state !== undefined && ['connecting', 'open', 'reconnecting', 'closing'].includes(state.is);
  // The address keeps the id, so that the shell can be attached again after a reload.
  useEffect(() => {
    if (session) setParameters({ id: isActive || state?.is === 'left' ? session.id.value : '' });
    if (!isActive) return;
    const confirmLeaving = (event: Event) => event.preventDefault(); // Ctrl+W is also a key of the shell
    addEventListener('beforeunload', confirmLeaving);
    const allowLeaving = askBeforeLeaving((leave) => ask({ title: t('leave'), decline: t('stay'), danger: true, effect: t('leaving'), nodes: [node], command: '', run: async () => leave() }));
    return () => {
      removeEventListener('beforeunload', confirmLeaving);
      allowLeaving();
    };
  }, [session, session?.id.value, isActive]);

  const start = (attach: string) => setStarted({ number: (started?.number ?? 0) + 1, attach });
  const submit = (event: Event) => {
    event.preventDefault();
    start('');
  };
  const connect = (terminal: Terminal) => {
    const opened = new ShellSession(node, account, started!.attach, terminal);
    terminal.attachCustomKeyEventHandler(({ ctrlKey, key }) => {
      const leaves = ctrlKey && key === 'F6';
      if (leaves) document.getElementById('main')?.focus();
      return !leaves;
    });
    terminal.focus();
    setSession(opened);
    return () => opened.close();
  };
  return (
    <>
      <form class="row" onSubmit={submit}>
        <AccountField title={t('account')} value={account} choices={accountsFor('shell', node)} disabled={isActive} change={(name) => setParameters({ as: name })} />
        {!isActive && <button class="primary">{t('start')}</button>}
        {!isActive && parameter('id') && <button type="button" onClick={() => start(parameter('id'))}>{t('attach')}</button>}
        {isActive && <button type="button" onClick={() => session?.close()}>{t('close')}</button>}
        <span role="status" class={state?.is === 'reconnecting' ? 'warn' : 'mute'}>{state && t(state.is, state.is === 'exited' ? { status: state.status } : {})}</span>
        {!isActive && may('admin') && session?.id.value && <a href={link(['recordings', node, session.id.value])}>{t('replay')}</a>}
      </form>
      {state?.is === 'failed' && <ProblemBox error={state.error} />}
      {session?.warning.value && <p class="note warn" role="alert"><Sentence text={session.warning.value} /></p>}
      {started ? <Screen key={started.number} label={t('terminal')} fitted onReady={connect} /> : <p class="mute">{t('hint')}</p>}
      <CommandLine command={`p2p_admin shell ${quoted(node)}${account && ` --as ${quoted(account)}`}`} />
    </>
  );
}

// The frame around all pages: navigation, filter, state of the connection, and the dialogs that may come up anywhere.
import { effect } from '@preact/signals';
import {
  Bell, BookOpen, Boxes, Braces, ChartGantt, CircleUser, ClipboardList, Cog, type IconNode, KeyRound, LayoutDashboard, ListChecks, Menu, PackageCheck, Power, RadioTower,
  Rocket, ScrollText, Search, Server, SlidersHorizontal, SquareTerminal, Waypoints, X,
} from 'lucide';
import { render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

import './styles/style.css';
import './styles/phone.css';
import { clusterColour, clusterTitle } from './cluster/cluster_title.ts';
import { lostSince, nodes, start } from './cluster/live.ts';
import { Access } from './pages/access.tsx';
import { Api } from './pages/api.tsx';
import { Audit } from './pages/audit.tsx';
import { Broadcast } from './pages/broadcast.tsx';
import { Callback, takeResponse } from './pages/callback.tsx';
import { DeploymentPage, Deployments } from './pages/deployments.tsx';
import { JobPage } from './pages/job.tsx';
import { JobsPage } from './pages/jobs.tsx';
import { LogIn } from './pages/log_in.tsx';
import { Logs } from './pages/logs.tsx';
import { MethodPage } from './pages/method.tsx';
import { NodePage } from './pages/node.tsx';
import { Nodes } from './pages/nodes.tsx';
import { Notifications } from './pages/notifications.tsx';
import { Overview } from './pages/overview.tsx';
import { Patch } from './pages/patch.tsx';
import { Reboot } from './pages/reboot.tsx';
import { RecordingPage } from './pages/recording.tsx';
import { Run } from './pages/run.tsx';
import { RunbookPage, Runbooks } from './pages/runbooks.tsx';
import { ServiceFrame } from './pages/service_frame.tsx';
import { ServicePage, Services } from './pages/services.tsx';
import { Settings, theme } from './pages/settings.tsx';
import { TracePage, Traces } from './pages/traces.tsx';
import { UnitPage } from './pages/unit.tsx';
import { Units } from './pages/units.tsx';
import { ignoreDoubleClicks } from './parts/action.ts';
import { ClusterTitle } from './parts/cluster_title.tsx';
import { Dialog, Question } from './parts/dialog.tsx';
import { Icon } from './parts/icon.tsx';
import { Empty } from './parts/problem.tsx';
import { problems, type Trouble } from './problems/problems.ts';
import { link, parameter, route, setParameters, visit } from './base/route.ts';
import { begin, session } from './access/session.ts';
import { callbackPath } from './access/sso.ts';
import { chosenLanguage, language, texts } from './base/texts.ts';
import { pageTitle } from './base/title.ts';
import { clock, dateAndTime, hourAndMinute } from './base/units.ts';

const t = texts({
  en: {
    overview: 'Overview', nodes: 'Nodes', services: 'Services', broadcast: 'Broadcast', logs: 'Logs', traces: 'Traces', access: 'Access', settings: 'Settings', api: 'API',
    jobs: 'Jobs', notifications: 'Notifications', run: 'Run', runbooks: 'Runbooks', units: 'Units', patch: 'Updates', reboot: 'Reboot', deployments: 'Deployments', audit: 'Audit', look: 'View', act: 'Manage', setUp: 'Configure',
    menu: 'Menu', logIn: 'Log in', until: 'login ends at {time}', connecting: 'connecting', filterHint: 'Filter',
    skip: 'Skip to content', filter: 'Filter tables ( / )', live: 'live', lost: 'Disconnected; showing data from {time}', pages: 'Pages', unknown: 'This page does not exist.', keys: 'Keyboard shortcuts', close: 'Close',
    slash: 'filter tables', question: 'show this list', go: 'go to a page: overview, nodes, services, logs, traces, audit, run, units, deployments, broadcast', trouble: { one: '{n} problem', other: '{n} problems' },
  },
  ru: {
    overview: 'Обзор', nodes: 'Узлы', services: 'Сервисы', broadcast: 'Рассылка', logs: 'Логи', traces: 'Трассировка', access: 'Доступ', settings: 'Настройки', api: 'API',
    jobs: 'Задания', notifications: 'Уведомления', run: 'Команды', runbooks: 'Сценарии', units: 'Юниты', patch: 'Обновления', reboot: 'Перезагрузка', deployments: 'Развёртывания', audit: 'Журнал', look: 'Просмотр', act: 'Управление', setUp: 'Настройка',
    menu: 'Меню', logIn: 'Вход', until: 'вход до {time}', connecting: 'подключение', filterHint: 'Фильтр',
    skip: 'К содержанию', filter: 'Фильтр таблиц ( / )', live: 'на связи', lost: 'Нет связи, данные на {time}', pages: 'Страницы', unknown: 'Такой страницы нет.', keys: 'Горячие клавиши', close: 'Закрыть',
    slash: 'фильтр таблиц', question: 'этот список', go: 'перейти: обзор, узлы, сервисы, логи, трассировка, журнал, команды, юниты, развёртывания, рассылка',
    trouble: { one: '{n} проблема', few: '{n} проблемы', many: '{n} проблем', other: '{n} проблемы' },
  },
});

type Place = Parameters<typeof t>[0];
/** As the help of the command line has them. */
const groups: [Place, Place[]][] = [
  ['look', ['nodes', 'services', 'jobs', 'logs', 'traces', 'audit']],
  ['act', ['run', 'runbooks', 'units', 'patch', 'reboot', 'deployments', 'broadcast']],
  ['setUp', ['notifications', 'access', 'settings', 'api']],
];
const icons: Partial<Record<Place, IconNode>> = {
  overview: LayoutDashboard, nodes: Server, services: Boxes, jobs: ListChecks, logs: ScrollText, traces: ChartGantt, audit: ClipboardList,
  run: SquareTerminal, runbooks: BookOpen, units: Cog, patch: PackageCheck, reboot: Power, deployments: Rocket, broadcast: RadioTower,
  notifications: Bell, access: KeyRound, settings: SlidersHorizontal, api: Braces,
};
const shortcuts: Record<string, Place> = { o: 'overview', n: 'nodes', s: 'services', l: 'logs', t: 'traces', a: 'audit', r: 'run', u: 'units', d: 'deployments', b: 'broadcast' };
const hrefOf = (page: string) => link(page === 'overview' ? [] : [page]);

function Page() {
  const [page = 'overview', name, method] = route.value.parts;
  const form = visit.value; // a form starts anew, so that its fields never meet the parameters of another address
  switch (page) {
    case 'overview': return <Overview />;
    case 'nodes': return name ? <NodePage key={name} id={name} tab={method ?? ''} /> : <Nodes />;
    case 'services': return method ? <MethodPage key={form} service={name!} name={method} /> : name ? <ServicePage key={name} name={name} /> : <Services />;
    case 'pages': return <ServiceFrame key={name} service={name ?? ''} />;
    case 'jobs': return name ? <JobPage key={name} id={name} /> : <JobsPage />;
    case 'notifications': return <Notifications />;
    case 'run': return name ? <JobPage key={name} id={name} /> : <Run key={form} />;
    case 'runbooks': return name ? <RunbookPage key={form} name={name} /> : <Runbooks />;
    case 'units': return name ? <UnitPage key={name} name={name} /> : <Units />;
    case 'patch': return <Patch key={form} />;
    case 'reboot': return <Reboot key={form} />;
    case 'deployments': return name ? <DeploymentPage key={name} service={name} /> : <Deployments />;
    case 'shell': return <NodePage key={name} id={name ?? ''} tab="shell" />;
    case 'recordings': return <RecordingPage key={`${name}/${method}`} node={name ?? ''} id={method ?? ''} />;
    case 'broadcast': return <Broadcast key={form} />;
    case 'audit': return <Audit />;
    case 'logs': return <Logs />;
    case 'traces': return name ? <TracePage key={name} id={name} /> : <Traces />;
    case 'access': return <Access />;
    case 'settings': return <Settings />;
    case 'api': return <Api />;
    default: return <Empty title={t('unknown')} />;
  }
}

function Connection() {
  const since = lostSince.value;
  if (since !== null && !nodes.value) return <span class="connection mute" role="status">{t('connecting')}</span>;
  return (
    <span class={`connection ${since === null ? 'ok' : 'warn'}`} role="status">
      {since === null ? t('live') : t('lost', { time: clock(since) })}
    </span>
  );
}

function ProblemCount({ of: troubles }: { of: Trouble[] }) {
  const n = troubles.length;
  return n > 0 && <b class={troubles.some((one) => one.level === 'bad') ? 'count' : 'count warn'} aria-label={t('trouble', { n })}>{n}</b>;
}

/** Only a narrow screen shows it. */
function MenuButton({ isOpen, toggle }: { isOpen: boolean; toggle: () => void }) {
  return (
    <button type="button" id="menu" class="menu" aria-expanded={isOpen} aria-controls="pages" onClick={toggle}>
      <Icon of={isOpen ? X : Menu} />
      {t('menu')} <ProblemCount of={problems.value} />
    </button>
  );
}

function Navigation({ onChosen }: { onChosen: () => void }) {
  const current = route.value.parts[0] ?? 'overview';
  const entry = (page: Place) => (
    <a key={page} href={hrefOf(page)} aria-current={page === current ? 'page' : undefined} onClick={onChosen}>
      <Icon of={icons[page]!} />{t(page)} <ProblemCount of={problems.value.filter((one) => one.place === page)} />
    </a>
  );
  return (
    <nav id="pages" aria-label={t('pages')}>
      {entry('overview')}
      {groups.map(([group, pages]) => (
        <div key={group} role="group" aria-labelledby={`pages-${group}`}>
          <small id={`pages-${group}`}>{t(group)}</small>
          {pages.map(entry)}
        </div>
      ))}
    </nav>
  );
}

function Keys({ close }: { close: () => void }) {
  return (
    <Dialog title={t('keys')} onClose={close}>
      <dl class="facts">
        <div><dt><kbd>/</kbd></dt><dd>{t('slash')}</dd></div>
        <div><dt><kbd>g</kbd> <kbd>{Object.keys(shortcuts).join(' ')}</kbd></dt><dd>{t('go')}</dd></div>
        <div><dt><kbd>?</kbd></dt><dd>{t('question')}</dd></div>
      </dl>
      <button type="button" onClick={close}>{t('close')}</button>
    </Dialog>
  );
}

function App() {
  const main = useRef<HTMLElement>(null);
  const filter = useRef<HTMLInputElement>(null);
  const place = route.value.parts.join('/');
  const loginEnds = session.value?.login_expires_at;
  const showsKeys = parameter('keys') === '1';
  const [showsMenu, setShowsMenu] = useState(false);
  const closeMenu = () => setShowsMenu(false);
  useEffect(() => {
    closeMenu();
    main.current?.focus();
    scrollTo(0, 0);
  }, [place]);
  useEffect(() => {
    if (!showsMenu) return;
    const onKey = (event: KeyboardEvent) => {
      if (event.key !== 'Escape') return;
      closeMenu();
      document.getElementById('menu')?.focus();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, [showsMenu]);
  useEffect(() => {
    let goes = false;
    const onKey = (event: KeyboardEvent) => {
      const typing = (event.target as HTMLElement).matches('input, textarea, select');
      if (typing || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog')) return;
      const page = goes ? shortcuts[event.key] : undefined;
      goes = event.key === 'g';
      if (page) location.hash = hrefOf(page);
      else if (event.key === '?') setParameters({ keys: '1' });
      else if (event.key === '/') {
        event.preventDefault();
        filter.current?.focus();
      }
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  const skip = (event: Event) => {
    event.preventDefault();
    main.current?.focus();
  };
  // A node does not tell an expired login from a removed user, so the end of any login clears the page.
  if (!session.value)
    return (
      <>
        <header class="alone"><span class="logo"><Icon of={Waypoints} />P2P Admin</span></header>
        {session.value === null && <LogIn />}
      </>
    );
  return (
    <>
      <header class={[showsMenu && 'open', clusterColour.value && 'accented'].filter(Boolean).join(' ')}>
        <a class="skip" href="#main" onClick={skip}>{t('skip')}</a>
        <MenuButton isOpen={showsMenu} toggle={() => setShowsMenu(!showsMenu)} />
        <a class="logo" href={link([])}><Icon of={Waypoints} />P2P Admin</a>
        <ClusterTitle />
        <div class="filter">
          <Icon of={Search} />
          <input ref={filter} type="search" aria-label={t('filter')} placeholder={t('filterHint')} value={parameter('q')} onInput={(event) => setParameters({ q: event.currentTarget.value })} />
        </div>
        <Connection />
        <a class="account" href={hrefOf('access')} onClick={closeMenu}><Icon of={CircleUser} /> {session.value.subject} ({session.value.role})</a>
        {loginEnds && <small class="login-ends" title={dateAndTime(loginEnds)}>{t('until', { time: hourAndMinute(Date.parse(loginEnds)) })}</small>}
      </header>
      <div class={showsMenu ? 'body open' : 'body'}>
        <Navigation onChosen={closeMenu} />
        <main id="main" ref={main} tabIndex={-1} class={lostSince.value === null ? '' : 'stale'}><Page /></main>
      </div>
      {showsKeys && <Keys close={() => setParameters({ keys: '' })} />}
      <Question />
    </>
  );
}

effect(() => {
  document.documentElement.style.colorScheme = theme.value || 'light dark';
  document.documentElement.lang = chosenLanguage.value || language();
});
const isCallback = location.pathname === callbackPath;
effect(() => {
  const [page = 'overview'] = route.value.parts;
  const section = ['overview' as const, ...groups.flatMap(([, pages]) => pages)].find((one) => one === page);
  const place = isCallback || session.value === null ? t('logIn') : pageTitle(section && t(section));
  document.title = [clusterTitle.value, place, 'P2P Admin'].filter(Boolean).join(' · '); // a narrow tab shows only the beginning
});
ignoreDoubleClicks();
if (!isCallback) {
  start();
  begin();
}
render(isCallback ? <Callback response={takeResponse()} /> : <App />, document.getElementById('app')!);

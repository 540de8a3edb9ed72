// The title of a page in the browser's tabs, history and bookmarks. The most specific part comes first.
import { parameter, route } from './route.ts';
import { texts } from './texts.ts';

const t = texts({
  en: { facts: 'Facts', packages: 'Packages', processes: 'Processes', units: 'Units', jobs: 'Jobs', journal: 'Journal', shell: 'Shell', recordings: 'Recording', pages: 'Service page', unknown: 'Page not found' },
  ru: { facts: 'Факты', packages: 'Пакеты', processes: 'Процессы', units: 'Юниты', jobs: 'Задания', journal: 'Логи машины', shell: 'Терминал', recordings: 'Запись', pages: 'Страница сервиса', unknown: 'Страница не найдена' },
});

const views = ['facts', 'packages', 'processes', 'units', 'jobs', 'journal', 'shell', 'recordings', 'pages'] as const;

function viewTitle(name: string | undefined): string | undefined {
  const view = views.find((one) => one === name);
  return view && t(view);
}

/** `section`: what the navigation calls the page, if it lists it. */
export function pageTitle(section: string | undefined): string {
  const [page, name, part] = route.value.parts;
  const view = page === 'nodes' ? viewTitle(part) : (part ?? viewTitle(parameter('source')));
  return [view, name, section ?? viewTitle(page) ?? t('unknown')].filter(Boolean).join(' · ');
}

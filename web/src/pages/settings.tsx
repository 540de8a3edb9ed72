// This browser's choices, and the settings of the node with the origin of each value.
import { signal } from '@preact/signals';

import type { Schemas } from '../api/api.ts';
import { CommandLine } from '../parts/copy.tsx';
import { useDocument } from '../parts/loaded.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { may } from '../access/session.ts';
import { chosenLanguage, type Language, languages, store, stored, texts } from '../base/texts.ts';

const t = texts({
  en: {
    title: 'Settings', page: 'Dashboard', language: 'Language', theme: 'Theme', system: 'system default', light: 'light', dark: 'dark', node: 'This node', key: 'Setting', value: 'Value',
    origin: 'Source', byDefault: 'Default', admin: 'Viewing the node’s settings requires the admin role. You can also run this command on the node’s machine:',
  },
  ru: {
    title: 'Настройки', page: 'Эта страница', language: 'Язык', theme: 'Тема', system: 'как в системе', light: 'светлая', dark: 'тёмная', node: 'Этот узел', key: 'Настройка', value: 'Значение',
    origin: 'Источник', byDefault: 'По умолчанию', admin: 'Для настроек узла нужна роль admin. На его машине их показывает эта команда:',
  },
});

const themes = ['light', 'dark', ''] as const;
export const theme = signal(stored('theme', [...themes]));

type Key = Schemas['Setting'];

export function Settings() {
  return (
    <>
      <h1>{t('title')}</h1>
      <section>
        <h2>{t('page')}</h2>
        <div class="row">
          <label>
            {t('language')}
            <select value={chosenLanguage.value} onChange={(event) => store('language', (chosenLanguage.value = event.currentTarget.value as Language | ''))}>
              <option value="">{t('system')}</option>
              {Object.entries(languages).map(([id, name]) => <option key={id} value={id} lang={id}>{name}</option>)}
            </select>
          </label>
          <label>
            {t('theme')}
            <select value={theme.value} onChange={(event) => store('theme', (theme.value = event.currentTarget.value))}>
              {themes.toReversed().map((one) => <option key={one} value={one}>{t(one || 'system')}</option>)}
            </select>
          </label>
        </div>
      </section>
      <section>
        <h2>{t('node')}</h2>
        {may('admin') ? <Keys /> : <p>{t('admin')}</p>}
        <CommandLine command="p2p_admin config show --origin" />
      </section>
    </>
  );
}

const shown = (value: unknown): string => (value === null ? '' : typeof value === 'string' ? value : JSON.stringify(value));

function Keys() {
  const config = useDocument<Schemas['getConfig']>('/config');
  const columns: Column<Key>[] = [
    { id: 'key', title: t('key'), value: (row) => row.key, cell: (row) => <code>{row.key}</code> },
    { id: 'value', title: t('value'), value: (row) => shown(row.value), cell: (row) => <code class="wrap">{shown(row.value)}</code> },
    { id: 'origin', title: t('origin'), value: (row) => row.origin },
    { id: 'default', title: t('byDefault'), value: (row) => shown(row.default), cell: (row) => <span class="wrap">{shown(row.default)}</span> },
  ];
  return config.data ? <Table label={t('node')} rows={config.data.keys} columns={columns} id={(row) => row.key} most={200} /> : config.error === null ? null : <ProblemBox error={config.error} />;
}

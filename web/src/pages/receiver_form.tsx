// Adds or replaces a receiver of notifications. Its URL is a secret, so it stays out of the address and of the command.
import { useState } from 'preact/hooks';

import { post } from '../api/api.ts';
import { milliseconds } from '../jobs/jobs.ts';
import { useAction } from '../parts/action.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { Switch } from '../parts/job_plan.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { texts } from '../base/texts.ts';
import { duration } from '../base/units.ts';

const t = texts({
  en: {
    name: 'Name', format: 'Format', byRunbook: 'A runbook, for example for mail', runbook: 'Runbook', url: 'Webhook URL (never shown again)', gets: 'Gets',
    both: 'Problems and failed jobs', problem: 'Only problems', failed: 'Only failed jobs and rollouts', heartbeat: 'Only a heartbeat', after: 'Report a problem after', every: 'Interval',
    skip: 'Leave out jobs that a person was watching', add: 'Add', replace: 'Replace', cancel: 'Cancel', taken: 'The receiver {name} exists. Its address and options will be replaced.',
  },
  ru: {
    name: 'Имя', format: 'Формат', byRunbook: 'Сценарий, например для почты', runbook: 'Сценарий', url: 'URL вебхука (больше не показывается)', gets: 'Получает',
    both: 'Проблемы и сбои заданий', problem: 'Только проблемы', failed: 'Только сбои заданий и развёртываний', heartbeat: 'Только контрольный сигнал', after: 'Сообщать о проблеме через', every: 'Интервал',
    skip: 'Пропускать задания, за которыми следил человек', add: 'Добавить', replace: 'Заменить', cancel: 'Отмена', taken: 'Получатель {name} уже есть. Его адрес и параметры будут заменены.',
  },
});

/** Gets the response to a change, which names the coordinators that lack it. */
export type Changed = (response: { unreachable?: string[] }) => void;

export const formatNames: Record<string, string> = { json: 'JSON (Slack, Mattermost)', discord: 'Discord', teams: 'Microsoft Teams', 'google-chat': 'Google Chat', ntfy: 'ntfy', get: 'HTTP GET' };
const contents = ['both', 'problem', 'failed', 'heartbeat'] as const;
const times = ['10s', '1m', '5m', '15m', '1h'];
const blank = { name: '', format: 'json', url: '', runbook: '', gets: 'both', time: '1m' };

export function ReceiverForm({ title, taken, changed, close }: { title: string; taken: string[]; changed: Changed; close: () => void }) {
  const [draft, setDraft] = useState(blank);
  const [skips, setSkips] = useState(false);
  const { submit, isBusy, error } = useAction();
  const bound = (field: keyof typeof blank) => ({
    value: draft[field],
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) => setDraft((before) => ({ ...before, [field]: value })),
  });
  const { name, format, runbook, time } = draft;
  const gets = format === 'get' ? 'heartbeat' : draft.gets;
  const isRunbook = format === 'runbook';
  const getsJobs = gets === 'both' || gets === 'failed';
  const replaces = taken.includes(name);
  const options: [applies: boolean, members: object, flag: string][] = [
    [isRunbook, { runbook }, `--runbook ${quoted(runbook || 'NAME')}`],
    [!isRunbook && format !== 'json', { format }, `--format ${format}`],
    [gets === 'problem' || gets === 'failed', { on: [gets] }, `--on ${gets}`],
    [gets === 'heartbeat', { heartbeat_ms: milliseconds(time) }, `--heartbeat ${time}`],
    [gets === 'both' || gets === 'problem', { after_ms: milliseconds(time) }, `--after ${time}`],
    [getsJobs && skips, { skip_watched: true }, '--skip-watched'],
  ];
  const chosen = options.filter(([applies]) => applies);
  const save = async () => {
    changed(await post('/notify/receivers', Object.assign(isRunbook ? { name } : { name, url: draft.url }, ...chosen.map(([, members]) => members))));
    close();
  };
  return (
    <Dialog title={title} onClose={close}>
      <form class="call" onSubmit={submit(save)}>
        <label class="field">{t('name')} <input required autocapitalize="none" spellcheck={false} placeholder="ops" {...bound('name')} /></label>
        <label class="field">
          {t('format')}
          <select {...bound('format')}>
            {Object.entries(formatNames).map(([id, text]) => <option key={id} value={id}>{text}</option>)}
            <option value="runbook">{t('byRunbook')}</option>
          </select>
        </label>
        {isRunbook && <label class="field">{t('runbook')} <input required autocapitalize="none" placeholder="mail" {...bound('runbook')} /></label>}
        {!isRunbook && <label class="field">{t('url')} <input required type="url" class="holds-secret" autocomplete="off" spellcheck={false} {...bound('url')} /></label>}
        <label class="field">
          {t('gets')}
          <select {...bound('gets')} value={gets} disabled={format === 'get'}>{contents.map((one) => <option key={one} value={one}>{t(one)}</option>)}</select>
        </label>
        {gets !== 'failed' && (
          <label class="field">
            {t(gets === 'heartbeat' ? 'every' : 'after')}
            <select {...bound('time')}>{times.map((one) => <option key={one} value={one}>{duration(milliseconds(one)! / 1000)}</option>)}</select>
          </label>
        )}
        {getsJobs && <Switch title={t('skip')} isOn={skips} change={setSkips} />}
        {replaces && <p class="note warn">{t('taken', { name })}</p>}
        <CommandLine command={['p2p_admin notify set', quoted(name || 'NAME'), ...chosen.map(([, , flag]) => flag)].join(' ')} />
        {error !== null && <ProblemBox error={error} />}
        <div class="row">
          <button class={replaces ? 'primary danger' : 'primary'} disabled={isBusy}>{t(replaces ? 'replace' : 'add')}</button>
          <button type="button" onClick={close}>{t('cancel')}</button>
        </div>
      </form>
    </Dialog>
  );
}

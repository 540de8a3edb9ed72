// The recording of a shell, with a player. Each look is recorded in the audit log.
import type { Terminal } from '@xterm/xterm';
import { useEffect, useState } from 'preact/hooks';

import { CommandLine, quoted } from '../parts/copy.tsx';
import { Back } from '../parts/icon.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { Screen } from '../parts/screen.tsx';
import { fetchRecording, Player, type Recording } from '../terminal/recording.ts';
import { link } from '../base/route.ts';
import { may } from '../access/session.ts';
import { download } from '../base/table_file.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    title: 'Recording {id} on {node}', audit: 'Audit log', role: 'Viewing a recording requires the admin role.', loading: 'Loading the recording …', play: 'Play', pause: 'Pause', speed: 'Speed', position: 'Position', save: 'Save as .cast', screen: 'Recorded output',
    ended: 'The shell ended: {end}.', running: 'The shell is still open; this is its output so far.', noEnd: 'The recording has no end: the shell did not start, it was killed, or the disk was full.', damaged: 'The recording has damaged lines: {n}.',
  },
  ru: {
    title: 'Запись {id} на {node}', audit: 'Журнал аудита', role: 'Для просмотра записи нужна роль admin.', loading: 'Загрузка записи …', play: 'Воспроизвести', pause: 'Пауза', speed: 'Скорость', position: 'Позиция', save: 'Сохранить как .cast', screen: 'Записанный вывод',
    ended: 'Оболочка завершилась: {end}.', running: 'Оболочка ещё открыта; это её вывод на данный момент.', noEnd: 'У записи нет конца: оболочка не запустилась, была убита, или диск был заполнен.', damaged: 'Повреждённых строк в записи: {n}.',
  },
});

const speeds = [1, 2, 4, 16];
const minutes = (seconds: number) => `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, '0')}`;

export function RecordingPage({ node, id }: { node: string; id: string }) {
  const [recording, setRecording] = useState<Recording | null>(null);
  const [error, setError] = useState<unknown>(null);
  const isAllowed = may('admin');
  useEffect(() => {
    if (isAllowed) fetchRecording(node, id).then(setRecording, setError);
  }, [isAllowed]);
  return (
    <>
      <Back href={link(['audit'])}>{t('audit')}</Back>
      <h1>{t('title', { id, node })}</h1>
      {!isAllowed && <p class="note warn">{t('role')}</p>}
      {error !== null && <ProblemBox error={error} />}
      {isAllowed && !recording && error === null && <p class="mute" role="status">{t('loading')}</p>}
      {recording && <Replay recording={recording} name={`${node}-${id}.cast`} />}
      <CommandLine command={`p2p_admin shell ${quoted(node)} --replay ${quoted(id)}`} />
    </>
  );
}

function Replay({ recording, name }: { recording: Recording; name: string }) {
  const [player, setPlayer] = useState<Player | null>(null);
  const { end, isRunning, gaps, damagedLines } = recording;
  const faults = [...gaps, damagedLines > 0 && t('damaged', { n: damagedLines }), end === undefined && !isRunning && t('noEnd')].filter(Boolean);
  const play = (terminal: Terminal) => {
    const started = new Player(recording, terminal);
    terminal.attachCustomKeyEventHandler(() => false); // Tab leaves it
    setPlayer(started);
    return () => started.stop();
  };
  return (
    <>
      {faults.length > 0 && <div class="note warn" role="alert">{faults.map((fault, at) => <p key={at}>{fault}</p>)}</div>}
      <div class="row">
        {player && <Controls player={player} />}
        <button type="button" onClick={() => download(name, 'application/x-asciicast', recording.text)}>{t('save')}</button>
      </div>
      <Screen label={t('screen')} onReady={play} />
      <p class="mute">{end !== undefined ? t('ended', { end }) : isRunning && t('running')}</p>
    </>
  );
}

function Controls({ player }: { player: Player }) {
  const steps = 1000;
  return (
    <>
      <button type="button" class="primary" onClick={() => player.toggle()}>{t(player.isPlaying.value ? 'pause' : 'play')}</button>
      <input class="position" type="range" aria-label={t('position')} max={steps} value={(player.time.value / player.duration || 0) * steps} onInput={(event) => (player.time.value = (event.currentTarget.valueAsNumber / steps) * player.duration)} />
      <span>{minutes(player.time.value)} / {minutes(player.duration)}</span>
      <label>
        {t('speed')}
        <select value={player.speed.value} onChange={(event) => (player.speed.value = Number(event.currentTarget.value))}>
          {speeds.map((speed) => <option key={speed} value={speed}>{speed}×</option>)}
        </select>
      </label>
    </>
  );
}

// Text to copy, above all the command that does the same on the command line.
import { useState } from 'preact/hooks';

import { texts } from '../base/texts.ts';

const t = texts({
  en: { copy: 'Copy', copied: 'Copied', command: 'Equivalent command' },
  ru: { copy: 'Копировать', copied: 'Скопировано', command: 'То же в командной строке' },
});

export function Copy({ text, label }: { text: string; label?: string }) {
  const [done, setDone] = useState(false);
  const copy = async () => {
    await copyText(text);
    setDone(true);
    setTimeout(() => setDone(false), 1500);
  };
  return (
    <button type="button" class="small" onClick={copy}>
      {done ? t('copied') : (label ?? t('copy'))}
    </button>
  );
}

/** Browsers have `navigator.clipboard` only on loopback and with TLS, and may refuse it. */
async function copyText(text: string): Promise<void> {
  try {
    return await navigator.clipboard.writeText(text);
  } catch {
    // the older way below needs no permission
  }
  const area = document.createElement('textarea');
  area.value = text;
  (document.querySelector('dialog') ?? document.body).append(area); // all else is inert under a dialog
  area.select();
  document.execCommand('copy');
  area.remove();
}

export function CommandLine({ command }: { command: string }) {
  return (
    <div class="command">
      <code tabIndex={0} role="note" aria-label={t('command')}>
        {command}
      </code>
      <Copy text={command} />
    </div>
  );
}

/** A secret that is shown once. */
export function Once({ about, text }: { about: string; text: string }) {
  return (
    <div class="note ok" role="status">
      <p>{about}</p>
      <div class="command secret">
        <code tabIndex={0} role="note" aria-label={about}>
          {text}
        </code>
        <Copy text={text} />
      </div>
    </div>
  );
}

/** A word of a command for a shell. */
export function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

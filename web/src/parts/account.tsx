// The account under which a command or shell runs: any for an administrator, else one that the user's rules name.
import { texts } from '../base/texts.ts';
import { format } from './formats.ts';

const t = texts({ en: { own: "the node's user" }, ru: { own: 'как у узла' } });

/** `choices`: the accounts of the user's rules; none for an administrator. */
export const accountAmong = (choices: string[], wanted: string): string => (choices.includes(wanted) ? wanted : (choices[0] ?? wanted));

export function AccountField({ title, value, choices, change, disabled = false }: { title: string; value: string; choices: string[]; change: (name: string) => void; disabled?: boolean }) {
  return (
    <label>
      {title}{' '}
      {choices.length > 0 ? (
        <select value={value} disabled={disabled} onChange={(event) => change(event.currentTarget.value)}>
          {choices.map((name) => <option key={name}>{name}</option>)}
        </select>
      ) : (
        <input size={16} value={value} placeholder={t('own')} {...format('account')} autocapitalize="off" spellcheck={false} disabled={disabled} onInput={(event) => change(event.currentTarget.value.trim())} />
      )}
    </label>
  );
}

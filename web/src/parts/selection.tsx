// The fields for labels and fact conditions, and the notes about machines that a condition could not decide.
import { ApiError } from '../api/api.ts';
import { groupsBy } from '../base/groups.ts';
import { Sentence } from './sentence.tsx';
import { parameter, setParameters } from '../base/route.ts';
import type { Selection } from '../machines/selection.ts';
import { texts } from '../base/texts.ts';
import { Names } from './names.tsx';

const t = texts({
  en: { label: 'Labels', where: 'Conditions', lacking: 'Left out because `{key}` is not known ({reason}):', stale: 'Selected by a stale fact:' },
  ru: { label: 'Метки', where: 'Условия', lacking: 'Не учтены, так как факт `{key}` неизвестен ({reason}):', stale: 'Выбраны по устаревшему факту:' },
});

/** A text field whose value is a parameter of the address. */
export function ParameterField({ name, title, example = '' }: { name: string; title: string; example?: string }) {
  return (
    <label class="field">
      {title}
      <input value={parameter(name)} placeholder={example} autocapitalize="off" spellcheck={false} onInput={(event) => setParameters({ [name]: event.currentTarget.value })} />
    </label>
  );
}

export function SelectionFields() {
  return (
    <>
      <ParameterField name="label" title={t('label')} example="env=prod team=shop" />
      <ParameterField name="where" title={t('where')} example="packages.openssl<3.0.15" />
    </>
  );
}

export function SelectionNotes({ selection: { error, lacking, stale, warnings } }: { selection: Selection }) {
  return (
    <>
      {error !== null && <p class="note bad" role="alert"><Sentence text={error instanceof ApiError ? error.message : String(error)} /></p>}
      {groupsBy(lacking, (one) => one.key + one.reason).map(([id, same]) => (
        <p key={id} class="note warn"><Sentence text={t('lacking', { ...same[0]! })} /> <Names of={same.map((one) => one.node_id)} /></p>
      ))}
      {warnings.map((text) => <p key={text} class="note warn"><Sentence text={text} /></p>)}
      {stale.length > 0 && <p class="note warn">{t('stale')} <Names of={stale} /></p>}
    </>
  );
}

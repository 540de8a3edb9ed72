// An error of the API: what happened, what to do, and the id under which the log has more.
import type { ComponentChildren } from 'preact';

import { ApiError, type Problem } from '../api/api.ts';
import { namesFlag, russianErrors, withoutFlagAdvice } from '../api/error_texts.ts';
import { Sentence } from './sentence.tsx';
import { language, texts } from '../base/texts.ts';
import { Copy } from './copy.tsx';

const t = texts({
  en: { trace: 'Trace', empty: 'Nothing to show', failed: 'The request failed' },
  ru: { trace: 'Трассировка', empty: 'Здесь пусто', failed: 'Не получилось' },
});

export function ProblemBox({ error }: { error: unknown }) {
  const problem: Problem = error instanceof ApiError ? error.problem : { title: t('failed'), status: 0, detail: error instanceof Error ? error.message : String(error) };
  const isRefusalOfNode = ['invalid_params', 'invalid_request', 'conflict'].includes(problem.code ?? ''); // other texts may be a program's output
  const [detail, hint] = [problem.detail, problem.hint].map((text = '') => (isRefusalOfNode ? withoutFlagAdvice(text) : text));
  const meaning = language() === 'ru' && russianErrors[problem.code ?? ''];
  return (
    <div class="note bad" role="alert">
      <b>{problem.title}</b>
      {meaning && <p lang="ru"><Sentence text={meaning} /></p>}
      {detail && <p><Sentence text={detail} /></p>}
      {hint && hint !== detail && !namesFlag(hint) && <p>→ <Sentence text={hint} /></p>}
      {problem.trace_id && (
        <p class="mute">
          {t('trace')} <code>{problem.trace_id}</code> <Copy text={problem.trace_id} />
        </p>
      )}
    </div>
  );
}

export function Empty({ title, children }: { title?: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <p>
        <b>{title ?? t('empty')}</b>
      </p>
      {children}
    </div>
  );
}

// One method: a form made from its schema, and the result.
import { useEffect, useRef, useState } from 'preact/hooks';

import { append } from '../base/ring.ts';
import { asCommand, asCurl, asPython, callMethod, type Outcome, type Parameters } from '../calls/call.ts';
import { type Json, path } from '../api/api.ts';
import { jsonText } from '../api/exact_json.ts';
import { nodes } from '../cluster/live.ts';
import type { Method } from '../api/model.ts';
import { type PastCall, rememberCall } from '../calls/own_calls.ts';
import { useAction } from '../parts/action.ts';
import { CommandLine, Copy } from '../parts/copy.tsx';
import { Fields, JsonInput, maskClass, SecretSwitch, shownParameters, useParameters } from '../parts/form.tsx';
import { Back } from '../parts/icon.tsx';
import { Incomplete } from '../parts/incomplete.tsx';
import { useExactDocument } from '../parts/loaded.ts';
import { PastCalls, Star } from '../parts/past_calls.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { ValueView } from '../parts/value.tsx';
import { ApiError } from '../api/api.ts';
import { link, parameter, setParameters } from '../base/route.ts';
import { allowedMachines } from '../access/rules.ts';
import { withObjects } from '../calls/schema.ts';
import { withoutSecrets } from '../calls/secrets.ts';
import { number, texts } from '../base/texts.ts';
import { duration } from '../base/units.ts';

const t = texts({
  en: {
    call: 'Call', calling: 'Running …', stop: 'Stop', target: 'Run on', auto: 'this node, or another that has the method', form: 'Form', json: 'JSON', entry: 'Input format',
    params: 'Parameters as JSON', ran: 'ran on {node} in {time}', cached: 'cached result from {node}', trace: 'trace', role: 'This method requires the {role} role.',
    many: 'Call on many nodes', items: { one: '{n} item so far', other: '{n} items so far' }, python: 'Copy as Python', curl: 'Copy as curl', none: 'This method has no parameters.',
    unfinished: 'The stream has not reached its end. These items arrived before it stopped.', stopped: 'You have stopped waiting. The method may still have taken effect.',
    last: 'Only the last {n} items are shown until the stream ends.',
  },
  ru: {
    call: 'Вызвать', calling: 'Выполняется …', stop: 'Остановить', target: 'Где выполнить', auto: 'здесь, а если метода нет — на другом узле', form: 'Форма', json: 'JSON',
    entry: 'Ввод параметров', params: 'Параметры в JSON', ran: 'выполнено на {node} за {time}', cached: 'результат из кеша {node}', trace: 'трассировка',
    role: 'Для этого метода нужна роль {role}.', many: 'Вызвать на многих узлах',
    items: { one: '{n} элемент', few: '{n} элемента', many: '{n} элементов', other: '{n} элемента' }, python: 'на Python', curl: 'для curl', none: 'Параметров нет.',
    unfinished: 'Поток не дошёл до конца. Эти элементы пришли до остановки.', stopped: 'Вы прервали ожидание. Метод мог выполниться.',
    last: 'До конца потока показаны только последние элементы: {n}.',
  },
});

const mostItems = 1000;

export function MethodPage({ service, name }: { service: string; name: string }) {
  const { data: method, error } = useExactDocument<Method>(path`/methods/${service}/${name}`);
  return (
    <>
      <Back href={link(['services', service])}>{service}</Back>
      <div class="row">
        <h1>{service}.{name}</h1>
        {method && <Star method={method.method} />}
      </div>
      {error !== null && <ProblemBox error={error} />}
      {method && <Caller key={method.method} method={method} />}
    </>
  );
}

function Caller({ method }: { method: Method }) {
  const [params, setParams] = useParameters(`methods/${method.method}`, method.params_schema);
  const [asJson, setAsJson] = useState(false);
  const [taken, setTaken] = useState(0); // counts the past calls that have filled the form
  const [progress, setProgress] = useState<{ value: number; text: string } | null>(null);
  const [arrived, setArrived] = useState({ count: 0, items: [] as Json[] });
  const [isStopped, setStopped] = useState(false);
  const [outcome, setOutcome] = useState<Outcome | null>(null);
  const running = useRef<AbortController | null>(null);
  const { submit, isBusy: busy, error } = useAction();
  const results = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (outcome) results.current?.firstElementChild?.scrollIntoView({ block: 'nearest' });
  }, [outcome]);
  const machines = allowedMachines(method.role, `call:${method.method}`);
  const allowed = machines?.size !== 0;
  const byRule = allowed && machines !== null; // then the call must go to one of the rule's machines
  const offering = (nodes.value ?? []).map((node) => node.node_id).filter((id) => method.nodes.includes(id) && (!byRule || machines.has(id)));
  const target = parameter('target') || (byRule ? (offering[0] ?? '') : '');

  const run = async () => {
    running.current = new AbortController();
    setOutcome(null);
    setStopped(false);
    setArrived({ count: 0, items: [] });
    const watcher = {
      signal: running.current.signal,
      exact: true,
      item: (item: Json) => setArrived(({ count, items }) => ({ count: count + 1, items: append(items, [item], mostItems) })),
      progress: (value: number, text: string) => setProgress({ value, text }),
    };
    let ended = 'cancelled';
    try {
      const result = await callMethod(method.method, params, target, watcher);
      ended = result.problem ? (result.problem.code ?? 'failed') : 'ok';
      setOutcome(result);
    } catch (problem) {
      if (!watcher.signal.aborted) throw problem;
      setStopped(true);
    } finally {
      rememberCall({ method: method.method, params: withoutSecrets(params, method.params_schema), target, at: Date.now(), outcome: ended });
      setProgress(null);
    }
  };
  const take = (call: PastCall) => {
    setParams(withObjects(method.params_schema ?? {}, call.params));
    setParameters({ target: call.target });
    setTaken(taken + 1);
  };
  const shown = shownParameters(params, method.params_schema);
  const hasFields = Object.keys(method.params_schema?.properties ?? {}).length > 0;
  return (
    <>
      <p><Sentence text={method.description} /></p>
      {!allowed && <p class="note warn">{t('role', { role: method.role })}</p>}
      <form onSubmit={submit(run)} class="call">
        <div class="field">
          <label for="target">{t('target')}</label>
          <select id="target" value={target} onChange={(event) => setParameters({ target: event.currentTarget.value })}>
            {!byRule && <option value="">{t('auto')}</option>}
            {[...(byRule ? [] : ['coordinator', 'worker']), ...offering].map((name, at) => <option key={at}>{name}</option>)}
          </select>
        </div>
        {hasFields ? (
          <div class="row" role="group" aria-label={t('entry')}>
            <button type="button" class="small" aria-pressed={!asJson} onClick={() => setAsJson(false)}>{t('form')}</button>
            <button type="button" class="small" aria-pressed={asJson} onClick={() => setAsJson(true)}>{t('json')}</button>
          </div>
        ) : (
          <p class="mute">{t('none')}</p>
        )}
        {hasFields && !asJson && (
          <Fields key={taken} schema={method.params_schema!} value={params} change={(value) => setParams((value ?? {}) as Parameters)} pointer="" errors={outcome?.problem?.errors ?? []} />
        )}
        {hasFields && asJson && (
          <div class="field" key={taken}>
            <label for="params">{t('params')}</label>
            <JsonInput id="params" rows={8} class={maskClass(false, params, method.params_schema)} value={params} change={(value) => setParams((value ?? {}) as Parameters)} />
          </div>
        )}
        <SecretSwitch params={params} schema={method.params_schema} />
        <div class="row">
          <button class="primary" disabled={busy || !allowed}>{busy ? t('calling') : t('call')}</button>
          {busy && <button type="button" onClick={() => running.current?.abort()}>{t('stop')}</button>}
          <a class="button" href={link(['broadcast'], { method: method.method, params: jsonText(withoutSecrets(params, method.params_schema)) })}>{t('many')}</a>
        </div>
        <CommandLine command={asCommand(method.method, shown, target)} />
        <div class="row">
          <Copy label={t('curl')} text={asCurl(method.method, shown, target)} />
          <Copy label={t('python')} text={asPython(method.method, shown, target)} />
        </div>
      </form>
      <div ref={results} aria-live="polite">
        {progress && <p><progress value={progress.value} max={1} aria-label={t('calling')} /> {number(progress.value * 100)} % {progress.text}</p>}
        {busy && arrived.count > 0 && <p>{t('items', { n: arrived.count })}</p>}
        {error !== null && <ProblemBox error={error} />}
        {isStopped && <Incomplete>{t(arrived.count > 0 ? 'unfinished' : 'stopped')}</Incomplete>}
        {outcome && <Result outcome={outcome} />}
        {!outcome && arrived.count > mostItems && <Incomplete>{t('last', { n: mostItems })}</Incomplete>}
        {!outcome && arrived.count > 0 && <ValueView value={arrived.items} />}
      </div>
      <PastCalls method={method.method} take={take} />
    </>
  );
}

function Result({ outcome }: { outcome: Outcome }) {
  const time = duration(outcome.ms / 1000);
  return (
    <section>
      <p class="mute">
        {outcome.node && t(outcome.via === 'cache' ? 'cached' : 'ran', { node: outcome.node, time })}{' '}
        {outcome.trace && <a href={link(['traces', outcome.trace])}>{t('trace')}</a>}
      </p>
      {outcome.problem && <ProblemBox error={new ApiError(outcome.problem)} />}
      {outcome.problem && outcome.result !== undefined && <Incomplete>{t('unfinished')}</Incomplete>}
      {outcome.result !== undefined && <ValueView value={outcome.result} />}
    </section>
  );
}

// Restarts copies of a service, after a dry run on each of their nodes.
import { ApiError, path, post, query, type Schemas } from '../../api/api.ts';
import { ask } from '../../parts/dialog.tsx';
import { stateWord } from '../../parts/status.tsx';
import type { Done } from '../../problems/repairs.tsx';
import { optionsOf } from '../../machines/selection.ts';
import { texts } from '../../base/texts.ts';

const t = texts({
  en: {
    title: 'Restart', one: 'This copy will get a new start, with the same version.', many: 'These copies will all restart at the same time, with the same version.', which: 'Copies', all: 'All',
    others: 'The copies on {nodes} are left out, because their nodes do not respond or your rules do not cover them.', unlisted: 'the node is not available', state: 'the copy is now {state}',
    partly: 'The service was restarted on {n} of {total}', done: 'Restarted {service} on {nodes}.',
  },
  ru: {
    title: 'Перезапустить', one: 'Эта копия запустится заново, с той же версией.', many: 'Эти копии перезапустятся одновременно, с той же версией.', which: 'Копии', all: 'Все',
    others: 'Копии на {nodes} не затронуты: их узлы не отвечают или не входят в ваши правила.', unlisted: 'узел недоступен', state: 'состояние копии: {state}',
    partly: 'Сервис перезапущен на {n} из {total}', done: 'Сервис {service} перезапущен на {nodes}.',
  },
});

type Results = Schemas['NodeResults'];
type Restarted = { status?: string };

/** The status of the response is 200 even if every node has failed. */
function failures({ results }: Results, nodes: string[], mustRun: boolean): string[] {
  return nodes.flatMap((node) => {
    const row = results.find((one) => one.node_id === node);
    if (!row?.success) return `${node}: ${row?.error?.message ?? t('unlisted')}`;
    const { status = 'unknown' } = row.result as Restarted;
    return mustRun && status !== 'running' ? `${node}: ${t('state', { state: stateWord(status) })}` : [];
  });
}

/** `others`: the nodes whose copies cannot be restarted. `only`: the one of `possible` that the user has chosen. */
export async function planRestart(service: string, possible: string[], others: string[], done: Done, only = ''): Promise<void> {
  const nodes = only ? [only] : possible;
  const target = `${path`/admin/services/${service}/restart`}?${query({ node: nodes })}`;
  const plan = await post<Results>(`${target}&dry_run=1`);
  const run = async (form: FormData) => {
    const chosen = String(form.get('copy') ?? '');
    if (chosen !== only) return planRestart(service, possible, others, done, chosen); // its plan has not been shown yet
    const response = await post<Results>(target);
    const failed = failures(response, nodes, true);
    if (failed.length > 0) throw new ApiError({ title: t('partly', { n: nodes.length - failed.length, total: nodes.length }), status: 409, detail: failed.join('; ') });
    done(t('done', { service, nodes: nodes.join(', ') }));
  };
  const choose = (node: string) => void planRestart(service, possible, others, done, node).catch(() => {}); // `run` tries again, and shows the error
  ask({
    title: t('title'),
    danger: true,
    effect: t(nodes.length > 1 ? 'many' : 'one'),
    warnings: [...failures(plan, nodes, false), ...(plan.warnings ?? []), ...(others.length > 0 && !only ? [t('others', { nodes: others.join(', ') })] : [])],
    nodes,
    details: possible.length > 1 && (
      <p>
        <label>
          {t('which')}
          <select name="copy" onChange={(event) => choose(event.currentTarget.value)}>
            {['', ...possible].map((node) => <option key={node} value={node} selected={node === only}>{node || t('all')}</option>)}
          </select>
        </label>
      </p>
    ),
    command: ['p2p_admin service restart', service, ...optionsOf('node', nodes)].join(' '),
    run,
  });
}

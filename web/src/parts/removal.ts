// Asks before a machine is removed, with the node's warnings about the hubs and records that leave with it.
import { post } from '../api.ts';
import { texts } from '../texts.ts';
import { type Act, ask } from './dialog.tsx';

const t = texts({
  en: { unchecked: 'Could not check which hubs and audit records would leave the cluster.' },
  ru: { unchecked: 'Не удалось проверить, какие хабы и записи аудита покинут кластер.' },
});

interface Plan {
  hub_loss?: { message: string };
  records: { message: string }[];
}

export async function askToRemove(act: Act): Promise<void> {
  const warnings = await post<Plan>('/admin/removal-plan', { nodes: act.nodes }).then(
    (plan) => [plan.hub_loss, ...plan.records].flatMap((loss) => loss?.message ?? []),
    () => [t('unchecked')],
  );
  ask({ ...act, warnings });
}

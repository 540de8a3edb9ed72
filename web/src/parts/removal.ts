// Asks before a machine is removed, with the node's warnings about the services, hubs and records that leave with it.
import { post, type Schemas } from '../api/api.ts';
import { planWithRisks, withAccept } from '../api/risks.ts';
import { variableText } from '../machines/selection_text.ts';
import { texts } from '../base/texts.ts';
import { type Act, ask } from './dialog.tsx';

const t = texts({
  en: {
    unchecked: 'Could not check which hubs and audit records would leave the cluster.',
    secrets: 'Replace the secrets to which this machine has access:',
    secretsUnknown: 'A worker cannot list the secrets to replace. Open the dashboard of a coordinator.',
  },
  ru: {
    unchecked: 'Не удалось проверить, какие хабы и записи аудита покинут кластер.',
    secrets: 'Замените секреты, к которым у этой машины есть доступ:',
    secretsUnknown: 'Рабочий узел не знает, какие секреты нужно заменить. Откройте панель координатора.',
  },
});

type Plan = Schemas['planRemoval'];

/** `refusable`: the route of a removal that has risks. The plan has only the warnings, so its dry run is asked for them. */
export async function askToRemove(act: Act, refusable = ''): Promise<void> {
  const plan = await post<Plan>('/admin/removal-plan', { nodes: act.nodes }).catch((): Plan => ({ records: [], warnings: [t('unchecked')] }));
  const dryRun = (accept: string[]) => post(withAccept(`${refusable}?dry_run=1`, accept));
  const risks = refusable ? await planWithRisks(dryRun).then((planned) => planned.risks, () => []) : []; // the removal itself reports other errors
  const warnings = [
    ...(plan.warnings ?? []),
    ...[plan.hub_loss, ...plan.records].flatMap((loss) => loss?.message ?? []),
    ...(plan.secrets_to_replace ? [`${t('secrets')} ${plan.secrets_to_replace.map(variableText).join('; ')}`] : []),
    ...(plan.secrets_unknown ? [t('secretsUnknown')] : []),
  ];
  ask({ danger: true, ...act, warnings, risks });
}

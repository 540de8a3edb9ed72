// The machines of a plan that would refuse its job, or cannot tell, and what helps.
import type { Schemas } from '../api/api.ts';
import type { Plan } from '../jobs/jobs.ts';
import { texts } from '../base/texts.ts';
import { CommandLine } from './copy.tsx';
import { Names } from './names.tsx';
import { Sentence } from './sentence.tsx';

const t = texts({
  en: {
    denied: 'Will be refused on', unchecked: 'May be refused on',
    allow_list: 'The unit is not on the machine’s allow-list. An administrator can add it:',
    root_socket: 'This needs root, and the machine’s root socket is off. To enable it, run this there as root:',
    polkit: 'The machine’s root socket is off, so only a polkit rule could allow this. To enable the socket, run this there as root:',
    earlier_release: 'The node runs an earlier release, which cannot tell beforehand.', off: 'The machine is off, so it could not be asked.',
  },
  ru: {
    denied: 'Будет отказано на', unchecked: 'Возможен отказ на',
    allow_list: 'Юнита нет в списке разрешённых на машине. Администратор может добавить его:',
    root_socket: 'Нужны права root, а root-сокет машины выключен. Чтобы включить его, выполните там от root:',
    polkit: 'Root-сокет машины выключен, поэтому разрешить действие может только правило polkit. Чтобы включить сокет, выполните там от root:',
    earlier_release: 'На узле прежняя версия, которая не может ответить заранее.', off: 'Машина выключена, поэтому проверить её нельзя.',
  },
});

const translated = ['allow_list', 'root_socket', 'polkit', 'earlier_release', 'off'] as const;

export const obstaclesOf = (plan: Plan): Schemas['JobObstacle'][] => [...(plan.denied ?? []), ...(plan.unchecked ?? [])];

export function Obstacles({ plan }: { plan: Plan }) {
  return (
    <>
      {obstaclesOf(plan).map((obstacle) => {
        const isDenied = plan.denied?.includes(obstacle);
        const cause = translated.find((one) => one === obstacle.cause);
        return (
          <div key={obstacle.warning} class={isDenied ? 'note bad' : 'note warn'} role="alert">
            <b>{t(isDenied ? 'denied' : 'unchecked')} <Names of={obstacle.nodes} /></b>
            <p><Sentence text={cause ? t(cause) : obstacle.reason} /></p>
            {obstacle.hint && <CommandLine command={obstacle.hint} />}
          </div>
        );
      })}
    </>
  );
}

// The headline state of a service. A page shows no other state or health of the whole service beside it.
import { reported } from '../problems/problems.ts';
import { type Headline, headlineOf, type ServiceFacts } from '../services/service_state.ts';
import { Status } from './status.tsx';

/** For sorting and filtering by what `ServiceState` shows. */
export const stateOfService = (service: ServiceFacts): Headline => headlineOf(service, reported.value ?? []);

export function ServiceState({ of }: { of: ServiceFacts }) {
  return <Status of={stateOfService(of)} />;
}

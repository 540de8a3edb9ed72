// The harm for which the node refuses a change, and the requests that accept it by name.
import { ApiError, query, type Schemas } from './api.ts';

export type Risk = Schemas['Risk'];
/** The result of a dry run, and the risks that it had to accept. */
export type Planned<T> = { plan: T; risks: Risk[] };

/** A node may name its risks in stages. */
const mostRefusals = 8;

export const namesOf = (risks: Risk[]): string[] => [...new Set(risks.map((risk) => risk.accept))];

/** The risks for which the node has refused a request that accepted `known`. Empty for any other error. */
export function furtherRisks(error: unknown, known: Risk[]): Risk[] {
  if (!(error instanceof ApiError)) return [];
  const { reason, risks = [] } = error.problem;
  return reason === 'risk' ? risks.filter((risk) => !namesOf(known).includes(risk.accept)) : [];
}

/** A dry run is refused as the real request is. It changes nothing, so it is repeated with the risks accepted. */
export async function planWithRisks<T>(dryRun: (accept: string[]) => Promise<T>): Promise<Planned<T>> {
  const risks: Risk[] = [];
  for (let refusals = 0; ; refusals++) {
    try {
      return { plan: await dryRun(namesOf(risks)), risks };
    } catch (error) {
      // A user who may not accept the risks must still learn what they are.
      if (risks.length > 0 && error instanceof ApiError && error.problem.status === 403)
        throw new ApiError({ ...error.problem, detail: risks.map((risk) => risk.text).join('; '), hint: error.message });
      const further = furtherRisks(error, risks);
      if (further.length === 0 || refusals === mostRefusals) throw error;
      risks.push(...further);
    }
  }
}

/** As a member of a body. A node of an earlier release refuses even an empty list. */
export const acceptMember = (accept: string[]): { accept?: string[] } => (accept.length > 0 ? { accept } : {});

/** As a query parameter of `target`. */
export const withAccept = (target: string, accept: string[]): string =>
  accept.length > 0 ? `${target}${target.includes('?') ? '&' : '?'}${query({ accept: accept.join(',') })}` : target;

// The one name of the version that a copy has.
import type { Schemas } from '../api/api.ts';
import { shortHash } from './deployments.ts';

type Copy = Pick<Schemas['ServiceCopy'], 'package' | 'version' | 'program'>;

/**
 * A deployed version is named by its package. Any other is named by what it declares, which a copy that has not started
 * learns from one with the same files. The hash of the files is added only where that name would be ambiguous.
 */
export function versionName(copy: Copy, all: Copy[]): string | null {
  if (copy.package) return shortHash(copy.package);
  const declared = copy.version ?? all.find((one) => one.version && one.program && one.program === copy.program)?.version;
  if (!declared) return copy.program ?? null;
  const isAmbiguous = copy.program && all.some((one) => !one.package && one.version === declared && one.program && one.program !== copy.program);
  return isAmbiguous ? `${declared} (${copy.program})` : declared;
}

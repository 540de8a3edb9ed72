// Services that do not run, on all nodes. The samples have them a little sooner than the list of services.
import { computed } from '@preact/signals';

import { samples, services } from '../cluster/live.ts';
import type { Service } from '../api/model.ts';

export interface Failure {
  service: string;
  reason: string;
  nodes: string[];
}

export const failures = computed<Failure[]>(() => {
  const found: Failure[] = [];
  const add = (service: string, reason: string, node: string) => {
    const same = found.filter((one) => one.service === service);
    if (same.some((one) => one.nodes.includes(node))) return;
    const known = same.find((one) => one.reason === reason);
    if (known) known.nodes.push(node);
    else found.push({ service, reason, nodes: [node] });
  };
  for (const { name, failures: where } of services.value ?? [])
    for (const [node, reason] of Object.entries(where ?? {})) add(name, reason, node);
  for (const [node, { failed_services }] of Object.entries(samples.value.at(-1)?.nodes ?? {}))
    for (const [service, reason] of Object.entries(failed_services ?? {})) add(service, reason, node);
  return found;
});

/** The services of the cluster, with those that run on no node. */
export const allServices = computed<Service[] | null>(() => {
  if (!services.value) return null;
  const rows = new Map(services.value.map((service) => [service.name, service]));
  for (const { service: name, reason, nodes } of failures.value) {
    const known = rows.get(name) ?? { name, status: 'failed', version: null, methods: 0, calls: 0, nodes, reason };
    rows.set(name, hasFailed(known.status) ? { ...known, nodes: [...new Set([...known.nodes, ...nodes])] } : known);
  }
  return [...rows.values()];
});

/** Where and why a service does not run, one reason a line. */
export function reasonsOf(service: Service): string {
  const own = failures.value.filter((one) => one.service === service.name);
  return own.map(({ nodes, reason }) => `${nodes.join(', ')}: ${reason}`).join('\n') || (service.reason ?? '');
}

function hasFailed(status: string): boolean {
  return status === 'failed' || status === 'error';
}

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ApiError, type Problem } from '../src/api/api.ts';
import { type Deployment, replacedVersion } from '../src/services/deployments.ts';
import { namesOf, planWithRisks } from '../src/api/risks.ts';

const refusal = (...names: string[]) => new ApiError({ title: 'Conflict', status: 409, reason: 'risk', risks: names.map((accept) => ({ accept, text: accept })) } as Problem);

test('a dry run collects risks that are refused in stages', async () => {
  const { plan, risks } = await planWithRisks(async (accept) => {
    const next = ['cluster', 'outage:db'].find((name) => !accept.includes(name));
    if (next) throw refusal(next);
    return 'the plan';
  });
  assert.deepEqual([plan, namesOf(risks)], ['the plan', ['cluster', 'outage:db']]);
});

test('a node that keeps refusing is not asked for ever', async () => {
  await assert.rejects(planWithRisks(() => Promise.reject(refusal('outage:db'))), ApiError);
  await assert.rejects(planWithRisks((accept) => Promise.reject(refusal(`outage:s${accept.length}`))), ApiError);
});

test('a user who may not accept a risk is told the risk', async () => {
  const forbidden = new ApiError({ title: 'Forbidden', status: 403 });
  await assert.rejects(planWithRisks((accept) => Promise.reject(accept.length > 0 ? forbidden : refusal('outage:db'))), /outage:db/);
});

test('a rollback skips a change of copies only to the version that ran directly before', () => {
  const after = (...newestFirst: string[]) => {
    const recent = newestFirst.map((text) => text.split(' ')).map(([kind, version, outcome = 'done']) => ({ kind, package: version, outcome }));
    return replacedVersion({ package: 'v2', previous: 'v1', recent } as Deployment);
  };
  assert.equal(after('copies v2', 'deploy v2', 'deploy v1'), 'v1');
  assert.equal(after('copies v2', 'deploy v3 rolled_back', 'deploy v2', 'deploy v1'), null);
  assert.equal(after('copies v2', 'rollback v2', 'deploy v3', 'deploy v2', 'deploy v1'), null);
  assert.equal(after(), null);
});

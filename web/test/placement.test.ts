import assert from 'node:assert/strict';
import { test } from 'node:test';

import { copiesOf, tilesOf } from '../src/services/placement.ts';

const machine = (node_id: string, services: string[], status: 'alive' | 'dead' = 'alive') => ({ node_id, services, status, state: 'ready' });
const problem = (code: string, service: string, nodes: string[], machine = true) => ({ severity: 'problem' as const, kind: '', code, scope: { machine, service }, nodes });
const lines = (...given: Parameters<typeof copiesOf>) => copiesOf(...given).map(({ service, node, state }) => `${service} ${node} ${state}`);

test('each copy has the worst state that is known of it', () => {
  const machines = [machine('a', ['shop']), machine('b', ['shop']), machine('c', []), machine('d', ['shop'], 'dead'), machine('e', [])];
  const services = [{ name: 'shop', status: 'running' as const, nodes: ['a', 'b'], failures: { c: 'no database' } }];
  const problems = [problem('timer_failing', 'shop', ['b']), problem('service_unhealthy', 'shop', ['b']), problem('service_not_running', 'shop', ['c', 'e'])];
  assert.deepEqual(lines(machines, services, problems), ['shop c failed', 'shop e down', 'shop b unhealthy', 'shop d unknown', 'shop a running']);
});

test('only a warning about its work marks a copy', () => {
  const warning = (kind: string, service: string) => ({ ...problem('any', service, ['a']), severity: 'warning' as const, kind });
  assert.deepEqual(lines([machine('a', ['blog', 'shop'])], [], [warning('limit', 'blog'), warning('method', 'shop')]), ['shop a warning', 'blog a running']);
});

test('the coordinator that reports a problem of the cluster gets no copy from it', () => {
  assert.deepEqual(lines([machine('ctl', [])], [], [problem('copies_missing', 'shop', ['ctl'], false)]), []);
});

test('a copy is not called well without a report from its machine', () => {
  assert.deepEqual(lines([machine('a', ['shop'])], [], null), ['shop a unknown']);
  assert.deepEqual(lines([machine('a', ['shop'])], [], [problem('node_silent', '', ['a'])]), ['shop a unknown']);
});

test('equal machines of a large cluster share a tile, after those that need attention', () => {
  const machines = Array.from({ length: 20 }, (_, n) => machine(`web-${n}`, ['shop'], n === 3 ? 'dead' : 'alive'));
  const copies = copiesOf(machines, [], [problem('service_unhealthy', 'shop', ['web-17'])]);
  const tiles = tilesOf(machines, copies, 12).map((tile) => [tile.machines[0]!.node_id, tile.machines.length, tile.needsAttention]);
  assert.deepEqual(tiles, [['web-17', 1, true], ['web-3', 1, true], ['web-0', 18, false]]);
  assert.equal(tilesOf(machines, copies, 20).length, 20);
});

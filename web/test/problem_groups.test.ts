import assert from 'node:assert/strict';
import { test } from 'node:test';

import { groupProblems } from '../src/problems/problem_groups.ts';

const row = (code: string, service: string, text: string, more = {}) =>
  ({ severity: 'problem' as const, kind: '', code, scope: { machine: true, service }, caused_by: null, text, hint: '', nodes: ['web-1'], ...more });
const grouped = (rows: ReturnType<typeof row>[]) =>
  groupProblems(rows, (node) => (node === 'db-1' ? ['orders'] : [])).map(({ causes, effects }) => [causes, effects].map((part) => part.map((one) => one.text)));

test('equal warnings of several services share a row', () => {
  const rows = ['api', 'blog', 'shop', 'web'].map((name) => row('limit_without_controller', name, `${name}: no limit`, { severity: 'warning' }));
  assert.deepEqual(grouped(rows), [[rows.map((one) => one.text), []]]);
});

test('services that fail share a row only if they give the same reason', () => {
  const texts = ['api on web-1: no database', 'blog on web-1: no licence', 'shop on web-2: no database'];
  assert.deepEqual(grouped(texts.map((text) => row('service_not_running', text.split(' ')[0]!, text))), [[[texts[0], texts[2]], []], [[texts[1]], []]]);
});

test('too few copies follow from a failed copy, or from the machine that had one', () => {
  const short = (service: string) => row('copies_missing', service, `${service} is short`, { caused_by: 'missing_holders' });
  const rows = [row('node_missing', '', 'db-1 is dead', { nodes: ['db-1'] }), short('orders'), short('shop'), short('blog'), row('service_not_running', 'shop', 'shop has failed')];
  assert.deepEqual(grouped(rows), [[['db-1 is dead'], ['orders is short']], [['blog is short'], []], [['shop has failed'], ['shop is short']]]);
});

test('an effect without its cause keeps a row, and so does a lost majority', () => {
  const votes = row('votes_missing', '', 'votes', { caused_by: 'missing_coordinators' });
  assert.deepEqual(grouped([votes]), [[['votes'], []]]);
  const rows = [row('no_majority', '', 'no majority', { caused_by: 'missing_majority' }), row('node_missing', '', 'dead'), votes];
  assert.deepEqual(grouped(rows), [[['no majority'], []], [['dead'], ['votes']]]);
});

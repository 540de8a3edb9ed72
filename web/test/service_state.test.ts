import assert from 'node:assert/strict';
import { test } from 'node:test';

import { headlineOf } from '../src/services/service_state.ts';

const shop = { name: 'shop', status: 'running', total: 3, running: 3, health: { state: 'healthy', copies: 3 } };
const problem = (code: string, service = 'shop', severity: 'problem' | 'warning' = 'problem') => ({ severity, code, scope: { machine: true, service } });

test('a service is healthy only if all of its copies run and pass their checks', () => {
  assert.equal(headlineOf(shop, []), 'healthy');
  assert.equal(headlineOf({ ...shop, health: { state: 'unchecked', copies: 1 } }, []), 'running');
  assert.equal(headlineOf({ ...shop, running: 2, health: { state: 'healthy', copies: 2 } }, []), 'running');
  assert.equal(headlineOf({ name: 'shop', status: 'running' }, []), 'running');
});

test('a problem outweighs the health checks that pass', () => {
  assert.equal(headlineOf(shop, [problem('copies_missing')]), 'degraded');
});

test('a warning, or a problem of another service, changes nothing', () => {
  assert.equal(headlineOf(shop, [problem('method_failing', 'shop', 'warning'), problem('copies_missing', 'blog')]), 'healthy');
});

test('failed checks count before the list of problems has them', () => {
  assert.equal(headlineOf({ ...shop, health: { state: 'unhealthy', copies: 1 } }, []), 'degraded');
  assert.equal(headlineOf({ ...shop, running: 2, health: { state: 'unhealthy', copies: 2 } }, []), 'unhealthy');
});

test('a service without a running copy says why', () => {
  const states = ['error', 'failed', 'pending', 'starting', 'stopped', 'unknown', 'of a later release'].map((status) => headlineOf({ name: 'shop', status }, []));
  assert.deepEqual(states, ['failed', 'failed', 'starting', 'starting', 'stopped', 'unknown', 'unknown']);
  assert.equal(headlineOf({ name: 'shop', status: 'unknown' }, [problem('service_runs_nowhere')]), 'down');
});

test('the built-in service is degraded while a machine lacks it', () => {
  assert.equal(headlineOf({ name: 'system', status: 'running', total: 3, running: 2 }, []), 'degraded');
  assert.equal(headlineOf({ name: 'system', status: 'running', total: 3, running: 3 }, []), 'running');
});

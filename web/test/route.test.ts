import assert from 'node:assert/strict';
import { test } from 'node:test';

const location = { hash: '#/nodes/web-1/shell?id=7' };
const history = { replaceState: (_state: null, _title: string, address: string) => { location.hash = address; } };
Object.assign(globalThis, { location, history, addEventListener: () => {} });
const { setParameters } = await import('../src/base/route.ts');

test('a page changes its parameters, but does not take back a user who has just left it', () => {
  setParameters({ id: '8' });
  assert.equal(location.hash, '#/nodes/web-1/shell?id=8');
  location.hash = '#/jobs';
  setParameters({ id: '' });
  assert.equal(location.hash, '#/jobs');
});
